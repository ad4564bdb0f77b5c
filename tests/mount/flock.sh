#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# flock(2) excludes across the inodes that writers of one name get, and across a restart.
. "$(dirname "$0")/../harness.sh"
needs flock

start_node
mkdir "$MOUNT/orders"
waits() { [ "$(cat "/proc/$1/wchan")" = request_wait_answer ]; }
for name in orders/0 orders/.all orders/.config/retention.ms .tx; do
    exec 5>> "$MOUNT/$name" 6>> "$MOUNT/$name"
    check "$name: two writers share a lock" eval 'flock -s 5 && flock -n -s 6 && flock -u 6'
    check_not "$name: an exclusive one is refused" flock -n 6
    check_not "$name: a signal ends the wait for it" flock -w 0.1 6
    flock 6 5>&- &
    waiter=$!
    check "$name: a caller waits" wait_for 10 waits $waiter
    exec 5>&-
    check "$name: and gets the lock at the holder's close" wait $waiter
    check_not "$name: which keeps a reader out" flock -n -s "$MOUNT/$name" true
done
check 'another file is not locked' flock -n "$MOUNT/orders/0" true

kill_node
start_node 6>&-
check_not 'a lock outlives the program' flock -n "$MOUNT/.tx" true
exec 6>&-
check 'and ends with its file' flock -n "$MOUNT/.tx" true
stop_node
finish
