#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A new cluster for clients of other machines denies what no rule allows. An existing one keeps what it had, and is told.
. "$(dirname "$0")/../harness.sh"
needs kcat

choose_port
users=$PORT users_reservation=$PORT_RESERVATION
trap 'rmdir "$users_reservation"; clean_up' EXIT
choose_port
reachable=("listeners=PLAINTEXT://$BOOTSTRAP,SASL_PLAINTEXT://:$users" "advertised.listeners=SASL_PLAINTEXT://127.0.0.1:$users")
password=$(head -c 12 /dev/urandom | base64)

found() { # SETTING...
    rm -rf "$TEST_DIR/data" "$NODE_LOG"
    start_node "$@"
    mkdir "$MOUNT/orders"
    echo "$password" > "$MOUNT/.users/ann/password"
}
ann_writes() {
    kcat -P -b "127.0.0.1:$users" -t orders -X security.protocol=SASL_PLAINTEXT -X sasl.mechanisms=SCRAM-SHA-256 \
        -X sasl.username=ann -X "sasl.password=$password" <<< order
}

found "${reachable[@]}"
check_error 'a new cluster refuses a user without a rule' 'authorization failed' ann_writes
check 'and says so at its start' grep -q 'access_denied_by_default.*\.acls' "$NODE_LOG"
check 'and in a metric' grep -qx 'topicfs_access_rules_enforced 1' "$MOUNT/.metrics"
echo 'TOPIC LITERAL orders ALLOW WRITE * User:ann' > "$MOUNT/.acls"
check 'a rule lets her write' ann_writes
kill_node
start_node
check_error 'it still denies after a crash, with other listeners' 'authorization failed' produce orders 0 <<< order
stop_node
start_node authorizer.class.name=
check 'the operator can turn the rules off' produce orders 0 <<< order
stop_node

found
check 'a new node on loopback allows everything' produce orders 0 <<< order
stop_node
check_not 'without a warning' grep -q access_open "$NODE_LOG"
start_node "${reachable[@]}"
check 'it keeps that when it gets a listener for other machines' ann_writes
check 'its health says that it is open' grep -q '^access open: .*authorizer.class.name' "$MOUNT/.health"
stop_node
check_equal 'one line says how to secure it' 1 "$(grep -c 'access_open.*authorizer.class.name=.*man topicfs' "$NODE_LOG")"
start_node "${reachable[@]}" authorizer.class.name=
check_equal 'it is healthy once the operator has chosen' ok "$(cat "$MOUNT/.health")"
stop_node

found "${reachable[@]}" topicfs.insecure=true
check 'topicfs.insecure=true founds an open cluster' ann_writes
check_equal 'which is healthy' ok "$(cat "$MOUNT/.health")"
check 'a metric says that it is open' grep -qx 'topicfs_access_rules_enforced 0' "$MOUNT/.metrics"
stop_node
check 'which is told, too' grep -q 'access_open.*SASL_SSL.*man topicfs' "$NODE_LOG"
finish
