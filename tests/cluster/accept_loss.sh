#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A loss is accepted through any node, but only when no replica can repair it.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
. "$source_root/tests/crash/holes.bash"
causes damage 'it removes segments'

# order NODE RANGE
order() {
    echo "accept-loss $2" > "$MOUNT/.brokers/$1/.ctl"
}

has_records() {
    [ "$(cat "$(mount_of "$1")/$2/0" 2>&1)" = "$3" ]
}

# Sets $MOUNT to that of the node whose .health has the command for the topic.
find_offer() {
    local node
    for node in "${NODES[@]}"; do
        MOUNT=$(mount_of "$node")
        ! health_has "^damaged: $1/0 .*accept-loss" || return 0
    done
    return 1
}

cluster_open 3
cluster_start
MOUNT=$(mount_of 1)
wait_for 20 has_voters 1 3
make_placed single 2
make_placed pair 2,3
make_placed everywhere 1,2,3
for topic in single pair everywhere; do make_segmented $topic && fill $topic 0 500; done
for node in 3 2 1; do member_stop $node; done
for directory in "$TEST_DIR"/2/data/{single,pair}-0 "$TEST_DIR"/[123]/data/everywhere-0; do lose_segments "$directory" 100; done
rest=$(seq 0 99; seq 200 499)
member_start 1
member_start 2

check 'the sole replica leads' wait_for 30 first_replicas_lead single
check 'a read through another node fails' meets_damage cat "$MOUNT/single/0"
check 'that node passes the order on' order 2 single/0@100:200
check 'and reads the rest' has_records 1 single "$rest"

check_error 'the order is refused while a replica is down' 'not permitted' order 2 pair/0@100:200
member_start 3
check 'that replica repairs the damage' wait_for 60 has_records 2 pair "$(seq 0 499)"

check 'a hole in all replicas gets the command' wait_for 60 find_offer everywhere
check 'a read across it fails' meets_damage cat "$MOUNT/everywhere/0"
check 'all replicas return' wait_for 60 isr_is_full everywhere 0 3
check 'the partition takes records' fill everywhere 500 600
check 'a follower names the leader' wait_for 30 grep -q 'leader lacks these records too' "$(mount_of 3)/.health"
for node in "${NODES[@]}"; do # Waiting for another replica takes 10 s in each of the kernel's two reads.
    PATIENCE=1 check "node $node waits for no other replica" meets_damage cat "$(mount_of "$node")/everywhere/0"
done
check 'the order of a former leader reaches the present one' order 3 everywhere/0@100:200
for node in "${NODES[@]}"; do
    MOUNT=$(mount_of "$node")
    check "node $node has the rest" wait_for 20 has_records "$node" everywhere "$rest"$'\n'"$(seq 500 599)"
    check 'and no damage' wait_for 20 health_lacks ^damaged
done
check_not 'no replica was copied whole' grep -q begun_anew "$TEST_DIR"/*/node.log
finish
