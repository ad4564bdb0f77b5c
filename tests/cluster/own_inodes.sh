#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Writers of one name do not wait for each other, also after a restart, and one that waits can be killed.
limit_seconds=180
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"

cluster_open 3
cluster_start num.partitions=3 default.replication.factor=3
here=$(mount_of 1)
mkdir "$here/good" "$here/.groups/workers"
make_placed bad 3
record() { echo "{\"topic\":\"$1\",\"partition\":$2,\"payload\":\"$3\"}"; }
commit() { printf '%s\ncommit\n' "$(record "$@")" >> "$here/.tx"; }
check 'a first transaction' commit good 0 first
for number in 1 2 3; do
    for round in $(seq 20); do
        printf '%s\ncommit\n' "$(record good 1 "$number-$round")" >> "$(mount_of "$number")/.tx"
        mapfile -t seen < "$(mount_of "$number")/good/1"
        [ "${seen[*]: -1}" = "$number-$round" ] || break
    done
    check_equal "node $number shows each of its commits at once" "$number-20" "${seen[*]: -1}"
done
member_stop 3

waits() { [ "$(cat "/proc/$1/wchan")" = request_wait_answer ]; }
has_ended() { ! kill -0 "$1" 2> /dev/null; }
commit bad 0 never 2> /dev/null &
stuck=$!
check 'a writer of .tx waits for the partition' wait_for 10 waits $stuck
commit good 0 beside &
check 'another one commits meanwhile' wait_for 20 has_ended $!
check 'and is seen' wait_for 10 grep -qx beside "$here/good/0"
commit bad 0 never 2> /dev/null &
second=$!
check 'a second writer waits too' wait_for 10 waits $second
disown $second
kill -9 $second
check 'and can be killed' wait_for 10 has_ended $second
check_not 'the first one still waits' has_ended $stuck
disown $stuck
kill -9 $stuck

# The kernel's lock belongs to its inode, and a file handle names that inode.
cat > "$TEST_DIR/handles.py" << 'PYTHON'
import ctypes, os, sys
def handle(fd):
    out = ctypes.create_string_buffer((128).to_bytes(4, sys.byteorder), 136)
    assert ctypes.CDLL(None).name_to_handle_at(fd, b"", out, ctypes.byref(ctypes.c_int()), 0x1000) == 0
    return out.raw
files = [7, 8] + [os.open(sys.argv[1], os.O_WRONLY | os.O_APPEND) for _ in range(2)]
print(len({handle(fd) for fd in files}), len({os.fstat(fd).st_ino for fd in files}))
PYTHON
for name in .tx good/.all good/.kv/all good/.blob/1 good/.blob/all good/.config/retention.ms .groups/workers/good/next; do
    exec 7>> "$here/$name" 8>> "$here/$name"
    check_equal "$name: four writers have four inodes with one number" '4 1' "$(python3 "$TEST_DIR/handles.py" "$here/$name")"
done

exec 7>> "$here/good/.blob/1"
check 'the key of a blob is set by name beside another writer' python3 -c '
import os, sys
with open(sys.argv[1], "w") as blob:
    os.setxattr(sys.argv[1], "user.kafka.key", b"key")
    blob.write("value")' "$here/good/.blob/1" 7>&- # With that copy its close would not be its last.
check 'and is in its record' grep -qx $'key\tvalue' "$here/good/.kv/1"

exec 7>> "$here/.tx" 8>> "$here/.tx"
check 'a replaced inode can be opened again' eval 'echo commit > /dev/fd/7'
member_kill 1
member_start 1 7>&- 8>&-
check_equal 'after a restart the writers still have their own inodes' '4 1' "$(python3 "$TEST_DIR/handles.py" "$here/.tx")"
check 'and both go on' eval '{ record good 2 seven; echo commit; } >&7 && { record good 2 eight; echo commit; } >&8'
check 'with their records' wait_for 20 grep -qx eight "$here/good/2"
exec 7>&- 8>&-
finish
