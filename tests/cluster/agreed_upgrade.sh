#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# During the upgrade from release d7456f18 each restart ends in ok, retention goes on, and a new node's file deletes nothing.
limit_seconds=600 # The release may have to be built.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
. "$(dirname "$0")/access.bash"
. "$(dirname "$0")/agreed.bash"
release=d7456f18 . "$(dirname "$0")/../released.sh"
needs jq

cluster_open 3
TOPICFS=$TOPICFS_OLD cluster_start log.retention.check.interval.ms=200 log.retention.ms=60d
old_topic ledger 1,2,3
roll 1
check_equal 'an upgraded node keeps its retention' 5184000000 "$(cat "$(mount_of 1)/ledger/.config/retention.ms")"
check 'the status works with an older node' status_of 2

member_join 4 "$cluster_list" log.retention.ms=7d
old_topic led 4,2,3
retention_pass 4
check 'a new node among older ones deletes nothing' records_are 2 led 10

roll 2
roll 3
check 'without an agreed value the longest holds' wait_for 20 health_has 4 \
    'log.retention.ms is 5184000000 on nodes 1,2,3 and 604800000 on node 4, so all nodes keep what any of them keeps'
check_equal 'also on the new node' 5184000000 "$(cat "$(mount_of 4)/led/.config/retention.ms")"
TOPICFS=$TOPICFS_OLD roll 3
check 'an older node reads the same metadata' records_are 3 led 10
for number in 1 2 3 4; do member_kill $number; done
finish
