#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Three nodes whose node.id is 0, 1 and 2, as in many a server.properties, form a cluster in which 0 is a node as others.
limit_seconds=180
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"

launch_all() {
    local number
    for number in "${NODES[@]}"; do member_launch "$number" "$cluster_list" "node.id=$((number - 1))"; done
    for number in "${NODES[@]}"; do member_await "$number" || finish; done
}

cluster_open 3
launch_all
check_equal 'each has the id that it was given' '0 1 2' \
    "$(kcat -L -b "$(address_of 1)" | sed -n 's/^  broker \([0-9]*\) at .*/\1/p' | sort | paste -sd ' ')"
check 'a topic is made with its replicas on 0, 1 and 2' mkdir "$(mount_of 1)/orders"
check 'all are in sync' wait_for 10 isr_is_full orders 0 3
check 'another node knows the topic' wait_for 10 test -e "$(mount_of 2)/orders/0"
check 'a line is written' append_line "$(mount_of 2)/orders/0" first
check_equal 'and read by a group' first \
    "$(kcat -b "$(address_of 3)" -G readers -X auto.offset.reset=earliest -e -q orders 2> /dev/null)"
check 'whose place each node knows' wait_for 10 grep -q '^1$' "$(mount_of 1)/.groups/readers/orders/0"
member_kill 1
check 'without node 0 writes go on' append_line "$(mount_of 2)/orders/0" second
member_launch 1 "$cluster_list" node.id=0
member_await 1 || finish
check 'and it catches up' wait_for 20 isr_is_full orders 0 3
for number in "${NODES[@]}"; do member_stop "$number"; done
launch_all
check 'after a stop of all it is all there' wait_for 20 grep -q second "$(mount_of 1)/orders/0"
finish
