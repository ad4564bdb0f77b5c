#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The Helm chart without a cluster: it renders the same text each time, names wrong values, serves as a dependency, and
# keeps users' text as it is.
# shellcheck disable=SC2016 # Dollar signs are the subject here.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/kubernetes/packages.sh"
install_helm
chart=$source_root/examples/helm/topicfs
cd "$TEST_DIR" || exit 1

render() {
    helm template topicfs "$chart" "$@"
}

# Applies the jq filter $1 to the list of objects on standard input.
query() {
    /usr/bin/python3 -c 'import json, sys, yaml; json.dump([o for o in yaml.safe_load_all(sys.stdin) if o], sys.stdout)' |
        jq -r "def the(k): .[] | select(.kind == k); $1"
}

cat > all.yaml << 'END'
logins: {existingSecret: logins}
tls: {existingSecret: tls}
external: {type: LoadBalancer, tlsSecret: public, annotations: {name: "kafka-{id}"}}
backup: {url: "s3://bucket/prefix", region: north, existingSecret: s3}
mirrors: {existingSecret: sources}
topics: [{name: orders, partitions: 2, config: {retention.ms: 604800000}}]
settings: {log.retention.ms: 604800000, auto.create.topics.enable: false, log.cleaner.min.cleanable.ratio: 0.25, super.users: "User:ann"}
prometheus: {enabled: true, podMonitor: true, podMonitorLabels: {release: prometheus}}
files: {enabled: true, user: ann}
END

# ---- the text ----

check 'the chart passes lint with every part on' helm lint --quiet --strict "$chart" -f all.yaml
render > default.out
render -f all.yaml > all.out
check_equal 'the default is three nodes' 3 "$(query 'the("StatefulSet").spec.replicas' < default.out)"
check_same 'an upgrade renders the same text as an install' all.out <(render -f all.yaml --is-upgrade)
check_not 'no template depends on the cluster, on time or on chance' \
    grep -rE '\{\{.*\b(lookup|now|rand[A-Z]\w*|uuidv4|gen[A-Z]\w*|Capabilities|Revision)\b' "$chart/templates"
check_equal 'the release owns no Secret and no claim' 0 "$(query '[the("Secret", "PersistentVolumeClaim")] | length' < all.out)"
pods='the("StatefulSet", "DaemonSet").spec.template'
for type in NodePort LoadBalancer; do
    check_same "one node and five have the same pods with $type" \
        <(render -f all.yaml --set "nodes=1,external.type=$type" | query "$pods") \
        <(render -f all.yaml --set "nodes=5,external.type=$type" | query "$pods")
done
check_not 'a setting changes the pods' cmp -s <(query "$pods" < default.out) <(render --set 'settings.num\.partitions=2' | query "$pods")
check_equal "only the nodes get the mirrors' Secret" 'StatefulSet sources /etc/topicfs/mirrors' \
    "$(query '.[] | .kind as $kind | .. | objects | select(.name == "mirrors") | .mountPath // "\($kind) \(.secret.secretName)"' < all.out | tac | xargs)"
check_same 'reused values of an older chart need no mirrors' default.out <(render --set mirrors=null)
rights='[the("Role").rules[] | "\(.verbs[]) \(.resources[])"] | join(", ")'
check_equal 'the chart has only the rights that it needs' 'get pods, get statefulsets/scale, create secrets' "$(query "$rights" < default.out)"
check_equal "and makes no Secret beside the user's token" 'get pods, get statefulsets/scale' "$(render --set token.existingSecret=own | query "$rights")"

awk '/^```$/ { file = "" } file { print > file } /^```yaml/ { file = "page-" NR ".yaml" }' "$source_root/examples/kubernetes.md"
for file in page-*.yaml; do
    check "the values of $file render" render -f "$file" --set logins.existingSecret=logins --output-dir page
done > page.out
grep -v -e '^wrote' -e '^$' page.out

# ---- wrong values ----

# Helm 3 writes a value's path with dots, and Helm 4 with slashes.
refuses() {
    ! render -f - <<< "$2" > /dev/null 2> refusal && tr / . < refusal | grep -qF -e "$1"
}

while read -r name values; do
    check "$values is refused, and names $name" refuses "$name" "$values"
