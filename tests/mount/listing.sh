#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Large directories are listed whole and quickly.
limit_seconds=180
. "$(dirname "$0")/../harness.sh"
needs python3

start_node
mkdir "$MOUNT/wide"
echo 10000 > "$MOUNT/wide/.config/partitions"
begun=${EPOCHREALTIME/[.,]/}
check_equal 'ten thousand partitions' 10000 "$(ls "$MOUNT/wide" | wc -l)"
took=$((${EPOCHREALTIME/[.,]/} - begun))
check "are listed soon ($took us)" test $took -lt 10000000
check_equal 'each once' 10000 "$(ls -f "$MOUNT/wide" | grep -c '^[0-9]*$')"
check_equal 'with attributes' 10000 "$(ls -l "$MOUNT/wide" | grep -c ' [0-9]*$' | awk '{ print $1 - 1 }')"
check 'the last one takes records' append_line "$MOUNT/wide/9999" last
check_equal 'and gives them' last "$(cat "$MOUNT/wide/9999")"
python3 - "$MOUNT/wide" << 'PYTHON'
import os, sys
# A directory read again from its start shows what is there now.
with os.scandir(sys.argv[1]) as entries:
    names = [entry.name for entry in entries if entry.is_file() and entry.name.isdigit()]
assert sorted(names, key=int) == [str(number) for number in range(10000)]
PYTHON
check_equal 'python sees the same' 0 $?

# What readdir(3) says of a name is what stat(2) says of it, however the kernel has asked.
(cd "$MOUNT" && seq -f 'topic%03g' 300 | xargs mkdir)
append_line "$MOUNT/topic007/0" record
python3 - "$MOUNT" << 'PYTHON'
import os, sys
def compare(path: str) -> int:
    seen = 0
    with os.scandir(path) as entries:
        for entry in entries:
            stat = entry.stat(follow_symlinks=False)
            assert entry.inode() == stat.st_ino, (path, entry.name, entry.inode(), stat.st_ino)
            again = os.lstat(entry.path)
            assert (again.st_ino, again.st_size, again.st_mode) == (stat.st_ino, stat.st_size, stat.st_mode), entry.path
            seen += 1
    return seen
mount = sys.argv[1]
for _ in range(3):
    assert compare(mount) == 301 + 7
    assert compare(mount + "/topic007/.config") > 30
    assert compare(mount + "/.cluster") > 5
assert os.stat(mount + "/topic007/0").st_size == 7
PYTHON
check_equal 'numbers and attributes of names are those of the files' 0 $?
check_equal 'find sees every size' 7 "$(find "$MOUNT" -path '*/topic*/0' -size +0 -printf '%s\n')"

(cd "$MOUNT" && seq -f 'topic%03g' 301 1000 | xargs mkdir)
# The processor time of find and the node does not depend on other programs. The time on the clock does, so there
# the waits for a processor do not count: that bound catches a node that sleeps.
walk_is_quick() {
    python3 - "$NODE_PID" "${PATIENCE:-1}" "$MOUNT"/topic* << 'PYTHON'
import os, pathlib, subprocess, sys, time
node, patience, *topics = sys.argv[1:]
def seconds(pid):
    """On a processor, and in the queue for one."""
    rows = [path.read_text().split() for path in pathlib.Path(f"/proc/{pid}/task").glob("*/schedstat")]
    return [sum(int(row[column]) for row in rows) / 1e9 for column in (0, 1)]
before, begun = seconds(node), time.monotonic()
find = subprocess.Popen(["find", *topics, "-name", "retention.ms"], stdout=subprocess.PIPE)
found = len(find.stdout.readlines())
os.waitid(os.P_PID, find.pid, os.WEXITED | os.WNOWAIT)
took = time.monotonic() - begun
ran, waited = (after - first + own for first, after, own in zip(before, seconds(node), seconds(find.pid)))
print(f"  the walk took {took:.2f} s, with {ran:.2f} s on a processor and {waited:.2f} s of waits for one")
sys.exit(found != 1000 or ran >= 2 or took - waited >= 2 * int(patience))
PYTHON
}
check 'find walks 1,000 topics and their settings within 2 s' walk_is_quick
stop_node
finish
