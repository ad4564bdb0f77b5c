#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A firewall resets the connections of a live leader: it is not fenced while its lease may run (invariant 16).
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
. "$(dirname "$0")/clients.sh"

LEASE_MS=1600

# reject NODE MATCH...: its firewall answers these packets with a reset.
reject() {
    causes stepping_back 'a link is bad'
    ip netns exec "$cluster_name-$1" nft add rule inet faults in "${@:2}" meta l4proto tcp reject with tcp reset
}

# Prints for how long the controller had not heard of node $1 when it fenced it.
silence_at_fence() {
    sort "$TEST_DIR"/*/node.log | sed -n "s/.*event=node_fenced.* node=$1 .*heard_ms_ago=\([0-9]*\).*/\1/p" | tail -n 1 | grep .
}

cluster_open 3
cluster_start
check 'all nodes vote' wait_for 30 has_voters 1 3
boss=$(settled controller)
leader=$((boss % 3 + 1))
other=$((leader % 3 + 1))
make_placed orders "$leader,$boss,$other"
check 'the controller follows the leader' append_line "$(mount_of "$boss")/orders/0" before

reject "$leader" ip saddr "$cluster_net.$boss"
check 'writes go on' append_line "$(mount_of "$boss")/orders/0" after
check 'the leader is fenced' wait_for 20 silence_at_fence "$leader"
check 'only after its lease has ended' test "$(silence_at_fence "$leader")" -ge $LEASE_MS
heal "$leader"
check 'it comes back' wait_for 30 all_in_sync orders 1 3
finish
