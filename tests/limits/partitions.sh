#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A node refuses the partitions that it has no memory for, and starts with those that it has accepted.
. "$(dirname "$0")/../harness.sh"
default_mib=32
. "$(dirname "$0")/limits.bash"

reason="the memory limit of $MIB MiB on node [0-9]* leaves room for [0-9]* more partitions"
settings=(topicfs.partitions.max=-1)

full_of_partitions() {
    local count
    start_limited "${settings[@]}"
    sound_begin
    check 'the refusal has the figures' grep "$reason" <<< "$(load catalog_load.py topics)"
    check 'CreatePartitions is refused' grep -q "^44 $reason" <<< "$(load catalog_load.py grow small-t0 5)"
    check_equal 'so is a topic that a client only mentions' 44 "$(load catalog_load.py mention unknown)"
    check 'the events say why' grep -q "automatically: $reason" "$MOUNT/.cluster/events"
    check_not 'mkdir is refused' mkdir "$MOUNT/by-hand"
    check '.errors says why' grep -q "mkdir.*$reason" "$MOUNT/.errors"
    check 'health says it too' wait_for 10 grep -q 'memory.*partitions' "$MOUNT/.health"
    check_equal 'an internal topic is not refused' '0 None' "$(load catalog_load.py one __consumer_offsets 50)"
    count=$(load catalog_load.py write) || fail 'each partition takes a record'
    echo "# $count partitions in $MIB MiB"
    check 'they are as many as promised' test "$count" -ge $(((MIB - 16) * 9000 / 112 - 250))
    sound_end 'full of partitions'
    check_unkilled 'full of partitions'

    check_starts_again 'full of partitions' "${settings[@]}"
    check_equal 'all records are there' "$count 0" "$(load catalog_load.py read)"
    sed -n '/\t0$/!s/^/# /p' "$MOUNT/.cluster/memory"

    rmdir "$MOUNT"/t[0-2]
    check 'topics in the trash keep their room' grep -q "^44 $reason.*also from .trash" <<< "$(load catalog_load.py one again 500)"
    rmdir "$MOUNT"/.trash/t*
    check_equal 'deleting them for good gives it back' '0 None' "$(load catalog_load.py one again 500)"
    rmdir "$MOUNT/again" "$MOUNT"/t[0-9]* && rmdir "$MOUNT"/.trash/t*
    check_recovers 'full of partitions'
}

run_cases full_of_partitions
finish