done << 'END'
nodes nodes: 0
nodes nodes: 2.5
nodes nodes: three
nodes nodes: null
replicaCount replicaCount: 3
sise storage: {sise: 1Gi}
storage.size storage: {size: 10GB}
resources.limits.memory resources: {limits: {memory: lots}}
memroy resources: {limits: {memroy: 1Gi}}
image.tag image: {tag: 1.10}
image.repository image: {repository: "topicfs:1"}
fullnameOverride fullnameOverride: a.b
registry.enabled registry: {enabled: "false"}
logins.admin logins: {admin: "a;User:b"}
tls.existingSecret tls: {existingSecret: "$(id)"}
external.type external: {type: Ingress}
external.allowAnonymous external: {type: NodePort}
external.host external: {host: "kafka:9092"}
external.host external: {type: LoadBalancer, allowAnonymous: true, host: kafka}
backup.url backup: {url: /backup}
backup.url backup: {existingSecret: s3}
backup.existingClaim backup: {url: "s3://b", existingClaim: c}
files.user {files: {enabled: true}, logins: {existingSecret: logins}}
settings.listeners settings: {listeners: "PLAINTEXT://:1"}
settings.log settings: {log: {retention: {ms: 1}}}
settings.log.retention.ms settings: {log.retention.ms: 9223372036854775807}
topics.0.name topics: [{name: two words}]
topics[1].name topics: [{name: a}, {name: a}]
topics[0].replicationFactor topics: [{name: a, replicationFactor: 4}]
END

# ---- users' text ----

properties='the("ConfigMap").data["server.properties"]'
for line in log.retention.ms=604800000 auto.create.topics.enable=false log.cleaner.min.cleanable.ratio=0.25 'super.users=User:admin;User:ann'; do
    check "the nodes get $line" grep -qxF "$line" <(query "$properties" < all.out)
done
text=$'$(LOGIN) $$ `id` "a" \'b\' \\1 {{ .Values }} #: é\n---\nkind: Secret'
jq -n --arg text "$text" '{settings: {a: $text}, podAnnotations: {a: $text}, podLabels: {a: "true"}, fullnameOverride: "no",
    topics: [{name: "007", config: {a: $text}}]}' | render -f - -n 123 > text.out
escaped=${text//\\/\\\\}
check 'a setting stays one property' grep -qxF "a=${escaped//$'\n'/\\n}" <(query "$properties" < text.out)
check_equal 'an annotation stays as it is' "$text" "$(query 'the("StatefulSet").spec.template.metadata.annotations.a' < text.out)"
check_equal 'names and labels stay strings' string \
    "$(query '[.. | objects | (.name, .namespace, .serviceAccountName, .labels[]?) | values | type] | unique[]' < text.out)"
job='the("Job").spec.template.spec.containers[] | select(.name == "topics")'
check_equal "a topic's text is an argument that Kubernetes does not expand" "007|||a=${text//\$/\$\$}|" \
    "$(query "$job"' | .args | join("|")' < text.out)"
check_equal 'the script does not depend on the values' "$(query "$job.command" < all.out)" "$(query "$job.command" < text.out)"
check_equal 'Kubernetes expands nothing in any script' false \
    "$(query '[.. | .command? // empty | .[] | split("$$")[] | contains("$")] | any' < all.out)"

# ---- as a dependency ----

mkdir -p shop/charts
cp -r "$chart" shop/charts/
cat > shop/Chart.yaml << 'END'
apiVersion: v2
name: shop
version: 1.0.0
dependencies:
  - {name: topicfs, version: "*"}
  - {name: topicfs, version: "*", alias: Event_Bus, condition: Event_Bus.enabled}
  - {name: topicfs, version: "*", alias: unused, condition: unused.enabled}
END
cat > shop/values.yaml << 'END'
global: {imageRegistry: mirror.example.com, imagePullSecrets: [one, {name: two}], defaultStorageClass: fast, other: 1}
Event_Bus: {enabled: true, nodes: 1}
unused: {enabled: false}
END
helm template shop shop > shop.out
check_equal 'each alias has its own name and values' 'shop-event-bus 1,shop-topicfs 3' \
    "$(query '[the("StatefulSet") | "\(.metadata.name) \(.spec.replicas)"] | sort | join(",")' < shop.out)"
check_equal 'and its own selector' 2 "$(query '[the("Service").spec.selector] | unique | length' < shop.out)"
check_equal 'no two objects have one name' 1 "$(query 'group_by([.kind, .metadata.name]) | map(length) | max' < shop.out)"
check_equal 'the global values apply' 'fast mirror.example.com/topicfs:latest one two' \
    "$(query '[.. | objects | .image, .storageClassName, .imagePullSecrets[]?.name | values] | unique | join(" ")' < shop.out)"
check_error 'the schema holds under an alias' nodez helm template shop shop --set Event_Bus.nodez=1
finish
