#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Readers of a whole topic and of a group's queue go on across kill -9 and SIGUSR2, and miss and repeat nothing.
# With TOPICFS_OLD the first restart is an upgrade from that program.
limit_seconds=240
# shellcheck source=tests/harness.sh
. "$(dirname "$0")/../harness.sh"
needs python3 jq

settings=(offsets.topic.num.partitions=1 group.initial.rebalance.delay.ms=0 log.retention.check.interval.ms=200 log.retention.ms=-1)
restart() {
    kill "-$1" "$NODE_PID"
    wait "$NODE_PID" 2> /dev/null
    start_node "${settings[@]}"
}
reader=$source_root/tests/mount/readers_restarted.py
TOPICFS=${TOPICFS_OLD:-$TOPICFS} start_node "${settings[@]}"
cd "$TEST_DIR" || exit 1
mkdir out "$MOUNT"/{t,big,jobs,.groups/{next,take,polled,half,acked,taken}}
for topic in t big jobs; do echo 3 > "$MOUNT/$topic/.config/partitions"; done
t=$MOUNT/t

# ---- followers ----
# Half of the records are older than those before them, so the order depends on when they are read.
written=0
write_more() {
    local i
    for ((i = 0; i < $1; i++)); do
        written=$((written + 1))
        echo "{\"ts\":$((written % 2 ? 1700000000000 + written : 1700000000000 - written)),\"payload\":\"record-$written\"}" \
            >> "$t/.json/$((written % 3))"
    done
}
records_in() { grep -o 'record-[0-9]*' "$1" | sort; }
has_all() { [ "$(records_in "$1" | uniq | wc -l)" -ge "$written" ]; }
all_have_all() { for file in out/*; do has_all "$file" || return; done; }
by_line() { while read -r line; do echo "$line"; done < "$1"; }

readers=()
start() {
    "${@:2}" > "out/$1" 2>> complaints &
    readers+=($!)
}
write_more 5
for file in .all .kv/all .json/all .json/all@start; do
    start "tail-${file//\//}" tail -s 0.1 -c +1 -f "$t/$file"
done
for file in all .kv/all .json/all; do start "cat-${file//\//}" cat "$t/.follow/$file@start"; done
start read by_line "$t/.follow/all@start"
start pieces python3 "$reader" in_pieces "$t/.follow/.json/all@start"
start next by_line "$MOUNT/.groups/next/t/next"
start take python3 "$reader" in_pieces "$MOUNT/.groups/take/t/take"
check 'all readers have begun' wait_for 20 all_have_all
if [ -n "${TOPICFS_OLD:-}" ]; then
    restart KILL
    write_more 4
    check 'they go on after an upgrade' wait_for 20 all_have_all
fi
start polled python3 "$reader" polled "$t/.follow/all@start"
start tail-last tail -s 0.1 -c +1 -f "$t/.all@-$written"
wait_for 20 has_all out/tail-last
start next-polled python3 "$reader" polled "$MOUNT/.groups/polled/t/next"
write_more 10
check 'they follow' wait_for 20 all_have_all
restart USR2
restart KILL
write_more 10
check 'they go on after two restarts in a row' wait_for 20 all_have_all
check_empty 'poll(2) has reported no record that was not there' cat complaints
for signal in KILL USR2 KILL KILL; do
    (write_more 150) &
    writer=$!
    before=$written
    written=$((written + 20))
    wait_for 20 has_all out/cat-all
    restart "$signal"
    wait "$writer"
    written=$((before + 150))
done
check 'and after restarts under load' wait_for 30 all_have_all
seq -f 'record-%g' "$written" | sort > expected
for file in out/*; do check_equal "${file#out/}: each record once" "$(cat expected)" "$(records_in "$file")"; done
check 'every line of JSON is whole' jq empty out/pieces out/*json*
check_empty 'every other line too' grep -hvx 'record-[0-9]*' out/{read,polled,next*,take,cat-all,tail-.all*}
kill "${readers[@]}"
wait "${readers[@]}" 2> /dev/null

# ---- in the middle of a record ----
for partition in 0 1 2; do seq -f "$partition-%050g" 20000 >> "$MOUNT/big/$partition"; done
head -c 900000 /dev/zero | tr '\0' x | sed 's/$/\n/' | tee -a "$MOUNT/big/1" >> "$MOUNT/big/2"
cat "$MOUNT/big/.all" > big
exec 5< "$MOUNT/big/.all" 6< "$MOUNT/big/.follow/all@start" 7< "$MOUNT/big/.follow/all"
head -c 900000 /dev/zero | tr '\0' y | sed 's/$/\n/' | tee -a "$MOUNT/big/0" "$MOUNT/big/1" "$MOUNT/big/2" > /dev/null
for signal in KILL USR2; do
    for descriptor in 5 6 7; do head -c 1234567 <&"$descriptor" >> "got.$descriptor"; done
    restart "$signal"
done
cat <&5 >> got.5
check_same 'cat gets the bytes that it would have got' big <(head -n -3 got.5)
check_same 'and those that its fstat(2) has counted' "$MOUNT/big/.all" got.5
timeout 20 head -c $(($(wc -c < big) + 2700003 - 2469134)) <&6 >> got.6
timeout 20 head -c $((2700003 - 2469134)) <&7 >> got.7
check_equal 'so does a follower' "$(sort "$MOUNT/big/.all" | md5sum)" "$(sort got.6 | md5sum)"
check_equal 'also of records that are larger than a read' "$(tail -n 3 got.6 | md5sum)" "$(md5sum < got.7)"
exec 5<&- 6<&- 7<&-

# ---- the records that were read last are removed before the restart ----
mkdir "$MOUNT/brief" && seq 100 >> "$MOUNT/brief/0"
tail -s 0.1 -c +1 -f "$MOUNT/brief/.all" > brief.tail &
readers=($!)
python3 "$reader" polled "$MOUNT/brief/.follow/all@start" > brief.polled &
readers+=($!)
both_have() { grep -qx "$1" brief.tail && grep -qx "$1" brief.polled; }
is_empty() { [ -z "$(cat "$MOUNT/brief/0")" ]; }
wait_for 20 both_have 100
echo 1ms > "$MOUNT/brief/.config/retention.ms"
check 'retention removes them' wait_for 20 is_empty
echo 3600000ms > "$MOUNT/brief/.config/retention.ms"
restart KILL
seq 101 110 >> "$MOUNT/brief/0"
wait_for 20 both_have 110
check_equal 'readers go on behind them' "$(seq 110 && seq 110)" "$(cat brief.tail brief.polled)"
kill "${readers[@]}"
wait "${readers[@]}" 2> /dev/null

# ---- queues ----
seq -f 'job-%g' 3 >> "$MOUNT/jobs/0"
offset_of() { cat "$MOUNT/.groups/$1/jobs/0"; }
exec 5< "$MOUNT/.groups/half/jobs/next" 6< "$MOUNT/.groups/taken/jobs/take" 7<> "$MOUNT/.groups/acked/jobs/next"
halves=$(head -c 2 <&5)$(head -c 2 <&6)
read -r job <&7
members=$(cut -f 1 "$MOUNT/.groups/half/.members")
restart USR2
kill -KILL "$NODE_PID"
wait "$NODE_PID" 2> /dev/null
echo ack >&7 &
ack=$!
start_node "${settings[@]}"
check 'an ack that waited for the next program succeeds' wait "$ack"
check_equal 'and has committed its record' 'job-1 1' "$job $(offset_of acked)"
check_equal 'half-read records of next and take go on' 'jojo b-1 b-1' "$halves $(head -n 1 <&5) $(head -n 1 <&6)"
check_equal 'with the record behind them' 'job-2 job-2 job-2' "$(head -n 1 <&5) $(head -n 1 <&6) $(head -n 1 <&7)"
check_equal 'a reader stays the same member' "$members" "$(cut -f 1 "$MOUNT/.groups/half/.members")"
exec 5<&- 6<&- 7<&-
stop_node
finish
