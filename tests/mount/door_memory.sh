#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The memory of a file that topicfs files has open counts towards topicfs.clients.bytes.max.
. "$(dirname "$0")/../harness.sh"

files() { "$TOPICFS" files -b "$BOOTSTRAP" "$@"; }
letters() { head -c "$1" /dev/zero | tr '\0' x; }
start_node topicfs.clients.bytes.max=3000000 socket.request.max.bytes=1000000 message.max.bytes=20000000
mkdir "$MOUNT/t" "$MOUNT/large" "$MOUNT/.groups/g"
letters 8M > "$MOUNT/large/.keys/k"

# The connection ends either within a request or between two.
is_closed() {
    ! files "$@" > /dev/null 2> "$TEST_DIR/said" && grep -qE 'may be stored|output is incomplete|connection was lost' "$TEST_DIR/said"
}
for path in .tx t/0 t/.kv/all t/.blob/0 t/.keys/k .schemas/t-value/new; do
    check "a writer of $path is closed beyond the budget" is_closed append $path < <(letters 8M)
done
for path in large/0 large/.keys/k large/.json/all .groups/g/large/next; do
    check "and so is a reader of $path" is_closed cat -n 1 $path
done
check 'their memory is free again, and lines that have ended take none' files append t/0 < <(letters 8M | fold -w 1024)
check_equal 'only those are stored' 8192 "$(wc -l < "$MOUNT/t/0")"
stop_node
finish
