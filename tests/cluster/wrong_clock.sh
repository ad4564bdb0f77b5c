#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# One node of three has a wrong clock, while it runs and when it starts. Nothing expires early, its records get the true
# time, and .health names it. The node is the only replica of one topic, so it leads that topic all the time.
limit_seconds=240
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
causes stepping_back 'the clock of one node is wrong'

library=$(find /usr/lib -name libfaketimeMT.so.1 2> /dev/null | head -n 1)
[ -n "$library" ] || skip_all "$TEST_NAME: libfaketime is not installed"

set_clock() {
    echo "$1" > "$TEST_DIR/clock.new" && mv "$TEST_DIR/clock.new" "$TEST_DIR/clock"
}

launch_with_clock() {
    # shellcheck disable=SC2034 # member_launch reads it.
    local member_wrapper=(env "LD_PRELOAD=$library" "FAKETIME_TIMESTAMP_FILE=$TEST_DIR/clock" FAKETIME_CACHE_DURATION=1
        FAKETIME_DONT_FAKE_MONOTONIC=1 FAKETIME_FORCE_MONOTONIC_FIX=0 NO_FAKE_STAT=1)
    member_launch 1 "$cluster_list"
}

health_says() { grep -q "$2" "$(mount_of "$1")/.health"; }
has_expired() { [ "$(wc -l < "$mounted/brief/0")" = 0 ]; }

# The topic `brief` shows that retention has run on node 1 since the clock was set.
check_node() {
    local before stamp
    before=$(date +%s)
    check "$1: its mount takes a line" append_line "$mounted/own/0" line
    stamp=$(kcat -b "$(address_of 1)" -C -t own -o -1 -c 1 -q -f %T)
    check "$1: the line has the true time" test $((stamp / 1000)) -ge $((before - 10)) -a $((stamp / 1000)) -le "$(date +%s)"
    check "$1: a producer is served" kcat -b "$(address_of 1)" -P -t brief <<< record
    check "$1: old records still expire" wait_for 30 has_expired
    lines=$((lines + 1))
    check_equal "$1: young records stay" "100 $lines" "$(wc -l < "$mounted/orders/0") $(wc -l < "$mounted/own/0")"
}

cluster_open 3
cluster_settings=(log.retention.ms=7d log.retention.check.interval.ms=300 offsets.retention.minutes=10080 offsets.retention.check.interval.ms=300
    offsets.topic.num.partitions=3)
set_clock +0
launch_with_clock
member_launch 2 "$cluster_list"
member_launch 3 "$cluster_list"
for number in "${NODES[@]}"; do member_await "$number" || finish; done
mounted=$(mount_of 1) lines=0
make_placed orders 2,1,3
make_placed own 1
make_placed brief 1
echo 500ms > "$mounted/brief/.config/retention.ms"
echo 1 | tee "$mounted"/{own,brief}/.config/min.insync.replicas > /dev/null
seq 100 >> "$mounted/orders/0"
for group in a b c; do mkdir -p "$mounted/.groups/$group/orders" && echo 40 > "$mounted/.groups/$group/orders/0"; done

set_clock +30d
for number in 1 2; do
    check "node $number names the clock" wait_for 30 health_says "$number" '^clock wrong: .*node 1\b.*ahead'
done
check_node 'a month ahead'
mkdir "$mounted/old" && echo line >> "$mounted/old/0"
set_clock -30d
check 'a slow clock is named too' wait_for 30 health_says 2 '^clock wrong: .*node 1\b.*behind'
check_node 'a month behind'
rmdir "$mounted/old"

member_kill 1
set_clock +30d
launch_with_clock
member_await 1 || finish
check_node 'started a month ahead'

member_stop 3
member_kill 1
set_clock -30d
launch_with_clock
member_await 1 || finish
check_node 'started a month behind, with a node down'

for number in 1 2; do member_kill "$number"; done
set_clock +30d
launch_with_clock
member_start 2
member_await 1 || finish
check 'two nodes that start with different clocks say that expiry waits' wait_for 30 health_says 1 '^clock unconfirmed'
member_start 3
check 'the third clock decides' wait_for 30 health_says 1 "^clock wrong: .*node 1\b.*ahead of the cluster's time"
check_node 'all started, and one a month ahead'
health_is_brief() { [ "$(cut -d: -f1 "$(mount_of 2)/.health" | xargs)" = 'clock wrong degraded' ]; }
check '.health has the cause and a count, and no line for each partition' wait_for 30 health_is_brief

set_clock +0
for number in "${NODES[@]}"; do check "node $number is well after the correction" wait_for 60 health_says "$number" '^ok$'; done
check_node corrected
member_stop 2
node_leads() { [ "$(leader_of orders 0)" = 1 ]; }
check 'the node leads what it followed' wait_for 30 node_leads
member_start 2
for number in "${NODES[@]}"; do check_equal "node $number has all records" "$(seq 100)" "$(cat "$(mount_of "$number")/orders/0")"; done
check_equal 'the groups keep their offsets' '40 40 40' "$(cat "$mounted"/.groups/{a,b,c}/orders/0 | xargs)"
check_equal 'the trash keeps its topic' line "$(cat "$mounted"/.trash/old@*/0)"
finish
