#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# All nodes are killed, and return one by one. No reader succeeds with a part of the records.
limit_seconds=240
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
cd "$TEST_DIR" || exit 1

declare -A readers
# begin NAME EXPECTED COMMAND...
begin() {
    echo "$2" > "$1.expected"
    "${@:3}" > "$1.out" 2>&1 &
    readers[$1]=$!
}
records() { seq "$1" "$2" | sed 's/^/k\t/' >> 1/mount/t/.kv/0; }
last_row() { find "$1/.parquet/" -name '*.parquet' | grep -c -- '-0*44-'; }

cluster_open 3
cluster_start min.insync.replicas=2 log.flush.offset.checkpoint.interval.ms=3600000
make_placed t 1,2
records 1 25
member_stop 1 # This stores the high watermark.
member_start 1
check 'both replicas are in sync' wait_for 30 isr_is_full t 0 2
records 26 45
for node in 1 2 3; do kill -STOP "$(pid_of $node)"; done
for node in 1 2 3; do member_kill $node; done

member_start 1
check_error 'without a majority a read fails at an end that is too early' 'timed out' cat 1/mount/t/0
check 'and says why' grep -q 't/0.ETIMEDOUT.more records follow' 1/mount/.errors
check_equal 'the records before it are read' "$(seq 25)" "$(head -n 25 1/mount/t/0)"
TOPICFS_STALE=true "$TOPICFS" files -b "$(address_of 1)" cat t/0 > /dev/null
check_equal 'a caller can accept that end' 0 $?
member_kill 1

for node in 1 3; do member_launch $node "$cluster_list"; done
for node in 1 3; do member_await $node; done
for node in 1 3; do
    topic=$node/mount/t
    for file in 0 .all; do
        begin "cat $file on node $node" "$(seq 45)" cat "$topic/$file"
        begin "the size of $file on node $node" "$(seq 45 | wc -c)" stat -c %s "$topic/$file"
    done
    begin "the last record on node $node" 45 cat "$topic/0@-1"
    begin "a key on node $node" 45 awk 1 "$topic/.keys/k"
    begin "the table on node $node" 1 last_row "$topic"
    begin "topicfs files on node $node" "$(seq 45)" "$TOPICFS" files -b "$(address_of $node)" cat t/0
done
timeout 5 cat 1/mount/t/0 > /dev/null
check_equal 'a read waits for the missing replica' 124 $?
member_start 2
for name in "${!readers[@]}"; do
    wait "${readers[$name]}"
    check_equal "$name" "0 $(< "$name.expected")" "$? $(< "$name.out")"
done
finish
