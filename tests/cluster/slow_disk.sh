#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A node with slow syncs leaves only the partitions that can spare it. When all nodes are slow, none leaves.
# shellcheck disable=SC2317 # check and wait_for call the functions.
limit_seconds=240
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/sickness.bash"

has_stepped_back() {
    write_round || fail 'a slow disk only delays writes'
    grep -q event=node_steps_back "$TEST_DIR"/[123]/node.log
}

stays_for() {
    ! PATIENCE=1 wait_for "$1" has_stepped_back
}

sick_cluster_start cluster/slow_disk.c
sick=$(settled controller) other=$((sick % 3 + 1)) third=$((other % 3 + 1))
make_placed pair "$other,$sick"
make_placed strict "$other,$third,$sick"
echo 1 > "$(mount_of 1)/pair/.config/min.insync.replicas"
echo 3 > "$(mount_of 1)/strict/.config/min.insync.replicas"
check 'a sound cluster takes writes' write_round

touch "$TEST_DIR"/{1,2,3}/slow
check 'no node steps back while all are slow' stays_for 20
rm "$TEST_DIR"/{"$other","$third"}/slow
check 'the one that stays slow does' wait_for 40 has_stepped_back
check_steps_back "$sick" disk_slow 'disk slow' 'slower than'
check 'a topic with two replicas keeps both' wait_for 20 isr_is_full pair 0 2
check 'and so does one that needs all three' wait_for 20 isr_is_full strict 0 3

member_stop "$third"
check 'the slow node rejoins when another one stops' wait_for 40 is_in_isrs "$sick" 3
rm "$TEST_DIR/$sick/slow"
check 'writes go on' write_round
member_wrapper=()
member_start "$third"
check_returns "$sick"
check_records
for number in "${NODES[@]}"; do member_stop "$number"; done
finish
