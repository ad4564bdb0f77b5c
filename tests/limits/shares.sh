#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A node shares out its descriptors and its threads, and names the limit that it has reached.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/limits.bash"
. "$(dirname "$0")/shares.bash"

works_with_twenty_threads() {
    limit_set node threads 12
    check_error 'too few threads refuse the start' 'the limit of threads is 12, and these settings need 19: raise' \
        in_limit node "$TOPICFS" -f --override "log.dirs=$TEST_DIR/data" "$MOUNT"
    limit_set node threads 20
    start_limited "${http_ports[@]}"
    check_every_part_works '20 threads'
}

names_a_refused_thread() {
    limit_set node threads 100
    start_limited
    make_orders 1
    produce orders 0 <<< order
    limit_set node threads 1
    check_error 'a refused thread is no lack of memory' 'Resource temporarily unavailable' eval "cat '$MOUNT'/orders/.parquet/0000-*"
    check 'health names the limit of threads' health_says '^out of threads: node [0-9]* since .*limit of 100: raise .*TasksMax'
    check 'the pools share their threads' append_to_all
    limit_set node threads 100
    check 'the file is read once there is a thread' eval "cat '$MOUNT'/orders/.parquet/0000-* > /dev/null"
}

full_ports_leave_the_logs() {
    local port
    start_with_files 1024 "${http_ports[@]}" "topicfs.files.listener=127.0.0.1:$further_port" topicfs.files.anonymous=true
    make_orders 30
    sound_begin
    crowd_begin "$PORT:800" "$registry_port:130" "$further_port:130" "$status_port:130"
    check 'health names the Kafka port, which has several hundred clients' \
        wait_for 10 health_says '^port full: node [0-9]* has 416 connections on its listeners, .*1024 open files.*LimitNOFILE'
    for port in registry files; do
        check "and the $port port" wait_for 10 health_says "^port full: .* on its topicfs.$port.listener, "
        check 'so does the log' wait_for 10 grep -q "event=connections_full key=topicfs.$port.listener .*open_files=1024" "$NODE_LOG"
    done
    check 'a writer of the mount opens further logs' append_to_all
    check 'the probes answer' serves "$status_port/readyz"
    check 'so do the metrics' serves "$status_port/metrics"
    sound_end 'full ports'
    crowd_end
    check_recovers 'full ports'
    check_not 'the system has refused no descriptor' grep -E 'event=(shortage of=descriptors|accept_failed)' "$NODE_LOG"
}

mkdir -p "$MOUNT"
run_cases works_with_twenty_threads names_a_refused_thread full_ports_leave_the_logs
finish
