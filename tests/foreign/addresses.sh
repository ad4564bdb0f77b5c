#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A broker's name has two addresses, and the first leads nowhere, as a proxy without a backend. The mount and the tools use the second.
# The test has a mount namespace with its own /etc/hosts.
if [ -z "${IS_IN_NAMESPACE:-}" ] && unshare --mount true 2> /dev/null; then
    IS_IN_NAMESPACE=yes exec unshare --mount "$0"
fi
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/foreign/mounts.bash"
. "$source_root/tests/foreign/logins.bash"
needs python3 getent
[ -n "${IS_IN_NAMESPACE:-}" ] || skip_all 'needs a mount namespace'

printf '127.0.0.1 localhost\n127.0.0.2 kafka.test\n127.0.0.3 kafka.test\n' > "$TEST_DIR/hosts"
mount --bind "$TEST_DIR/hosts" /etc/hosts || skip_all 'needs its own /etc/hosts'
read -r first second < <(getent ahosts kafka.test | awk '$2 == "STREAM" { print $1 }' | paste -sd ' ')
[ -n "$second" ] || skip_all 'needs "multi on" in /etc/host.conf'
declare named
reserve_addresses named
named=kafka.test:${named#*:}
choose_port
start_node "listeners=PLAINTEXT://$BOOTSTRAP,NAMED://$second:${named#*:}" "advertised.listeners=PLAINTEXT://$BOOTSTRAP,NAMED://$named" \
    listener.security.protocol.map=PLAINTEXT:PLAINTEXT,NAMED:PLAINTEXT
mkdir "$MOUNT/orders"
echo first >> "$MOUNT/orders/0"

# It closes each connection, or keeps it in silence once the file "silent" exists.
python3 -c 'import os, socket, sys
listener, kept = socket.create_server((sys.argv[1], int(sys.argv[2]))), []
print(flush=True)
while True:
    kept.append(listener.accept()[0])
    if not os.path.exists(sys.argv[3]):
        kept.pop().close()' "$first" "${named#*:}" "$TEST_DIR/silent" > "$TEST_DIR/ready" &
proxy=$!
trap 'kill "$proxy"; rmdir "${reservations[@]}"; clean_up' EXIT
wait_for 20 test -s "$TEST_DIR/ready"

topics() {
    "${TOPICFS%/*}/topicfs-tools" kafka-topics --bootstrap-server "$named" --list --exclude-internal \
        --command-config <(printf '%s\n' "default.api.timeout.ms=$((10000 * ${PATIENCE:-1}))" "$@")
}
check_equal 'a tool passes an address that closes' orders "$(topics)"
mount_remote far "$named"
check_equal 'and so does the mount' first "$(cat "$TEST_DIR/far/orders/0")"
unmount_remote far
touch "$TEST_DIR/silent"
check_equal 'a tool passes a silent one' orders "$(topics request.timeout.ms=2000)"
mount_remote far "$named"
check_equal 'and so does the mount, within timeo' first "$(cat "$TEST_DIR/far/orders/0")"
unmount_remote far
stop_node
finish
