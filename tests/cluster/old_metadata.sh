#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The metadata quorum and a node whose disk is an old copy: it catches up, its vote elects no stale node, and a node
# that returns to a history that has forked sets its own data aside.
limit_seconds=300
# shellcheck source=tests/harness.sh
. "$(dirname "$0")/../harness.sh"
# shellcheck source=tests/cluster/cluster.sh
. "$(dirname "$0")/cluster.sh"

disk_copy() {
    member_stop "$1"
    rm -rf "$TEST_DIR/copy"
    cp -a "$TEST_DIR/$1/data" "$TEST_DIR/copy"
}

disk_put_back() {
    rm -rf "${TEST_DIR:?}/$1/data"
    cp -a "$TEST_DIR/copy" "$TEST_DIR/$1/data"
    : > "$TEST_DIR/$1/node.log"
}

reports() {
    grep -q "event=$2 " "$TEST_DIR/$1/node.log"
}

holds() {
    [ "$(timeout 5 cat "$(mount_of "$1")/$2/0")" = "$3" ]
} 2> /dev/null

health_says() {
    timeout 5 grep -q "$2" "$(mount_of "$1")/.health"
}

cluster_open 3
cluster_start topicfs.trash.anonymous=true topicfs.mount.keep.ms=0 controlled.shutdown.enable=false
mkdir "$(mount_of 1)/orders"
mkdir "$(mount_of 1)/single"
echo 1 > "$(mount_of 1)/single/.config/replication.factor"
check 'a topic has one replica' wait_for 30 isr_is_full single 0 1
check 'all replicas are in sync' wait_for 20 isr_is_full orders 0 3
seq 100 >> "$(mount_of 1)/orders/0"

