#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A cluster of three is lost and restored onto three new nodes, of which one is killed meanwhile, and then onto a single node.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/../cluster/cluster.sh"
causes damage 'it takes the pieces away'

bucket=$TEST_DIR/bucket
settings=("topicfs.backup.url=$bucket" topicfs.backup.piece.bytes=20000 offsets.topic.num.partitions=3
    transaction.state.log.num.partitions=1 log.retention.check.interval.ms=200 group.initial.rebalance.delay.ms=0)

backup() {
    timeout $((60 * ${PATIENCE:-1})) "$TOPICFS" backup "$@" --bootstrap-server "$BOOTSTRAP"
}

records() {
    timeout $((20 * ${PATIENCE:-1})) kcat -C -q -e -b "$BOOTSTRAP" -t "$1" -o beginning -X fetch.wait.max.ms=10 -f '%p %o %T %k %s\n' | sort
}

everything() {
    local topic
    for topic in orders state paid tiered; do records "$topic"; done
    cat "$1/state/.config/cleanup.policy" "$1/.schemas/s/1" "$1/.acls" "$1/.groups/readers/paid/0"
    ls "$1/.users"
}

last_schema_id() {
    consume _schemas 0 | grep -o '"id":[0-9]*' | tail -n 1 | cut -d: -f2
}

# Each of the six large batches fills a piece.
has_pieces() {
    [ "$(find "$bucket"/*/pieces -type f 2> /dev/null | wc -l)" -ge 6 ]
}

is_stuck() {
    grep -q restore_damaged "$TEST_DIR"/[123]/node.log
}

mkdir "$bucket"
cluster_open 3
cluster_start "${settings[@]}" authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer super.users=User:ANONYMOUS
one=$(mount_of 1)
wait_for 20 has_voters 1 3
mkdir "$one"/{orders,state,paid,emptied,tiered} "$one/.groups/readers"
echo compact > "$one/state/.config/cleanup.policy"
echo true > "$one/tiered/.config/remote.storage.enable"
for round in 1 2 3; do seq -f "old $round-%g" 2000 | produce tiered 0; done
for round in 1 2 3; do seq -f "order $round-%g" 2000 | produce orders 0; done
printf 'a:two\nlines;b:kept;a:;' | kcat -P -Z -b "$BOOTSTRAP" -t state -p 0 -K: -D';'
for number in {1..20}; do printf '{"topic":"paid","payload":"%d"}\ncommit\n' "$number"; done > "$one/.tx"
printf '{"topic":"paid","payload":"never"}\nabort\n' > "$one/.tx"
echo 20 > "$one/.groups/readers/paid/0"
seq 5 >> "$one/emptied/0" # Not by produce, which may repeat records when a leader moves.
echo 1ms > "$one/emptied/.config/retention.ms"
wait_for 20 eval "kcat -Q -b '$BOOTSTRAP' -t emptied:0:-2 | grep -q 'offset 5'"
echo -1 > "$one/emptied/.config/retention.ms"
echo '"long"' > "$one/.schemas/s/new"
echo long-password > "$one/.users/ann/password"
echo 'TOPIC LITERAL orders ALLOW READ * User:ann' > "$one/.acls"
wait_for 20 has_pieces
check 'the cluster is saved' backup now
everything "$one" > "$TEST_DIR/before"
check 'with its records' [ "$(wc -l < "$TEST_DIR/before")" -gt 12025 ]

for node in 1 2 3; do member_kill "$node"; done
for node in 1 2 3; do
    umount -l "$(mount_of "$node")"
    mv "$TEST_DIR/$node/data" "$TEST_DIR/$node/lost"
done
cluster_start "${cluster_settings[@]}"
for node in 1 2 3; do
    check "new node $node tells of the backup" wait_for 20 grep -q '^backup waits: .*topicfs backup restore' "$(mount_of "$node")/.health"
done
mkdir "$one/orders"

