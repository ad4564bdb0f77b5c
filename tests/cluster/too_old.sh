#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Nodes of 0.6.0 never serve beside today's. Whichever comes second stays out and says why, and no record is lost.
limit_seconds=600 # The release may have to be built.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
. "$(dirname "$0")/stop_all.bash"
release=d7456f18 . "$source_root/tests/released.sh"

# A node learns the releases of the others only after it has joined them in Raft, so raft/ may grow. 0.6.0 never reads
# topicfs.ignored.
contents() { (cd "$TEST_DIR/1/data" && find . -path ./raft -prune -o -type f ! -name topicfs.ignored -exec cksum {} + | sort -k 3); }
has_records() { [ "$(timeout 10 cat "$(mount_of "$1")/orders/0")" = "$(seq "$2")" ]; }
has_brokers() { kcat -L -b "$(address_of 1)" | grep -q "^ $1 brokers"; }
is_reported() { grep -q 'event=node_too_old .*node=3' "$TEST_DIR"/[12]/node.log; }

cluster_open 3
TOPICFS=$TOPICFS_OLD cluster_start
make_placed orders 1,2,3
seq 100 >> "$(mount_of 1)/orders/0"
member_stop 1
before=$(contents)
member_launch 1 "$cluster_list"
check 'an upgraded node ends beside nodes of 0.6.0' wait_for 30 member_ended 1
check_not 'with an error' wait "$(pid_of 1)"
check 'and says what to do' grep -qF 'node 2 runs topicfs 0.6.0. Upgrade every node to 0.7.0 first, or stop all nodes and upgrade them together' \
    "$TEST_DIR/1/node.log"
check_equal 'it has changed nothing' "$before" "$(contents)"
TOPICFS=$TOPICFS_OLD check '0.6.0 starts on that directory again' member_start 1
check 'and is in sync' wait_for 30 isr_is_full orders 0 3
check 'with all records' wait_for 30 has_records 1 100

cluster_stop
for number in 1 2; do member_launch $number "$cluster_list"; done
for number in 1 2; do member_await $number || finish; done
check 'two upgraded nodes go on without the third' wait_for 30 has_brokers 2
TOPICFS=$TOPICFS_OLD member_launch 3 "$cluster_list"
check 'the controller reports that node when it comes with 0.6.0' wait_for 30 is_reported
check 'the others take a write' append_line "$(mount_of 1)/orders/0" 101
check 'node 3 stays fenced' has_brokers 2
check 'and out of sync' isr_is_full orders 0 2
member_kill 3
member_start 3
check 'once upgraded, it is in sync' wait_for 30 isr_is_full orders 0 3
check 'with all records' wait_for 30 has_records 3 101
cluster_stop
finish
