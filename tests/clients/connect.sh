# SPDX-License-Identifier: Apache-2.0
# What every client test begins with: a broker at $BOOTSTRAP, a $PREFIX for its topics and groups, a $CACHE directory.
#
# The broker is a node of the test's own. With TOPICFS_PEER=host:port it is the one that listens there instead:
# every suite here passes against Apache Kafka 4.3 too (num.partitions=3, auto-creation on), so what fails against
# topicfs alone is topicfs's fault. Programs of a suite get $BOOTSTRAP and $PREFIX as their two arguments, print the
# lines of harness.sh and end with 0 or 1.

. "$(dirname "${BASH_SOURCE[0]}")/../harness.sh"

mount=no
suite_dir=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)
PREFIX=$(basename "$0" .sh)-$$-$((SRANDOM % 32768))
# shellcheck source=cache.sh
. "$suite_dir/cache.sh"

connect() {
    if [ -n "${TOPICFS_PEER:-}" ]; then
        BOOTSTRAP=$TOPICFS_PEER
    else
        start_node num.partitions=3 group.initial.rebalance.delay.ms=300 log.cleaner.backoff.ms=500 "$@"
    fi
}

# What the same program does again with three nodes, whose first alone it is told of: programs find $REPLICATION and
# $KILL_LEADER in their environment. $KILL_LEADER TOPIC kills a node that leads a partition of it, never the first.
# With two_listeners=yes each node has a second listener, and $OUTSIDE is the first node's.
# With has_registries=yes each serves the schema registry, at its address in cluster_registries.
# Node ids follow the order of the ports. With has_fixed_ids=yes the node in cluster/N has the id N.
two_listeners=no has_registries=no has_fixed_ids=no
connect_cluster() {
    local number
    [ -z "${TOPICFS_PEER:-}" ] || finish # Three nodes of somebody else's cannot be killed from here.
    [ -z "$NODE_PID" ] || stop_node
    needs kcat
    PREFIX=$PREFIX-cluster
    export REPLICATION=3 KILL_LEADER=$TEST_DIR/kill_leader
    mkdir -p "$TEST_DIR/cluster"
    (umask 077 && head -c 32 /dev/urandom | base64 > "$TEST_DIR/cluster/token")
    trap 'kill -KILL $(cat "$TEST_DIR"/cluster/*.pid) 2> /dev/null; wait 2> /dev/null
        rmdir "${cluster_reservations[@]}" 2> /dev/null; clean_up' EXIT
    cluster_reservations=() cluster_addresses=() cluster_listeners=() cluster_registries=() cluster_settings=("$@")
    for number in 1 2 3; do
        choose_cluster_port
        cluster_addresses+=("$BOOTSTRAP")
        cluster_listeners+=("PLAINTEXT://$BOOTSTRAP")
        [ $has_registries = no ] || { choose_cluster_port; cluster_registries+=("$BOOTSTRAP"); }
        [ $two_listeners = yes ] || continue
        choose_cluster_port
        cluster_listeners[number - 1]+=,OUTSIDE://$BOOTSTRAP
    done
    for number in 1 2 3; do start_cluster_node "$number"; done
    BOOTSTRAP=${cluster_addresses[0]}
    OUTSIDE=${cluster_listeners[0]##*/}
    cat > "$KILL_LEADER" <<KILL
#!/usr/bin/env bash
leader=\$(kcat -L -b $BOOTSTRAP -t "\$1" | sed -n 's/.* partition [0-9]*, leader \([23]\),.*/\1/p' | head -n 1)
kill -KILL "\$(cat "$TEST_DIR/cluster/\$leader.pid")" && rm "$TEST_DIR/cluster/\$leader.pid"
KILL
    chmod +x "$KILL_LEADER"
    wait_for 30 cluster_is_up || { fail 'three nodes form a cluster'; tail -n 5 "$TEST_DIR"/cluster/*.log; finish; }
}

choose_cluster_port() {
    [ -z "${PORT_RESERVATION:-}" ] || cluster_reservations+=("$PORT_RESERVATION")
    choose_port
}

# Starts node $1, for the first time or again, with the settings connect_cluster was given.
start_cluster_node() {
    local setting overrides=() nodes
    nodes=$(IFS=,; echo "${cluster_addresses[*]}")
    [ $two_listeners = no ] || overrides+=(--override "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,OUTSIDE:PLAINTEXT"
        --override inter.broker.listener.name=PLAINTEXT)
    for setting in $(registry_setting) "${cluster_settings[@]}"; do overrides+=(--override "$setting"); done
    [ $has_registries = no ] || overrides+=(--override "topicfs.registry.listener=${cluster_registries[$1 - 1]}")
    [ $has_fixed_ids = no ] || overrides+=(--override "node.id=$1")
    "$TOPICFS" -f --no-mount --override "topicfs.nodes=$nodes" --override "log.dirs=$TEST_DIR/cluster/$1" \
        --override "listeners=${cluster_listeners[$1 - 1]}" --override num.partitions=3 \
        --override "topicfs.token.file=$TEST_DIR/cluster/token" --override group.initial.rebalance.delay.ms=300 \
        "${overrides[@]}" >> "$TEST_DIR/cluster/$1.log" 2>&1 &
    echo $! > "$TEST_DIR/cluster/$1.pid"
}

cluster_is_up() {
    kcat -L -m 2 -b "$BOOTSTRAP" 2> /dev/null | grep -q '3 brokers'
}

cluster_is_in_sync() {
    local listing
    listing=$(kcat -L -b "$BOOTSTRAP" 2> /dev/null) && grep -q '3 brokers' <<< "$listing" &&
        ! grep 'isrs:' <<< "$listing" | grep -qvE 'isrs: [0-9]+,[0-9]+,[0-9]+'
}

# Ends the test as it stands; nodes that nobody killed have run to the end and stop in good order.
disconnect_cluster() {
    local file pid stopped=()
    for file in "$TEST_DIR"/cluster/*.pid; do stopped+=("$(cat "$file")"); done
    check "${#stopped[@]} nodes live" kill -TERM "${stopped[@]}"
    for pid in "${stopped[@]}"; do
        wait "$pid" || fail "a node stops in good order (status $?)"
    done
    finish
}

# Ends the test as it stands, the node stopped in good order.
disconnect() {
    [ -z "$NODE_PID" ] || stop_node
    finish
}

# Runs the program of the suite; it prints its own checks.
run_program() {
    "$@" "$BOOTSTRAP" "$PREFIX" || fail_quietly $?
}

# A program that printed no "not ok" before it failed must count all the same.
fail_quietly() {
    [ "$1" -eq 1 ] || fail "$TEST_NAME came to its end (status $1)"
    checks_failed=$((checks_failed + 1))
}
