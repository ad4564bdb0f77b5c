# SPDX-License-Identifier: Apache-2.0
# Builds the readers, and runs table.py with the nodes that it asks for. Read it after connect.sh and released.sh.
# shellcheck shell=bash disable=SC2034,SC2154 # The harness and these fragments share the variables.
. "$suite_dir/java/prepare.sh"
. "$suite_dir/kafkajs/prepare.sh"
. "$suite_dir/python/prepare.sh"
. "$suite_dir/beside/apache_kafka.sh"
. "$source_root/tests/mirror/mirror.bash"
. "$source_root/tests/crash/holes.bash"
causes damage 'it removes segments'
export GOTOOLCHAIN=auto GOFLAGS=-mod=readonly
mount=yes

common_settings=(log.cleaner.backoff.ms=100 log.retention.check.interval.ms=200 group.initial.rebalance.delay.ms=0
    {offsets.topic,transaction.state.log}.num.partitions=1)
apache_settings=$(printf '%s\n' "${common_settings[@]}" log.initial.task.delay.ms=0)

fetch_modules() {
    go -C "$suite_dir/traffic" mod download
}

# start_site today|older NAME [KEY=VALUE...]
start_site() {
    local TOPICFS=$TOPICFS
    [ "$1" = today ] || TOPICFS=$TOPICFS_OLD
    site_start "$2" "${common_settings[@]}" "${@:3}"
    answer=${site_address[$2]}
}

start_peer() {
    start_apache_kafka
    answer=$APACHE
}

stop_peer() {
    kill "$APACHE_PID" && { wait "$APACHE_PID" || true; }
}

backup() {
    "$TOPICFS" backup "$@" --bootstrap-server "$BOOTSTRAP"
}

# run_table [OPTION...]
run_table() {
    local asks command answer table
    needs go kcat
    prepare_java
    prepare_kafkajs
    prepare_python
    prepare "$(cache_for traffic "$suite_dir/traffic/go.sum")" fetch_modules
    # Without slf4j-nop, which would hide the warnings.
    CLASSPATH=$TEST_DIR/classes$(printf ':%s' "$jars"/{kafka-clients,slf4j-api,lz4-java,snappy-java,zstd-jni}-*.jar)
    check 'the readers in Go build' go -C "$suite_dir/traffic" build -o "$TEST_DIR/read" ../logs/read.go
    check 'the reader in Java builds' javac -J-XX:TieredStopAtLevel=1 -d "$TEST_DIR/classes" -cp "$CLASSPATH" "$suite_dir"/logs/*.java
    mkfifo "$TEST_DIR/asks" "$TEST_DIR/answers"
    exec {asks}<> "$TEST_DIR/asks" # Opened both ways, so it waits for no writer.
    {
        trap 'echo break > "$TEST_DIR/asks"' EXIT
        env TEST_DIR="$TEST_DIR" CLASSPATH="$CLASSPATH" PYTHONPATH="$suite_dir/beside" \
            "$environment/bin/python" -B "$suite_dir/logs/table.py" "$@"
    } &
    table=$!
    while read -r command <&"$asks"; do
        answer=
        eval "$command" >> "$TEST_DIR/commands.out" 2>&1
        echo "$? $answer" > "$TEST_DIR/answers"
    done
    wait $table || fail_quietly $?
    [ -z "${APACHE_PID:-}" ] || stop_peer 2> /dev/null
}
