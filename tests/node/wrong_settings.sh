#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Settings that would split a cluster, mislead clients or drop a protection are refused.
limit_seconds=400
# shellcheck source=../harness.sh
. "$(dirname "$0")/../harness.sh"
needs kcat
mount=no
choose_port
every_address=0.0.0.0
elsewhere=192.0.2.1 # Reserved for documentation. Nothing connects to it.
own=("listeners=PLAINTEXT://127.0.0.1:$PORT,CONTROLLER://:9093" controller.listener.names=CONTROLLER)

# refused TEXT KEY=VALUE...
refused() {
    local text=$1 setting overrides=()
    shift
    for setting in "${own[@]}" "$@"; do overrides+=(--override "$setting"); done
    check_error "$* is refused" "$text" timeout $((5 * ${PATIENCE:-1})) \
        "$TOPICFS" -f --no-mount --override "log.dirs=$TEST_DIR/data" "${overrides[@]}"
}

starts() {
    start_node "${own[@]}" "$@"
    pass "$* starts"
    stop_node
}

# The port is bound before the syncs of a start, and kcat waits for only 5 s.
await_service() {
    wait_for 20 kcat -L -b "$BOOTSTRAP" > /dev/null
}

told() {
    await_service
    kcat -L -b "$BOOTSTRAP" | sed -n 's/^ *broker [0-9]* at \([^ ]*\).*/\1/p'
}

cluster_id() {
    await_service
    kcat -L -b "$BOOTSTRAP" -d metadata 2>&1 | sed -n 's/.*ClusterId: \([^,]*\),.*/\1/p' | tail -n 1
}

refused 'controller is another node' process.roles=broker controller.quorum.voters=9@127.0.0.1:9093
refused 'brokers are other nodes' process.roles=controller
refused 'zookeeper.connect says' zookeeper.connect=localhost:2181
refused 'voters names another node' node.id=2 controller.quorum.voters=1@localhost:9093
refused 'names no listener of this node' controller.quorum.bootstrap.servers=localhost:9094
refused 'names no listener of this node' controller.quorum.bootstrap.servers=$elsewhere:9093
refused 'names no listener of this node' controller.quorum.bootstrap.servers=127.0.0.2:9093 \
    "listeners=PLAINTEXT://127.0.0.1:$PORT,CONTROLLER://127.0.0.1:9093"
# shellcheck disable=SC2016 # A variable that a template has not replaced.
for host in $every_address '[::]' '[0:0::0]' '${HOST}' 'a b'; do
    refused 'cannot connect to' "advertised.listeners=PLAINTEXT://$host:$PORT"
done
refused 'a second protocol' listener.security.protocol.map=PLAINTEXT:PLAINTEXT,PLAINTEXT:SSL
refused 'has none of' listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:TLS
refused 'which has another protocol' security.inter.broker.protocol=SSL
refused 'checks of a login' listener.name.outside.plain.sasl.server.callback.handler.class=org.example.Directory
refused 'other names' principal.builder.class=org.example.Names
refused 'every address alike' max.connections.per.ip.overrides=$elsewhere:0
check_not 'a refusal leaves no data directory' test -e "$TEST_DIR/data"

starts process.roles=controller,broker controller.quorum.bootstrap.servers=localhost:9093 zookeeper.connect=
starts controller.quorum.bootstrap.servers=$elsewhere:9093 advertised.listeners=CONTROLLER://$elsewhere:9093
starts controller.quorum.voters=1@$elsewhere:9093
start_node "advertised.listeners=PLAINTEXT://:$PORT"
check_equal "an empty advertised host is the machine's name" "$(uname -n):$PORT" "$(told)"
stop_node
start_node "listeners=PLAINTEXT://:$PORT" "advertised.listeners=PLAINTEXT://:$PORT"
check_equal 'or loopback where only that is served' "$BOOTSTRAP" "$(told)"
stop_node
refused 'controller is another node' process.roles=broker # The directory of this release has data by now.

(umask 077 && head -c 32 /dev/urandom | base64 > "$TEST_DIR/token")
start_node "${own[@]}" "controller.quorum.voters=1@$elsewhere:9093" "topicfs.token.file=$TEST_DIR/token"
check_not 'a node that has run alone stays alone with its one voter' test -e "$TEST_DIR/data/topicfs.founding"
id=$(cluster_id)
stop_node
starts "cluster.id=$id"
refused "belongs to cluster $id, but cluster.id is shop" cluster.id=shop
rm -r "$TEST_DIR/data"
starts cluster.id=shop
start_node
check_equal 'a cluster keeps the id that it was given' shop "$(cluster_id)"
stop_node
refused 'belongs to cluster shop, but cluster.id is other' cluster.id=other

rm "$TEST_DIR/data/topicfs.origin"{,.copy} # Release 0.1 did not write them, and ran with these settings.
refused 'controller is another node' process.roles=broker
refused 'other names' principal.builder.class=org.example.Names
refused 'group.share.max.size=5000' group.share.max.size=5000
finish
