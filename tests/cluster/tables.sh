#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# TOPIC/.parquet is the same on every node, with or without a replica. A query outlives a leader, and fails while a
# partition is offline.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
# shellcheck source=tests/table/queries.bash
. "$source_root/tests/table/queries.bash"

has_all() { [ "$(cat "$(mount_of "$1")"/orders/.kv/[012] | grep -ac ^k)" -eq 900 ]; }

cluster_open 3
cluster_start min.insync.replicas=1
make_placed orders 1,2 2,3 3,2
make_placed single 1 3
near=$(mount_of 1)
order_schema > "$near/.schemas/orders-value/new"
for partition in 0 1 2; do
    for day in 0 1 2; do orders 1 100 $day; done >> "$near/orders/.decoded/$partition"
done
for partition in 0 1; do seq 10 >> "$near/single/$partition"; done
for node in 1 2 3; do wait_for 20 has_all $node; done

sums=$(table_sums "$(mount_of 3)/orders")
check 'a node makes the files that another one has listed' env -C "$(mount_of 2)/orders/.parquet" sha256sum --quiet -c <<< "$sums"
check_equal 'and lists the same' "$(ls -l "$(mount_of 3)/orders/.parquet")" "$(ls -l "$(mount_of 2)/orders/.parquet")"
check_equal 'partitions elsewhere are rows too' 20 "$(query "$near/single" 'count(*)')"
ls "$near/orders/.parquet" > /dev/null

member_kill 3
query "$near/single" 'count(*)' > "$TEST_DIR/offline" 2>&1 &
asker=$!
check_equal 'a query waits for the next leader' 900,45450 "$(query "$near/orders" 'count(*), sum(id)')"
check_equal 'and the files are the same' "$sums" "$(table_sums "$near/orders")"
check_not 'a query fails while a partition is offline' wait $asker
check 'with a timeout' grep -q 'listing-failed.*timed out' "$TEST_DIR/offline"
check 'and .errors names the partition' grep -q 'readdir.*partition 1: ' "$near/.errors"
member_start 3
check_equal 'it works again with the partition' 20 "$(query "$near/single" 'count(*)')"
finish
