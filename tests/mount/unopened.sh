#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# After a clean stop no log is open. The first use of a partition, of whatever kind, waits for its log and is right.
. "$(dirname "$0")/../harness.sh"
needs kcat

# Each use has a topic of its own, which is its argument.
size() { stat -c %s "$MOUNT/$1/0"; }
listed() { find "$MOUNT/$1" -maxdepth 1 -name 0 -printf '%s\n'; }
modified() { stat -c %y "$MOUNT/$1"; }
text() { md5sum < "$MOUNT/$1/0"; }
last() { cat "$MOUNT/$1/0@-3"; }
range() { stat -c %s "$MOUNT/$1/0@100:4000"; }
since() { wc -l < "$MOUNT/$1/0@-1h"; }
keyed() { stat -c %s "$MOUNT/$1/.kv/0"; }
info() { cat "$MOUNT/$1/.info"; }
fetched() { consume "$1" 0 | md5sum; }
by_time() { kcat -Q -b "$BOOTSTRAP" -t "$1:0:1"; }
uses=(size listed modified text last range since keyed info fetched by_time)

declare -A before=()
start_node
for use in "${uses[@]}" written produced; do
    mkdir "$MOUNT/$use"
    seq 5000 >> "$MOUNT/$use/0"
done
# The kernel keeps the attributes of a directory for a moment.
is_written() { [ "$(stat -c %y "$MOUNT/modified")" = "$(date -d "@$(awk 'NR == 2 { printf "%.3f", $10 / 1000 }' "$MOUNT/modified/.info")" '+%F %T.%N %z')" ]; }
check "a topic's time is that of its newest record" wait_for 10 is_written
for use in "${uses[@]}"; do before[$use]=$($use "$use"); done
stop_node

start_node
for use in "${uses[@]}"; do check_equal "$use: as before the stop" "${before[$use]:-nothing}" "$($use "$use")"; done
seq 5001 6000 >> "$MOUNT/written/0"
seq 5001 6000 | produce produced 0
check_same 'a write goes behind the old records' <(seq 6000) "$MOUNT/written/0"
check_same "and so do a producer's" <(seq 6000) "$MOUNT/produced/0"
stop_node
finish
