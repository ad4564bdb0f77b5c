#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Apache Kafka's own Java client and command-line tools, and its dump-log tool over our segments.
limit_seconds=900
. "$(dirname "$0")/connect.sh"
. "$suite_dir/java/prepare.sh"

prepare_java
check 'the test programs build' javac -nowarn -d "$TEST_DIR/classes" -cp "$jars/*" "$suite_dir"/java/*.java
run_java() {
    # Quick to start rather than quick in the end; what its logger says goes to a file.
    java -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Xmx384M -Dlog4j2.level=ERROR \
        -cp "$TEST_DIR/classes:$jars/*" "$@" 2> "$TEST_DIR/java.err"
}
# All but the segment that is written to, of 1 MiB: there the newest of the 60,000 records are.
is_compacted() {
    [ "$(cat "$TEST_DIR"/data/*.dump-compacted-0/*.log | wc -c)" -lt 1000000 ]
}
connect
run_program run_java Suite
if [ -n "$NODE_PID" ]; then
    check 'the topic for the dump is compacted' wait_for 10 is_compacted
    stop_node
    run_program run_java DumpLog "$TEST_DIR/data"
fi
connect_cluster
run_program run_java Suite
disconnect_cluster
