#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A node that lacks authorizer.class.name does not open. The rules go on and off node by node.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
. "$(dirname "$0")/access.bash"

cluster_open 3
cluster_settings=(topicfs.insecure=true "$with_logins") # So these logins need no decision.
for number in 1 2 3; do member_launch $number "$cluster_list" "$rules_on"; done
for number in 1 2 3; do member_await $number || finish; done
populate 1

restart 3 "$rules_on"
check_equal 'a node that keeps the key does not report that it opens' 0 \
    "$(timeout 1 cat "$(mount_of 3)/.cluster/events" | grep -c 'no longer enforces')"

member_kill 3
member_start 3
check_equal 'a node that lost the key denies' closed "$(doors 3)"
for number in 1 2 3; do
    check "node $number names it" health_has $number '^settings differ: node 3 lacks authorizer.class.name.* node 1 has'
done

check 'the status tells a missing key from an empty one' grep -q 'not set on node 3$' "$(mount_of 1)/.cluster/settings"

restart 3 super.users=User:eve
check_equal 'super.users ends a lock-out on one node' 'closed open' "$(doors 1 3)"
restart 3 authorizer.class.name=
check_equal 'so does an empty key' 'closed open' "$(doors 1 3)"
check 'health names the open node' wait_for 20 health_has 1 '^settings differ: .*may do everything on node 3'
restart 2 authorizer.class.name=
check_equal 'the status names each open node at once' 'partly open: every user may do everything on nodes 2,3' \
    "$(cat "$(mount_of 2)/.cluster/access")"
check 'and so does health' wait_for 20 health_has 1 '^settings differ: .*may do everything on nodes 2,3'
restart 2 "$rules_on"
restart 3
check_equal 'without the empty key it denies again' closed "$(doors 3)"

for number in 1 2 3; do member_kill $number; done
member_start 2
check 'a node that lost the key enforces without a majority' grep -qx 'topicfs_access_rules_enforced 1' "$(mount_of 2)/.metrics"
member_start 3
check 'the majority returns' wait_for 30 health_has 2 '^settings differ: node 2 lacks .* node 1 has'
check_equal 'a stopped node with the key keeps the rules on' 'closed closed' "$(doors 2 3)"

fourth="listeners=PLAINTEXT://$(address_of 4),SASL_PLAINTEXT://:9093"
member_join 4 "$cluster_list" "$fourth"
check_equal 'a new node without the key denies' closed "$(doors 4)"

member_start 1
check 'health names the step when the last node has lost the key' wait_for 30 health_has 1 '^settings differ: .*still enforces.*an empty value'
check_equal 'and all nodes stay closed' 'closed closed closed closed' "$(doors 1 2 3 4)"
for number in 1 2 3; do restart $number authorizer.class.name=; done
restart 4 "$fourth" authorizer.class.name=
check_equal 'empty keys open them' 'open open open open' "$(doors 1 2 3 4)"
check 'an event tells of it' grep -q 'node 3 no longer enforces' <(timeout 1 cat "$(mount_of 3)/.cluster/events")
restart 2

restart 1 "$rules_on"
restart 2
check_equal 'the rules come on only where the key is set' 'closed open' "$(doors 1 2)"
check 'health names the difference' wait_for 20 health_has 2 '^settings differ: nodes 1 and 2 differ in authorizer.class.name'
for number in 1 2 3 4; do member_kill $number; done
finish
