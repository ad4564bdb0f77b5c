#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A whole topic as one file: merged by timestamp, each partition in its order, to the end that was there at open.
. "$(dirname "$0")/../harness.sh"
needs kcat jq python3

start_node log.segment.bytes=1048576 log.retention.check.interval.ms=200 log.initial.task.delay.ms=200 log.segment.delete.delay.ms=0
cd "$MOUNT" || exit 1
mkdir orders
echo 4 > orders/.config/partitions
now=$(date +%s%3N)

# 20000 records whose timestamps rise from partition to partition, with a late one now and then.
python3 - "$now" << 'PYTHON'
import sys, json
begin = int(sys.argv[1]) - 3600000
files = [open(f"orders/.json/{index}", "a") for index in range(4)]
for number in range(20000):
    late = 5000 if number % 1000 == 999 else 0
    json.dump({"ts": begin + number * 100 - late, "key": f"k{number}", "payload": f"{number:05d} " + "x" * (number % 900)},
              files[number * 7 % 4])
    files[number * 7 % 4].write("\n")
PYTHON
# As the merge is defined: the earliest of the next records of all partitions.
python3 > "$TEST_DIR/merged" << 'PYTHON'
import json
lists = [[json.loads(line) for line in open(f"orders/.json/{index}")][::-1] for index in range(4)]
while any(lists):
    print(min((records for records in lists if records), key=lambda records: (records[-1]["ts"], records[-1]["partition"])).pop()["payload"])
