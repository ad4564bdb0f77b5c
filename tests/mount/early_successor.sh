#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A node that is started while the last one still stops takes its mount over, with the open files.
# shellcheck source=../harness.sh
. "$(dirname "$0")/../harness.sh"

start_node
mkdir "$MOUNT/orders"
# Another process holds the file, because a command that inherits it cannot close it while the node is frozen.
exec 5> >(exec cat >> "$MOUNT/orders/0")
write_line() { echo "$1" >&5 && wait_for 20 grep -qx "$1" "$MOUNT/orders/0"; }
check 'a file is open' write_line first
is_waiting() { grep -qE 'nanosleep|request_wait_answer' "/proc/$1/wchan"; }
has_the_data() { [ "$(cat "$TEST_DIR/data/topicfs.pid" 2> /dev/null)" = "$1" ]; }
for signal in USR2 KILL; do
    last=$NODE_PID
    kill -STOP "$last" # So that the next node surely comes too early.
    "$TOPICFS" -f --override "log.dirs=$TEST_DIR/data" --override "listeners=PLAINTEXT://127.0.0.1:$PORT" \
        --override "$(registry_setting)" "$MOUNT" >> "$NODE_LOG" 2>&1 5>&- &
    NODE_PID=$!
    check "$signal: the next node waits" wait_for 5 is_waiting "$NODE_PID" 5>&-
    kill "-$signal" "$last"
    kill -CONT "$last" 2> /dev/null
    check "$signal: it takes over" wait_for 8 has_the_data "$NODE_PID" 5>&-
    [ "$checks_failed" -eq 0 ] || finish
    check "$signal: the file takes a line" write_line "$signal"
done
exec 5>&-
check_equal 'the open file has gone on' $'first\nUSR2\nKILL' "$(cat "$MOUNT/orders/0")"
check_error 'a node that does not stop keeps its data' 'in use by another node' "$TOPICFS" --override "log.dirs=$TEST_DIR/data" "$MOUNT"
finish
