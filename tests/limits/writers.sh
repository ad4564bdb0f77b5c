#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Writers of the mount wait for memory and for a full queue, and are refused only for what they would keep.
default_mib=64
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/limits.bash"
. "$(dirname "$0")/writing.bash"

buffered_writers() {
    local partition pids=()
    start_limited
    topic_make orders 12
    rows_make $((MIB / 12))
    sound_begin
    for partition in {0..11}; do
        cat rows >> "$MOUNT/orders/.buffered/$partition" &
        pids+=($!)
    done
    for partition in {0..11}; do
        wait "${pids[partition]}" && cmp rows "$MOUNT/orders/$partition" && echo stored
    done > results
    sound_end 'buffered writers'
    check_equal 'each has stored all its lines, in order' 12 "$(wc -l < results)"
    check_given_back 'buffered writers' writers
}

unfinished_lines() {
    start_limited
    topic_make orders 2
    rows_make 2
    hold_begin write_hoard.py "$MOUNT/orders/0" 100000
    check_equal 'a further unfinished line is refused' ENOMEM "${held#* }"
    check 'and .errors names the limit' grep -q "memory limit of $MIB MiB .* writers" "$MOUNT/.errors"
    cat rows >> "$MOUNT/orders/1"
    check_same 'a writer of whole lines goes on' rows "$MOUNT/orders/1"
    hold_end
    check_equal 'each accepted line is stored at its close' "${held% *}" "$(wc -l < "$MOUNT/orders/0")"
    check_given_back 'unfinished lines' writers
}

run_cases buffered_writers unfinished_lines
finish
