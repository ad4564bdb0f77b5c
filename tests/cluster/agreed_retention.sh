#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# One node's file deletes nothing. A rolling change ends with the last node, and health and the status name each difference.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
. "$(dirname "$0")/access.bash"
. "$(dirname "$0")/agreed.bash"
needs jq

cluster_open 3
for number in 1 2 3; do
    member_launch $number "$cluster_list" log.retention.check.interval.ms=200 delete.topic.enable=false default.replication.factor=2
done
for number in 1 2 3; do member_await $number || finish; done
cluster_settings=(log.retention.check.interval.ms=200)
old_topic ledger 1,2,3
check 'equal nodes are ok' wait_for 20 health_has 1 '^ok'
check_equal 'and their status names no key' '["open: every client may do everything",[],[]]' \
    "$(status_of 1 --json | jq -c '[.access, .settings_that_differ, .notices]')"

member_join 4 "$cluster_list" log.retention.ms=7d num.partitions=6
old_topic led 4,1,2
retention_pass 4
check 'a new node with a short retention deletes nothing' records_are 1 led 10
check_equal 'it shows the retention that holds' -1 "$(cat "$(mount_of 4)/led/.config/retention.ms")"
check_not 'it keeps a guard that it lacks' rmdir "$(mount_of 4)/led"
check 'health names the key and the nodes' health_has 2 \
    '^settings differ: log.retention.ms is -1 on nodes 1,2,3 and 604800000 on node 4, so no node keeps less than the agreed -1'
check_not 'but no harmless key' health_has 2 num.partitions
check 'the status names that too' grep -q ' num.partitions is 1 on nodes 1,2,3 and 6 on node 4$' <(status_of 2)

roll 1 log.retention.hours=168
roll 2 log.retention.ms=7d
member_stop 3
check 'health names an absent node that holds the change up' wait_for 20 health_has 1 \
    'log.retention.ms .*node 3 is down and holds the change up.*--add-config log.retention.ms=VALUE'
for number in 1 2 4; do member_kill $number; done
member_launch 1 "$cluster_list" log.retention.ms=7d
member_start 2 log.retention.ms=7d
member_await 1
member_start 4 "listeners=PLAINTEXT://$(address_of 4)" log.retention.ms=7d
check 'its leader returns after the crash' wait_for 30 first_replicas_lead ledger
retention_pass 1
check 'the records stay meanwhile' records_are 2 ledger 10

check_equal 'a controller without a key sets no default over the agreed value' 2 \
    "$(mkdir "$(mount_of 2)/made" && cat "$(mount_of 2)/made/.config/replication.factor")"

configure_all() { "$TOPICFS-tools" kafka-configs --bootstrap-server "$(address_of 1)" --alter --entity-type brokers --entity-default "$@"; }
check 'the cluster-wide setting is taken' configure_all --add-config log.retention.ms=604800000
check 'and acts at once' wait_for 20 records_are 2 ledger 0
check_not 'health no longer names that key' health_has 1 log.retention.ms
check 'the setting is removed again' configure_all --delete-config log.retention.ms

old_topic later 1,2,4
member_start 3 log.retention.ms=7d
check 'the change ends with the last node' wait_for 20 records_are 2 later 0
check 'the guard ends too' rmdir "$(mount_of 3)/led"
check 'an event tells of it' grep -q 'all nodes have changed log.retention.ms from -1 to 604800000' "$(mount_of 1)/.cluster/events"

roll 1 log.retention.ms=100d
old_topic raised 1,2,4
retention_pass 2
check 'a follower keeps the records that a leader with a longer retention serves' records_are 2 raised 10
roll 1 log.retention.ms=7d
check 'they go when the nodes agree again' wait_for 20 records_are 2 raised 0
check 'all is well' wait_for 30 health_has 1 '^ok'
check_equal 'and nothing differs' ok "$(cat "$(mount_of 1)/.health" "$(mount_of 1)/.cluster/settings")"
for number in 1 2 3 4; do member_kill $number; done
finish
