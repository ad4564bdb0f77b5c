#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Clients of six kinds with default settings write, and read all that the others wrote, while leaders move.
limit_seconds=900
. "$(dirname "$0")/connect.sh"
. "$suite_dir/java/prepare.sh"
. "$suite_dir/kafkajs/prepare.sh"
. "$suite_dir/python/prepare.sh"
programs=$suite_dir/traffic
export GOTOOLCHAIN=auto GOFLAGS=-mod=readonly

fetch_modules() {
    (cd "$programs" && go mod download)
}

build_go() {
    (cd "$programs" && go build -o "$TEST_DIR/" ./franz-go ./sarama)
}

build_c() {
    # shellcheck disable=SC2046
    cc -std=gnu2x -Wall -Wextra -Werror -O1 -o "$TEST_DIR/librdkafka" "$programs/librdkafka.c" \
        $(pkg-config --cflags --libs rdkafka libcrypto)
}

needs go cc pkg-config
prepare_java
prepare_kafkajs
prepare_python
prepare "$(cache_for traffic "$programs/go.sum")" fetch_modules
check 'the programs in Go build' build_go
check 'the program in C builds' build_c
check 'the program in Java builds' javac -nowarn -d "$TEST_DIR/classes" -cp "$jars/*" "$programs/Traffic.java"

# What traffic.py calls between two rounds: each node stops in good order and starts again.
restart_in_turn() {
    local number
    for number in 1 2 3; do
        kill -TERM "$(cat "$TEST_DIR/cluster/$number.pid")"
        wait "$(cat "$TEST_DIR/cluster/$number.pid")" || return 1
        start_cluster_node "$number"
        wait_for 60 cluster_is_in_sync || return 1
    done
}

two_listeners=yes
connect_cluster
mkfifo "$TEST_DIR/asks" "$TEST_DIR/answers"
exec {asks}<> "$TEST_DIR/asks" # Opened both ways: waits for no other end.
run_traffic() {
    "$environment/bin/python" "$programs/traffic.py" "$BOOTSTRAP" "$OUTSIDE" "$PREFIX" "$TEST_DIR" \
        "java=java -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Xmx512M -cp $TEST_DIR/classes:$jars/* Traffic" \
        "librdkafka=$TEST_DIR/librdkafka" "franz-go=$TEST_DIR/franz-go" "sarama=$TEST_DIR/sarama" \
        "kafka-python=$environment/bin/python $programs/kafka_python.py" "kafkajs=node $programs/kafkajs.js"
    local status=$?
    echo ended > "$TEST_DIR/asks"
    return $status
}
run_traffic &
traffic=$!
if read -r word <&"$asks" && [ "$word" = restart ]; then
    check 'the nodes restart in turn' restart_in_turn
    echo 'go on' > "$TEST_DIR/answers"
fi
wait $traffic || fail_quietly $?
disconnect_cluster
