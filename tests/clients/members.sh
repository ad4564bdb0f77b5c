#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Consumer and share groups with the Java client, librdkafka and franz-go: on one node, and on three that are killed in turn.
limit_seconds=900
. "$(dirname "$0")/connect.sh"
. "$suite_dir/java/prepare.sh"
. "$suite_dir/python/prepare.sh"
programs=$suite_dir/members
# A franz-go with share groups needs a newer Go than Debian has. An older Go fetches it as a module.
export GOTOOLCHAIN=auto GOFLAGS=-mod=readonly

fetch_modules() {
    go -C "$programs/franz-go" mod download
}

needs go
prepare_java
prepare_python
prepare "$(cache_for members "$programs/franz-go/go.sum")" fetch_modules
check 'the program in Go builds' go -C "$programs/franz-go" build -o "$TEST_DIR/franz-go" .
check 'the program in Java builds' javac -nowarn -proc:none -d "$TEST_DIR/classes" -cp "$jars/*" "$programs/Members.java"

# run_scenarios ADDRESSES PIPES
run_scenarios() {
    PYTHONPATH=$suite_dir/beside "$environment/bin/python" -B "$programs/scenarios.py" "$1" "$PREFIX" "$2" \
        "java=java -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Xmx512M -Dlog4j2.level=OFF -cp $TEST_DIR/classes:$jars/* Members" \
        "librdkafka=$environment/bin/python $programs/librdkafka_members.py" "franz-go=$TEST_DIR/franz-go"
}

node_kill() {
    kill -KILL "$(< "$TEST_DIR/cluster/$1.pid")" || return
    wait "$(< "$TEST_DIR/cluster/$1.pid")" 2> /dev/null
    rm "$TEST_DIR/cluster/$1.pid"
}

node_start() {
    start_cluster_node "$1" && wait_for 60 cluster_is_in_sync
}

short_locks=group.share.min.record.lock.duration.ms=1000
connect "$short_locks"
run_scenarios "$BOOTSTRAP" - || fail_quietly $?

connect_cluster "$short_locks"
mkfifo "$TEST_DIR/asks" "$TEST_DIR/answers"
exec {asks}<> "$TEST_DIR/asks" # Opened both ways: waits for no other end.
{
    run_scenarios "$(IFS=,; echo "${cluster_addresses[*]}")" "$TEST_DIR"
    echo "ended $?" >&"$asks"
} &
while read -r verb number <&"$asks" && [ "$verb" != ended ]; do
    "node_$verb" "$number"
    echo $? > "$TEST_DIR/answers"
done
[ "$number" = 0 ] || fail_quietly "$number"
disconnect_cluster
