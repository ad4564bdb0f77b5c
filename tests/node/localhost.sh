#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `kcat -b localhost` works where localhost is also ::1, as on a Debian from its installer.
[ -n "${OWN_HOSTS:-}" ] || OWN_HOSTS=1 exec unshare --mount --net "$0"
. "$(dirname "$0")/../harness.sh"

ip link set lo up
printf '%s\n' '127.0.0.1 localhost' '::1 localhost' > "$TEST_DIR/hosts"
mount --bind "$TEST_DIR/hosts" /etc/hosts
mount=no
produce_to() {
    echo "$1" | kcat -P -b "$1:$PORT" -t orders -p 0 -X message.timeout.ms=20000
}

choose_port
for host in 127.0.0.1 localhost; do
    start_node "listeners=PLAINTEXT://$host:$PORT"
    for name in localhost 127.0.0.1 '[::1]'; do
        check "a listener on $host is reached at $name" produce_to "$name"
    done
    stop_node
done

python3 -m http.server --directory "$TEST_DIR" --bind ::1 "$PORT" > /dev/null 2>&1 &
other=$!
is_taken() { [ -n "$(ss -Hltn6)" ]; }
check 'another program takes the port on ::1' wait_for 20 is_taken
start_node "listeners=PLAINTEXT://127.0.0.1:$PORT"
check 'the node serves 127.0.0.1 all the same' produce_to 127.0.0.1
stop_node
kill $other
finish
