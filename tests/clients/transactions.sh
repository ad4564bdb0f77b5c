#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Clients of six kinds copy a topic in transactions, exactly once, though each is killed on the way; two of them on three
# nodes that are killed, too. By hand: ONLY=soak KILLS=300 RECORDS=1000000 tests/clients/transactions.sh (half an hour).
: "${KILLS:=4}" "${RECORDS:=10000}"
limit_seconds=$((600 + KILLS * 30))
. "$(dirname "$0")/connect.sh"
. "$suite_dir/java/prepare.sh"
. "$suite_dir/kafkajs/prepare.sh"
. "$suite_dir/python/prepare.sh"
. "$suite_dir/traffic/copy/soak.sh"
programs=$suite_dir/traffic
export GOTOOLCHAIN=auto GOFLAGS=-mod=readonly

fetch_modules() {
    (cd "$programs" && go mod download)
}

build_go() {
    (cd "$programs" && go build -o "$TEST_DIR/" ./copy/franz-go ./copy/sarama)
}

build_c() {
    # shellcheck disable=SC2046
    cc -std=gnu2x -Wall -Wextra -Werror -O1 -o "$TEST_DIR/librdkafka" "$programs/copy/copier.c" \
        $(pkg-config --cflags --libs rdkafka)
}

needs go cc kcat pkg-config
prepare_java
prepare_kafkajs
prepare_python
prepare "$(cache_for traffic "$programs/go.sum")" fetch_modules
check 'the programs in Go build' build_go
check 'the program in C builds' build_c
check 'the program in Java builds' javac -nowarn -d "$TEST_DIR/classes" -cp "$jars/*" "$programs/copy/Copier.java"

java="java -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Xmx256M -cp $TEST_DIR/classes:$jars/* Copier"
if [ "${ONLY:-}" != soak ]; then
    connect
    "$environment/bin/python" "$programs/copy/copies.py" "$BOOTSTRAP" "$PREFIX" "$TEST_DIR" \
        "java=$java" "librdkafka=$TEST_DIR/librdkafka" "franz-go=$TEST_DIR/franz-go" "sarama=$TEST_DIR/sarama" \
        "kafka-python=$environment/bin/python $programs/copy/copier.py" "kafkajs=node $programs/copy/copier.js" ||
        fail_quietly $?
fi
export RECORDS_MOST=750
soak "$RECORDS" "$KILLS" "java=$java" "librdkafka=$TEST_DIR/librdkafka"
disconnect_cluster
