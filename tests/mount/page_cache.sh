#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# sendfile and splice read through the kernel's page cache, and give what read gives: generated files, and partitions that grow.
. "$(dirname "$0")/../harness.sh"
needs python3 kcat

export PYTHONPATH=$source_root/tests/mount PYTHONDONTWRITEBYTECODE=1

start_node
cd "$MOUNT" || exit 1
mkdir orders empty
append_line orders/0 first

python3 - "$BOOTSTRAP" << 'PYTHON'
import os, subprocess, sys, time
from sendfile import check_next

def sendfile(file, position):
    """All there is from there on, as a program copies it."""
    reader, writer = os.pipe()
    out = b""
    while (count := os.sendfile(writer, file, position, 65536)) > 0:
        out += os.read(reader, count)
        position += count
    os.close(reader)
    os.close(writer)
    return out

def splice(path):
    reader, writer = os.pipe()
    file = os.open(path, os.O_RDONLY)
    out = b""
    while (count := os.splice(file, writer, 65536)) > 0:
        out += os.read(reader, count)
    for each in file, reader, writer:
        os.close(each)
    return out

def same(words, expected, got):
    print("ok -" if got == expected else "not ok -", words)
    if got != expected:
        sys.exit("  expected: %s\n  got:      %s" % (repr(expected)[-80:], repr(got)[-80:]))

for path in ".health", ".help", ".cluster/topics", "orders/.info", "orders/.config/retention.ms", "orders/.config/partitions":
    file = os.open(path, os.O_RDONLY)
    same("sendfile of " + path, os.pread(file, 1 << 20, 0), sendfile(os.open(path, os.O_RDONLY), 0))
    same("splice of " + path, os.pread(file, 1 << 20, 0), splice(path))
    same("the size of " + path, len(os.pread(file, 1 << 20, 0)), os.fstat(file).st_size)
    same("the size by its name of " + path, len(os.pread(file, 1 << 20, 0)), os.stat(path).st_size)

def catches_up(words, file, position):
    """What read gives at once, sendfile gives a moment later at most."""
    end = position + len(os.pread(file, 1 << 20, position))
    deadline = time.monotonic() + 5 * int(os.environ.get("PATIENCE", "1"))
    while (position := check_next(file, position)) < end and time.monotonic() < deadline:
        pass
    same(words, end, position)
    return position

for topic in "orders", "empty":
    file = os.open(topic + "/0", os.O_RDONLY)
    at = catches_up("%s: what is there" % topic, file, 0)
    for turn in range(20):
        with open(topic + "/0", "a") as other:
            other.write("%d: %s\n" % (turn, "x" * (turn * 487)))
        at = catches_up("%s: line %d" % (topic, turn), file, at)
        subprocess.run(["kcat", "-P", "-b", sys.argv[1], "-t", topic, "-p", "0"], input=b"produced %d\n" % turn, check=True)
        at = catches_up("%s: record %d of a client" % (topic, turn), file, at)
    same("%s: all of it" % topic, os.pread(file, 1 << 20, 0), sendfile(file, 0))
PYTHON
check_equal 'the program ended' 0 $?

# A reader that looks at the end again and again, beside a writer that does not wait.
python3 - "$TEST_DIR/size" << 'PYTHON' &
import os, sys, time
from sendfile import check_next
file = os.open("orders/0", os.O_RDONLY)
position, deadline = 0, time.monotonic() + 60 * int(os.environ.get("PATIENCE", "1"))
while not os.path.islink(sys.argv[1]) or position < int(os.readlink(sys.argv[1])):
    assert time.monotonic() < deadline, "it saw only %d bytes" % position
    position = check_next(file, position)
PYTHON
follower=$!
for line in {1..300}; do echo "beside a follower: $line"; done | while read -r line; do echo "$line" >> orders/0; done
# stat(2) raises the kernel's size too, while a client's records come one by one.
seq -f 'beside stat: %g' 300 | kcat -P -b "$BOOTSTRAP" -t orders -p 0 -X batch.num.messages=1 -X max.in.flight=1 &
while kill -0 $! 2> /dev/null; do test -s orders/0; done
append_line orders/0 last
ln -s "$(stat -c %s orders/0)" "$TEST_DIR/size" # Tells the follower where to stop, in one step.
check 'a follower by sendfile sees every byte once' wait $follower
if command -v busybox > /dev/null; then
    check_equal 'busybox cat' ok "$(busybox cat .health)"
    check_equal 'busybox tar' "$(cksum < orders/0)" "$(busybox tar cf - orders/0 | tar xOf - | cksum)"
fi

cd / || exit 1
stop_node
finish
