#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# An open node stores access rules, and shows whom they would refuse. Once it enforces them, each refusal leaves a trace.
# shellcheck disable=SC2016 # The commands are expanded by the shell of the other user.
limit_seconds=180
TEST_LOGS=/tmp # Other users must be able to reach the mount.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/registry_calls.sh"

needs setpriv jq kcat curl
[ "$(id -u)" -eq 0 ] || skip_all 'only root can call as other users'
chmod 755 "$TEST_DIR"
echo 'uid 61001 User:eve' > "$TEST_DIR/principals"
settings=(num.partitions=1 offsets.topic.num.partitions=1 transaction.state.log.num.partitions=1 group.initial.rebalance.delay.ms=0
    topicfs.registry.listener=127.0.0.1:0 "topicfs.mount.principals.file=$TEST_DIR/principals")
start_node "${settings[@]}"
find_registry http
cd "$MOUNT" || exit 1

eve() { setpriv --reuid=61001 --regid=61001 --clear-groups bash -c "$1"; }
findings() { jq -r '. as $client | .would_refuse[]? | "\($client.via) \($client.user) \(.resource) \(.name) \(.operation)"' .cluster/clients | sort -u; }
is_found() { findings | grep -qx "$1"; }
quietly() { "$@" > /dev/null; }
# tried FINDING COMMAND...
tried() {
    check_not "nothing has asked for $1" is_found "$1"
    check "an open node allows ${*:2}" quietly "${@:2}"
    check "and lists $1" is_found "$1"
}

mkdir orders held logs paid door .groups/team
echo one | tee -a orders/0 logs/0 door/0 > /dev/null
echo '"string"' > .schemas/orders-value/new
echo '"int"' > .schemas/logs-value/new
mkfifo "$TEST_DIR/lines"
eve 'cat >> held/0' < "$TEST_DIR/lines" &
exec {lines}> "$TEST_DIR/lines"
echo before >&$lines
wait_for 20 grep -q before held/0
check_empty 'without rules nothing is tried' findings

# ---- prepared ----
check 'an open node takes rules' append_line .acls 'TOPIC LITERAL logs ALLOW READ * User:*'
check_error "Kafka's request still says that there is no authorizer" 'SecurityDisabled' \
    "$TOPICFS-tools" kafka-acls --bootstrap-server "$BOOTSTRAP" --add --allow-principal User:eve --operation Read --topic orders
check 'a verdict tells what would hold' grep -q '^READ  *allowed .*would be denied: no rule' .access/User:eve/topic/orders
check "also for the user's own question" grep -q '^READ .*would be allowed' <(eve 'cat .access/topic/logs')
eve 'cat logs/0' > /dev/null && kcat -b "$BOOTSTRAP" -Ceq -t logs > /dev/null && curl -sf "$REGISTRY/schemas/ids/2" > /dev/null
cat orders/0 > /dev/null
check_empty 'root and clients with their rules are not listed' findings

echo after >&$lines
check 'a file that is older than the rules is tried' wait_for 20 is_found 'mount User:eve TOPIC held WRITE'
exec {lines}>&-
tried 'mount User:eve TOPIC orders DESCRIBE' eve 'stat orders/0'
tried 'mount User:eve TOPIC orders READ' eve 'cat orders/0'
tried 'mount User:eve TOPIC orders WRITE' eve 'echo two >> orders/0'
tried 'mount User:eve TOPIC orders ALTER_CONFIGS' eve 'echo 30d > orders/.config/retention.ms'
tried 'mount User:eve TOPIC new CREATE' eve 'mkdir new'
tried 'mount User:eve TOPIC new DELETE' eve 'rmdir new'
tried 'mount User:eve GROUP team READ' eve 'echo 1 > .groups/team/logs/0'
tried 'mount User:eve TOPIC paid WRITE' eve 'echo "{\"topic\":\"paid\",\"payload\":\"x\"}" > .tx'
tried 'mount User:eve CLUSTER kafka-cluster DESCRIBE' eve 'cat .metrics'
tried 'kafka User:ANONYMOUS TOPIC orders READ' kcat -b "$BOOTSTRAP" -Ceq -t orders
tried 'kafka User:ANONYMOUS TOPIC orders WRITE' kcat -b "$BOOTSTRAP" -P -t orders "$TEST_DIR/principals"
tried 'kafka User:ANONYMOUS GROUP billing READ' kcat -b "$BOOTSTRAP" -eq -G billing logs
tried 'kafka User:ANONYMOUS TOPIC paid WRITE' "$TOPICFS" pipe logs paid -b "$BOOTSTRAP" --view values --until-end -- cat
tried 'files User:ANONYMOUS TOPIC door READ' "$TOPICFS" files -b "$BOOTSTRAP" cat door/0
tried 'http User:ANONYMOUS TOPIC orders DESCRIBE' curl -sf "$REGISTRY/schemas/ids/1"
tried 'http User:ANONYMOUS TOPIC paid WRITE' curl -sf "$REGISTRY/subjects/paid-value/versions" -H 'Content-Type: application/json' -d '{"schema":"\"int\""}'

append_line .acls 'TOPIC LITERAL held ALLOW WRITE * User:eve'
check_not 'a new rule ends its findings' grep held <(findings)
check 'and leaves the others' is_found 'mount User:eve TOPIC orders READ'

eve 'for group in .groups/g{1..8200}; do test -e $group; done'
check_error 'a list that has dropped findings says so' 'Input/output error' cat .cluster/clients
check_equal 'and keeps the latest' 8192 "$(jq -s '[.[].would_refuse[]?] | length' .cluster/clients-partial)"

# ---- enforced ----
cd / && stop_node
start_node "${settings[@]}" authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
cd "$MOUNT" || exit 1
check 'the prepared rules hold' eve 'cat logs/0 > /dev/null && echo more >> held/0'
check_error 'a hidden topic looks absent to the user' 'No such file' eve 'echo lost >> orders/0'
check 'and to her .errors' grep -q 'orders.*no such topic' <(eve 'tail -n 1 .errors')
check "the owner's .errors has the true reason" grep -q 'orders.*EACCES.*TOPIC LITERAL orders ALLOW DESCRIBE \* User:eve' <(tail -n 1 .errors)
check 'the audit has the refusal' wait_for 20 grep -qs 'User:eve.*"orders".*TOPIC_AUTHORIZATION_FAILED' __audit/0
refusal_of() { jq -r "select(.via == \"$1\") | .refusal | .topic // .group // empty" .cluster/clients; }
check_equal 'and so has the list of clients' orders "$(refusal_of mount)"
check_error 'a hidden group looks absent' 'No such file' eve 'cat .groups/team/.lag'
check_equal 'and is listed too' team "$(refusal_of mount)"
check_error 'so does a hidden topic through topicfs files' 'No such file' "$TOPICFS" files -b "$BOOTSTRAP" cat door/0
check "which the owner's .errors tells" grep -q 'door.*EACCES.*User:ANONYMOUS' .errors
check_equal 'as does the list' door "$(refusal_of files)"
cd / && stop_node
finish
