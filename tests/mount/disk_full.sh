#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The disk has room for the 8 MiB that the metadata log keeps free.
# On a full disk no write, fsync(2) or close(2) says that a line begun is stored: it is not.
. "$(dirname "$0")/../harness.sh"
causes stepping_back 'it fills the disk'
needs python3
[ "$(id -u)" = 0 ] || skip_all 'a disk of its own needs root'

mkdir "$TEST_DIR/data"
mount -t tmpfs -o size=48m data "$TEST_DIR/data" || skip_all 'no tmpfs can be mounted here'
start_node offsets.topic.num.partitions=1
mkdir "$MOUNT/orders" "$MOUNT/fill"
append_line "$MOUNT/orders/0" before
mkdir "$MOUNT/.groups/billing" && echo 0 > "$MOUNT/.groups/billing/orders/0"

# The beginnings of lines are accepted while there is room. Half a megabyte fits nowhere afterwards.
mkfifo "$TEST_DIR/go"
exec 4<> "$TEST_DIR/go"
python3 - "$MOUNT/orders" "$TEST_DIR" << 'PYTHON' &
import errno, os, sys
topic, directory = sys.argv[1:]
rest = b"x" * 500000 + b"\n"
def refused(call, *arguments):
    try:
        call(*arguments)
    except OSError as error:
        assert error.errno == errno.ENOSPC, error
        return
    raise SystemExit("%s succeeded" % call)
def begun(name, beginning):
    file = os.open(topic + "/" + name, os.O_WRONLY | os.O_APPEND)
    os.write(file, beginning)
    return file
def step(name):
    open(directory + "/" + name, "w").close()
    open(directory + "/go").readline()
synced, left = begun("0", rest[:-1]), begun("0", b"left")
closed = [begun("0", b"half"), begun(".all", b"half"), begun(".kv/0", b"key\thalf")]
repeated, other = begun("0", b"whole"), begun("0", b"half")
step("begun")
refused(os.fsync, synced)
os.fsync(synced) # Told once, the line is dropped.
os.close(synced)
refused(os.close, left)
for file in closed + [repeated, other]:
    refused(os.write, file, rest)
refused(os.fsync, repeated)
step("refused")
for file in closed:
    os.close(file)
os.write(repeated, rest)
os.write(other, b"other\n")
PYTHON
writer=$!
wait_for 20 test -e "$TEST_DIR/begun"
fill() { yes 'a line of a file that fills the disk' | head -c 64000000 >> "$MOUNT/fill/0"; }
check_error 'writing until it is full' 'No space left on device' fill
check '.health says so, and since when' grep -q '^disk full: this node has .* free, since 20[-0-9]*T' "$MOUNT/.health"
echo >&4
check 'write, fsync and close say so' wait_for 20 test -e "$TEST_DIR/refused"
check 'the reason is kept' grep -q 'fsync.*orders/0.*ENOSPC' "$MOUNT/.errors"
check 'and names the disk and what helps' grep -q "write.orders/0.ENOSPC.*the disk of $TEST_DIR/data: free some" "$MOUNT/.errors"
unended() { printf 'key\tvalue' >> "$MOUNT/orders/$1"; }
for name in 0 .all .kv/all .blob/0 .keys/key; do
    check_error "a shell hears it from $name, which stores only at the close" 'No space left on device' unended $name
done
check_equal 'nothing of it is there' before "$(cat "$MOUNT/orders/0")"
# The last block of the offsets' log has room for some commits.
commit_until_refused() {
    local offset=$MOUNT/.groups/billing/orders/0 number
    for number in {1..2000}; do
        printf $((number % 2)) > "$offset" || return
        [ "$(cat "$offset")" = $((number % 2)) ] || return 0
    done
}
check_error 'and from an offset' 'No space left on device' commit_until_refused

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
