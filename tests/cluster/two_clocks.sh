#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A cluster of two nodes, which has one voter. Both clocks jump together, as when a laptop wakes its virtual machine.
# Then the voter starts alone with a wrong clock.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
causes stepping_back 'one node may see the jump before the other'

library=$(find /usr/lib -name libfaketimeMT.so.1 2> /dev/null | head -n 1)
[ -n "$library" ] || skip_all "$TEST_NAME: libfaketime is not installed"
member_wrapper=(env "LD_PRELOAD=$library" "FAKETIME_TIMESTAMP_FILE=$TEST_DIR/clock" FAKETIME_NO_CACHE=1
    FAKETIME_DONT_FAKE_MONOTONIC=1 FAKETIME_FORCE_MONOTONIC_FIX=0 NO_FAKE_STAT=1)

set_clocks() { echo "$1" > "$TEST_DIR/clock.new" && mv "$TEST_DIR/clock.new" "$TEST_DIR/clock"; }
is_well() { [ "$(cat "$mounted/.health")" = ok ]; }
is_trimmed() { [ "$(wc -l < "$mounted/small/0")" = 0 ]; }

# Sets `error`. Fails on the errors that a client retries: NOT_LEADER_OR_FOLLOWER and NOT_ENOUGH_REPLICAS.
produce_ahead() {
    error=$(PYTHONPATH=$source_root/tests/hostile python3 -B -c 'import kafka, sys
batch = kafka.batch([b"100"], timestamp=kafka.now_ms() + 8 * 3600000)
with kafka.Connection(9092, timeout=60, host=sys.argv[1]) as connection:
    print(kafka.produce(connection, "orders", batch)[0])' "$cluster_net.1")
    [ "$error" != 6 ] && [ "$error" != 19 ]
}

cluster_open 1
cluster_settings=(log.retention.ms=7d log.retention.check.interval.ms=300 min.insync.replicas=1)
set_clocks +0
member_start 1
member_join 2 "$cluster_list"
member_stop 1 # A start compares the clocks at once.
member_start 1
mounted=$(mount_of 1)
make_placed orders 1,2
make_placed small 1
seq 99 >> "$mounted/orders/0"

set_clocks +8h
wait_for 30 produce_ahead
check_equal 'a producer is served right after all clocks have jumped' 0 "$error"
check 'the cluster is well' wait_for 30 is_well

member_stop 2
member_stop 1
set_clocks +30d
member_start 1
echo 0 > "$mounted/small/.config/retention.bytes"
for round in 1 2; do
    echo line >> "$mounted/small/0"
    check "limits by size apply in round $round of retention" wait_for 30 is_trimmed
done
check_equal 'the voter deletes nothing by its own clock' "$(seq 100)" "$(cat "$mounted/orders/0")"
finish
