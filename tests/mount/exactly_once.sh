#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# examples/exactly_once.sh, two at once and killed again and again: every order has its result once.
. "$(dirname "$0")/../harness.sh"
needs jq

start_node group.initial.rebalance.delay.ms=0 offsets.topic.num.partitions=1 transaction.state.log.num.partitions=1
mkdir "$MOUNT/orders" "$MOUNT/results"
touch "$MOUNT/orders/1"
for partition in 0 1; do seq -f "$partition-%g" 35 >> "$MOUNT/orders/$partition"; done

declare -a workers
start_worker() {
    "$source_root/examples/exactly_once.sh" "$MOUNT" 2>> "$TEST_DIR/said" &
    workers[$1]=$!
}
results() { [ "$(wc -l < "$MOUNT/results/0")" -ge "$1" ]; }
start_worker 0
start_worker 1
for round in 1 2 3 4; do
    check "round $round: they work" wait_for 60 results $((round * 14))
    kill -KILL "${workers[round % 2]}"
    start_worker $((round % 2))
done
check 'all is done' wait_for 60 results 70
kill "${workers[@]}"
wait "${workers[@]}" 2> /dev/null
check_equal 'each order has its result once' "$(sort "$MOUNT"/orders/[01])" "$(sed 's/^done: //' "$MOUNT/results/0" | sort)"
check_equal 'those of a partition in their order' "$(cat "$MOUNT/orders/0")" "$(sed -n 's/^done: \(0-\)/\1/p' "$MOUNT/results/0")"

# Binary data passes, and a refused result ends the script before its order counts as read.
odd=('{"headers":["a","b"],"key_b64":"/w==","payload_b64":"AP8="}' '{"key":"gone","payload":null}')
echo 1000 > "$MOUNT/results/.config/max.message.bytes"
printf '%s\n' "${odd[@]}" >> "$MOUNT/orders/.json/1"
printf '%02000d\n' 0 >> "$MOUNT/orders/1"
check_error 'a refused result stops the script' max.message.bytes "$source_root/examples/exactly_once.sh" "$MOUNT"
check_equal 'at that order' 37 "$(cat "$MOUNT/.groups/results/orders/1")"
check_equal 'binary data, headers and null are kept' "$(printf '%s\n' "${odd[@]}")" \
    "$(jq -c 'del(.topic, .partition, .offset, .tstype, .ts)' "$MOUNT/results/.json/0@-2")"
stop_node
finish
