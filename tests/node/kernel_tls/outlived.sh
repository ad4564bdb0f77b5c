#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A kernel before 6.9, such as Debian 12's, cannot ask again what a program had not answered: that fails, and all else goes on.
limit_seconds=200
. "$(dirname "$0")/../../harness.sh"

start_node
cd "$TEST_DIR" || exit 1
mkdir "$MOUNT/orders"
append_line "$MOUNT/orders/0" one
exec 5>> "$MOUNT/orders/0"
printf two >&5
tail -n +1 -f "$MOUNT/orders/0" > tailed &
tail=$!
cat "$MOUNT/orders/.follow/0" > followed 2>&1 &
follower=$!
# The shell and the loader open other files as number 3 first.
follows() { [[ $(readlink "/proc/$follower/fd/3") == */.follow/0 ]]; }
check 'a follower has begun' wait_for 20 follows
echo >&5
check 'a follower follows' wait_for 20 grep -q two followed
check 'so does tail -f' wait_for 20 grep -q two tailed
# The follower's next read must be with the node at the kill. The write is queued behind it.
wait_for 20 grep -q '^State:.S' "/proc/$follower/status"
printf three >&5
kill_node
asks_again() { printf '%s\n' 6.9 "$(uname -r)" | sort -VC; }
if ! asks_again; then
    wait "$follower"
    check 'who was being answered is told' grep -q 'Software caused connection abort' followed
fi
ls "$MOUNT" > listed &
listing=$!
start_node
wait "$listing"
check_equal 'who asked meanwhile is answered' orders "$(cat listed)"
printf ' and a half\n' >&5
append_line "$MOUNT/orders/0" four
check 'tail -f goes on' wait_for 20 grep -q four tailed
check_equal 'with every line, once' 'one two three and a half four' "$(xargs < tailed)"
if asks_again; then
    check 'so does the follower' wait_for 20 grep -q four followed
    kill "$follower"
fi
exec 5>&-
kill "$tail"
stop_node
check_not 'the node takes the mount away' mountpoint -q "$MOUNT"
finish
