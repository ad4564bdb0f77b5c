#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# fcntl(2) excludes as on a local file, across the inodes that writers of one name get, and across a restart.
. "$(dirname "$0")/../harness.sh"
needs python3

locks() { python3 "$source_root/tests/mount/range_locks.py" "$@"; }
is_free() { python3 -c 'import fcntl, sys; fcntl.lockf(open(sys.argv[1], "a"), fcntl.LOCK_EX | fcntl.LOCK_NB)' "$1"; }

start_node
mkdir "$MOUNT/orders"
: > "$TEST_DIR/local"
for name in orders/0 orders/.all; do
    check "$name: drawn calls have the results of a local file" locks compare "$MOUNT/$name" "$TEST_DIR/local" "$TEST_SEED"
    check "$name: a wait ends with the lock, a signal or a deadlock" locks waits "$MOUNT/$name"
done
check_equal 'the ranges of a user are bounded' '4096 ENOMEM' "$(locks limit "$MOUNT/orders/0")"
check '.errors names the limit' grep -q 'at most 4096 ranges' "$MOUNT/.errors"

# The holder shares its open file with this shell, so only its own close can end the lock.
mkfifo "$TEST_DIR/go"
exec 5>> "$MOUNT/orders/0"
python3 -uc 'import fcntl, sys; fcntl.lockf(5, fcntl.LOCK_EX); print("locked"); open(sys.argv[1]).close()' "$TEST_DIR/go" > "$TEST_DIR/holder" &
holder=$!
wait_for 10 grep -q locked "$TEST_DIR/holder"
for signal in KILL USR2; do
    kill -$signal "$NODE_PID"
    wait "$NODE_PID" 2> /dev/null
    start_node 5>&-
    check_error "a lock outlives SIG$signal of the node" 'temporarily unavailable' is_free "$MOUNT/orders/0"
done
kill_node
: > "$TEST_DIR/go"
start_node 5>&-
wait $holder
check 'a close while no node runs ends it' is_free "$MOUNT/orders/0"
exec 5>&-
stop_node
finish
