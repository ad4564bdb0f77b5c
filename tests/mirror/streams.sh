#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# examples/move_streams moves a Kafka Streams application from Apache Kafka, and leaves nothing behind.
limit_seconds=400
# shellcheck source=../clients/connect.sh
. "$(dirname "$0")/../clients/connect.sh"
# shellcheck source=../clients/java/prepare.sh
. "$source_root/tests/clients/java/prepare.sh"
prepare_java

ports=() reservations=()
for _ in 1 2 3; do
    choose_port
    ports+=("$PORT") reservations+=("$PORT_RESERVATION")
done
mkdir "$TEST_DIR/tmp"
KAFKA_LIBS=$jars TMPDIR=$TEST_DIR/tmp PORTS=${ports[*]} "$source_root/examples/move_streams/run.sh" > "$TEST_DIR/output" 2>&1
check_equal 'the example ends well' 0 $?
check 'the counts are right' grep -qx 'each of the 120000 words was counted once' "$TEST_DIR/output"
check_empty 'nothing is left' ls -A "$TEST_DIR/tmp"
rmdir "${reservations[@]}"
sed 's/^/# /' "$TEST_DIR/output"
finish
