#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# An application makes a group for each job. Nodes refuse new groups in time, and keep the others through a restart and a failover.
default_mib=64
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/../cluster/cluster.sh"
. "$(dirname "$0")/limits.bash"
. "$(dirname "$0")/groups.bash"

a_group_for_each_job() {
    start_limited group.initial.rebalance.delay.ms=0
    topics_make "$MOUNT"
    fill offsets groups
    check 'half as many fit as killed release 0.7.0' test "$(wc -l < "$jobs")" -ge $((3750 * (MIB - 16) / 112))
    check_equal 'existing offsets are committed' 0 "$(errors_of commit "$(first_of 20)")"
    check_equal 'longer ones are refused' 44 "$(errors_of lengthen "$(first_of 20)")"
    check_equal 'one group cannot take ever more members' 15 "$(tail -n 1 "$jobs" > "$TEST_DIR/last" && errors_of crowd "$TEST_DIR/last")"
    check_error 'the mount refuses a new group' 'Cannot allocate memory' mkdir "$MOUNT/.groups/new"
    check 'and says why' grep -q "memory limit of the group's coordinator" "$MOUNT/.errors"
    check_consumer_returns 'a full node' "$BOOTSTRAP"
    check_starts_again 'a full node'
    check_equal 'it has all offsets' 0 "$(errors_of fetch)"
    tail -n +2 "$jobs" > "$TEST_DIR/idle"
    check_equal 'groups can be deleted' 0 "$(errors_of delete "$TEST_DIR/idle")"
    check 'which makes room' mkdir "$MOUNT/.groups/new"
    check_recovers 'after the deletion'
}

leaders_are_spread() {
    [ "$(kcat -L -b "$BOOTSTRAP" -t __consumer_offsets | grep -o 'leader [123],' | sort | uniq -c | awk '$1 >= 16' | wc -l)" = 3 ]
}

one_of_three_stops() {
    local number bootstrap=${BOOTSTRAP:-}
    cluster_open 3
    for number in "${NODES[@]}"; do member_start_limited "$number" group.initial.rebalance.delay.ms=0; done
    for number in "${NODES[@]}"; do member_await "$number" || finish; done
    topics_make "$(mount_of 1)"
    mkdir "$(mount_of 1)/.groups/first"
    check 'each node coordinates a third of the groups' wait_for 60 leaders_are_spread
    local -x ADDRESS
    ADDRESS=$(address_of 1)
    check 'three nodes refuse new groups in the end' load group_load.py fill "$jobs" offsets
    echo "# three nodes: $(wc -l < "$jobs") accepted in $MIB MiB each; groups $(held_mib groups "$(mount_of 1)") MiB"
    member_stop 3
    check_equal 'two nodes have all offsets' 0 "$(errors_of fetch)"
    echo "# two nodes: groups $(held_mib groups "$(mount_of 1)") MiB, used $(held_mib used "$(mount_of 1)") MiB"
    check_equal 'and take commits' 0 "$(errors_of commit "$(first_of 100)")"
    check_consumer_returns 'two nodes' "$ADDRESS"
    check_unkilled 'two nodes'
    member_stop 1
    member_stop 2
    BOOTSTRAP=$bootstrap
}

run_cases a_group_for_each_job one_of_three_stops
finish
