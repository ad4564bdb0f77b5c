#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The in-sync replicas crash, and the leader's journal is damaged or given up. It must not lead without its last records.
limit_seconds=240
# shellcheck source=tests/harness.sh
. "$(dirname "$0")/../harness.sh"
# shellcheck source=tests/cluster/cluster.sh
. "$(dirname "$0")/cluster.sh"
causes damage 'it damages the journal and cuts a segment'

append() {
    echo "record $(wc -l < "$TEST_DIR/sent")" | tee -a "$TEST_DIR/sent" >> "$(mount_of "$leader")/$topic/0"
}

all_use_journals() {
    local number
    append
    for number in 1 2 3; do
        [ -s "$TEST_DIR/$number/data/$topic-0/topicfs.ticket" ] || return 1
        grep -qx version=4 "$TEST_DIR/$number/data/meta.properties" || return 1
    done
}

has_no_leader() {
    timeout 5 grep -q "^offline.* $topic" "$(mount_of "$leader")/.health"
}

holds_all() {
    timeout 5 cmp -s "$TEST_DIR/sent" "$(mount_of "$1")/$topic/0"
}

# Stops one follower, and kills the others at once. The leader's segment lacks its last ten records, as after a power cut.
crash() {
    local segment size
    topic=$1
    : > "$TEST_DIR/sent"
    mkdir "$(mount_of 1)/$topic"
    check "$topic: all replicas are in sync" wait_for 30 isr_is_full "$topic" 0 3
    pin_leaders "$topic"
    leader=$(settled leader_of "$topic" 0)
    check "$topic: all use their journals" wait_for 30 all_use_journals
    stale=$((leader % 3 + 1))
    complete=$((6 - leader - stale))
    member_stop "$stale"
    data=$TEST_DIR/$leader/data
    segment=$data/$topic-0/00000000000000000000.log
    append
    size=$(stat -c %s "$segment")
    for _ in {1..10}; do append; done
    kill -STOP "${member_pids[@]}"
    member_kill "$leader"
    member_kill "$complete"
    truncate -s "$size" "$segment"
}

comes_back() {
    local number
    for number in "$leader" "$stale"; do member_launch "$number" "$cluster_list"; done
    for number in "$leader" "$stale"; do member_await "$number"; done
    check "$topic: the partition waits for the complete replica" wait_for 30 has_no_leader
    member_start "$complete"
    check "$topic: the node reports $1" grep -q "event=$1 " "$TEST_DIR/$leader/node.log"
    check "$topic: the cluster has all records" wait_for 40 holds_all "$leader"
    check "$topic: the replica is in sync again" wait_for 40 isr_is_full "$topic" 0 3
    check "$topic: the node is not marked any more" test ! -e "$data/topicfs.incomplete"
    append
    check "$topic: new records follow the old ones" wait_for 20 holds_all "$leader"
}

cluster_open 3
cluster_start topicfs.mount.keep.ms=0

crash rotten
journal=$(grep -alF "$(tail -n 1 "$TEST_DIR/sent")" "$data"/topicfs.journal.*)
# The segment now ends before the entries that are left.
dd if=/dev/zero of="$journal" bs=4096 seek=1 conv=notrunc status=none \
    count=$(($(grep -ao rotten-0 "$journal" | wc -l) - 2))
comes_back journal_damaged

crash missing
rm "$data"/topicfs.journal.*
sed -i s/version=4/version=1/ "$data/meta.properties"
comes_back journal_given_up
finish
