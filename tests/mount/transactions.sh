#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Partition files show committed records only: nothing of open transactions, and nothing of aborted ones, ever.
. "$(dirname "$0")/../harness.sh"
needs cc pkg-config kcat
pkg-config --exists rdkafka || skip_all 'librdkafka: its development files are not installed'
# shellcheck disable=SC2046
check 'the client builds' cc -std=gnu2x -Wall -Wextra -Werror -O1 -o "$TEST_DIR/transact" \
    "$(dirname "$0")/transact.c" $(pkg-config --cflags --libs rdkafka)

start_node
mkdir "$MOUNT/orders"
file=$MOUNT/orders/0

# Two producers; `tell N COMMAND` returns when it is done.
declare -a to from
client_start() {
    local fd
    mkfifo "$TEST_DIR/to.$1" "$TEST_DIR/from.$1"
    "$TEST_DIR/transact" "$BOOTSTRAP" "copier-$1" < "$TEST_DIR/to.$1" > "$TEST_DIR/from.$1" &
    exec {fd}> "$TEST_DIR/to.$1"
    to[$1]=$fd
    exec {fd}< "$TEST_DIR/from.$1"
    from[$1]=$fd
}
tell() {
    local answer=
    echo "$2" >&"${to[$1]}"
    read -r -t 60 answer <&"${from[$1]}"
    [ "$answer" = done ] || fail "producer $1: $2"
}
client_start 1
client_start 2

text_is() {
    [ "$(cat "$file")" = "$1" ]
}
expect() {
    check "$1" wait_for 20 text_is "$2"
    check_equal "$1: as whole records too" "$2" "$(cut -f 2- "$MOUNT/orders/.kv/0")"
    check_equal "$1: its size" "$(printf '%s' "${2:+$2
}" | wc -c)" "$(stat -c %s "$file")"
}

echo plain >> "$file"
tail -n +1 -f "$file" > "$TEST_DIR/followed" &
follower=$!
tell 1 begin
tell 1 'send orders 0 first of one'
tell 2 begin
tell 2 'send orders 0 aborted of two'
tell 1 'send orders 0 second of one'
echo 'plain, behind them' >> "$file"
expect 'nothing of open transactions is shown, and nothing behind them' plain
tell 2 abort
expect 'an abort before the oldest transaction is over shows nothing' plain
tell 1 commit
all=$'plain\nfirst of one\nsecond of one\nplain, behind them'
expect 'the commit shows what is committed' "$all"
tell 2 begin
tell 2 'send orders 0 aborted too'
tell 2 'send orders 0 and this'
tell 2 abort
tell 1 begin
tell 1 'send orders 0 third of one'
tell 1 commit
all+=$'\nthird of one'
expect 'an aborted transaction leaves nothing between' "$all"
check 'who follows the file sees each committed record once' wait_for 20 cmp -s "$TEST_DIR/followed" "$file"
check_equal 'from any byte on' 'third of one' "$(tail -c 13 "$file")"
check_equal 'a view of offsets leaves them out, too' "$(tail -n 3 "$file")" "$(cat "$file@3")"
check_equal 'as a client that reads committed records' "$all" \
    "$(kcat -C -b "$BOOTSTRAP" -t orders -p 0 -e -q -X isolation.level=read_committed)"
kill "$follower"
mkdir "$MOUNT/copy"
cp "$MOUNT/orders/.raw/0" "$TEST_DIR/raw"
check 'a copy of its batches' cp "$TEST_DIR/raw" "$MOUNT/copy/.raw/0"
check_same 'has the committed records' "$file" "$MOUNT/copy/0"
end_of() { getfattr --only-values -n user.kafka.hwm "$MOUNT/$1/0" 2> /dev/null; }
check_equal 'and ends at the same offset' "$(end_of orders)" "$(end_of copy)"

tell 1 begin
tell 1 'send orders 0 copied'
tell 1 'offset billing orders 0 4'
group=$MOUNT/.groups/billing
check_not 'an offset of an open transaction is not committed' test -s "$group/orders/0"
tell 1 commit
all+=$'\ncopied'
check 'it is with the transaction' wait_for 10 grep -qsx 4 "$group/orders/0" # Once its marker is written.
tell 1 begin
tell 1 'offset billing orders 0 9'
tell 1 abort
check_equal 'but not with one that is aborted' 4 "$(cat "$group/orders/0")"
tell 2 begin
tell 2 'send orders 0 never ended'
exec {to[1]}>&- {to[2]}>&-

stop_node
start_node
expect 'after a restart' "$all"
kill_node
start_node
expect 'after a kill' "$all"
check_equal 'and the offset' 4 "$(cat "$group/orders/0")"
stop_node
node_options=(-o isolation=read_uncommitted)
start_node
check 'with isolation=read_uncommitted everything is shown' wait_for 20 grep -qx 'aborted of two' "$file"
check_equal 'all of it' 10 "$(wc -l < "$file")"
stop_node
finish
