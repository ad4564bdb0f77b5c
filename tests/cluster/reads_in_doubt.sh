#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# No reader takes silence for the end: on a node that is cut off, on one that only lacks a leader, and on `topicfs mount`.
limit_seconds=240
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
cd "$TEST_DIR" || exit 1
needs python3 getfattr

records() { seq "$2" "$3" | sed 's/^/k\t/' >> "$1/.kv/0"; }
last_row() { find "$1/.parquet/" -name '*.parquet' | grep -c -- '-0*199-'; }
archived() { tar cf - -C "$1" 0 | tar xOf -; [ "${PIPESTATUS[0]}" = 0 ]; }
sent() { python3 -c 'import os, sys
open("/proc/self/comm", "w").write("nginx")  # Other programs get EINVAL.
file = os.open(sys.argv[1], os.O_RDONLY)
while os.sendfile(1, file, None, 1 << 20): pass' "$1"; }
copied() { local copy; copy=$(mktemp -p .) && cp "$1" "$copy" && cat "$copy"; }
counted() { wc -c < "$1"; }
two_counted() { wc -c "$1" "$1" | awk 'END { print $1 }'; [ "${PIPESTATUS[0]}" = 0 ]; }
high_watermark() { awk -F '\t' 'NR == 2 { print $6; exit $6 == "-" }' "$1/.info"; }

declare -A readers expected
# begin NAME EXPECTED COMMAND...
begin() {
    expected[$1]=$2
    "${@:3}" > "$1.out" 2> "$1.err" &
    readers[$1]=$!
}

# Starts every kind of reader on the topic $1, which has 200 records.
readers_begin() {
    local all bytes file
    all=$(seq 200) bytes=$(seq 200 | wc -c)
    for file in 0 .all; do
        begin "cat $file" "$all" cat "$1/$file"
        begin "tail $file" 200 tail -n 1 "$1/$file"
        begin "stat $file" "$bytes" stat -c %s "$1/$file"
        begin "wc $file" "$bytes" counted "$1/$file"
        begin "wc of two $file" $((2 * bytes)) two_counted "$1/$file"
        begin "the last record of $file" 200 cat "$1/$file@-1"
    done
    begin tac "$(seq 200 | tac)" tac "$1/0"
    begin cp "$all" copied "$1/0"
    begin tar "$all" archived "$1"
    begin sendfile "$all" sent "$1/0"
    begin 'a view' 200 grep -c . "$1/.json/0"
    begin 'tail of a view' $'k\t200' tail -n 1 "$1/.kv/0"
    begin 'an offset' "$(seq 51 200)" cat "$1/0@50"
    begin 'a range' "$(seq 51 150)" cat "$1/0@50:150"
    begin 'a range up to the end' "$(seq 51 200)" cat "$1/0@50:end"
    begin 'a key' 200 awk 1 "$1/.keys/k"
    begin 'the table' 1 last_row "$1"
    begin .info 200 high_watermark "$1"
    begin 'the attribute' 200 getfattr --only-values -n user.kafka.hwm "$1/0"
}

# readers_end WORDS fail|succeed
readers_end() {
    local name status wrong=
    for name in "${!readers[@]}"; do
        wait "${readers[$name]}"
        status=$?
        if [ "$2" = fail ]; then [ $status != 0 ]; else [ "$status $(< "$name.out")" = "0 ${expected[$name]}" ]; fi ||
            wrong+="$name: status $status, $(tail -n 1 "$name.out" | cut -c1-40) $(head -n 1 "$name.err"); "
    done
    readers=()
    check_empty "$1" printf %s "$wrong"
}

node_options=(-o timeo=8) # Tests timeo: a reader in doubt fails after it.
cluster_open 3
cluster_start
causes stepping_back 'a link between two nodes is cut'
boss=$(settled controller)
near=$((boss % 3 + 1)) far=$(((boss + 1) % 3 + 1))
here=$near/mount
make_placed t "$boss,$near,$far"
make_placed empty "$boss,$near,$far"
make_placed elsewhere "$far"
for topic in t elsewhere; do records "$boss/mount/$topic" 1 100; done
for topic in t elsewhere; do check_equal "$topic is read" "$(seq 100)" "$(cat "$here/$topic/0")"; done
exec 5< "$here/t/0" 6< "$here/elsewhere/0" 7< "$here/elsewhere/.all"
for file in 6 7; do check_equal 'a file stays open at its end' "$(seq 100)" "$(cat <&$file)"; done
tail -n +1 -f "$here/t/0" > followed 2>&1 &
follower=$!
check 'tail -f has begun' wait_for 10 grep -qx 100 followed

cut_off $near
check 'the others go on' wait_for 30 isr_is_full t 0 2
check 'with the empty topic too' wait_for 30 isr_is_full empty 0 2
for topic in t elsewhere; do records "$boss/mount/$topic" 101 200; done
records "$boss/mount/empty" 1 1
readers_begin "$here/t"
begin 'cat of an empty replica' '' cat "$here/empty/0"
begin 'sendfile of an empty replica' '' sent "$here/empty/0"
readers_end 'every reader fails on a node that is cut off' fail
check_equal 'cat has given all that the node has' "$(seq 100)" "$(< 'cat 0.out')"
check '.errors has the reason' grep -q 't/0.ETIMEDOUT.this node does not reach the controller' "$here/.errors"
check_equal 'a range before the end is read' "$(seq 11 20)" "$(cat "$here/t/0@10:20")"
check 'names, settings and health are read' eval "(cd $here && ls -l t && test -f t/0 && cat t/.config/partitions .health) > names"
check_equal 'a file that was opened before ends without a failure' "$(seq 100) 0" "$(cat <&5) $?"
cat "$here/t/.follow/0" > waited 2>&1 &
waiter=$!

check_error 'the order for old data names this node' 'Invalid argument' append_line "$here/.brokers/$far/.ctl" allow-stale
check 'an operator allows old data' append_line "$here/.brokers/$near/.ctl" allow-stale
check_equal 'and gets it' "$(seq 100) 0" "$(cat "$here/t/0") $?"
check_equal 'from every file' '100 100 100 100' \
    "$(tail -n 1 "$here/t/0") $(cat "$here/t/0@-1") $(cat "$here/t/.keys/k") $(high_watermark "$here/t")"
check 'the operator ends that' append_line "$here/.brokers/$near/.ctl" refuse-stale
check_error 'and reads fail again' 'timed out' cat "$here/t/0"

exec 5< "$here/t/0"
heal $near
check 'the node is back' wait_for 60 isr_is_full t 0 3
check 'tail -f has gone on' wait_for 30 grep -qx 200 followed
check_equal 'without a word' "$(seq 200)" "$(< followed)"
check '.follow has waited' wait_for 30 grep -qx 200 waited
kill $follower $waiter
check_equal 'a file that was opened in doubt is whole now' "$(seq 200) 0" "$(cat <&5) $?"
readers_begin "$here/t"
readers_end 'and every reader gets all records' succeed

mkdir client
"$TOPICFS" mount -f -o timeo=8 "$(address_of "$boss")" client > client.log 2>&1 & # Tests timeo: as above.
client=$!
check 'a client has mounted the cluster' wait_for 20 test -s client/elsewhere/0
for file in 6 7; do check_equal 'an open file reads on' "$(seq 101 200)" "$(cat <&$file)"; done

# The leader tells of new records, but they do not arrive.
make_placed wide "$far"
records "$boss/mount/wide" 1 1
tail -n +1 -f "$here/wide/.kv/0" > followed 2>&1 &
follower=$!
check 'tail -f of a view has begun' wait_for 10 grep -qx $'k\t1' followed
ip netns exec "$cluster_name-$near" nft add rule inet faults in ip saddr "$cluster_net.$far" ip length '>' 1400 drop
printf 'k\t%05000d\n' 2 >> "$boss/mount/wide/.kv/0"
check 'the view cannot be counted' wait_for 30 eval "! stat $here/wide/.kv/0 > size 2>&1"
check_error 'also after the next poll of tail' 'timed out' stat "$here/wide/.kv/0"
heal $near
check 'tail -f gets the record afterwards' wait_for 30 grep -qx $'k\t0*2' followed
kill $follower
check 'all replicas are back' wait_for 60 isr_is_full t 0 3

exec 8< "$here/wide/.json/0"
cut_between $near $far
for file in 6 7; do { cat <&$file; echo "status $?"; } > "end.$file" 2>&1 & ends[file]=$!; done
wait "${ends[@]}"
check_equal 'a reader that has all records of its open ends without the leader' $'status 0\nstatus 0' "$(cat end.6 end.7)"
check_error 'a view that was never counted has no old size' 'timed out' python3 -c 'import os; print(os.lseek(8, 0, os.SEEK_END))'
readers_begin "$here/elsewhere"
readers_end 'every reader fails on a node that has no replica, and does not reach the leader' fail
exec 5<&- 6<&- 7<&- 8<&-

cut_off $far
readers_begin client/elsewhere
readers_end 'every reader fails on the mount of a client that does not reach the leader' fail
kill $client
wait $client
finish
