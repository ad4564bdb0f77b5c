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
check_error 'checks.yaml only refuses, and renders no text' 'could not find template' render -f all.yaml -s templates/checks.yaml
check_not 'no other template depends on the cluster, on time or on chance' \
    grep --exclude=checks.yaml -rE '\{\{.*\b(lookup|now|rand[A-Z]\w*|uuidv4|gen[A-Z]\w*|Capabilities|Revision)\b' "$chart/templates"
check_equal 'the release owns no Secret and no claim' 0 "$(query '[the("Secret", "PersistentVolumeClaim")] | length' < all.out)"
check_not 'the files are not served over HTTP by default' grep -qE 'files.listener|\b8082\b' default.out
render -f all.yaml --set web.enabled=true,networkPolicy.enabled=true > web.out
for line in topicfs.files.listener=CLIENTS://:8082 'web, containerPort: 8082' '8082, targetPort: web' '8082, protocol: TCP'; do
    check "web.enabled gives $line" grep -qF "$line" web.out
done
pods='the("StatefulSet", "DaemonSet").spec.template'
for type in NodePort LoadBalancer; do
    check_same "one node and five have the same pods with $type" \
        <(render -f all.yaml --set "nodes=1,external.type=$type" | query "$pods") \
        <(render -f all.yaml --set "nodes=5,external.type=$type" | query "$pods")
done
check_not 'a setting changes the pods' cmp -s <(query "$pods" < default.out) <(render --set 'settings.num\.partitions=2' | query "$pods")
accounts=(--set logins.enabled=true --set logins.serviceAccounts.enabled=true --namespace shop)
check_equal "service accounts add their mechanism, for the release's own audience" 'SCRAM-SHA-512,OAUTHBEARER topicfs.shop' \
    "$(render "${accounts[@]}" --set 'settings.sasl\.enabled\.mechanisms=SCRAM-SHA-512' | query 'the("ConfigMap").data[]' |
        sed -En 's/^listener.name.clients.*(mechanisms|audience)=//p' | xargs)"
check_error 'they need access rules' 'every pod can get a token' render "${accounts[@]}" --set logins.accessRules=false
check_error "and another audience than the API's" 'must not be' render "${accounts[@]}" --set logins.serviceAccounts.audience=kubernetes.default.svc
check_error 'they replace no other provider' 'only the tokens of Kubernetes' render "${accounts[@]}" --set 'settings.sasl\.oauthbearer\.expected\.issuer=other'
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

# ---- users, certificates, the policy and labels ----

cat > secure.yaml << 'END'
commonLabels: {team: "007", app.kubernetes.io/name: other}
clusterDomain: north.example
token: {existingSecret: own}
logins: {enabled: true}
users: [{name: Ann_B}, {name: bob, existingSecret: own, key: bob}]
acls: [{user: bob, topic: "orders-*", operations: [Read]}]
tls: {certManager: {enabled: true, extraNames: [192.0.2.1]}}
clientCertificates: {enabled: true, users: [shop]}
external: {type: LoadBalancer, host: "kafka-{id}.example.com"}
networkPolicy: {enabled: true, monitoring: []}
files: {enabled: true, user: bob}
test: {enabled: true}
END
render -f secure.yaml > secure.out
check_equal 'by default none of this is there' 'ConfigMap Job Job PodDisruptionBudget Role Role RoleBinding RoleBinding Service Service ServiceAccount ServiceAccount StatefulSet' \
    "$(query 'map(.kind) | sort | join(" ")' < default.out)"
check_same 'it renders the same text again' secure.out <(render -f secure.yaml --is-upgrade)
check_equal 'the first hook makes only the missing passwords' 'Ann_B=topicfs-user-ann-b admin=topicfs-user-admin ' \
    "$(query 'the("Job") | select(.metadata.annotations | tostring | test("pre-install")) | .. | select(.name? == "PASSWORD_SECRETS").value' < secure.out)"
check_equal 'every object and pod has the common labels' '007 topicfs' \
    "$(query '[.[] | ., .spec.template // empty | .metadata.labels | .team + " " + .["app.kubernetes.io/name"]] | unique[]' < secure.out)"
