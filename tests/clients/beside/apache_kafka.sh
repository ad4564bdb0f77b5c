# SPDX-License-Identifier: Apache-2.0
# Starts Apache Kafka from its own jars beside the node: start_apache_kafka sets $APACHE to its address.
# Its settings are its own defaults, but for replication factors that one node cannot meet and what $apache_settings
# holds, a key=value a line. $jars is needed.

apache_kafka_answers() {
    kcat -L -m 1 -b "$APACHE" > /dev/null 2>&1
}

start_apache_kafka() {
    local dir=$TEST_DIR/apache-kafka controller own_port=$PORT own_bootstrap=$BOOTSTRAP
    apache_reservations=("${PORT_RESERVATION:-$TEST_DIR/none}")
    choose_port
    apache_reservations+=("$PORT_RESERVATION") controller=$BOOTSTRAP
    choose_port
    APACHE=$BOOTSTRAP PORT=$own_port BOOTSTRAP=$own_bootstrap
    mkdir -p "$dir"
    cat > "$dir/properties" <<PROPERTIES
process.roles=broker,controller
node.id=1
controller.quorum.voters=1@$controller
listeners=PLAINTEXT://$APACHE,CONTROLLER://$controller
advertised.listeners=PLAINTEXT://$APACHE
controller.listener.names=CONTROLLER
log.dirs=$dir/data
offsets.topic.replication.factor=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
share.coordinator.state.topic.replication.factor=1
share.coordinator.state.topic.min.isr=1
${apache_settings:-}
PROPERTIES
    java -cp "$jars/*" kafka.tools.StorageTool format -t "$(java -cp "$jars/*" kafka.tools.StorageTool random-uuid)" \
        -c "$dir/properties" > "$dir/format.out" 2>&1 || { fail 'Apache Kafka formats its directory'; cat "$dir/format.out"; finish; }
    trap 'kill -KILL "$APACHE_PID" ${beside_pids:-} 2> /dev/null && wait 2> /dev/null; rmdir "${apache_reservations[@]}" 2> /dev/null; clean_up' EXIT
    run_apache_kafka
}

# Also starts it again, on the same data.
run_apache_kafka() {
    local dir=$TEST_DIR/apache-kafka
    java -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Xmx512M -cp "$jars/*" kafka.Kafka "$dir/properties" > "$dir/out" 2>&1 &
    APACHE_PID=$!
    wait_for 120 apache_kafka_answers || { fail 'Apache Kafka starts'; tail -n 5 "$dir/out"; finish; }
}
