#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Workers that count with .keys and .tx read their own commits, whatever other transactions are open.
. "$(dirname "$0")/../harness.sh"

record() { printf '{"topic":"counts","key":"%s","payload":%s}\n' "$@"; }
count() {
    for _ in {1..50}; do record "$1" "\"$(($(< "$keys/$1") + 1))\"" && echo commit; done > "$MOUNT/.tx"
}
count_twice() {
    count ann &
    count bob
    wait $!
    echo "$(< "$keys/ann") $(< "$keys/bob")"
}

start_node
keys=$MOUNT/counts/.keys
mkdir "$MOUNT/counts" && echo compact > "$MOUNT/counts/.config/cleanup.policy"
printf '%s\t0\n' ann bob gone >> "$MOUNT/counts/.kv/0"
check_equal 'two workers count side by side' '50 50' "$(count_twice)"
exec 5> "$MOUNT/.tx"
record other '"open"' >&5
check_equal 'and behind a transaction that stays open' '100 100' "$(count_twice)"
{ record gone null && record new '""' && echo commit; } > "$MOUNT/.tx"
check_equal 'a commit removes and adds names' 'ann bob new' "$(cd "$keys" && echo *)"
check_equal 'the partition still ends before the open transaction' 103 "$(wc -l < "$MOUNT/counts/0")"

kill_node
start_node 5>&-
check_equal 'a restart brings no old value back' 100 "$(< "$keys/ann")"

exec 5> "$MOUNT/.tx"
record other '"open"' >&5
large=\"$(random_bytes 600000 | base64 -w 0)\"
{ record ann '"101"' && for i in {1..8}; do record "large$i" "$large"; done && echo commit; } > "$MOUNT/.tx"
timeout 1 cat "$keys/ann"
check_equal 'after a commit that is too large to keep, a reader waits' 124 $?
cat "$keys/ann" > "$TEST_DIR/read" 5>&- &
exec 5>&-
wait $!
check_equal 'and gets the new value when the other transaction ends' 101 "$(< "$TEST_DIR/read")"
stop_node
finish
