#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Node 3 misses a tombstone and an abort marker for longer than delete.retention.ms. Afterwards it shows the same keys as the others.
limit_seconds=300
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
. "$(dirname "$0")/absence.bash"

cleanings() { grep -c "event=compacted .*$topic" "$TEST_DIR/1/node.log"; }
has_cleaned() { [ "$(cleanings)" -ge "$1" ]; }
held() { in_node 1 curl -sS --max-time 20 http://127.0.0.1:9644/metrics | grep -c "^topicfs_partition_tombstones_held{topic=\"$topic\""; }
is_held() { [ "$(held)" = 1 ]; }
new_copies() { grep -c "event=behind_compaction .*$topic" "$TEST_DIR/3/node.log"; }

absence_begin
node_3_leaves accounts
cp -a "$TEST_DIR/3/data" "$TEST_DIR/old_disk"
check 'the deleted value goes while node 3 is away' wait_for 60 compacts_until others_lack leaving
check 'compaction goes on' wait_for 60 compacts_until has_cleaned $(($(cleanings) + 3))
exec 5>&-
for number in 1 2; do check "node $number keeps the tombstone" wait_for 10 stores $number robert; done
check 'a metric says so' wait_for 10 is_held
check 'and the log names node 3' grep -q 'event=tombstones_held .*replica=3' "$TEST_DIR/1/node.log"
member_start 3
agrees 'a long absence'
check_equal 'it has kept its log' 0 "$(new_copies)"
check 'the tombstone then goes without a further write' wait_for 30 others_lack robert
check_equal 'and so does the metric' 0 "$(held)"

member_kill 3
rm -r "$TEST_DIR/3/data"
mv "$TEST_DIR/old_disk" "$TEST_DIR/3/data"
member_start 3
agrees 'an old disk'
check_equal 'it was copied anew' 1 "$(new_copies)"
finish
