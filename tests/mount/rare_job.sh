#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A job runs once a fortnight. Its offsets stay as long as their records, unless offsets.retention.minutes is set.
. "$(dirname "$0")/../harness.sh"

library=$(find /usr/lib -name libfaketimeMT.so.1 2> /dev/null | head -n 1)
[ -n "$library" ] || skip_all "$TEST_NAME: libfaketime is not installed"

# The harness looks for the keys of the comment in the program.
start_two_weeks_later() {
    printf '#!/bin/sh\n# %s\nLD_PRELOAD=%q FAKETIME=+14d %s exec %q "$@"\n' 'topicfs.registry.listener topicfs.admit' "$library" \
        'FAKETIME_DONT_FAKE_MONOTONIC=1 FAKETIME_FORCE_MONOTONIC_FIX=0 NO_FAKE_STAT=1' "$TOPICFS" > "$TEST_DIR/late"
    chmod +x "$TEST_DIR/late"
    TOPICFS=$TEST_DIR/late start_node offsets.retention.check.interval.ms=200 "$@"
}

has_expired() {
    grep -q "event=group_offsets_expired group=\"$1\"" "$NODE_LOG"
}

start_node offsets.topic.num.partitions=1
mkdir "$MOUNT"/{invoices,.groups/{mailer,edge,overtaken}}
seq 100 >> "$MOUNT/invoices/0"
echo 100 > "$MOUNT/.groups/mailer/invoices/0"
echo 50 > "$MOUNT/.groups/edge/invoices/0"
echo 49 > "$MOUNT/.groups/overtaken/invoices/0"
check 'the log begins at offset 50' env PYTHONPATH="$source_root/tests/hostile" python3 -c "
from kafka import *
answer = Connection($PORT).ask(DELETE_RECORDS, 1, array([string('invoices') + array([int32(0) + int64(50)])]) + int32(10000))
assert answer.data.endswith(int64(50) + int16(0))"
stop_node

start_two_weeks_later
check 'an offset below the start expires' wait_for 30 has_expired overtaken
check_equal 'an offset at the start stays' 50 "$(cat "$MOUNT/.groups/edge/invoices/0")"
seq 101 103 >> "$MOUNT/invoices/0"
check_equal 'the job gets only the new records' '101 102 103' "$(timeout 30 head -n 3 "$MOUNT/.groups/mailer/invoices/take" | xargs)"
stop_node

start_two_weeks_later offsets.retention.minutes=10080
check 'with the setting an offset expires before its record' wait_for 30 has_expired edge
stop_node
finish
