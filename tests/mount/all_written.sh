#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# What is written to a whole topic goes where Kafka's clients would put it, is acknowledged, and refused with a reason.
. "$(dirname "$0")/../harness.sh"
needs kcat jq python3

start_node
cd "$MOUNT" || exit 1
mkdir orders keyed
echo 5 > orders/.config/partitions
echo 5 > keyed/.config/partitions

# Keys: librdkafka has the Java client's partitioner too.
seq 500 | sed 's,.*,key-&|&,' | kcat -P -b "$BOOTSTRAP" -t keyed -K'|' -X partitioner=murmur2
seq 500 | sed 's/.*/key-&\t&/' >> orders/.kv/all
for partition in 0 1 2 3 4; do check_equal "partition $partition has the keys a client puts there" "$(cat "keyed/.kv/$partition")" "$(cat "orders/.kv/$partition")"; done
cat keyed/.json/all >> orders/.json/all
check_equal 'JSON goes the same way, and its partition is passed over' "$(cat keyed/.json/3 | jq -r .key)" "$(tail -n "$(cat keyed/3 | wc -l)" orders/.json/3 | jq -r .key)"

# Each write makes a batch in every partition, so cat is told to write much at once. Its blocks end inside lines.
mkdir bulk && echo 2 > bulk/.config/partitions
seq 25000 | sed "s/.*/&\t$(printf %0100d 0)/" > "$TEST_DIR/bulk"
writes=$(bash -c 'cat "$1" >> bulk/.kv/all && grep syscw "/proc/$$/io"' - "$TEST_DIR/bulk")
check_equal "cat writes 2.5 MiB in few calls" few "$([ "${writes#* }" -le 8 ] && echo few || echo "$writes")"
check_equal 'and every line is a record' "$(cksum < "$TEST_DIR/bulk")" "$(sort -n bulk/.kv/[01] | cksum)"

mkdir spread && echo 3 > spread/.config/partitions
seq -f %01023g 3072 > "$TEST_DIR/blocks"
cat "$TEST_DIR/blocks" >> spread/.all
dd if="$TEST_DIR/blocks" of=spread/.buffered/all bs=1M oflag=append conv=notrunc status=none
check_equal 'writes of 1 MiB take the partitions in turn' '2048 2048 2048' "$(grep -hc . spread/[0-2] | xargs)"

seq -f 'together %g' 1000 >> orders/.all
check_equal 'lines without a key stay together' 1000 "$(grep -c together orders/[0-4] | cut -d : -f 2 | sort -n | tail -n 1)"
check_equal 'in order' "$(seq -f 'together %g' 1000)" "$(grep -h together orders/[0-4])"
for number in $(seq 40); do echo "spread $number" >> orders/.all; done
check 'and writers spread over partitions' test "$(grep -l spread orders/[0-4] | wc -l)" -gt 1
check_equal 'nothing is lost' 40 "$(grep -h spread orders/[0-4] | sort -u | wc -l)"
printf 'no newline' >> orders/.all
is_there() { grep -q "$1" orders/.kv/[0-4]; }
check 'a line that close(2) ends' wait_for 10 is_there $'^\\\\N\tno newline$'
printf 'key-7\tended by close' >> orders/.kv/all
check 'one with a key, too' wait_for 10 is_there 'ended by close'
where=$(grep -l $'^key-7\t7$' orders/.kv/[0-4])
check_equal 'has its partition too' $'key-7\tended by close' "$(tail -n 1 "$where")"

python3 - << 'PYTHON'
import os
file = os.open("orders/.kv/all", os.O_WRONLY | os.O_APPEND)
assert os.write(file, b"cut\tin ") == 7
assert os.write(file, b"two\nsynced\tline") == 15
os.fsync(file)
lines = open("orders/.kv/all").read().splitlines()
assert "cut\tin two" in lines and "synced\tline" in lines, lines[-5:]
file = os.open("orders/.all", os.O_RDWR | os.O_APPEND)
os.write(file, b"read back\n")
os.fsync(file)
data = b"x" * 99 + b"\n"
assert os.write(file, data * 30000) == 3000000
held = [open(f"orders/{index}").read().count("x" * 99) for index in range(5)]
assert sorted(held) == [0, 0, 0, 0, 30000], held
PYTHON
check_equal 'writes that end no line, fsync(2), and one of 3 MB' 0 $?
printf 'followed\nby tail\n' > "$TEST_DIR/app.log"
tail -n +1 -s 0.1 -F "$TEST_DIR/app.log" >> orders/.all 2> /dev/null &
shipper=$!
is_shipped() { grep -q "$1" orders/[0-4]; }
check 'tail -F ships a log' wait_for 10 is_shipped '^by tail$'
echo 'a line more' >> "$TEST_DIR/app.log"
check 'line by line' wait_for 10 is_shipped '^a line more$'
kill $shipper
wait $shipper 2> /dev/null

check_error '> is refused' 'Operation not permitted' sh -c 'echo x > orders/.all'
check_error 'a wrong line' 'Bad message' bash -c 'printf "good\t1\nwrong\n" >> orders/.kv/all; printf "wrong\n" >> orders/.kv/all'
check 'has a reason' eval "tail -n 1 .errors | grep -q 'line 1'"
check 'the one before it is stored' grep -q $'^good\t1$' orders/.kv/all
echo 2000 > orders/.config/max.message.bytes
check_error 'a line that is too long' 'Message too long' bash -c 'printf "k\t%03000d\n" 1 >> orders/.kv/all'
echo compact > orders/.config/cleanup.policy
check_error 'no key for a compacted topic' 'Invalid argument' append_line orders/.all x
check 'says so' eval "tail -n 1 .errors | grep -q 'need a key'"
exec 5>> orders/.kv/all
rmdir orders
check_error 'a topic that is gone' 'Stale file handle' bash -c 'printf "a\tb\n" >&5'
exec 5>&-

# The node stops while files are open.
mkdir last
echo 3 > last/.config/partitions
cat last/.follow/all@start > "$TEST_DIR/next" 2> /dev/null &
follower=$!
exec 5>> last/.kv/all
printf 'k\tended\nk\tunended' >&5
check 'a follower has the line that ended' wait_for 10 grep -qx ended "$TEST_DIR/next"
cd / || exit 1
stop_node
exec 5>&-
wait $follower
start_node
check_equal 'the line begun is stored when the node stops' $'k\tended\nk\tunended' "$(cat "$MOUNT/last/.kv/all")"
stop_node
finish
