#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A partition whose oldest records retention removed is as large as what can be read of it; who reads it keeps his place.
. "$(dirname "$0")/../harness.sh"
needs python3 tar

start_node log.retention.check.interval.ms=100
cd "$MOUNT" || exit 1
mkdir orders
echo 1 > orders/.config/segment.ms

# Adds a record in a segment of its own and has all before it removed.
turn() {
    append_line orders/0 "$1"
    wait_for 5 trims "$1"
}
trims() {
    echo 1B > orders/.config/retention.bytes
    [ "$(head -n 1 orders/0)" = "$1" ]
}
size_is_right() { [ "$(stat -c %s orders/0)" = "$(cat orders/0 | wc -c)" ]; }
number() { stat -c %i orders/0; }
is_not() { [ "$(number)" != "$1" ]; }

append_line orders/0 'the oldest, and a long one'
first=$(number)
check 'retention removes a record' turn second
check_equal 'what is left is what is read' second "$(cat orders/0)"
check 'the size is what is read' size_is_right
check 'tar saves it' tar cf "$TEST_DIR/saved.tar" orders
check_equal 'as it is' second "$(tar xOf "$TEST_DIR/saved.tar" orders/0)"
check 'nobody had it open: its inode number is new' is_not "$first"
second=$(number)
check_equal 'and stays while positions do' "$second" "$(number)"

# Whoever has it open goes on where he was, by the same inode.
tail -n 1 -s 0.1 -F orders/0 > "$TEST_DIR/followed" 2>&1 &
follower=$!
follows() { grep -qx "$1" "$TEST_DIR/followed"; }
check 'a follower begins' wait_for 5 follows second
for record in third fourth fifth; do
    check "a record goes, another comes: $record" turn $record
    check 'the follower sees it' wait_for 5 follows $record
    check 'the size is what is read' size_is_right
    check_equal 'a listing says the same' "$(stat -c %s orders/0)" "$(find orders -name 0 -printf %s)"
    check 'other processes get a new number' is_not "$second"
done
looked_again() { [ "$(grep -c "^openat.*orders/0" "$TEST_DIR/calls" 2> /dev/null || true)" -ge 2 ] 2> /dev/null; }
if command -v strace > /dev/null; then
    strace -qq -o "$TEST_DIR/calls" -e trace=openat -p $follower 2> /dev/null &
    tracer=$!
    wait_for 10 looked_again || skip 'tail did not look at the name again, or cannot be traced'
    kill $tracer 2> /dev/null
fi
check_equal 'the follower saw each record once, and no other file' $'second\nthird\nfourth\nfifth' "$(cat "$TEST_DIR/followed")"
kill $follower
wait $follower 2> /dev/null

python3 - << 'PYTHON'
import os
file = os.open("orders/0", os.O_RDONLY)
size = os.fstat(file).st_size
os.system("echo sixth >> orders/0; echo 1B > orders/.config/retention.bytes")
assert os.fstat(file).st_size >= size + 6, "the size of an open file shrank"
assert os.pread(file, 99, size) == b"sixth\n"
PYTHON
check_equal 'positions of an open file stay' 0 $?

check_not 'the name that /proc has for a file that was trimmed while open leads nowhere' test -e 'orders/0 (deleted)'
check 'and .errors explains that' grep -q 'orders.*it can still be read.*Inotify_Watcher false' .errors

# Positions that a program remembers over a restart of the node.
check 'retention removes what they asked for' wait_for 5 trims sixth
before=$(number)
ship() { python3 "$source_root/tests/programs/ship.py" orders/0 "$TEST_DIR/registry" 2>&1; }
check_equal 'a log shipper gets the record' sixth "$(ship)"
cd / || exit 1
stop_node
start_node log.retention.check.interval.ms=100
cd "$MOUNT" || exit 1
check_equal 'after a restart the number is the same when positions are' "$before" "$(number)"
check_empty 'the shipper sends nothing twice' ship
check 'another record goes' turn seventh
check 'the number is new when positions are' is_not "$before"
check_equal 'the shipper gets the new record whole' seventh "$(ship)"
check_equal 'nothing was lost' seventh "$(cat orders/0)"
cd / || exit 1
stop_node
finish
