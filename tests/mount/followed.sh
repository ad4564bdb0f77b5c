#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Files below .follow wait for the next record: in every format, for programs that are stopped, time out or may not wait.
. "$(dirname "$0")/../harness.sh"
needs kcat python3

start_node
cd "$MOUNT" || exit 1
mkdir orders
echo old >> orders/0
check_equal 'nobody meets them' '.config 0' "$(ls -A orders | xargs)"
check_empty 'nor in their own directory' find orders/.follow orders/.follow/.kv -mindepth 1

# Whoever follows says when he is there: lines are written until he has seen one.
follow() { # FILE OUTPUT
    cat "$1" > "$2" &
    follower=$!
}
sees() { grep -q "$1" "$2"; }
first_is_seen() { printf 'first\t1\n' >> orders/.kv/0 && grep -q first "$TEST_DIR/kv"; }
follow orders/.follow/.kv/0 "$TEST_DIR/kv"
check 'a record written by a file is seen' wait_for 10 first_is_seen
printf 'k|from a client\n' | kcat -P -b "$BOOTSTRAP" -t orders -p 0 -K'|'
check 'and one of a client' wait_for 10 sees $'^k\tfrom a client$' "$TEST_DIR/kv"
check_not 'none that was there before' grep -q old "$TEST_DIR/kv"
check_equal 'in order, and once' 1 "$(grep -c '^k' "$TEST_DIR/kv")"
kill $follower
wait $follower
check_equal 'a signal ends it' $((128 + 15)) $?
check_equal 'from a place on' old "$(head -n 1 orders/.follow/0@start)"
check_equal 'a range has an end' old "$(cat orders/.follow/0@0:1)"
check_equal 'JSON' old "$(head -n 1 orders/.follow/.json/0@start | sed 's/.*"payload":"\([^"]*\)".*/\1/')"

timeout -s KILL 1 cat orders/.follow/0 2> /dev/null
check_equal 'kill -9 ends it' 137 $?
check_error 'it cannot be written' 'Operation not permitted' append_line orders/.follow/0 x

python3 - << 'PYTHON'
import os, select, signal, time
file = os.open("orders/.follow/0", os.O_RDONLY | os.O_NONBLOCK)
try:
    os.read(file, 100)
    raise SystemExit("read nothing, and did not say so")
except BlockingIOError:
    pass
out = os.open("orders/0", os.O_WRONLY | os.O_APPEND)
os.write(out, b"now\n")
assert os.read(file, 100) == b"now\n"

class Woken(Exception):
    pass

def wake(*_):
    raise Woken

# A signal that the program handles, while it waits.
signal.signal(signal.SIGALRM, wake)
os.set_blocking(file, True)
signal.setitimer(signal.ITIMER_REAL, 0.2)
try:
    os.read(file, 100)
    raise SystemExit("the signal was not heard")
except Woken:
    pass

# How soon a waiting reader has a record, and one that polls.
asked, ask = os.pipe()
if os.fork() == 0:
    while os.read(asked, 1) == b"x":
        os.write(out, b"%d\n" % time.monotonic_ns())
    os._exit(0)
poll = select.poll()
poll.register(file, select.POLLIN)
assert poll.poll(0) == [], "ready without a record"
waits = []
for number in range(200):
    os.write(ask, b"x")
    if number % 2:
        assert poll.poll(10000) == [(file, select.POLLIN)], "poll(2) was not told"
    waits.append((time.monotonic_ns() - int(os.read(file, 4096))) / 1e6)
os.write(ask, b"-")
os.write(out, b"two\n")
assert poll.poll(10000) and os.read(file, 2) == b"tw" and poll.poll(0), "a part of a record is left"
assert os.read(file, 100) == b"o\n" and poll.poll(0) == []
waits.sort()
print(f"# from write(2) to read(2): {waits[100]:.2f} ms, 99 of 100 within {waits[197]:.2f} ms")
PYTHON
check_equal 'O_NONBLOCK and handled signals' 0 $?

follow orders/.follow/0 "$TEST_DIR/rest" 2> "$TEST_DIR/said"
is_followed() { echo more >> orders/0 && grep -q more "$TEST_DIR/rest"; }
check 'somebody follows' wait_for 10 is_followed
rmdir orders
wait $follower
check_equal 'and is told that the topic is gone' 1 $?
cd / || exit 1
stop_node
finish
