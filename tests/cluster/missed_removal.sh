#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A node without a vote misses its removal, and the controller that it knows ends. It still learns of the removal and stops.
limit_seconds=120
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"

find_observer() {
    observer=$(awk '$2 == "observer" { print $1 }' "$(mount_of 1)/.cluster/quorum") && [[ $observer == [1-4] ]]
}
is_empty() { [ "$(cat "$files/.brokers/$observer/replicas")" = 0 ]; }
has_left() { [ "$(grep -c '^[0-9]' "$files/.cluster/quorum")" = 3 ]; }

cluster_open 4
cluster_start
wait_for 30 find_observer || { fail 'one of four nodes has no vote'; finish; }
known=$(settled controller)
files=$(mount_of "$known")
echo drain > "$files/.brokers/$observer/.ctl"
check 'it is drained' wait_for 30 is_empty
cut_off "$observer"
echo remove > "$files/.brokers/$observer/.ctl"
check 'and removed while it is cut off' wait_for 30 has_left
check 'a later change shows that the removal is committed' mkdir "$files/later"
member_kill "$known"
cut_off "$known" # Its kernel would still deliver the removal.
heal "$observer"
check 'it learns that from the next controller' wait_for 20 grep -q event=node_removed "$TEST_DIR/$observer/node.log"
finish
