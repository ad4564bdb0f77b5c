#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Without /dev/fuse or the right to mount, a service or a container serves the port and says why there is no mount.
if [ -z "${NO_MOUNT_INSIDE:-}" ] && [ "$(id -u)" -eq 0 ]; then
    NO_MOUNT_INSIDE=1 exec unshare --mount "$0" "$@" # The test has a /dev of its own.
fi
. "$(dirname "$0")/../harness.sh"
needs kcat curl setpriv
[ "$(id -u)" -eq 0 ] || skip_all "$TEST_NAME: needs root, to hide /dev/fuse"

mount -t tmpfs dev /dev
mknod -m 666 /dev/null c 1 3
ln -s /proc/self/fd /dev/fd
mkdir "$MOUNT"
choose_port
settings=(--override "log.dirs=$TEST_DIR/data" --override "listeners=PLAINTEXT://127.0.0.1:$PORT"
    --override topicfs.http.listener=127.0.0.1:0 "$MOUNT")
without_right=(setpriv --bounding-set=-sys_admin env PATH=/nowhere)

# start_node would wait for a mount.
start() {
    : > "$NODE_LOG" # A redirection of the background job could come after the first grep.
    "$@" "${settings[@]}" 2>> "$NODE_LOG" &
    NODE_PID=$!
    wait_for 20 grep -q event=node_started "$NODE_LOG" || fail 'the node started'
    http=127.0.0.1:$(sed -n 's/.* event=http_started .* port=\([0-9]*\).*/\1/p' "$NODE_LOG")
}
page_says() { curl -s "http://$http/" | grep -q -e "$1"; }
healthy_is() { curl -s "http://$http/metrics" | grep -qx "topicfs_healthy $1"; }
status_says() { tac "$TEST_DIR/notified" | grep -m 1 '^STATUS=' | grep -q "$1"; }

check_error 'a node that is started by hand refuses' '/dev/fuse is missing' "$TOPICFS" -f "${settings[@]}"

start "$TOPICFS" --container
check 'a container without the device serves the port' produce orders 0 <<< one
check_equal 'and says in one line how to get the mount' 1 "$(grep -c -e '--device /dev/fuse --cap-add SYS_ADMIN' "$NODE_LOG")"
check_not 'which is no error' grep -q 'level=error' "$NODE_LOG"
check 'the page has the note' page_says 'not mounted: this container has no /dev/fuse'
check 'and the node is healthy' wait_for 10 healthy_is 1 # A slow sync is a fault while it lasts.
check_not 'it starts no process for the mount' pgrep -P "$NODE_PID"
stop_node

python3 -u -c '
import socket, sys
manager = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
manager.bind(sys.argv[1])
while True:
    print(manager.recv(1000).decode())' "$TEST_DIR/notify" > "$TEST_DIR/notified" &
manager=$!
wait_for 10 test -S "$TEST_DIR/notify"
service=(env "NOTIFY_SOCKET=$TEST_DIR/notify" WATCHDOG_USEC=400000 "$TOPICFS" -f)
start "${service[@]}"
check_equal 'the service serves the port' one "$(consume orders 0)"
check 'its status line says why there is no mount' wait_for 5 status_says 'not mounted: .*/dev/fuse is missing.*modprobe fuse'
check 'so does the page' page_says 'not mounted: .*/dev/fuse is missing'
check 'and that is a fault' healthy_is 0
mknod /dev/fuse c 10 229
check 'it mounts when the device appears' wait_for 10 mount_answers
check 'and the status line is clear' wait_for 5 status_says 'all in sync$'
check 'as is the health' wait_for 10 grep -qx ok "$MOUNT/.health"
stop_node

start "${without_right[@]}" "$(command -v env)" "${service[@]:1}"
check_equal 'a service that may not mount serves the port' one "$(consume orders 0)"
check 'and says what it lacks' wait_for 5 status_says 'not mounted: .*CAP_SYS_ADMIN'
stop_node
kill "$manager"

start "${without_right[@]}" "$TOPICFS" --container
check 'a container with the device and without the right names the flags' \
    grep -q 'level=error.*event=not_mounted.*--cap-add SYS_ADMIN' "$NODE_LOG"
check 'and is not healthy' healthy_is 0
check_not 'every line is a report' grep -v event= "$NODE_LOG"
stop_node
finish
