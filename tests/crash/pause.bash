# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2034,SC2154 # The harness shares the variables.
# Pauses the node's own disk under producers. Source it after harness.sh and limits.bash, and call make_disk.
. "$source_root/tests/crash/disk.sh"
causes stepping_back 'it freezes the disk'
needs kcat fsfreeze ss

thaw() { ! mountpoint -q "$TEST_DIR/data" || fsfreeze --unfreeze "$TEST_DIR/data" 2> /dev/null; }
after_thaw=${before_finish:-true}
thaw_and_finish() {
    thaw
    "$after_thaw"
}
before_finish=thaw_and_finish

write_waits_for_disk() { grep -qE '\((mount|log)[^)]*\) D' /proc/"$NODE_PID"/task/*/stat; }

# pause_disk PARTITION: the mount begins a write there. A write runs on the thread that asks for it, and the batches
# behind it only wait. So no thread of the port meets the frozen disk.
pause_disk() {
    fsfreeze --freeze "$TEST_DIR/data" || { fail 'the disk pauses'; finish; }
    append_line "$MOUNT/$1" 'by file' &
    paused_writer=$!
    check 'a write of the mount waits for the disk' wait_for 20 write_waits_for_disk
}

resume_disk() {
    thaw
    check "the mount's write succeeds" wait "$paused_writer"
}

# Prints, for each connection with unread bytes, how many the node has read from it.
bytes_read() {
    ss -HOtni "sport = :$PORT" | awk '$2 > 0 && match($0, /bytes_received:[0-9]+/) { print substr($0, RSTART + 15, RLENGTH - 15) - $2 }'
}

have_backlog() { [ "$(bytes_read | wc -l)" -eq "$1" ]; }

has_records() { [ "$(wc -l < "$MOUNT/$1")" -ge "$2" ]; }
