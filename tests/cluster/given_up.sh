#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The majority was not lost, only cut off, and the last node was recovered. When the network heals, the old nodes stop.
# shellcheck source=tests/harness.sh
. "$(dirname "$0")/../harness.sh"
# shellcheck source=tests/cluster/cluster.sh
. "$(dirname "$0")/cluster.sh"

cluster_open 3
cluster_start
one=$(mount_of 1)
mkdir "$one/orders"
check 'three replicas in sync' wait_for 20 isr_is_full orders 0 3
check 'a record is committed' append_line "$one/orders/0" before
member_stop 1
cut_off 1
check 'the old majority takes a write' append_line "$(mount_of 2)/orders/0" old
check 'node 1 is recovered' member_recover 1
member_start 1
check 'and takes a write too' append_line "$one/orders/0" new
heal 1
for number in 2 3; do
    check "node $number stops" wait_for 40 member_ended "$number"
    check 'and says why' grep -q event=node_given_up "$TEST_DIR/$number/node.log"
    check 'its records stay on its disk' grep -rqa old "$TEST_DIR/$number/data/orders-0"
done
check_equal 'the recovered cluster is unchanged' $'before\nnew' "$(cat "$one/orders/0")"
check 'it lacks replicas' grep -q '^replicas missing: orders has 1 of 3' "$one/.health"
check 'the operator stays with one node' append_line "$one/orders/.config/replication.factor" 1
check 'and the cluster is healthy' wait_for 20 grep -q ^ok "$one/.health"
finish
