#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Buffered writes with real programs: few commits, an error at the close, and no gap whatever ends the writer or the node.
limit_seconds=120
. "$(dirname "$0")/../harness.sh"
needs python3 kcat

batches() { python3 -c '
import sys
data, count = open(sys.argv[1], "rb").read(), 0
while data:
    data, count = data[12 + int.from_bytes(data[8:12], "big"):], count + 1
print(count)' "$MOUNT/$1/.raw/0"; }
is_prefix_of_seq() { cmp "$MOUNT/$1/0" <(seq "$(wc -l < "$MOUNT/$1/0")"); }
has_lines() { [ "$(wc -l < "$MOUNT/$1/0")" -ge "$2" ]; }

start_node
mkdir "$MOUNT"/{one,small,shared,killed,stopped,crashed,mounted,copy,refusing}
seq 200000 > "$TEST_DIR/lines"
grep . "$TEST_DIR/lines" >> "$MOUNT/one/.buffered/0"
check 'a Kafka client has all records when the writer has ended' cmp "$TEST_DIR/lines" <(kcat -C -q -e -b "127.0.0.1:$PORT" -t one)
for i in $(seq 2000); do echo "$i"; done >> "$MOUNT/small/.buffered/0"
check 'a loop of echo keeps its order' cmp "$MOUNT/small/0" <(seq 2000)
check 'and its lines share commits' test "$(batches small)" -lt 2000
check_equal 'the directory is not listed' '.config 0' "$(find "$MOUNT/one" -mindepth 1 -maxdepth 1 -printf '%f\n' | xargs)"
check 'cp may set the size that it has written' python3 -c '
import os, sys
file = os.open(sys.argv[1], os.O_WRONLY)
os.ftruncate(file, sum(os.write(file, b"line\n") for _ in range(50)))
os.close(file)' "$MOUNT/copy/.buffered/0"

writers=()
for name in a b c d; do
    seq -f "$name%g" 3000 | grep --line-buffered . >> "$MOUNT/shared/.buffered/0" &
    writers+=($!)
done
wait "${writers[@]}"
for name in a b c d; do
    check "writer $name of four keeps its order" cmp <(grep $name "$MOUNT/shared/0") <(seq -f "$name%g" 3000)
done

seq 1000000000 >> "$MOUNT/killed/.buffered/0" &
wait_for 20 has_lines killed 100000
kill -KILL $! && wait $! 2> /dev/null
echo next >> "$MOUNT/killed/0"
check 'a killed writer leaves whole lines, and the next one comes behind them' \
    cmp "$MOUNT/killed/0" <(seq "$(($(wc -l < "$MOUNT/killed/0") - 1))" && echo next)

echo '{"type":"string"}' > "$MOUNT/.schemas/refusing-value/new"
echo true > "$MOUNT/refusing/.config/confluent.value.schema.validation"
append_plain() { echo plain | grep . >> "$MOUNT/refusing/.buffered/0"; }
check_error 'a refusal that comes after the last write fails the close' 'Invalid argument' append_plain
check '.errors says how many records are stored' grep -q 'stopped after 0 stored records' "$MOUNT/.errors"

append_unended() { printf %s "$1" | cat >> "$2"; }
check_error 'so does the refusal of a last line without a newline' 'Invalid argument' append_unended plain "$MOUNT/refusing/.buffered/0"
check_error 'and a last line that is cut short' 'Bad message' append_unended '{"payload":"2"' "$MOUNT/copy/.buffered/.json/0"
{ printf one && /bin/echo -n ' and' && printf ' two' && /bin/true; } >> "$MOUNT/copy/.buffered/0"
check_equal 'the close of a copy ends no line' 'one and two' "$(cat "$MOUNT/copy/0@-1")"

# Prints how many lines its writes have taken, and whether its close has succeeded.
counting_writer() {
    python3 -c '
import contextlib, os, sys
file, count, result = os.open(sys.argv[1], os.O_WRONLY | os.O_APPEND), 0, "failed"
with contextlib.suppress(OSError):
    while True:
        os.write(file, b"".join(b"%d\n" % (count + n) for n in range(1, 101)))
        count += 100
with contextlib.suppress(OSError):
    os.close(file)
    result = "closed"
print(count, result)' "$MOUNT/$1/.buffered/0" > "$TEST_DIR/$1"
}
counting_writer stopped &
writer=$!
wait_for 20 has_lines stopped 100000
stop_node
wait $writer
start_node topicfs.mount.keep.ms=0
read -r count result < "$TEST_DIR/stopped"
check 'an orderly stop stores every write that has succeeded' has_lines stopped "$count"
check 'without a gap' is_prefix_of_seq stopped

counting_writer crashed &
writer=$!
wait_for 20 has_lines crashed 100000
kill_node
wait $writer
read -r count result < "$TEST_DIR/crashed"
check_equal 'after a crash that ends the mount, the close fails' failed "$result"
node_options+=(-o buffered)
start_node
check 'and the stored records have no gap' is_prefix_of_seq crashed

for i in $(seq 2000); do echo "$i"; done >> "$MOUNT/mounted/0"
check 'the mount option buffers the usual names' test "$(batches mounted)" -lt 2000
check 'and loses nothing' cmp "$MOUNT/mounted/0" <(seq 2000)
stop_node
finish
