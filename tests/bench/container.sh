#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The image of $TOPICFS beside Apache Kafka in a container: size, time to the first record, memory. Prints Markdown.
# container.sh [ROUNDS]; $KAFKA_LIBS as for kafka.sh. It needs root, and $TOPICFS.
# It makes the image from the build and this machine's libraries, and one for Apache Kafka from its jars and a Java
# runtime. Both run under podman with default settings, in turns. The time runs from `podman run` until kcat has created
# a topic and a record is acknowledged. Memory is the PSS of all processes in the container. Each value is the median of
# three rounds.
limit_seconds=900
. "$(dirname "$0")/../container/engine.sh"
needs kcat jlink

rounds=${1:-3}
libs=$("$source_root/tests/bench/kafka.sh" libs) || exit 1

# Kafka's jars and a Java runtime on top of our image. Its storage is formatted beforehand, which saves it a second JVM.
make_kafka_image() {
    local context=$TEST_DIR/kafka
    mkdir -p "$context/opt/libs" && cp "$libs"/*.jar "$context/opt/libs" &&
        jlink --add-modules java.se,jdk.unsupported,jdk.management,jdk.crypto.ec --strip-debug --no-header-files \
            --no-man-pages --output "$context/opt/java" && "$context/opt/java/bin/java" -Xshare:dump > /dev/null || return
    printf '%s\n' process.roles=broker,controller node.id=1 controller.quorum.voters=1@localhost:9093 \
        controller.listener.names=CONTROLLER listeners=PLAINTEXT://:9092,CONTROLLER://:9093 \
        advertised.listeners=PLAINTEXT://localhost:9092 log.dirs=/tmp/data offsets.topic.replication.factor=1 \
        > "$context/opt/server.properties"
    cat > "$context/Containerfile" << FILE
FROM $IMAGE
COPY opt /opt
ENV CLASSPATH=/opt/libs/* LD_LIBRARY_PATH=/opt/java/lib
RUN /opt/java/bin/java kafka.tools.StorageTool format -t AAAAAAAAAAAAAAAAAAAAAg -c /opt/server.properties
CMD ["/opt/java/bin/java", "-Xms1G", "-Xmx1G", "-XX:+UseG1GC", "kafka.Kafka", "/opt/server.properties"]
FILE
    podman build -q --layers=false -t localhost/kafka "$context" > /dev/null
}

# Each try is a new client: librdkafka's own pauses between tries would count for the broker.
record_is_taken() {
    kcat -L -m 1 -b 127.0.0.1:9092 -t first -X allow.auto.create.topics=true 2> /dev/null | grep -q 'partition 0, leader [0-9]' &&
        kcat -P -b 127.0.0.1:9092 -t first -p 0 -X acks=all -X message.timeout.ms=10000 <<< record
}

wait_for_rest() {
    sleep 10
}

# Prints the milliseconds until podman has started it and until the first record, and the KiB of all its processes.
measure() {
    local began=${EPOCHREALTIME/[.,]/} started taken
    start_container broker -p 9092:9092 "$1"
    started=${EPOCHREALTIME/[.,]/}
    wait_for 120 port_answers 9092 && wait_for 120 record_is_taken || return
    taken=${EPOCHREALTIME/[.,]/}
    wait_for_rest
    echo $(((started - began) / 1000)) $(((taken - began) / 1000)) \
        "$(sed 's|.*|/proc/&/smaps_rollup|' <(podman top broker hpid | tr -dc '0-9\n' | grep .) |
            xargs cat | awk '$1 == "Pss:" { sum += $2 } END { print sum }')"
    remove_container broker
}

# median FILE COLUMN
median() {
    cut -d ' ' -f "$2" "$TEST_DIR/$1" | sort -n | sed -n "$(((rounds + 1) / 2))p"
}

size_of() {
    podman image inspect -f '{{.Size}}' "$1"
}

make_image
make_kafka_image || { fail "an image is made of the jars in $libs"; finish; }
for ((round = 0; round < rounds; round++)); do
    for side in topicfs kafka; do
        measure "localhost/$side" >> "$TEST_DIR/$side.results" || { fail "$side takes a record"; finish; }
    done
done
cat << TABLE
| measure | topicfs | Apache Kafka |
|---|---|---|
| the image, unpacked (Kafka: only its jars and Java) | $(($(size_of "$IMAGE") / 1000000)) MB | $((($(size_of localhost/kafka) - $(size_of "$IMAGE")) / 1000000)) MB |
| from \`podman run\` to the first acknowledged record | $(median topicfs.results 2) ms | $(median kafka.results 2) ms |
| podman's own part of that | $(median topicfs.results 1) ms | $(median kafka.results 1) ms |
| memory 10 s later | $(($(median topicfs.results 3) / 1024)) MiB | $(($(median kafka.results 3) / 1024)) MiB |
TABLE
finish
