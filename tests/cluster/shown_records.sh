#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Aborted records and markers are not counted by @-N and cost a reader no look-ups; a .raw copy keeps the log start.
# All of it on the partition's node, and on one without a replica.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
needs jq

readonly TRANSACTIONS=400

# The calls of read, pread and sendfile that a node has made.
reads_of() {
    awk '$1 == "syscr:" { print $2 }' "/proc/$(pid_of "$1")/io"
}
is_everywhere() {
    local number
    for number in "${NODES[@]}"; do
        [ -e "$(mount_of "$number")/$1" ] || return 1
    done
}
shows() {
    [ "$(cat "$1")" = "$2" ]
}
offsets_of() {
    cut -f 5,8 "$1/.info"
}
has_offsets() {
    [ "$(offsets_of "$1")" = "$2" ]
}

cluster_open 3
cluster_start num.partitions=2 default.replication.factor=1 min.insync.replicas=1 topicfs.durability=replicated \
    log.retention.check.interval.ms=100
one=$(mount_of 1)
leader=2 # Its reads are counted, so the partition must stay there.
make_placed orders "$leader" 3

# Odd numbers are committed, even ones aborted. The last two transactions go to partition 1.
for ((number = 1; number <= TRANSACTIONS + 2; number++)); do
    printf '{"topic":"orders","partition":%d,"ts":%d,"payload":"%d"}\n' $((number > TRANSACTIONS)) $((1700000000000 + number)) $number
    if ((number % 2 == 1)); then echo commit; else echo abort; fi
done > "$TEST_DIR/steps"
check 'transactions are written' bash -c "while read -r line; do echo \"\$line\"; done < '$TEST_DIR/steps' > '$one/.tx'"
check 'the aborted ones are in the log' wait_for 10 has_offsets "$one/orders" $'start\tend\n0\t'$((2 * TRANSACTIONS))$'\n0\t4'
committed=$(seq 1 2 $TRANSACTIONS)

for number in "$leader" $((leader % 3 + 1)); do
    topic=$(mount_of "$number")/orders
    check "node $number shows committed records" wait_for 10 shows "$topic/0" "$committed"
    before=$(reads_of "$leader")
    check_equal 'as values' "$committed" "$(cat "$topic/0")"
    check_equal 'as JSON' "$committed" "$(jq -r .payload "$topic/.json/0")"
    check_equal 'to a follower' "$committed" "$(head -n $((TRANSACTIONS / 2)) "$topic/.follow/0@start")"
    used=$(($(reads_of "$leader") - before))
    check "with fewer than two reads for each aborted transaction and reader: $used" [ $used -lt $((3 * TRANSACTIONS)) ]

    for count in 1 2 77 1000; do
        check_equal "0@-$count" "$(tail -n $count <<< "$committed")" "$(cat "$topic/0@-$count")"
        check_equal ".all@-$count" "$(seq 1 2 $((TRANSACTIONS + 1)) | tail -n $count)" "$(cat "$topic/.all@-$count")"
    done
    check_equal 'a range from the end' "$(tail -n 3 <<< "$committed" | head -n 2)" "$(cat "$topic/0@-3:-1")"
    check_equal 'in a view' $((TRANSACTIONS - 1)) "$(jq -r .payload "$topic/.json/0@-1")"
    check_equal 'followed' $((TRANSACTIONS - 1)) "$(timeout 20 head -n 1 "$topic/.follow/0@-1")"
    check_equal 'the size is what is read' "$(wc -c < <(cat "$topic/.all@-2"))" "$(stat -c %s "$topic/.all@-2")"
done

# Retention empties both partitions, and one gets a new record.
mkdir "$one/old"
check 'another topic is everywhere' wait_for 20 is_everywhere old/1
echo 1ms > "$one/old/.config/retention.ms"
echo expired | tee -a "$one/old/0" >> "$one/old/1"
check 'its records expire' wait_for 20 has_offsets "$one/old" $'start\tend\n1\t1\n1\t1'
echo -1 > "$one/old/.config/retention.ms"
for number in "${NODES[@]}"; do
    check "retention is off on node $number" wait_for 10 shows "$(mount_of "$number")/old/.config/retention.ms" -1
done
append_line "$one/old/0" kept
for number in "${NODES[@]}"; do
    mount=$(mount_of "$number")
    check "node $number sees the new record" wait_for 10 shows "$mount/old/0" kept
    check 'a copy is saved' cp -r "$mount/old/.raw" "$TEST_DIR/saved$number"
    mkdir "$mount/copy$number"
    check 'and put back' cp "$TEST_DIR/saved$number"/* "$mount/copy$number/.raw/"
    check 'with its start and end offsets' wait_for 10 has_offsets "$mount/copy$number" $'start\tend\n1\t2\n1\t1'
    check 'and its record' wait_for 10 shows "$mount/copy$number/0" kept
done
leader=$(settled leader_of copy1 1)
member_kill "$leader"
member_start "$leader"
check 'the start outlives a crash' wait_for 30 has_offsets "$(mount_of "$leader")/copy1" $'start\tend\n1\t2\n1\t1'
finish