# Without its pieces the restore stays unfinished for as long as the test wants.
pieces=$(echo "$bucket"/*/pieces)
mv "$pieces" "$TEST_DIR/pieces"
# The result on standard output names it. A warning comes first only if other partitions are still being copied.
check_error 'a missing object is named' /pieces/ eval 'backup restore --accept records >&2'
check 'and reported' wait_for 5 is_stuck
check_not 'the mount shows no short log' timeout 0.5 cat "$one/orders/0"
check_not 'nor does a client see one' timeout 0.7 kcat -C -q -e -X fetch.wait.max.ms=10 -b "$BOOTSTRAP" -t orders -o beginning
check_not 'or write to it' eval "echo early | timeout 5 kcat -P -b '$BOOTSTRAP' -t orders -p 0 -X message.timeout.ms=500 2> /dev/null"
check_equal 'other topics are complete' 20 "$(records paid | wc -l)"
victim=$(settled leader_of orders 0)
member_kill "$victim"
umount -l "$(mount_of "$victim")"
mv "$TEST_DIR/pieces" "$pieces"
check 'the restore ends without the node that led' backup restore
member_start "$victim"
wait_for 20 isr_is_full orders 0 3
everything "$one" > "$TEST_DIR/after"
check_same 'records, settings, schemas, rules, offsets and users are back' "$TEST_DIR/before" "$TEST_DIR/after"
check 'the node that was away has the records too' wait_for 10 eval "cmp -s '$(mount_of "$victim")/orders/0' <(consume orders 0)"
check 'and those of the tiered topic' wait_for 10 eval "cmp -s '$(mount_of "$victim")/tiered/0' <(consume tiered 0)"
check_equal 'a group goes on where it was' 11 "$(timeout $((20 * ${PATIENCE:-1})) kcat -q -b "$BOOTSTRAP" -G readers -c 1 paid)"
echo next >> "$one/emptied/0"
check_equal 'an emptied partition goes on at its offset' 5 "$(records emptied | cut -d' ' -f2)"
echo '"string"' > "$one/.schemas/other/new"
schema_id=$(last_schema_id)
check 'schema ids of the lost cluster are skipped' test "$schema_id" -gt 100001

mkdir "$one/.groups/queue"
make_plain_queue "$one/.groups/queue"
for _ in 1 2 3; do read -r -t $((20 * ${PATIENCE:-1})) _ < "$one/.groups/queue/paid/take"; done
start=$(cat "$one/.groups/queue/paid/0")
check 'a queue has finished jobs' test "$start" -ge 5
check 'the new cluster is saved' backup now
check 'one topic is restored beside itself' backup restore --topic paid --as paid-again
check_equal 'with the same offsets' "$(records paid)" "$(records paid-again)"
check_equal 'and those of its groups' "$(cat "$one/.groups/readers/paid/0")" "$(cat "$one/.groups/readers/paid-again/0")"
check 'and the start offset of its queue' test "$(cat "$one/.groups/queue/paid-again/0")" -ge "$start"

rmdir "$one/_schemas"
deleted=$(echo "$one"/.trash/_schemas*)
echo '"int"' > "$one/.schemas/other/new"
check 'the ids of a deleted _schemas are skipped' test "$(last_schema_id)" -gt 100000
check 'the health names the deletion' grep -q '^topic deleted: _schemas' "$one/.health"
rmdir "$one/_schemas" && mv "$deleted" "$one/_schemas"
check_empty 'until the topic is back from the trash' grep '^topic deleted' "$one/.health"
check 'the schemas are saved' backup now
rmdir "$one/_schemas"
check 'and restored' backup restore --topic _schemas
check_empty 'which ends the line too' grep '^topic deleted' "$one/.health"
check 'and saved' backup now

orders=$(records orders && records tiered)
for node in 1 2 3; do member_kill "$node"; done
start_node "${settings[@]}" topicfs.backup.read.only=true
BOOTSTRAP=127.0.0.1:$PORT
check_error 'a node that enforces no rules does not restore the cluster' 'had access rules' backup restore
stop_node
start_node "${settings[@]}" topicfs.backup.read.only=true authorizer.class.name=
BOOTSTRAP=127.0.0.1:$PORT
check 'a single node restores the backup of three' backup restore
check_equal 'with the records' "$orders" "$(records orders && records tiered)"
check 'and takes more' eval 'echo more | produce orders 0'
check 'and makes topics' mkdir "$MOUNT/new"
echo '"int"' > "$MOUNT/.schemas/third/new"
check 'schema ids are skipped again' test "$(last_schema_id)" -gt $((schema_id + 100000))
stop_node
finish