# A follower returns to a running cluster.
leader=$(settled controller)
old=$((leader % 3 + 1))
# A partition whose only replica is on an old disk stays offline.
[ "$old" != "$(settled leader_of single 0)" ] || old=$((old % 3 + 1))
stale=$((6 - leader - old))
disk_copy "$old"
member_start "$old"
mkdir "$(mount_of "$leader")/later"
check 'more is written' wait_for 20 isr_is_full orders 0 3
seq 101 200 >> "$(mount_of "$leader")/orders/0"
member_stop "$old"
disk_put_back "$old"
member_start "$old" || finish
check 'the node with the old disk has the later topic' test -d "$(mount_of "$old")/later"
check 'it reports its disk' reports "$old" disk_is_old
check 'and so does the controller' wait_for 10 grep -q "event=node_disk_is_old node=$old" "$TEST_DIR"/*/node.log
check 'it catches up' wait_for 20 reports "$old" disk_caught_up
check 'also with the records' wait_for 20 isr_is_full orders 0 3

# The stale node knows that the other disk is old.
member_stop "$stale"
check 'two nodes make a topic' wait_for 30 mkdir "$(mount_of "$leader")/newest"
member_kill "$leader"
member_kill "$old"
disk_put_back "$old"
for number in "$old" "$stale"; do member_launch "$number" "$cluster_list"; done
check 'the stale node tells the other that its disk is old' wait_for 20 reports "$old" disk_is_old
check 'the two elect no controller' wait_for 60 reports "$old" started_without_majority
member_start "$leader"
for number in 1 2 3; do
    check "with all back node $number has the newest topic" wait_for 30 test -d "$(mount_of "$number")/newest"
done
check 'all is well' wait_for 30 health_says 1 '^ok'
check 'no record is lost' wait_for 20 holds 1 orders "$(seq 200)"

# The stale and the old node go on from an earlier state while the third is away. Its restarts raise leader epochs.
away=$(settled leader_of single 0)
stale=$((away % 3 + 1))
old=$((stale % 3 + 1))
disk_copy "$old"
member_stop "$stale"
member_start "$old"
for _ in 1 2; do
    member_stop "$away"
    member_start "$away"
done
check 'two nodes make a topic' wait_for 30 mkdir "$(mount_of "$away")/forgotten"
check 'they write to the old one' wait_for 30 append_line "$(mount_of "$away")/orders/0" acknowledged-and-lost
check 'one writes to its own' wait_for 30 append_line "$(mount_of "$away")/single/0" kept
member_stop "$away"
member_stop "$old"
disk_put_back "$old"
for number in "$stale" "$old"; do member_launch "$number" "$cluster_list"; done
for number in "$stale" "$old"; do member_await "$number"; done
check 'the stale and the old node go on' wait_for 60 append_line "$(mount_of "$stale")/orders/0" other
member_start "$away" || finish
check 'the node that was away reports the conflict' reports "$away" metadata_conflicts
aside=$(echo "$TEST_DIR/$away"/data/set-aside/conflict-*)
check 'its metadata is set aside' grep -qa forgotten "$aside/raft/entries"
check 'and the record that the others lack' grep -qa acknowledged-and-lost "$aside"/orders-0/*.log
check 'it is in sync again' wait_for 30 isr_is_full orders 0 3
check 'with the records of the others' wait_for 20 holds "$away" orders "$(seq 200; echo other)"
check 'its own log has not the lost one' bash -c '! grep -qa acknowledged-and-lost "$@"' - "$TEST_DIR/$away"/data/orders-0/*.log
# The mount of this node has been given the producer id that wrote the first record.
check 'the partition without another replica takes records' wait_for 20 append_line "$(mount_of "$stale")/single/0" more
check 'and has kept its log' holds "$stale" single $'kept\nmore'
check 'health tells of it' wait_for 20 health_says "$stale" '^set aside'
check 'the move is over' test ! -e "$TEST_DIR/$away/data/topicfs.conflict"
set_aside() { in_node "$stale" "$TOPICFS" set-aside -b "$(address_of "$stale")" "$@"; }
check 'another node finds the fork in the whole log' grep -q '^orders/0: offsets 200 to 200: 1 missing' <(set_aside list)
check 'it is restored' set_aside restore --all
check 'and discarded without a confirmation' set_aside discard orders
# The audit of the lost history may be there too, and an internal topic is not restored.
check 'the metadata is discarded' set_aside discard "$away:set-aside/${aside##*/}" --accept records
check_empty 'which leaves nothing' ls -A "$TEST_DIR/$away/data/set-aside"
records=$(seq 200; echo other; echo acknowledged-and-lost)
check 'and the missing record put back' wait_for 20 holds "$stale" orders "$records"

# One node is lost for good, and one has an old disk. The third is recovered.
lost=$away
current=$stale
disk_copy "$old"
member_start "$old"
check 'all are in sync' wait_for 30 isr_is_full orders 0 3
check 'a record is written after the copy' wait_for 30 append_line "$(mount_of "$current")/orders/0" last
member_kill "$lost"
check 'the two others make a topic' wait_for 30 mkdir "$(mount_of "$current")/final"
member_kill "$old"
disk_put_back "$old"
member_launch "$old" "$cluster_list"
check 'health names the old disk and the missing node' \
    wait_for 30 health_says "$current" "^no majority: .*The disk of node $old .* is old.*Not reached: node $lost [^,]*\. Start"
check 'the event names the way out' wait_for 10 grep -q 'event=disk_is_old .*topicfs recover' "$TEST_DIR/$old/node.log"
member_stop "$old"
check_not 'the old disk is not recovered' member_recover "$old"
check 'the command points to the current one' grep -q "disk is old: .*recover on node $current " "$TEST_DIR/$old/node.log"
member_stop "$current"
member_start "$old"
check 'the old vote is no majority: the current node is recovered' member_recover "$current"
check 'the old one stays' grep -q "node $old .*follows by itself; its disk is old" "$TEST_DIR/plan"
member_start "$current"
check 'and gets every record' wait_for 60 holds "$old" orders "$records"$'\nlast'
finish
