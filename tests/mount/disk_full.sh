#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The disk has room for the 8 MiB that the metadata log keeps free.
# On a full disk fsync(2) does not say that a line begun is stored: it is not.
. "$(dirname "$0")/../harness.sh"
causes stepping_back 'it fills the disk'
needs python3
[ "$(id -u)" = 0 ] || skip_all 'a disk of its own needs root'

mkdir "$TEST_DIR/data"
mount -t tmpfs -o size=48m data "$TEST_DIR/data" || skip_all 'no tmpfs can be mounted here'
start_node
mkdir "$MOUNT/orders" "$MOUNT/fill"
append_line "$MOUNT/orders/0" before
fill() { yes 'a line of a file that fills the disk' | head -c 64000000 >> "$MOUNT/fill/0"; }
check_error 'writing until it is full' 'No space left on device' fill
check '.health says so, and since when' grep -q '^disk full: this node has .* free, since 20[-0-9]*T' "$MOUNT/.health"

# Half a megabyte fits nowhere any more.
python3 - "$MOUNT/orders/0" << 'PYTHON'
import errno, os, sys
def refused(call, *arguments):
    try:
        call(*arguments)
    except OSError as error:
        assert error.errno == errno.ENOSPC, error
        return
    raise SystemExit("%s succeeded" % call)
file = os.open(sys.argv[1], os.O_WRONLY | os.O_APPEND)
refused(os.write, file, b"x" * 500000 + b"\n")
assert os.write(file, b"x" * 500000) == 500000
refused(os.fsync, file)
os.fsync(file)
os.close(file)
PYTHON
check_equal 'write says so, and fsync of a line begun; told once, it is dropped' 0 $?
check_equal 'nothing of it is there' before "$(cat "$MOUNT/orders/0")"
check 'the reason is kept' grep -q 'fsync.*orders/0.*ENOSPC' "$MOUNT/.errors"
check 'and names the disk and what helps' grep -q "write.orders/0.ENOSPC.*the disk of $TEST_DIR/data: free some" "$MOUNT/.errors"

# The beginning of a line is accepted, and its rest is refused.
mkfifo "$TEST_DIR/go"
exec 4<> "$TEST_DIR/go"
python3 - "$MOUNT/orders" "$TEST_DIR/go" "$TEST_DIR/refused" << 'PYTHON' &
import os, sys
topic, go, refused = sys.argv[1:]
rest = b"x" * 500000 + b"\n"
def fails(call, *arguments):
    try:
        call(*arguments)
    except OSError:
        return
    raise SystemExit("%s succeeded" % call)
def begun(name, beginning):
    file = os.open(topic + "/" + name, os.O_WRONLY | os.O_APPEND)
    os.write(file, beginning)
    fails(os.write, file, rest)
    return file
closed = [begun("0", b"half"), begun(".all", b"half"), begun(".kv/0", b"key\thalf")]
repeated, other = begun("0", b"whole"), begun("0", b"half")
fails(os.fsync, repeated)
open(refused, "w").close()
open(go).readline()
for file in closed:
    os.close(file)
os.write(repeated, rest)
os.write(other, b"other\n")
PYTHON
writer=$!
wait_for 20 test -e "$TEST_DIR/refused"
check 'a topic can be deleted' rmdir "$MOUNT/fill"
is_made() { mkdir "$MOUNT/next" 2> /dev/null; }
check 'which makes room for another' wait_for 20 is_made
has_room() { ! grep -q '^disk full' "$MOUNT/.health"; }
wait_for 20 has_room
echo >&4
check 'the writer goes on' wait "$writer"
are_dropped() { [ "$(grep -c 'close.orders/.*ENOSPC.*bytes of a line are not stored' "$MOUNT/.errors")" = 3 ]; }
check 'close drops a line whose rest was refused' wait_for 10 are_dropped
check_equal 'only whole lines are records' $'before\nwholex\nother' "$(tr -s x < "$MOUNT/orders/0")"
stop_node
finish
