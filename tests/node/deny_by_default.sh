#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A node that gets logins for other machines denies what no rule allows if it is unused. A used one needs a decision.
# Only an empty key ends the rules.
. "$(dirname "$0")/../harness.sh"
needs kcat openssl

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
# refuses WHAT SETTING...
refuses() {
    local setting overrides=()
    for setting in "log.dirs=$TEST_DIR/data" topicfs.registry.listener=none "${@:2}"; do overrides+=(--override "$setting"); done
    check_error "$1" 'StandardAuthorizer to enforce access rules, or to an empty value' \
        timeout $((20 * ${PATIENCE:-1})) "$TOPICFS" -f --no-mount "${overrides[@]}"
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
refuses 'once it is used, logins for other machines need a decision' "${reachable[@]}"
refuses 'also at the second try' "${reachable[@]}"
openssl req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256 -subj /CN=node -keyout "$TEST_DIR/node.pem" -out "$TEST_DIR/node.pem" 2> /dev/null
tls=("ssl.keystore.location=$TEST_DIR/node.pem" "ssl.truststore.location=$TEST_DIR/node.pem")
refuses 'so do certificates' "${tls[@]}" "listeners=SSL://:$users" ssl.client.auth=required
for key in topicfs.files.listener topicfs.registry.listener; do
    refuses "and the logins of $key" "${tls[@]}" "listeners=SASL_SSL://$BOOTSTRAP" "$key=SASL_SSL://:$users"
done
start_node
check 'the refusals have changed nothing' produce orders 0 <<< order
stop_node
start_node "${reachable[@]}" authorizer.class.name=
check 'an empty key keeps the node open' ann_writes
check_equal 'and healthy' ok "$(cat "$MOUNT/.health")"
stop_node
refuses 'the loss of that key needs a new decision' "${reachable[@]}"
start_node "${reachable[@]}" authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
stop_node
for start in first second; do
    start_node "${reachable[@]}"
    check_error "enforced rules outlast the key at the $start start" 'authorization failed' ann_writes
    stop_node
    start_node
    check_error 'and the loss of all keys' 'authorization failed' produce orders 0 <<< order
    stop_node
done

found authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer allow.everyone.if.no.acl.found=true \
    super.users=User:ANONYMOUS
kill_node
start_node
check_error 'a node that never had logins keeps its rules too, without the keys that allowed more' 'authorization failed' \
    produce orders 0 <<< order
check 'its log names the step' grep -q 'access_rules_kept.*an empty value' "$NODE_LOG"
check 'and so does health' grep -q 'lacks authorizer.class.name.*an empty value' "$MOUNT/.health"
stop_node
start_node authorizer.class.name=
stop_node
start_node
check 'a node that an empty key has opened stays open' produce orders 0 <<< order
stop_node

rm -rf "$TEST_DIR/data"
start_node
stop_node
start_node "${reachable[@]}"
mkdir "$MOUNT/orders"
echo "$password" > "$MOUNT/.users/ann/password"
check_error 'a node that has run once and is unused denies' 'authorization failed' ann_writes
stop_node

rm -rf "$TEST_DIR/data"
python3 -B "$source_root/tests/takeover/kafka_directory.py" "$TEST_DIR/data"
before=$(ls -AR "$TEST_DIR/data")
refuses "Apache Kafka's data is a used cluster" node.id=1 "${reachable[@]}"
check_equal 'and stays as it was' "$before" "$(ls -AR "$TEST_DIR/data")"

found "${reachable[@]}" topicfs.insecure=true
check 'topicfs.insecure=true founds an open cluster' ann_writes
check_equal 'which is healthy' ok "$(cat "$MOUNT/.health")"
check 'a metric says that it is open' grep -qx 'topicfs_access_rules_enforced 0' "$MOUNT/.metrics"
stop_node
check 'which is told, too' grep -q 'access_open.*SASL_SSL.*man topicfs' "$NODE_LOG"
finish
