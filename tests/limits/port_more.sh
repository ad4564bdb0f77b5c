#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The other ways in which clients of the Kafka port and replication could fill the memory.
limit_seconds=900
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/../cluster/cluster.sh"
. "$(dirname "$0")/limits.bash"
. "$(dirname "$0")/port.bash"
needs kcat openssl

unfinished() {
    start_limited
    drive unfinished
    check_closed unfinished requests
}

unread() {
    start_limited
    drive unread
    check_closed unread requests
}

huge_answers() {
    start_limited
    drive huge_answers
    check_equal 'each is answered or closed' $((MIB / 4)) $(($(count_of answered) + $(count_of closed)))
    check 'some are answered' test "$(count_of answered)" -gt 0
    check_recovers huge_answers
}

share_sessions() {
    start_limited
    drive share_sessions
    check_equal 'no answer has another error' 0 "$(count_of wrong)"
    check 'sessions are opened' test "$(count_of opened)" -gt 0
    check 'and then refused' test "$(count_of refused)" -gt 0
    check 'health names the limit' wait_for 10 grep -q 'refuses more sessions' "$MOUNT/.health"
    check 'the memory comes back' wait_for 10 holds_nothing sessions
    check_recovers share_sessions
}

# All connections have one destination, so each needs a local port of its own.
can_connect() {
    local first last
    read -r first last <<< "$(< /proc/sys/net/ipv4/ip_local_port_range)"
    [ $((last - first)) -ge "$1" ] || { skip "the load needs $1 local ports to reach $MIB MiB" && return 1; }
    has_descriptors $((2 * $1))
}

connections() {
    can_connect $((MIB * 33)) || return 0
    start_limited max.connection.creation.rate=100000
    drive connections
    check_closed connections connections
}

tls_connections() {
    local plain_port tls_port
    can_connect $((MIB * 9)) || return 0
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=localhost -addext subjectAltName=DNS:localhost \
        -keyout "$TEST_DIR/key" -out "$TEST_DIR/certificate" 2> /dev/null
    cat "$TEST_DIR/key" "$TEST_DIR/certificate" > "$TEST_DIR/keystore.pem"
    choose_port && tls_port=$PORT
    choose_port && plain_port=$PORT
    start_limited "listeners=PLAINTEXT://127.0.0.1:$plain_port,SSL://127.0.0.1:$tls_port" "ssl.keystore.location=$TEST_DIR/keystore.pem"
    said=$(PORT=$tls_port TLS=$TEST_DIR/certificate MEMORY=$MOUNT/.cluster/memory load port_loads.py connections "$MIB")
    echo "# tls_connections: $said"
    check_unkilled tls_connections
    check_closed tls_connections connections
}

client_names() {
    start_limited
    drive client_names
    check 'the list of clients is counted' test "$(count_of held_mib)" -gt 0
    check 'and stays within its share' test "$(count_of held_mib)" -le $((MIB < 384 ? MIB / 3 : 128))
}

recompressed() {
    start_limited
    drive recompressed
    check_equal 'no batch has a final error' 0 "$(count_of wrong)"
    check_equal 'each waits for memory, and is stored' $((2 * MIB)) "$(count_of stored)"
    check 'the memory comes back' wait_for 10 holds_nothing requests
}

all_are_in_sync() {
    local partition
    for partition in {0..31}; do isr_is_full behind "$partition" 3 || return; done
}

# Node 3 lacks twice its memory, in 32 partitions of two leaders. Its settings would let it ask for all of that at once.
catching_up() {
    local number partition record
    cluster_open 3
    cluster_settings=(num.partitions=32 default.replication.factor=3 replica.fetch.max.bytes=67108864
        replica.fetch.response.max.bytes=1073741824)
    for number in 1 2 3; do member_start_limited "$number"; done
    for number in 1 2 3; do member_await "$number" || finish; done
    produce behind 0 <<< first
    member_stop 3
    record=$(random_bytes 49152 | base64 -w 0)
    yes "$record" | head -n "$MIB" > "$TEST_DIR/records"
    for partition in {0..31}; do
        BOOTSTRAP=${BOOTSTRAP%,*} produce behind "$partition" < "$TEST_DIR/records" || fail "partition $partition is filled"
    done
    member_start_limited 3
    member_await 3 || finish
    check 'the node catches up' wait_for $((120 * SCALE)) all_are_in_sync
    check_unkilled catching_up
    check_not 'and its memory never runs out' grep -q 'event=shortage' "$TEST_DIR/3/node.log"
    for number in 1 2 3; do member_stop "$number"; done
}

run_cases unfinished unread huge_answers share_sessions connections tls_connections client_names recompressed catching_up
finish
