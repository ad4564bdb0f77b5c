#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# An open node stores access rules, and shows whom they would refuse. Once it enforces them, each refusal leaves a trace.
# shellcheck disable=SC2016 # The commands are expanded by the shell of the other user.
limit_seconds=180
TEST_LOGS=/tmp # Other users must be able to reach the mount.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/registry_calls.sh"

needs setpriv jq kcat curl python3
[ "$(id -u)" -eq 0 ] || skip_all 'only root can call as other users'
chmod 755 "$TEST_DIR"
echo 'uid 61001 User:eve' > "$TEST_DIR/principals"
settings=(num.partitions=1 offsets.topic.num.partitions=1 transaction.state.log.num.partitions=1 group.initial.rebalance.delay.ms=0
    share.coordinator.state.topic.num.partitions=1 topicfs.registry.listener=127.0.0.1:0 "topicfs.mount.principals.file=$TEST_DIR/principals")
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

# ---- answers about one group or transaction, which the rules would shorten ----
mkdir "$TEST_DIR/client" && "$TOPICFS" mount -o write "$BOOTSTRAP" "$TEST_DIR/client"
for name in lag listed fetched; do mkdir $name .groups/$name && echo 0 > .groups/$name/$name/0; done
for name in queue members; do
    mkdir $name .groups/$name && echo share > .groups/$name/.type && echo job >> $name/0
    exec {worker}<> .groups/$name/$name/next && read -r -u "$worker"
    workers+=("$worker")
done
tried 'mount User:eve TOPIC lag DESCRIBE' eve 'cat .groups/lag/.lag'
eve 'stat .groups/listed' > /dev/null
tried 'mount User:eve TOPIC listed DESCRIBE' eve 'echo .groups/listed/*'
tried 'mount User:eve TOPIC queue DESCRIBE' eve 'cat .groups/queue/.queue'
tried 'mount User:eve TOPIC members DESCRIBE' eve 'cat .groups/members/.members'
tried 'files User:ANONYMOUS TOPIC lag DESCRIBE' "$TOPICFS" files -b "$BOOTSTRAP" cat .groups/lag/.lag
tried 'kafka User:ANONYMOUS TOPIC fetched DESCRIBE' "$TOPICFS-tools" kafka-consumer-groups --bootstrap-server "$BOOTSTRAP" --describe --group fetched
# ask API_KEY PYTHON_BYTES: one request of version 0. A real client would name the topic in its next request.
ask() {
    python3 -c "import socket; body = bytes([0, $1, 0, 0, 0, 0, 0, 1, 0, 0, 0]) + $2
peer = socket.create_connection(('127.0.0.1', ${BOOTSTRAP##*:})); peer.sendall(len(body).to_bytes(4, 'big') + body); assert peer.recv(4)"
}
tried 'kafka User:ANONYMOUS TOPIC queue DESCRIBE' ask 90 "b'\x02\x06queue\0\0\0'"
tried 'kafka User:ANONYMOUS TOPIC members DESCRIBE' cat "$TEST_DIR/client/.groups/members/.members"
for worker in "${workers[@]}"; do exec {worker}>&-; done
mkdir open && exec {open}> .tx && echo '{"topic":"open","payload":"x"}' >&"$open"
tried 'kafka User:ANONYMOUS TOPIC open DESCRIBE' ask 65 "b'\x65' + b''.join(bytes([len(id) + 1]) + id for id in (b'topicfs.node-1.file-%d' % n for n in range(100))) + b'\0'"
exec {open}>&-

# ---- names that topicfs makes up ----
transact='echo "{\"topic\":\"paid\",\"payload\":\"x\"}" >'
load() { echo "{\"id\":$1}" > "$TEST_DIR/$1.jsonl" && "$TOPICFS" load "$TEST_DIR/$1.jsonl" paid -b "$BOOTSTRAP"; }
consume() { "$TOPICFS-tools" kafka-console-consumer --bootstrap-server "$BOOTSTRAP" --topic logs --from-beginning --max-messages 1; }
check 'a load, a console consumer and the mount of a cluster work' quietly eval "load 1 && consume && $transact $TEST_DIR/client/.tx"
umount "$TEST_DIR/client"
jq -r '. as $client | .would_refuse[]? | select(.pattern == "PREFIXED") | "\(.resource) PREFIXED \(.name) ALLOW \(.operation) * \($client.user)"' \
    .cluster/clients | sort -u > "$TEST_DIR/prefixes"
check_equal 'their findings, and those of .tx and of a pipe, name prefixes' \
    'console-consumer- load:paid: logs:paid. topicfs-mount- topicfs.node-' "$(cut -d ' ' -f 3 "$TEST_DIR/prefixes" | LC_ALL=C sort -u | xargs)"
cat "$TEST_DIR/prefixes" >> .acls
printf 'TOPIC LITERAL paid ALLOW %s * User:*\n' READ WRITE >> .acls
check_not 'rules that are copied from them end them' grep 'TRANSACTIONAL_ID\|load:\|console' <(findings)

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
check 'the copied rules last for another file and another consumer' quietly eval 'load 2 && consume'
check 'and for a second open .tx' eve "exec 3> .tx && $transact&3 && $transact .tx"
sed 's/^/remove /' "$TEST_DIR/prefixes" >> .acls
check_error 'without them .tx is refused' 'Permission denied' eve "$transact .tx"
check 'with the rule that lasts' grep -qF "echo 'TRANSACTIONAL_ID PREFIXED topicfs.node- ALLOW WRITE * User:eve' > .acls" <(eve 'tail -n 1 .errors')
check_error 'a load names it too' 'PREFIXED load:paid:' load 3
check_error 'and so does a console consumer' 'GROUP PREFIXED console-consumer-' consume
append_line .acls 'TRANSACTIONAL_ID PREFIXED topicfs.node- ALLOW WRITE * User:eve'
check_error '.tx refuses a topic' 'Permission denied' eve "${transact/paid/logs} .tx"
check 'and names that rule' grep -qF 'TOPIC LITERAL logs ALLOW WRITE * User:eve' <(eve 'tail -n 1 .errors')
cd / && stop_node
finish
