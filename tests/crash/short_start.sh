#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# With default settings, the start after kill -9 reads only the end of a large segment. The scrub checks the rest.
. "$(dirname "$0")/../harness.sh"
needs kcat
causes damage 'it changes a byte that the start skips'

mib_read() {
    awk '$1 == "rchar:" { print int($2 / 1048576) }' "/proc/$NODE_PID/io"
}

seq -f %01000.0f 160000 > "$TEST_DIR/lines"
start_node
mkdir "$MOUNT/large"
check '153 MiB are stored' produce large 0 < "$TEST_DIR/lines"
stop_node
start_node
check 'and one more record' append_line "$MOUNT/large/0" last
echo last >> "$TEST_DIR/lines"
kill_node
# The scrub's reads would count too.
start_node topicfs.scrub.interval.ms=0
check "the start reads less than half ($(mib_read) MiB)" [ "$(mib_read)" -lt 75 ]
check_same 'all records are there' "$TEST_DIR/lines" "$MOUNT/large/0"
kill_node

printf x | dd of="$TEST_DIR/data/large-0/00000000000000000000.log" bs=1 seek=3000000 conv=notrunc status=none
start_node
check 'a changed byte is found without a reader' wait_for 20 grep -q 'damaged' "$MOUNT/.health"
check_error 'and is not served' 'Input/output error' cp "$MOUNT/large/0" /dev/null
check_equal 'the end stays' 'large [0] offset 160001' "$(kcat -Q -b "$BOOTSTRAP" -t large:0:-1)"
stop_node
finish
