#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# sendfile and splice read through the kernel's page cache, and give what read gives: generated files, and partitions that grow.
. "$(dirname "$0")/../harness.sh"
needs python3 kcat

start_node
cd "$MOUNT" || exit 1
mkdir orders empty
append_line orders/0 first

python3 - "$BOOTSTRAP" << 'PYTHON'
import os, subprocess, sys, time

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
        print("  expected:", expected[-80:], "\n  got:     ", got[-80:])

for path in ".health", ".help", ".cluster/topics", "orders/.info", "orders/.config/retention.ms", "orders/.config/partitions":
    file = os.open(path, os.O_RDONLY)
    same("sendfile of " + path, os.pread(file, 1 << 20, 0), sendfile(os.open(path, os.O_RDONLY), 0))
    same("splice of " + path, os.pread(file, 1 << 20, 0), splice(path))
    same("the size of " + path, len(os.pread(file, 1 << 20, 0)), os.fstat(file).st_size)
    same("the size by its name of " + path, len(os.pread(file, 1 << 20, 0)), os.stat(path).st_size)

def catches_up(words, file, position):
    """What read gives at once, sendfile gives a moment later at most."""
    expected = os.pread(file, 1 << 20, position)
    deadline = time.monotonic() + 5
    while (got := sendfile(file, position)) != expected and time.monotonic() < deadline:
        assert expected.startswith(got), (words, got[-80:], expected[-80:])
    same(words, expected, got)
    return position + len(got)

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
python3 - << 'PYTHON' &
import os, sys, time
file = os.open("orders/0", os.O_RDONLY)
reader, writer = os.pipe()
position, out, deadline = 0, b"", time.monotonic() + 60
while not out.endswith(b"\nlast\n") and time.monotonic() < deadline:
    count = os.sendfile(writer, file, position, 65536)
    position += count
    if count > 0:
        out = (out + os.read(reader, count)) if len(out) < 1 << 22 else out
whole = os.pread(file, 1 << 23, 0)
wrong = [at for at, (got, stored) in enumerate(zip(out, whole)) if got != stored]
if out != whole:
    sys.exit("it saw %d of %d bytes, and these wrong: %r" % (len(out), len(whole), [(at, out[at]) for at in wrong[:60]]))
PYTHON
follower=$!
for line in {1..300}; do echo "beside a follower: $line"; done | while read -r line; do echo "$line" >> orders/0; done
# stat(2) raises the kernel's size too, while a client's records come one by one.
seq -f 'beside stat: %g' 300 | kcat -P -b "$BOOTSTRAP" -t orders -p 0 -X batch.num.messages=1 -X max.in.flight=1 &
while kill -0 $! 2> /dev/null; do test -s orders/0; done
append_line orders/0 last
check 'a follower by sendfile sees every byte once' wait $follower
if command -v busybox > /dev/null; then
    check_equal 'busybox cat' ok "$(busybox cat .health)"
    check_equal 'busybox tar' "$(cksum < orders/0)" "$(busybox tar cf - orders/0 | tar xOf - | cksum)"
fi

cd / || exit 1
stop_node
finish
