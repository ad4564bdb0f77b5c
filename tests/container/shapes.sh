#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Every broker of shapes.yaml starts on the image and passes a record. Brokers of one ZooKeeper never run side by side.
limit_seconds=300
# shellcheck source=engine.sh
. "$(dirname "$0")/engine.sh"

needs docker-compose kcat openssl java
zookeeper_jar=/usr/share/java/zookeeper.jar
[ -e $zookeeper_jar ] || { fail 'libzookeeper-java is installed: run examples/install_packages.sh test'; finish; }
mkdir -p "$TEST_DIR"/shapes/{secrets,first}
chmod 755 "$TEST_DIR"
cd "$TEST_DIR/shapes" || exit 1
cp "$source_root/tests/container/shapes.yaml" compose.yaml

make_files() {
    local key=secrets/kafka.keystore.key certificate=secrets/kafka.keystore.pem
    printf '%s\r\n' KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://localhost:9111 KAFKA_LOG_DIRS=/tmp/kraft-combined-logs \
        KAFKA_BROKERS=localhost:9111 KAFKA_TOPIC=orders KAFKA_PASSWORD=of-ann KAFKA_CA_FILE=/app/ca.pem > project.env
    printf '%s\r\n' port=9113 advertised.host.name=localhost retention.ms=1000 log.dirs=/opt/kafka/data > server.properties
    echo 'kafka-topics.sh --bootstrap-server localhost:9107 --create --topic made --partitions 3 &' > first/topics.sh
    echo of-the-store > secrets/password
    openssl req -x509 -newkey rsa:2048 -nodes -keyout "$key" -out "$certificate" -subj /CN=localhost -days 30 &&
        openssl pkcs12 -export -inkey "$key" -in "$certificate" -passout file:secrets/password -out secrets/store.p12 && chmod -R a+rX .
} 2> "$TEST_DIR/openssl.log"

container_of() {
    podman ps -aq --filter "label=com.docker.compose.service=$1"
}

is_open() {
    (: < "/dev/tcp/127.0.0.1/$1") 2> /dev/null
}

# passes SERVICE PORT [KCAT_OPTION...]: as a user does, it waits for nothing but the port.
passes() {
    local client=(timeout $((30 * ${PATIENCE:-1})) kcat -b "127.0.0.1:$2" -X broker.address.family=v4 -t orders "${@:3}")
    wait_for 20 is_open "$2" && "${client[@]}" -P <<< "$1"
    check_equal "$1 passes a record" "$1" "$("${client[@]}" -Cq -o -1 -c 1)"
}

has_topic() {
    grep -q '"made" with 3 partitions' <<< "$(kcat -L -b "127.0.0.1:$1")"
}

# The tick makes sessions last 4 s, as the node asks, and expire on time.
java -XX:TieredStopAtLevel=1 -Xmx64m -Dzookeeper.admin.enableServer=false -cp $zookeeper_jar \
    org.apache.zookeeper.server.ZooKeeperServerMain 2181 "$TEST_DIR/zookeeper" 200 > "$TEST_DIR/zookeeper.log" 2>&1 &
NODE_PID=$! # The harness stops this process.
check 'the mounted files are made' make_files
make_image
start_docker_api
check 'ZooKeeper runs' wait_for 30 is_open 2181
COMPOSE_HTTP_TIMEOUT=600 docker-compose -f compose.yaml up -d > "$TEST_DIR/compose.log" 2>&1 ||
    { tail "$TEST_DIR/compose.log"; fail 'all services come up'; finish; }

login=(-X sasl.mechanism=PLAIN -X sasl.username=ann -X sasl.password=of-ann)
secured=("${login[@]}" -X security.protocol=SASL_SSL -X ssl.ca.location=secrets/kafka.keystore.pem -X ssl.endpoint.identification.algorithm=none)
passes confluent-zookeeper 9101
# This one waits for the first one's session to expire, while the other checks run.
with_zookeeper=(--network shapes_default -e KAFKA_ZOOKEEPER_CONNECT=10.89.7.1:2181)
start_container second "${with_zookeeper[@]}" "$IMAGE"
passes confluent-kraft 9102
passes confluent-edited 9103
passes confluent-server 9104
passes confluent-secured 9105 "${secured[@]}"
passes bitnami-zookeeper 9106
passes bitnami-kraft 9107
passes bitnami-jaas 9108 "${login[@]}" -X security.protocol=SASL_PLAINTEXT
passes bitnami-secured 9109 "${secured[@]}" -X sasl.mechanism=SCRAM-SHA-512
passes apache-bare 9092
passes apache-env-file 9111
passes apache-background 9112
passes apache-properties 9113
passes wurstmeister 9114
passes wurstmeister-command 9115
passes debezium-zookeeper 9116
passes debezium-kraft 9117
passes strimzi-zookeeper 9118
passes strimzi-kraft 9119

for port in 9102 9107 9112 9114 9115 9116; do check "the topic at port $port is made" wait_for 20 has_topic $port; done
check 'a topic gets its policy' grep -q cleanup.policy=compact \
    <(podman exec "$(container_of wurstmeister)" kafka-topics --bootstrap-server localhost:9092 --describe --topic table)
for service in confluent-{zookeeper,kraft,server} bitnami-zookeeper apache-{bare,env-file} wurstmeister debezium-zookeeper; do
    check "$service is healthy" podman healthcheck run "$(container_of "$service")"
done
for service in wurstmeister debezium-zookeeper; do
    check "$service has its data in the volume" log_has "$(container_of $service)" ' data=/kafka/data '
done
check 'a warning names an unknown variable' log_has "$(container_of bitnami-zookeeper)" 'without_effect.*KAFKA_CFG_SEGMENT_BYTES'
check_not 'and never shows its value' log_has "$(container_of apache-env-file)" of-ann
check 'a warning says that there is no real ZooKeeper' log_has "$(container_of strimzi-zookeeper)" zookeeper_silent

for service in bitnami-zookeeper strimzi-kraft; do
    podman restart -t 0 "$(container_of $service)" > /dev/null
done
passes 'after a kill, bitnami-zookeeper' 9106
passes 'after a kill, strimzi-kraft' 9119

# gave_way CONTAINER
gave_way() {
    container_ended "$1" && [ "$(container_status "$1")" = 1 ] && log_has "$1" 'another broker uses that ZooKeeper'
}
check 'a second broker of one ZooKeeper is refused' wait_for 30 gave_way second
check_not 'and has never served' log_has second node_started
check 'the first one still runs' container_runs "$(container_of confluent-zookeeper)"
start_container one "${with_zookeeper[@]}" -e KAFKA_BROKER_ID=1 "$IMAGE"
check 'broker 1 always starts' wait_for 10 log_has one node_started
check 'and the other one stops' wait_for 20 gave_way "$(container_of confluent-zookeeper)"
check_error 'broker 2 is refused without a real ZooKeeper' 'does not say whether this broker is alone' \
    podman run --rm --network shapes_default -e KAFKA_BROKER_ID=2 -e KAFKA_ZOOKEEPER_CONNECT=keeper:2181 "$IMAGE"
finish
