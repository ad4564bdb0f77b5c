#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A second host mounts Apache Kafka over a slow link. The manual's tour and the test of all kinds of file pass there
# while brokers are killed. The scripts in apache/ run against it too. BROKERS=3 starts three brokers instead of one.
# shellcheck disable=SC2034 source-path=SCRIPTDIR/../clients # far.bash reads the variables.
limit_seconds=900
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/far.bash"
suite_dir=$source_root/tests/clients
. "$suite_dir/cache.sh"
. "$suite_dir/java/prepare.sh"

: "${BROKERS:=1}"
export FAR_IS_KAFKA=1
export RESTARTS=${RESTARTS:-1} # A JVM takes long to start.
prepare_java
cluster_open "$BROKERS"
brokers=("${NODES[@]}") far_bootstrap=$BOOTSTRAP voters=
for number in "${brokers[@]}"; do voters+=${voters:+,}$number@$cluster_net.$number:9093; done
java=(java -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Xmx512M -cp "$jars/*")

broker_format() {
    cat > "$TEST_DIR/$1/properties" << PROPERTIES
process.roles=broker,controller
node.id=$1
controller.quorum.voters=$voters
listeners=PLAINTEXT://$(address_of "$1"),CONTROLLER://$cluster_net.$1:9093
controller.listener.names=CONTROLLER
log.dirs=$TEST_DIR/$1/data
log.retention.ms=-1
PROPERTIES
    printf '%s\n' {default,offsets.topic,transaction.state.log,share.coordinator.state.topic}.replication.factor="$BROKERS" \
        {transaction.state.log.min.isr,share.coordinator.state.topic.min.isr,min.insync.replicas}=$((BROKERS > 1 ? 2 : 1)) \
        {offsets.topic,transaction.state.log,share.coordinator.state.topic}.num.partitions=3 >> "$TEST_DIR/$1/properties"
    "${java[@]}" kafka.tools.StorageTool format -t dG9waWNmcy1mYXItdGVzdA -c "$TEST_DIR/$1/properties" > "$TEST_DIR/$1/node.log" 2>&1
}

broker_launch() {
    nsenter --net="/run/netns/$cluster_name-$1" -- "${java[@]}" kafka.Kafka "$TEST_DIR/$1/properties" >> "$TEST_DIR/$1/node.log" 2>&1 &
    member_pids[$1]=$!
}

# All brokers are there, and every replica is in sync.
is_whole() {
    kcat -b "$(address_of "$1")" -L -J -m 2 2> /dev/null | jq -e --argjson count "$BROKERS" \
        '(.brokers | length) == $count and all(.topics[].partitions[]; (.isrs | length) == (.replicas | length))' | grep -q true
}

broker_kill() {
    member_kill "$1"
}

broker_start() {
    broker_launch "$1"
    wait_for 120 is_whole "$1"
}

for number in "${brokers[@]}"; do
    broker_format "$number" || { fail 'Apache Kafka formats its directory'; cat "$TEST_DIR/$number/node.log"; finish; }
    broker_launch "$number"
done

# Apache Kafka has no registry, so a node serves as one.
member_open 8
cluster_settings=("topicfs.registry.listener=$cluster_net.8:8081" topicfs.http.listener=none)
member_launch 8 "$(address_of 8)"
member_await 8 || finish
wait_for 120 is_whole 1 || { fail 'Apache Kafka starts'; tail -n 5 "$TEST_DIR/1/node.log"; finish; }

if is_part scripts; then
    scripts=()
    for script in "$(dirname "$0")"/apache/*.sh; do
        APACHE=$(address_of 1) APACHE_REGISTRY=http://$cluster_net.8:8081 "$(dirname "$0")/apache/run" "$script" > "$TEST_DIR/$(basename "$script").out" 2>&1 &
        scripts[$!]=$(basename "$script")
    done
    for pid in "${!scripts[@]}"; do
        check "apache/${scripts[pid]} passes" wait "$pid"
        cat "$TEST_DIR/${scripts[pid]}.out"
    done
fi

echo "bootstrap.servers=$far_bootstrap" > "$TEST_DIR/kcat"
echo "schema.registry.url=http://$cluster_net.8:8081" > "$TEST_DIR/client"
# Tests timeo: every kind of call outlasts an outage below it. A JVM's start alone may take longer than the default.
[ "$BROKERS" -gt 1 ] || outage_options=(-o timeo=300)
far_open
! is_part tour || far_tour
! is_part kinds || far_kinds "$@"
finish
