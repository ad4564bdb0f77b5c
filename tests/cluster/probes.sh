#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# /livez and /readyz of a node that waits alone, recovers, lags, has lost the others, stops, and starts without a majority.
limit_seconds=150
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
causes stepping_back 'it makes reads hang'

needs curl strace

# The status and the line of probe $2 on node $1.
probe() {
    local answer
    answer=$(in_node "$1" curl -s --max-time 20 -w '%{http_code}' "http://127.0.0.1:9644/$2")
    echo "${answer##*$'\n'} ${answer%$'\n'*}"
}

says() {
    grep -q -e "$3" <<< "$(probe "$1" "$2")"
}

is_ready() {
    says "$1" readyz '^200 ready$'
}

cluster_open 3
cluster_settings=(num.partitions=1 leader.replication.throttled.rate=1 replica.fetch.max.bytes=10000)
member_launch 1 "$cluster_list"
check 'a node that waits alone names the others' wait_for 20 says 1 readyz "^503 not ready: waiting for .*$cluster_net.2"
check_equal 'and is alive' '200 alive' "$(probe 1 livez)"
check_equal 'it has no metrics yet' '503 the node is starting or stopping' "$(probe 1 metrics)"
member_launch 2 "$cluster_list"
member_launch 3 "$cluster_list"
for number in "${NODES[@]}"; do check "node $number becomes ready" wait_for 30 is_ready "$number"; done

one=$(mount_of 1)
mkdir "$one/orders"
check 'all replicas are in sync' wait_for 20 isr_is_full orders 0 3
echo first >> "$one/orders/0"
check 'node 3 has a record to recover' wait_for 20 grep -qs first "$(mount_of 3)/orders/0"
member_kill 3
for _ in 1 2 3 4 5; do seq 20000 >> "$one/orders/0"; done
echo '*' > "$one/orders/.config/leader.replication.throttled.replicas"

# Reads of the segment wait until strace ends.
member_wrapper=(strace -D -f -o /dev/null -P "$TEST_DIR/3/data/orders-0/00000000000000000000.log"
    -e 'trace=/read' -e 'inject=/read:delay_enter=600s')
member_launch 3 "$cluster_list"
member_wrapper=()
check 'a node that recovers tells how far it is' wait_for 20 says 3 readyz '^503 not ready: recovering: [0-9]* of [1-9]'
check_equal 'and is alive' '200 alive' "$(probe 3 livez)"
tracer=$(awk '$1 == "TracerPid:" && $2 > 0 { print $2 }' "/proc/$(pid_of 3)/status")
kill -KILL "$tracer"
check 'it serves clients' wait_for 30 says 3 metrics '^200 '
check 'but its throttled replica lags' wait_for 20 says 3 readyz '^503 not ready: catching up: [0-9]* of [1-9]'
echo 9:1 > "$one/orders/.config/leader.replication.throttled.replicas"
check 'without the throttle it becomes ready' wait_for 30 is_ready 3
check 'and is in sync by then' grep -q 3 <<< "$(awk '$1 == 0 { print $4 }' "$(mount_of 3)/orders/.info")"

member_pause 2
member_pause 3
is_unwell() { grep -qi 'controller\|majority' "$one/.health"; }
check 'the last node notices that it is alone' wait_for 30 is_unwell
check 'and stays ready' is_ready 1
# A node that is alone stops after one session. One curl asks for both probes, so that they fall into that time.
is_stopping() {
    both=$(in_node 1 curl -s --max-time 20 -w '%{http_code} ' http://127.0.0.1:9644/{readyz,livez} | xargs)
    [[ $both == 'not ready: stopping 503 '* ]]
}
kill -TERM "$(pid_of 1)"
check 'while it stops it is not ready' wait_for 10 is_stopping
check_equal 'but alive' 'alive 200' "${both#* 503 }"
for number in "${NODES[@]}"; do member_kill "$number"; done 2> /dev/null

member_launch 1 "$cluster_list"
check 'a start without a majority is not ready' wait_for 30 says 1 readyz '^503 not ready: waiting for a majority.*reads only'
check_equal 'but alive' '200 alive' "$(probe 1 livez)"
member_launch 2 "$cluster_list"
check 'two of three are enough to be ready' wait_for 30 is_ready 1
check 'and the metrics are back after the start in the same process' says 1 metrics '^200 '
finish
