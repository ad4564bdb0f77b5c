#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Node 3 misses a tombstone and an abort marker for longer than delete.retention.ms. Afterwards it shows the same keys as the others.
limit_seconds=600 # The release may have to be built.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
older_release=d7456f18
. "$(dirname "$0")/../older_release.sh"

stores() { grep -qsa "$2" "$TEST_DIR/$1/data/$topic-0/"*.log; }
others_lack() { ! stores 1 "$1" && ! stores 2 "$1"; }
put() { printf '%s\t%s\n' "$1" "$2" >> "$files/$topic/.kv/0"; }
put_in_transaction() { echo "{\"topic\":\"$topic\",\"key\":\"$1\",\"payload\":\"$2\"}" >&5; }
compacts_until() { put_in_transaction other 1 && echo commit >&5 && "$@"; }
cleanings() { grep -c "event=compacted .*$topic" "$TEST_DIR/1/node.log"; }
has_cleaned() { [ "$(cleanings)" -ge "$1" ]; }
held() { in_node 1 curl -sS --max-time 20 http://127.0.0.1:9644/metrics | grep -c "^topicfs_partition_tombstones_held{topic=\"$topic\""; }
is_held() { [ "$(held)" = 1 ]; }
new_copies() { grep -c "event=behind_compaction .*$topic" "$TEST_DIR/3/node.log"; }

keys_on() {
    awk -F '\t' '{ value[$1] = $2 } END { for (key in value) if (value[key] != "\\N") print key "=" value[key] }' \
        "$(mount_of "$1")/$topic/.kv/0" | sort | xargs
}

# Leaves the file of the transactions open.
node_3_leaves() {
    topic=$1
    make_placed "$topic" 1,2,3
    for setting in cleanup.policy=compact delete.retention.ms=1ms segment.ms=100 min.cleanable.dirty.ratio=0.01; do
        echo "${setting#*=}" > "$files/$topic/.config/${setting%=*}"
    done
    put ann 100
    put robert leaving
    exec 5> "$files/.tx"
    put_in_transaction ann ABORTED
    wait_for 20 stores 3 ABORTED || fail 'node 3 has the open transaction'
    member_stop 3
    echo abort >&5
    put robert '\N'
}

# The mount of a replica in sync reads that replica.
is_back() { awk 'NR == 2 { exit $4 !~ /3/ }' "$(mount_of 3)/$topic/.info" && stores 3 other; }
agrees() {
    check "$1: node 3 rejoins" wait_for 60 is_back
    check_equal 'it has neither the deleted key nor the aborted record' 'ann=100 other=1' "$(keys_on 3)"
}

cluster_open 3
cluster_start log.cleaner.backoff.ms=100 offsets.topic.num.partitions=1 transaction.state.log.num.partitions=1
files=$(mount_of 1)

node_3_leaves accounts
cp -a "$TEST_DIR/3/data" "$TEST_DIR/old_disk"
check 'the deleted value goes while node 3 is away' wait_for 60 compacts_until others_lack leaving
check 'compaction goes on' wait_for 60 compacts_until has_cleaned $(($(cleanings) + 3))
exec 5>&-
for number in 1 2; do check "node $number keeps the tombstone" wait_for 10 stores $number robert; done
check 'a metric says so' wait_for 10 is_held
check 'and the log names node 3' grep -q 'event=tombstones_held .*replica=3' "$TEST_DIR/1/node.log"
member_start 3
agrees 'a long absence'
check_equal 'it has kept its log' 0 "$(new_copies)"
check 'the tombstone then goes without a further write' wait_for 30 others_lack robert
check_equal 'and so does the metric' 0 "$(held)"

member_kill 3
rm -r "$TEST_DIR/3/data"
mv "$TEST_DIR/old_disk" "$TEST_DIR/3/data"
member_start 3
agrees 'an old disk'
check_equal 'it was copied anew' 1 "$(new_copies)"
has_older_release || finish

others_run() {
    for number in 1 2; do member_stop $number; done
    for number in 1 2; do TOPICFS=$1 member_launch $number "$cluster_list"; done
    for number in 1 2; do member_await $number; done
}
older_release_purges() {
    node_3_leaves "$1"
    check 'the older release drops the tombstone' wait_for 60 compacts_until others_lack robert
    exec 5>&-
}

others_run "$TOPICFS_OLD"
older_release_purges old_leader
member_start 3
agrees 'an older leader'

older_release_purges upgraded
others_run "$TOPICFS"
member_start 3
agrees 'an upgrade during the absence'

others_run "$TOPICFS_OLD"
older_release_purges old_follower
others_run "$TOPICFS"
TOPICFS=$TOPICFS_OLD member_start 3
agrees 'an older follower'
finish
