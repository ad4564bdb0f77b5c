#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The disk pauses under producers whose requests together exceed the memory. They wait, and none loses its connection.
default_mib=64
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/limits.bash"
. "$source_root/tests/crash/pause.bash"

count=$((MIB / 2))
make_disk $((64 + 4 * count))M
start_limited topicfs.write.queue.bytes.max=1048576
cd "$TEST_DIR" || exit 1
mkdir "$MOUNT/events"
append_line "$MOUNT/events/0" first
for ((number = 0; number < count; number++)); do seq -f "$number %0999g" 3000 > "sent.$number"; done

pause_disk events/0
# One after another: requests that are all half read at once can fill the memory without any disk.
producers=()
for ((number = 0; number < count; number++)); do
    kcat -P -b "$BOOTSTRAP" -t events -p 0 -X acks=0 -l "sent.$number" 2>> errors &
    producers+=($!)
    wait_for 10 have_backlog ${#producers[@]} || break
done
check 'the node stops reading from each producer' have_backlog $count
check_equal 'another client reads meanwhile' first "$(consume events 0)"
check 'the requests are counted' test "$(held_mib requests)" -ge 4
resume_disk

wait "${producers[@]}"
check_empty 'no producer has an error' cat errors
check 'all records arrive' wait_for 30 has_records events/0 $((2 + 3000 * count))
check_same 'once and in order' <(seq -f sent.%g 0 $((count - 1)) | xargs cat) <(tail -n +3 "$MOUNT/events/0" | sort -s -n -k 1,1)
check_unkilled 'a paused disk'
stop_node
unmount_disk
finish
