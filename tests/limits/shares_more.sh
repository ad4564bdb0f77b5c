#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The logs give descriptors back, logins leave CPU to connected clients, and a node names the CPU quota that starves it.
limit_seconds=400
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/../cluster/cluster.sh"
. "$(dirname "$0")/limits.bash"
. "$(dirname "$0")/shares.bash"
causes stepping_back 'a node gets too little CPU'

works_with_32_threads() {
    limit_set node threads 32
    start_limited "${http_ports[@]}"
    check_every_part_works '32 threads'
}

logs_give_back() {
    start_with_files 1024
    make_orders 600
    check 'many partitions borrow the descriptors' append_to_all
    crowd_begin "$PORT:500"
    check 'a client behind the crowd is served' produce orders 0 <<< late
    check 'all partitions go on' append_to_all
    crowd_end
    check_not 'no connection has lacked a descriptor' grep event=accept_failed "$NODE_LOG"
}

cpu_ms() {
    awk -v hertz="$(getconf CLK_TCK)" '{ print int(($14 + $15) * 1000 / hertz) }' "/proc/$NODE_PID/stat"
}

# log_in COUNT PASSWORD: sets admitted, took_ms and used_ms.
log_in() {
    local before
    before=$(cpu_ms)
    read -r admitted took_ms < <(load limit_crowds.py log-in "$further_port" "$@")
    used_ms=$(($(cpu_ms) - before))
    echo "# $1 logins: admitted=$admitted took_ms=$took_ms cpu_ms=$used_ms"
}

logins_share_the_cpu() {
    local admitted took_ms used_ms wrong_ms
    limit_set node cpu 50
    start_limited "listeners=PLAINTEXT://$BOOTSTRAP,SASL_PLAINTEXT://127.0.0.1:$further_port" \
        sasl.enabled.mechanisms=PLAIN topicfs.insecure=true
    echo first > "$MOUNT/.users/ann/password"
    sound_begin
    log_in 100 'guess%d'
    check_equal 'wrong passwords are refused' 0 "$admitted"
    check 'and get about half of the quota' test "$used_ms" -lt $((took_ms * 38 / 100))
    wrong_ms=$used_ms
    log_in 500 first
    check_equal 'a crowd with the right password is admitted' 500 "$admitted"
    check 'for less CPU than 100 wrong ones' test "$used_ms" -lt "$wrong_ms"
    sound_end 'logins with half a core'
    check_equal 'ordinary throttling is no fault' ok "$(cat "$MOUNT/.health")"
    echo second > "$MOUNT/.users/ann/password"
    log_in 1 first
    check_equal 'a replaced password fits no more' 0 "$admitted"
    log_in 1 second
    check_equal 'the new one fits' 1 "$admitted"
    rmdir "$MOUNT/.users/ann"
    log_in 1 second
    check_equal 'a removed password fits no more' 0 "$admitted"
}

handshakes_leave_turns() {
    local answered took_ms
    openssl req -x509 -newkey rsa:4096 -nodes -subj /CN=node -keyout - 2> /dev/null > "$TEST_DIR/node.pem"
    limit_set node cpu 50
    start_limited "listeners=PLAINTEXT://$BOOTSTRAP,SSL://127.0.0.1:$further_port" \
        "ssl.keystore.location=$TEST_DIR/node.pem" ssl.keystore.type=PEM
    sound_begin
    read -r answered took_ms < <(load limit_crowds.py greet "$further_port" 300)
    sound_end "300 handshakes in $took_ms ms"
    check_equal 'all handshakes are answered' 300 "$answered"
    check 'a connected client waits for few of them' test "$(sed -n 's/.*longest_ms=//p' "$TEST_DIR/sound.said")" -lt $((took_ms / 3))
}

says() {
    timeout 20 cat "$(mount_of "$1")/.health" | grep -q "$2"
}

write_until() {
    until [ -e "$1" ]; do
        seq 2000 | kcat -P -b "$BOOTSTRAP" -t orders -X batch.num.messages=5 -X message.timeout.ms=5000 2> /dev/null
    done
}

starved_node_names_its_quota() {
    local number writer
    cluster_open 3
    for number in "${NODES[@]}"; do
        limit_set "$number" cpu 100
        limit_set "$number" threads 32
        member_start_limited "$number"
    done
    for number in "${NODES[@]}"; do member_await "$number" || finish; done
    check 'three nodes with 32 threads each form a cluster' wait_for 60 says 1 '^ok'
    make_placed orders 1,2,3 2,3,1 3,1,2
    write_until "$TEST_DIR/enough" &
    writer=$!
    limit_set 3 cpu 2
    check 'the other nodes name its quota' wait_for 30 says 1 '^cpu throttled: node 3.* quota of 0.02 cores; raise its CPU limit'
    check 'so does the node' wait_for 30 says 3 '^cpu throttled: node 3'
    check_not 'no disk is blamed' grep -h cause=disk_slow "$TEST_DIR"/[123]/node.log
    check_not 'nor a link' grep -h cause=network "$TEST_DIR"/[123]/node.log
    limit_set 3 cpu 100
    check 'it returns with a larger quota' wait_for 90 says 1 '^ok'
    touch "$TEST_DIR/enough"
    wait "$writer"
    for number in "${NODES[@]}"; do member_stop "$number"; done
}

run_cases works_with_32_threads logs_give_back logins_share_the_cpu handshakes_leave_turns starved_node_names_its_quota
finish
