#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The journal of a killed node: it restores the newest records, and a bad one is named.
limit_seconds=300
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/holes.bash"
. "$(dirname "$0")/refusal.sh"
causes damage 'it damages the journal and cuts a segment'

data=$TEST_DIR/data
segment=$data/orders-0/00000000000000000000.log

append() {
    echo "record $(wc -l < "$TEST_DIR/sent")" | tee -a "$TEST_DIR/sent" >> "$MOUNT/orders/0"
}

has_journal() {
    append && grep -qx topicfs.journal.files=2 "$data/meta.properties"
}

# Leaves the directory $1 of a killed node, whose last ten records are in the journal and not in their segment.
crash_into() {
    local size
    rm -rf "$data"
    : > "$TEST_DIR/sent"
    start_node
    mkdir "$MOUNT/orders"
    check 'a node that is written to makes a journal' wait_for 20 has_journal
    append && append
    size=$(stat -c %s "$segment")
    for _ in {1..10}; do append; done
    kill_node
    truncate -s "$size" "$segment"
    mv "$data" "$TEST_DIR/$1"
}

restore() {
    rm -rf "$data"
    cp -a "$TEST_DIR/killed" "$data"
    : > "$NODE_LOG"
}

crash_into other
crash_into killed

restore
check 'its mark keeps out a program that knows no journal' grep -qx version=4 "$data/meta.properties"
start_node
check_same 'the replay restores the records' "$TEST_DIR/sent" "$MOUNT/orders/0"
check 'and says so' grep -q 'event=journal_replayed entries=[1-9]' "$NODE_LOG"
check 'the node makes a new journal' wait_for 20 has_journal
append
stop_node
check_not 'a clean stop removes it' compgen -G "$data/topicfs.journal.*"

restore
rm "$data/topicfs.journal.0"
check 'a missing file is refused by name' refuses_to_start 'topicfs.journal.0 is missing'
check 'with the key that gives it up' grep -q 'set topicfs.journal.lost=' "$TEST_DIR/refusal"
cp "$TEST_DIR/other/topicfs.journal.0" "$data"
check "so is another node's" refuses_to_start 'topicfs.journal.0 is from another node'
check 'with the way out' grep -q 'see FILES in topicfs(1)' "$TEST_DIR/refusal"
sed -i s/version=4/version=1/ "$data/meta.properties"
start_node
check 'which lets the node start' append_line "$MOUNT/orders/0" more
check 'with a warning' grep -q 'level=warning event=journal_given_up' "$NODE_LOG"
stop_node

restore
# Each record takes one block, and the last ten are missing from the segment.
records=$(grep -ao orders-0 "$data/topicfs.journal.0" | wc -l)
dd if=/dev/zero of="$data/topicfs.journal.0" bs=4096 seek=$((records - 3)) count=1 conv=notrunc status=none
start_node topicfs.trash.anonymous=true
check 'a record that has rotted is reported' grep -q 'level=error event=journal_damaged' "$NODE_LOG"
check 'with the segment that it belongs to' grep -q 'event=journal_gap .*file=orders-0/' "$NODE_LOG"
check 'the journal is kept' compgen -G "$data/set-aside/journal-*.0"
check 'and .health says so' wait_for 20 grep -q '^set aside: .* a damaged journal' "$MOUNT/.health"
check_error 'its removal needs a confirmation' 'doubt records: 1:set-aside/journal-' "$TOPICFS" set-aside discard --all -b "$BOOTSTRAP"
check 'which is given' "$TOPICFS" set-aside discard --all --accept records -b "$BOOTSTRAP"
check 'a read fails at the lost records' meets_damage cat "$MOUNT/orders/0"
check 'their loss is accepted' accept_as_told orders
check 'and the node is well' wait_for 20 grep -qx ok "$MOUNT/.health"
stop_node
finish
