#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Compacted topics shrink to the newest record of each key. Their files, consumers and groups show the right records.
limit_seconds=180
. "$(dirname "$0")/../harness.sh"
needs kcat python3

keys=500
records=60000
data=$TEST_DIR/data

make_records() { # FIRST: lines "key:number text"; the last of each key counts.
    python3 - "$1" "$records" "$keys" << 'PYTHON'
import sys
first, count, keys = map(int, sys.argv[1:])
for number in range(first, first + count):
    print(f"k{number * 7919 % keys}:{number:08} {'x' * 60}")
PYTHON
}

produce_keyed() {
    kcat -P -b "$BOOTSTRAP" -t "$1" -p 0 -K:
}

newest() { # Of each key, sorted.
    python3 -c '
import sys
newest = dict(line.rstrip("\n").split(":", 1) for line in sys.stdin)
print("\n".join(sorted(newest.values())))'
}

log_bytes() {
    cat "$data/$1"/*.log | wc -c
}

is_smaller() { # TOPIC-PARTITION BYTES
    [ "$(log_bytes "$1")" -lt "$2" ]
}

# Segments are replaced one by one, so the log is small before the last one is done.
is_compacted() {
    local segments=("$data"/state-0/*.log) active
    active=$(basename "${segments[-1]}" .log)
    [ "$(consume state 0 | wc -l)" -eq $((keys + records - 10#$active)) ]
}

node_options=(-o internal=show)
start_node log.cleaner.backoff.ms=200 log.segment.delete.delay.ms=300 log.retention.check.interval.ms=300 \
    offsets.topic.num.partitions=1
mkdir "$MOUNT/state"
echo compact > "$MOUNT/state/.config/cleanup.policy"
echo 1048576 > "$MOUNT/state/.config/segment.bytes"
echo 1 > "$MOUNT/state/.config/min.cleanable.dirty.ratio" # Not yet: a log that was never compacted exceeds any lower ratio.

make_records 0 > "$TEST_DIR/records"
check 'records with keys are taken' produce_keyed state < "$TEST_DIR/records"
check_error 'a line has no key' 'Invalid argument' append_line "$MOUNT/state/0" 'no key'
full=$(stat -c %s "$TEST_DIR/records")
echo 0.01 > "$MOUNT/state/.config/min.cleanable.dirty.ratio"
check 'the log shrinks' wait_for 30 is_smaller state-0 $((full / 3))
check 'to a record a key, and the active segment' wait_for 30 is_compacted
kcat -C -b "$BOOTSTRAP" -t state -p 0 -e -q -K: > "$TEST_DIR/consumed"
check_equal 'a consumer sees the newest record of each key' "$(newest < "$TEST_DIR/records")" \
    "$(newest < "$TEST_DIR/consumed")"
check_equal 'the file has the same lines' "$(cut -d: -f2- "$TEST_DIR/consumed" | cksum)" \
    "$(cat "$MOUNT/state/0" | cksum)"
check_equal 'and the same last ones' "$(tail -n 300 "$TEST_DIR/consumed" | cut -d: -f2- | cksum)" \
    "$(tail -n 300 "$MOUNT/state/0" | cksum)"

mkdir "$MOUNT/.groups/billing" "$MOUNT/.groups/audit"
echo start > "$MOUNT/.groups/billing/state/0"
echo 20000 > "$MOUNT/__consumer_offsets/.config/internal.segment.bytes"
for i in $(seq 3000); do
    echo "$i" > "$MOUNT/.groups/billing/state/0"
done
echo 777 > "$MOUNT/.groups/audit/state/0"
check 'thousands of commits are compacted, too' wait_for 30 is_smaller __consumer_offsets-0 60000
kill_node
start_node log.cleaner.backoff.ms=200
check_equal 'a group is where it was after kill -9' 3000 "$(cat "$MOUNT/.groups/billing/state/0")"
check_equal 'another one, too' 777 "$(cat "$MOUNT/.groups/audit/state/0")"
kcat -C -b "$BOOTSTRAP" -t state -p 0 -e -q -K: > "$TEST_DIR/consumed"
check_equal 'and every key has its newest record' "$(newest < "$TEST_DIR/records")" \
    "$(newest < "$TEST_DIR/consumed")"
stop_node
finish
