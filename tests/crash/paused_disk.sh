#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The disk pauses under librdkafka's producers without idempotence. The node stops reading from them, serves the other
# clients, and then stores each record once and in order, with every setting of acks.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/pause.bash"

make_disk 256M
cd "$TEST_DIR" || exit 1
start_node topicfs.write.queue.bytes.max=1048576
mkdir "$MOUNT"/{events,quiet}
append_line "$MOUNT/events/0" first
append_line "$MOUNT/quiet/0" before
for acks in all 1 0; do seq -f "$acks %0999g" 10000 > "sent.$acks"; done

pause_disk events/0
declare -A producers
for acks in all 1 0; do
    kcat -P -b "$BOOTSTRAP" -t events -p 0 -X "acks=$acks" -l "sent.$acks" 2> "errors.$acks" &
    producers[$acks]=$!
done
check 'the node stops reading from each producer' wait_for 20 have_backlog 3
check_equal 'another client reads meanwhile' before "$(consume quiet 0)"
check_equal 'and so does the mount' before "$(cat "$MOUNT/quiet/0")"
check_equal 'the node has read only a few batches of each' 3 "$(bytes_read | awk '$1 < 4000000' | wc -l)"
resume_disk

for acks in "${!producers[@]}"; do
    check "the producer with acks=$acks succeeds" wait "${producers[$acks]}"
    check_empty 'without an error' cat "errors.$acks"
done
check 'all records arrive' wait_for 20 has_records events/0 30002
for acks in "${!producers[@]}"; do
    check_same "those with acks=$acks are stored once and in order" "sent.$acks" <(grep "^$acks " "$MOUNT/events/0")
done
stop_node
unmount_disk
finish
