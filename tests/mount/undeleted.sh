#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The kernel shows a removed directory as empty while a file below it is open. One that comes back must be whole all the same.
. "$(dirname "$0")/../harness.sh"

start_node
cd "$TEST_DIR" || exit 1
orders=$MOUNT/orders group=$MOUNT/.groups/billing
restart() {
    kill -USR2 "$NODE_PID" && wait "$NODE_PID"
    start_node 5>&- 6<&-
}
mkdir "$orders" "$group"
echo one >> "$orders/0"
echo 1 > "$group/orders/0"

exec 5>> "$orders/0"
rmdir "$orders" && mv "$MOUNT"/.trash/orders@* "$orders"
check_equal 'an undeleted topic lists its partitions' 0 "$(ls "$orders")"
check_equal 'and has its unlisted files' one "$(cat "$orders/.all")"
rmdir "$orders" && mv "$MOUNT"/.trash/orders@* "$orders"
restart
check_equal 'also after a restart' 0 "$(ls "$orders")"
check 'the open file goes on' eval 'echo two >&5'
check_equal 'in the same partition' 'one two' "$(paste -sd ' ' "$orders/0")"

exec 5>&- 6< "$group/orders/0"
rmdir "$group" && mv "$MOUNT"/.trash/.groups/billing@* "$group"
check_equal 'an undeleted group lists its topics' orders "$(ls "$group")"
rmdir "$group" && mkdir "$group"
exec 6< "$group"
mv -T "$MOUNT"/.trash/.groups/billing@* "$group"
check_equal 'so does a group that a move has filled' orders "$(ls "$group")"
exec 6<&-
stop_node
finish
