#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A node hangs, then dies: who waits is told or can be killed, another node's mount beside it is as well as before, and
# no way around the mount shows what it hides.
. "$(dirname "$0")/../harness.sh"
needs python3

start_node topicfs.mount.keep.ms=0
mkdir "$MOUNT/orders"
append_line "$MOUNT/orders/0" before

neighbour=$TEST_DIR/neighbour
mkdir "$neighbour"
"$TOPICFS" -f --override "log.dirs=$TEST_DIR/neighbour.data" --override listeners=PLAINTEXT://127.0.0.1:0 "$neighbour" \
    >> "$TEST_DIR/neighbour.log" 2>&1 &
neighbour_pid=$!
neighbour_answers() { mountpoint -q "$neighbour" && test -e "$neighbour/.health"; }
check 'a second node has a mount beside it' wait_for 20 neighbour_answers
mkdir "$neighbour/orders"

# Root of a container is the user who made it: with the mount in its hands, and by the way through other processes.
as_container_root() { setpriv --reuid=65534 --clear-groups unshare --map-root-user --mount "$@"; }
if [ "$(id -u)" = 0 ] && as_container_root true 2> /dev/null; then
    cd "$MOUNT" || exit 1 # Others may not pass through the directory of this test.
    check_equal 'the root of a container reads what all may read' before "$(as_container_root cat orders/0)"
    check_error 'and not what is the node user'"'"'s alone' 'Permission denied' as_container_root cat .config
    cd / || exit 1
    check_error 'nor by the root directory of another process' 'Permission denied' \
        as_container_root cat "/proc/$$/root$MOUNT/.config"
    check_error 'or the node'"'"'s' 'Permission denied' as_container_root cat "/proc/$NODE_PID/root$MOUNT/orders/0"
fi

# Writes once, then again when told to: to a descriptor whose number /proc/PID/syscall shows while it waits.
mkfifo "$TEST_DIR/now"
python3 -u - "$MOUNT/orders/0" "$TEST_DIR/now" > "$TEST_DIR/told" << 'PYTHON' &
import errno, os, sys
os.dup2(os.open(sys.argv[1], os.O_WRONLY | os.O_APPEND), 0x4d)
for line in (b"well\n", b"in flight\n", b"afterwards\n"):
    try:
        os.write(0x4d, line)
        print("written")
        open(sys.argv[2]).close()
    except OSError as error:
        print(errno.errorcode[error.errno])
PYTHON
writer=$!
check 'a writer writes' wait_for 10 grep -q written "$TEST_DIR/told"

unset OLDPWD # Each new bash looks at that directory, and would wait for the node that hangs.
kill -STOP "$NODE_PID"
is_stopped() { ! grep -h ^State: "/proc/$NODE_PID"/task/*/status | grep -qv 'T (stopped)'; }
check 'the node hangs' wait_for 5 is_stopped
: > "$TEST_DIR/now"
waits_in_write() { grep -q '^[0-9]* 0x4d ' "/proc/$writer/syscall"; }
check 'the writer waits for it' wait_for 5 waits_in_write
check 'the other node takes records' timeout 30 bash -c "echo unharmed >> '$neighbour/orders/0'"
check_equal 'and gives them' unharmed "$(timeout 30 cat "$neighbour/orders/0")"
check 'and lists' timeout 30 ls "$neighbour/orders"

kill_node
wait "$writer"
check_equal 'killed, the write in flight is told, and the next one' $'written\nECONNABORTED\nENOTCONN' "$(cat "$TEST_DIR/told")"
check_equal 'the other node is as well as before' unharmed "$(timeout 30 cat "$neighbour/orders/0")"
start_node
check_equal 'started again it mounts anew, with what was acknowledged' $'before\nwell' "$(cat "$MOUNT/orders/0")"

kill "$neighbour_pid"
wait "$neighbour_pid"
check_equal 'the other stops cleanly' 0 $?
stop_node
finish
