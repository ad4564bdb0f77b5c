#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A node hands its mount over while the notifier waits for a lock in it. No signal ends that wait, but the next node does.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/watchers.bash"
causes stepping_back 'it delays syncs'
needs strace

is_traced() { ! grep -qs '^TracerPid:[[:space:]]*0$' "/proc/$NODE_PID"/task/*/status; }
is_being_stored() { grep -qs /data/raft "$TEST_DIR/calls"; }
waits_for_lock() { grep -qs '^State:.D' "/proc/$notifier"/task/*/status && ! grep -qE 'request_wait|fuse' "/proc/$notifier"/task/*/wchan; }
has_left_mount() { [ -z "$(find "/proc/$NODE_PID/fd" -lname /dev/fuse 2> /dev/null)" ]; }
notifier_ended() { ! grep -qs '^State:.[^Z]' "/proc/$notifier"/task/*/status; }
write_line() { echo "$1" >&5 && wait_for 20 grep -qx "$1" "$MOUNT/orders/0"; }

start_node
mkdir "$MOUNT"/{orders,growing}
exec 5> >(exec cat >> "$MOUNT/orders/0")
check 'a file is open' write_line before
check 'the notifier has a name to look up' notifier_hold growing
check_empty "it does not hold the node's output open" find "/proc/$notifier/fd" -lname "$NODE_LOG"

# The kernel locks a directory while a file is made in it, and a new partition waits for the metadata log.
strace -qq -f -o "$TEST_DIR/calls" -y -e trace=fdatasync,fsync,io_submit \
    -e inject=fdatasync,fsync,io_submit:delay_enter=600s -p "$NODE_PID" 5>&- &
tracer=$!
wait_for 10 is_traced || skip_all 'strace cannot attach here'
touch "$MOUNT/growing/1" 5>&- &
check 'a partition is being added' wait_for 10 is_being_stored
kill -CONT "$notifier"
check 'the notifier waits for the lock of the directory' wait_for 10 waits_for_lock

kill -USR2 "$NODE_PID"
check 'the node leaves its mount' wait_for 10 has_left_mount
kill $tracer
check 'and ends' wait "$NODE_PID"
start_node 5>&-
check 'the open file goes on with the next node' write_line after
check 'the old notifier ends' wait_for 10 notifier_ended
exec 5>&-
stop_node
finish