PYTHON
check_equal 'it is not listed' '.config 0 1 2 3' "$(ls -A orders | xargs)"
cat orders/.all > "$TEST_DIR/all"
check_same 'cat gives the records of all partitions by timestamp' "$TEST_DIR/merged" "$TEST_DIR/all"
check_equal 'wc -c counts them' "$(wc -c < "$TEST_DIR/merged")" "$(wc -c < orders/.all)"
check_same 'cp copies them' "$TEST_DIR/merged" <(cp orders/.all "$TEST_DIR/copy" && cat "$TEST_DIR/copy")
check_same 'sendfile(2) too' "$TEST_DIR/merged" <(python3 -c '
import os
open("/proc/self/comm", "w").write("nginx")  # Other programs get EINVAL.
file = os.open("orders/.all", os.O_RDONLY)
out = os.open("/dev/stdout", os.O_WRONLY)
place = 0
while sent := os.sendfile(out, file, place, 1 << 20):
    place += sent')
check_equal 'tail -n' "$(tail -n 5 "$TEST_DIR/merged")" "$(tail -n 5 orders/.all)"
check 'reads anywhere' python3 - "$TEST_DIR/merged" << 'PYTHON'
import os, random, sys
want = open(sys.argv[1], "rb").read()
file = os.open("orders/.all", os.O_RDONLY)
random.seed(os.environ["TEST_SEED"])
for _ in range(30):
    place, size = random.randrange(len(want) + 1000), random.randrange(1, 100000)
    assert os.pread(file, size, place) == want[place:place + size], (place, size)
PYTHON
check_same 'the view of keys' <(cut -f 2 orders/.kv/all) "$TEST_DIR/merged"
check_same 'the view of whole records' <(jq -r .payload orders/.json/all) "$TEST_DIR/merged"
check_equal 'values of any bytes, behind their lengths' $(($(wc -c < "$TEST_DIR/merged") + 3 * 20000)) "$(cat orders/.bin/all | wc -c)"
check_equal 'the size of JSON' "$(cat orders/.json/all | wc -c)" "$(stat -c %s orders/.json/all)"

check_equal 'the last N' "$(tail -n 100 "$TEST_DIR/merged")" "$(cat orders/.all@-100)"
check_equal 'and their size' "$(tail -n 100 "$TEST_DIR/merged" | wc -c)" "$(stat -c %s orders/.all@-100)"
check_equal 'more than there are' 20000 "$(cat orders/.json/all@-100000 | wc -l)"
from=$(date -u -d "@$((now / 1000 - 3000))" +%Y-%m-%dT%H:%M:%SZ)
to=$(date -u -d "@$((now / 1000 - 2700))" +%Y-%m-%dT%H:%M:%SZ)
check_equal 'a time' "$(cat orders/{0,1,2,3}@"$from" | sort)" "$(cat orders/.all@"$from" | sort)"
check_equal 'a range of times' "$(cat orders/.kv/{0,1,2,3}@"$from:$to" | sort)" "$(cat "orders/.kv/all@$from:$to" | sort)"
check_error 'offsets are refused' 'No such file' cat orders/.all@100
check 'with the reason' grep -q 'each partition counts its own offsets' .errors

# Who reads on gets what has come.
tail -n +1 -s 0.1 -f orders/.all > "$TEST_DIR/followed" &
tail_f=$!
is_followed() { echo more >> orders/2 && grep -q more "$TEST_DIR/followed"; }
check 'tail -f shows new records' wait_for 10 is_followed
kill $tail_f
wait $tail_f 2> /dev/null
check_same 'after the old ones' "$TEST_DIR/merged" <(head -n 20000 "$TEST_DIR/followed")

cat orders/.follow/all > "$TEST_DIR/next" &
follower=$!
is_followed() { echo next >> orders/1 && grep -q next "$TEST_DIR/next"; }
check 'a follower sees the next record' wait_for 10 is_followed
touch orders/4
echo 'in a new partition' >> orders/4
check 'and those of a partition that was added' wait_for 10 grep -q 'in a new partition' "$TEST_DIR/next"
check_not 'and no old one' grep -q xxx "$TEST_DIR/next"
kill $follower
wait $follower
check_equal 'a signal ends it' $((128 + 15)) $?
check_equal 'from a place on' "$(head -n 30 "$TEST_DIR/merged")" "$(head -n 30 orders/.follow/all@start)"
check 'O_NONBLOCK and poll(2)' python3 - << 'PYTHON'
import os, select
file = os.open("orders/.follow/.json/all", os.O_RDONLY | os.O_NONBLOCK)
poll = select.poll()
poll.register(file, select.POLLIN)
for number in range(50):
    try:
        os.read(file, 100)
        raise SystemExit("read nothing, and did not say so")
    except BlockingIOError:
        pass
    with open(f"orders/{number % 5}", "a") as out:
        out.write(f"number {number}\n")
    assert poll.poll(10000) == [(file, select.POLLIN)], "poll(2) was not told"
    line = os.read(file, 4096)
    assert line.count(b"\n") == 1 and f'"payload":"number {number}"'.encode() in line, line
PYTHON

# Retention, while somebody reads.
exec 6< orders/.all
head -c 1000 <&6 > "$TEST_DIR/rest"
size=$(stat -L -c %s /dev/fd/6)
echo 60000ms > orders/.config/retention.ms
heads_are_removed() { awk -F'\t' 'NR > 1 && NR < 6 && $5 == 0 { kept = 1 } END { exit kept }' orders/.info; }
check 'retention removes records' wait_for 20 heads_are_removed
check_equal 'the size does not shrink for who has it open' "$size" "$(stat -L -c %s /dev/fd/6)"
cat <&6 >> "$TEST_DIR/rest"
exec 6<&-
repeated_lines() {
    sort "$TEST_DIR/rest" | uniq -d | grep xxx
}
check_empty 'who reads meanwhile goes on with what is left, once' repeated_lines
check_equal 'up to the end' "$(tail -n 3 orders/.all)" "$(tail -n 3 "$TEST_DIR/rest")"
check_equal 'and its size is what is left for others' "$(cat orders/.all | wc -c)" "$(stat -c %s orders/.all)"

cat orders/.follow/all > /dev/null 2> "$TEST_DIR/said" &
follower=$!
rmdir orders
wait $follower
check_equal 'a follower is told that the topic is gone' 1 $?
cd / || exit 1
stop_node
finish
