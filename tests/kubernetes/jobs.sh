#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The scripts of the chart's Jobs, as Helm renders them, against a node without Kubernetes.
# shellcheck disable=SC2016 # Dollar signs are for jq, or are users' text.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/kubernetes/packages.sh"
needs jq
install_helm

mkdir "$TEST_DIR/bin"
PATH=$TEST_DIR/bin:$PATH TOPICFS=$(realpath "$TOPICFS")
cd "$TEST_DIR" || exit 1
ln -s "$TOPICFS" bin/topicfs
for name in topics configs broker-api-versions console-producer; do ln -s "${TOPICFS%/*}/topicfs-tools" "bin/kafka-$name"; done

# Runs the container $1 of the chart with the values $2. Kubernetes answers that nothing is installed.
job() {
    local words
    words=$(helm template topicfs "$source_root/examples/helm/topicfs" -f - <<< "$2" |
        NAME=$1 AT=$BOOTSTRAP query '.. | .containers?[]? | select(.name == env.NAME) |
            .command[2] |= sub("call_kubernetes[(][)] [{]"; "call_kubernetes() { echo 404; return") |
            [.env[] | .name + "=" + .value] + ["BOOTSTRAP=" + env.AT, "PROTOCOL=PLAINTEXT", "TOPICFS_CLIENT_CONFIG=./client"] +
            ["TOKEN_SECRET=", "PASSWORD_SECRETS="] + .command + .args | map(split("$$") | join("$")) | @sh')
    eval "env ${words:-false}" > said
}

files() { topicfs files -b "$BOOTSTRAP" "$@"; }
rules() { files cat .acls | grep -v managed-by-helm | tr '\t' ' ' | LC_ALL=C sort; }

mount=no start_node authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer super.users=User:ANONYMOUS \
    topicfs.oauthbearer.groups.claim=groups

check 'the settings of every part pass the check' job prepare '{logins: {enabled: true}, tls: {existingSecret: tls},
    clientCertificates: {enabled: true, external: true}, external: {type: NodePort}, backup: {url: "s3://bucket/a", endpoint: "http://127.0.0.1:1"}, prometheus: {enabled: true}}'
check_empty 'in full' cat said
check_error 'a wrong setting stops the upgrade' log.retention.hours=week job prepare 'settings: {log.retention.hours: week}'
check_error 'so do two that conflict' group.max.session job prepare 'settings: {group.min.session.timeout.ms: 99999999}'
check_error 'and a wrong variable beside a secret one' KAFKA_NUM_PARTITIONS job prepare 'extraEnv: [{name: KAFKA_NUM_PARTITIONS, value: many},
    {name: KAFKA_SSL_KEY_PASSWORD, valueFrom: {secretKeyRef: {name: a, key: b}}}]'
check "a file that only the nodes have does not" job prepare '{extraEnv: [{name: KAFKA_SSL_KEY_PASSWORD_FILE, value: /own/password}],
    extraVolumeMounts: [{name: own, mountPath: /own}]}'

check 'a topic is made' job topics 'topics: [{name: orders, partitions: 3}]'
check 'a rollback to fewer partitions succeeds' job topics 'topics: [{name: orders, partitions: 2, config: {retention.ms: 5000}}, {name: later}]'
check 'and says that they stay' grep -q 'orders keeps its 3 partitions' said
check_equal 'the settings are applied' 5000 "$(files cat orders/.config/retention.ms)"
check_error 'wrong topics fail the Job' 'values say: orders wrong' \
    job topics 'topics: [{name: orders, config: {retention.ms: week}}, {name: wrong, config: {no.such: 1}}, {name: last}]'
check 'helm test passes' job test '{test: {enabled: true}, nodes: 1}'
check_empty 'and leaves nothing in the trash' grep helm-test <(files ls .trash)
check_error 'it fails with a missing node' '1 of 3 nodes answer' job test 'test: {enabled: true}'
check_equal 'all other topics are made, and that of the test is deleted' 'last later orders' "$(files ls | grep -v '^[.]' | sort | xargs)"

by_hand='TOPIC LITERAL orders ALLOW READ * User:other'
files write .acls "$by_hand"
files write .acls 'TOPIC LITERAL later ALLOW READ * User:ann'
values='{logins: {enabled: true}, acls: [{user: ann, topic: "orders*", operations: [Read, DescribeConfigs]},
    {user: "CN=Zoé B,O=shop", group: "$(id) ]`a`", operations: [Read]}, {user: "*", cluster: true, operations: [Alter], deny: true}]}'
for run in first second; do
    check "the $run run sets the rules" job acls "$values"
    check_equal 'and the listed users have no others' 'CLUSTER LITERAL kafka-cluster DENY ALTER * User:*
GROUP LITERAL $(id) ]`a` ALLOW READ * User:CN=Zo\xc3\xa9 B,O=shop
'"$by_hand"'
TOPIC PREFIXED orders ALLOW DESCRIBE_CONFIGS * User:ann
TOPIC PREFIXED orders ALLOW READ * User:ann' "$(rules)"
done
check_error 'a rule that can match nothing fails the Job' 'no blank after a comma' \
    job acls '{logins: {enabled: true}, acls: [{user: "CN=a, O=b", topic: "*", operations: [All]}]}'
check 'a rule names a group of users' job acls '{logins: {enabled: true}, acls: [{userGroup: "/Sales, Europe", topic: t, operations: [Read]}]}'
check_equal 'it replaces the earlier rules' "$by_hand"$'\nTOPIC LITERAL t ALLOW READ * Group:/Sales, Europe' "$(rules)"
check_empty 'and its mark is no DENY' eval 'files cat .acls | grep DENY'
check 'the list is taken out of the values' job acls 'logins: {enabled: true}'
check_equal "only the other user's rule is left" "$by_hand" "$(files cat .acls | tr '\t' ' ')"
stop_node
finish
