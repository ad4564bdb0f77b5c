#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A disk hangs without an error, under clients: that of a node that leads, then that of the controller. The node goes on
# answering and names the cause, other nodes take its partitions, and it comes back by itself.
limit_seconds=300
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
. "$(dirname "$0")/clients.sh"
. "$(dirname "$0")/disks.sh"
causes stepping_back 'it freezes a disk'
needs fsfreeze

frozen=
# Only a disk of the test's own: of any other directory fsfreeze would stop the file system around it.
freeze() {
    mountpoint -q "$TEST_DIR/$1/data" && frozen=$1 && fsfreeze --freeze "$TEST_DIR/$1/data"
}

thaw() {
    [ -z "$frozen" ] || fsfreeze --unfreeze "$TEST_DIR/$frozen/data"
    frozen=
}

leads_nothing() {
    local partition leader
    for partition in 0 1 2; do
        leader=$(leader_of port $partition) && [ "$leader" -ge 0 ] && [ "$leader" != "$1" ] || return 1
    done
}

health_says() {
    timeout 5 grep -q "$2" "$(mount_of "$1")/.health"
}

hang_and_go_on() {
    local role=$1 number=$2 lines
    lines=$(wc -l < "$TEST_DIR/$first/node.log")
    check "the disk of $role hangs" freeze "$number"
    member_hidden[$number]=yes
    check 'other nodes lead its partitions' wait_for 20 leads_nothing "$number"
    check 'it says why in its log' wait_for 10 grep -q event=disk_stalled "$TEST_DIR/$number/node.log"
    check 'and in .health' wait_for 10 health_says "$number" "^disk hangs: node $number"
    check 'a topic can be made meanwhile' timeout 60 mkdir "$(mount_of $((number % 3 + 1)))/made-$number"
    check 'and written to' eval "echo record | timeout 60 tee -a $(mount_of $((number % 3 + 1)))/made-$number/0 > /dev/null"
    # The node is fenced if the thread of its heartbeats hangs too. Otherwise it steps back.
    check 'the hang outlasts a session' wait_for 20 health_says $((number % 3 + 1)) "^\(node down\|disk slow\): node $number"
    check_not 'no other node was fenced for it' grep -h "event=node_fenced node=[^$number]" <(tail -qn +"$((lines + 1))" "$TEST_DIR/$first/node.log")
    thaw
    unset "member_hidden[$number]"
    check "$role comes back by itself" wait_for 40 all_in_sync port 3 3
    check 'and says so' wait_for 10 grep -q event=disk_answers "$TEST_DIR/$number/node.log"
    clients_work 300 "after the disk of $role hung" && pass "writers go on after the disk of $role hung"
}

clients_build
cluster_open 3
trap 'thaw; cluster_clean_up; clean_up' EXIT
disks_make 256M
# Tests replica.lag.time.max.ms: a write that has not ended after it makes the node report its disk and give its partitions away.
cluster_start replica.lag.time.max.ms=3000
plain_kind=unordered # journal.h
clients_begin
clients_work 300 'at first'
first=$(settled controller)
hang_and_go_on 'a leader' $((first % 3 + 1))
hang_and_go_on 'the controller' "$first"
clients_end
for number in "${NODES[@]}"; do member_stop "$number"; done
for number in "${NODES[@]}"; do disk_unmount "$number"; done
finish
