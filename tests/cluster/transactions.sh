#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Files show committed records only on every node: with the leader's replica, with a follower's, and without one.
limit_seconds=300
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
needs cc pkg-config jq
pkg-config --exists rdkafka || skip_all 'librdkafka: its development files are not installed'
# shellcheck disable=SC2046
check 'the client builds' cc -std=gnu2x -Wall -Wextra -Werror -O1 -o "$TEST_DIR/transact" \
    "$(dirname "$0")/../mount/transact.c" $(pkg-config --cflags --libs rdkafka)

file_of() {
    echo "$(mount_of "$1")/orders/0"
}
text_is() {
    [ "$(cat "$(file_of "$1")")" = "$2" ] && [ "$(stat -c %s "$(file_of "$1")")" = "$((${#2} + 1))" ]
}
everywhere() {
    local number
    for number in 1 2 3; do check "$1, node $number" wait_for 20 text_is "$number" "$2"; done
}

cluster_open 3
cluster_start num.partitions=1 default.replication.factor=2 min.insync.replicas=1
mkdir "$(mount_of 1)/orders"
check 'the topic is everywhere' wait_for 20 test -e "$(file_of 1)" -a -e "$(file_of 2)" -a -e "$(file_of 3)"
echo plain >> "$(file_of 1)"
everywhere 'a plain record' plain

mkfifo "$TEST_DIR/to" "$TEST_DIR/from"
"$TEST_DIR/transact" "$BOOTSTRAP" copier < "$TEST_DIR/to" > "$TEST_DIR/from" &
exec 5> "$TEST_DIR/to" 6< "$TEST_DIR/from"
tell() {
    local answer=
    echo "$1" >&5
    read -r -t 60 answer <&6
    [ "$answer" = done ] || fail "$1"
}
declare -a followers
for number in 1 2 3; do
    tail -n +1 -s 0.1 -f "$(file_of "$number")" > "$TEST_DIR/followed.$number" &
    followers[number]=$!
done
text=plain
for round in 1 2 3; do
    tell begin
    tell "send orders 0 aborted in round $round"
    tell abort
    tell begin
    tell "send orders 0 committed in round $round"
    echo "plain in round $round" >> "$(file_of "$round")"
    everywhere "round $round, an open transaction" "$text"
    tell commit
    text+=$'\n'"committed in round $round"$'\n'"plain in round $round"
    everywhere "round $round, when it is over" "$text"
    check "round $round, a transaction of a shell on node $round" eval \
        'printf "%s\n" "{\"topic\":\"orders\",\"payload\":\"by a shell in round $round\"}" commit > "$(mount_of "$round")/.tx"'
    text+=$'\n'"by a shell in round $round"
    everywhere "round $round, and it is seen" "$text"
done
for number in 1 2 3; do
    check "a follower on node $number has each of them once" wait_for 20 cmp -s "$TEST_DIR/followed.$number" "$(file_of "$number")"
done
kill "${followers[@]}"

# The leader dies: positions are another replica's now.
pin_leaders orders
check 'the follower can take over' wait_for 30 isr_is_full orders 0 2
leader=$(settled leader_of orders 0)
survivor=$(mount_of $((leader % 3 + 1)))
"$source_root/examples/exactly_once.sh" "$survivor" 2>> "$TEST_DIR/said" &
processor=$!
processed() { [ "$(cat "$survivor/results/0")" = "$(sed 's/^/done: /' <<< "$text")" ]; }
member_kill "$leader"
next_leader() { [ "$(leader_of orders 0)" != "$leader" ] && [ "$(leader_of orders 0)" -gt 0 ]; }
check 'another node leads' wait_for 30 next_leader
for number in 1 2 3; do
    [ "$number" = "$leader" ] || check "the same on node $number" wait_for 20 text_is "$number" "$text"
done
tell begin
tell 'send orders 0 behind the old leader'
tell commit
text+=$'\nbehind the old leader'
for number in 1 2 3; do
    [ "$number" = "$leader" ] || check "and what comes then, node $number" wait_for 20 text_is "$number" "$text"
done
check 'a shell has processed each of them once, whoever led' wait_for 60 processed
kill "$processor"
exec 5>&- 6<&-
finish