fixed='the("StatefulSet").spec | .selector, .volumeClaimTemplates'
check_same 'but no field that Kubernetes refuses to change' <(query "$fixed" < default.out) <(query "$fixed" < secure.out)
check_equal 'the policy opens the ports of clients, and an empty list none' 'all from 1,9092 9095 8081 from 1,9094 from 0' \
    "$(query '[the("NetworkPolicy").spec.ingress[] | "\([.ports[]?.port // "all"] | join(" ")) from \(.from | length)"] | join(",")' < secure.out)"
query 'the("Certificate").spec | .dnsNames[]?, "IP " + .ipAddresses[]?' < secure.out > names
for name in topicfs{,.default} {topicfs,'*.topicfs-nodes'}.default.svc{,.north.example} kafka-2.example.com 'IP 192.0.2.1'; do
    check "the certificate has $name" grep -qxF "$name" names
done
check 'the page asks for the full name too' grep -qF '`topicfs.NAMESPACE.svc.cluster.local`' "$source_root/examples/kubernetes.md"
check_equal "the user's issuer signs everything" 'company company' \
    "$(render -f secure.yaml --set tls.certManager.issuerRef.name=company | query 'the("Issuer", "Certificate").spec.issuerRef.name' | xargs)"

# A missing key would keep the guard that the cluster has.
setting() { render -f secure.yaml "${@:2}" | query 'the("ConfigMap").data[]' | grep "^$1="; }
key=listener.name.external.ssl.client.auth
check_equal 'clients outside need no certificate unless the values say so' $key=none "$(setting $key)"
check_equal 'and then they do' $key=required "$(setting $key --set clientCertificates.external=true)"
check_equal "the user's own setting counts" $key=requested "$(setting $key --set "settings.${key//./\\.}=requested")"

# With --reuse-values, Helm takes even the defaults from the installed chart.
cp -r "$chart" reused
mapfile -t releases_with_chart < <(awk '/^abed9fd9/, 0 { print $1 }' "$source_root/tests/releases.txt")
for release in "${releases_with_chart[@]}"; do
    git -C "$source_root" cat-file -e "$release" 2> /dev/null || { skip "this checkout lacks the history back to $release" && continue; }
    git -C "$source_root" show "$release:examples/helm/topicfs/values.yaml" > reused/values.yaml
    check_same "the reused values of $release render the same" all.out <(helm template topicfs reused -f all.yaml)
    check_same 'and take the new values' secure.out <(helm template topicfs reused -f secure.yaml)
done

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
web.enabled {web: {enabled: true}, logins: {enabled: true}}
web.enabled {web: {enabled: true}, tls: {existingSecret: a}}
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
logins.enabled users: [{name: ann}]
users[1].name {logins: {enabled: true}, users: [{name: a}, {name: a}]}
topicfs-user-admin {logins: {enabled: true}, users: [{name: Admin}]}
logins.accessRules acls: [{user: a, topic: t, operations: [Read]}]
acls[0] acls: [{user: a, topic: t, group: g, operations: [Read]}]
userGroup acls: [{topic: t, operations: [Read]}]
userGroup acls: [{user: "Group:a", topic: t, operations: [Read]}]
acls[0].operations acls: [{user: a, group: g, operations: [Write]}]
acls.0.user acls: [{user: "a\nb", topic: t, operations: [Read]}]
acls.0.user acls: [{user: "User:a", topic: t, operations: [Read]}]
tls.existingSecret tls: {existingSecret: a, certManager: {enabled: true}}
external.host {logins: {enabled: true}, tls: {certManager: {enabled: true}}, external: {type: NodePort}}
logins.enabled {clientCertificates: {enabled: true}, tls: {existingSecret: a}}
matchLabel networkPolicy: {clients: [{podSelector: {matchLabel: {a: b}}}]}
topics.0.name topics: [{name: two words}]
topics[1].name topics: [{name: a}, {name: a}]
topics[0].replicationFactor topics: [{name: a, replicationFactor: 4}]
END

# ---- users' text ----

properties='the("StatefulSet") | .. | select(.name? == "SETTINGS").value | split("$$") | join("$")'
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
