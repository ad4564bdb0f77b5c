#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Runs Apache Kafka 4.2 or later on this machine, for the benchmarks.
#   kafka.sh start DIR [NODES]        1 node or 3, on every second port from $KAFKA_PORT (19092)
#   kafka.sh stop DIR                 kills them: their data is of no further use
#   kafka.sh pids DIR                 prints their process ids
#   kafka.sh libs                     prints the directory of Kafka's jars
#   kafka.sh tool DIR CLASS WORD...   runs one of Kafka's tools
# $KAFKA_LIBS is the directory of Kafka's jars: libs/ of a release. Without it, Maven fetches those of the tests, once.
# The settings are Kafka's defaults, but for replication factors that one node cannot meet, and for the lines of $KAFKA_EXTRA.
set -euo pipefail

refuse() {
    echo "kafka.sh: $*" >&2
    exit 2
}

# The tests' scripts call these two functions of their harness.
needs() { hash "$@" || refuse 'apt install default-jdk-headless maven'; }
skip_all() { refuse "$@"; }

fetched_libs() {
    suite_dir=$(realpath "$(dirname "$0")/../clients") TEST_NAME='Apache Kafka' TEST_DIR=$(mktemp -d)
    trap 'rm -r "$TEST_DIR"' EXIT
    # shellcheck source=../clients/cache.sh
    . "$suite_dir/cache.sh"
    # shellcheck source=../clients/java/prepare.sh
    . "$suite_dir/java/prepare.sh"
    prepare_java >&2
    echo "$jars"
}

libs=${KAFKA_LIBS:-$(fetched_libs)}
first_port=${KAFKA_PORT:-19092}
# The flags of Kafka's own kafka-run-class.sh.
java=(java -server -XX:+UseG1GC -XX:MaxGCPauseMillis=20 -XX:InitiatingHeapOccupancyPercent=35
    -XX:+ExplicitGCInvokesConcurrent -XX:MaxInlineLevel=15 -Djava.awt.headless=true -cp "$libs/*")

print_settings() {
    local id=$1 nodes=$2 port=$((first_port + 2 * $1)) voter voters=
    for ((voter = 0; voter < nodes; voter++)); do
        voters+=,$voter@127.0.0.1:$((first_port + 2 * voter + 1))
    done
    cat << SETTINGS
process.roles=broker,controller
node.id=$id
controller.quorum.voters=${voters#,}
controller.listener.names=CONTROLLER
listeners=PLAINTEXT://127.0.0.1:$port,CONTROLLER://127.0.0.1:$((port + 1))
advertised.listeners=PLAINTEXT://127.0.0.1:$port
log.dirs=$dir/$id
offsets.topic.replication.factor=$nodes
transaction.state.log.replication.factor=$nodes
transaction.state.log.min.isr=$((nodes / 2 + 1))
share.coordinator.state.topic.replication.factor=$nodes
share.coordinator.state.topic.min.isr=$((nodes / 2 + 1))
${KAFKA_EXTRA:-}
SETTINGS
}

stop() {
    local pid
    [ -e "$dir/pids" ] || return 0
    while read -r pid; do
        kill -KILL "$pid" 2> /dev/null || continue
        tail --pid="$pid" -s 0.1 -f /dev/null
    done < "$dir/pids"
    rm "$dir/pids"
}

wait_for_nodes() {
    local nodes=$1
    until [ "$(kcat -L -m 1 -b "127.0.0.1:$first_port" 2> /dev/null | grep -c '^  broker ')" = "$nodes" ]; do
        if [ "$SECONDS" -gt 300 ] || [ "$(jobs -rp | wc -l)" != "$nodes" ]; then
            stop
            refuse "Kafka did not start: $(tail -n 5 "$dir"/*.out)"
        fi
        sleep 0.2
    done
}

start() {
    local nodes=$1 id cluster_id
    cluster_id=$(head -c 16 /dev/urandom | base64 | tr '+/' 'AB' | tr -d =)
    mkdir -p "$dir"
    for ((id = 0; id < nodes; id++)); do
        print_settings "$id" "$nodes" > "$dir/$id.properties"
        {
            "${java[@]}" kafka.tools.StorageTool format --ignore-formatted -t "$cluster_id" -c "$dir/$id.properties"
            exec "${java[@]}" -Xms1G -Xmx1G kafka.Kafka "$dir/$id.properties"
        } > "$dir/$id.out" 2>&1 &
        echo $! >> "$dir/pids"
    done
    wait_for_nodes "$nodes"
}

[ "$*" != libs ] || exec echo "$libs"
[ $# -ge 2 ] || refuse "usage: kafka.sh start|stop|pids|tool DIR ..."
dir=$(realpath -m "$2")
compgen -G "$libs/kafka-clients-*.jar" > /dev/null || refuse "no Kafka in $libs: set KAFKA_LIBS to libs/ of a release"
command -v kcat > /dev/null || refuse "kcat is missing: apt install kcat"
case $1 in
start) start "${3:-1}" ;;
stop) stop ;;
pids) cat "$dir/pids" ;;
tool) exec "${java[@]}" -Xmx512M "${@:3}" ;;
*) refuse "$1: start, stop, pids or tool is wanted" ;;
esac
