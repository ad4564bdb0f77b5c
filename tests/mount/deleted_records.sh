#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Records that delete-before has removed are not read for an open file any more, and leave the disk with their segment.
. "$(dirname "$0")/../harness.sh"

start_node log.segment.delete.delay.ms=0
cd "$MOUNT" || exit 1
mkdir orders
seq -f 'order %07.0f' 0 499999 >> orders/0

# Reads a first part in blocks of the given size. Such a part ends in the middle of a line.
begin() { dd bs="$2" count=3 iflag=fullblock status=none > "$TEST_DIR/$1"; }
exec 3< orders/0 4< orders/.kv/0 5< orders/.json/0 6< orders/.follow/0@start 7< orders/0@5:490000 8< orders/.raw/0 9< orders/0 {all}< orders/.all
begin plain 100000 <&3
begin kv 1000 <&4
begin json 131072 <&5
begin follower 1000 <&6
begin range 1000 <&7
begin raw 1000 <&8
begin all 1000 <&"$all"
dd bs=1400000 count=4 iflag=fullblock status=none <&9 > "$TEST_DIR/ahead"
echo delete-before 0:300000 > orders/.ctl
cat <&3 >> "$TEST_DIR/plain"
cat <&4 >> "$TEST_DIR/kv"
cat <&5 >> "$TEST_DIR/json"
sed '/0499999/q' <&6 >> "$TEST_DIR/follower"
cat <&7 >> "$TEST_DIR/range"
cat <&8 >> "$TEST_DIR/raw"
cat <&9 >> "$TEST_DIR/ahead"
cat <&"$all" >> "$TEST_DIR/all"
exec {all}<&- 3<&- 4<&- 5<&- 6<&- 7<&- 8<&- 9<&-

# The file has whole lines, one gap that begins within the first 40,000 records (or $3), and all from 300,000 on.
has_one_gap() {
    awk -v last="$2" -v most="${3:-40000}" '!match($0, /order [0-9]+/) || RLENGTH != 13 || gsub(/order /, "&") != 1 { exit 1 }
        { number = substr($0, RSTART + 6, 7) + 0 }
        NR > 1 && number != before + 1 && (gaps++ || before > most || number != 300000) { exit 1 }
        { before = number }
        END { if (gaps != 1 || before != last) exit 1 }' "$TEST_DIR/$1"
}
for name in plain kv json follower; do check "an open file goes on behind the deleted records: $name" has_one_gap $name 499999; done
check 'so does a range' has_one_gap range 489999
check 'and .all, after the MiB that it has fetched' has_one_gap all 499999 80000
check_equal 'and .raw' 'order 0300000' "$(grep -aoE 'order 0(200|300)000' "$TEST_DIR/raw")"
check 'a reader behind them misses nothing' cmp "$TEST_DIR/ahead" <(seq -f 'order %07.0f' 0 499999)

is_off_the_disk() { ! grep -rqs "$1" "$TEST_DIR/data/orders-0"; }
check_not 'a segment with later records stays' is_off_the_disk 'order 0499999'
echo delete-before 0:500000 > orders/.ctl
check 'an emptied partition loses its newest segment too' wait_for 20 is_off_the_disk 'order 0'
echo later >> orders/0
cd / && stop_node
start_node
check_equal 'and goes on at its old end' '500000 later' "$(jq -r '"\(.offset) \(.payload)"' "$MOUNT/orders/.json/0")"
stop_node
finish
