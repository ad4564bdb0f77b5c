#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The upgrade from release d7456f18 neither closes nor opens a cluster.
limit_seconds=600 # The release may have to be built.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
. "$(dirname "$0")/stop_all.bash"
. "$(dirname "$0")/access.bash"
release=d7456f18 . "$(dirname "$0")/../released.sh"

cluster_open 3
TOPICFS=$TOPICFS_OLD cluster_start "$with_logins" "$rules_on"
populate 1
cluster_stop
cluster_start "$with_logins" "$rules_on"
check_equal 'the upgraded cluster stays closed' 'closed closed closed' "$(doors 1 2 3)"
cluster_settings=("$with_logins") # cluster.sh sets topicfs.insecure, so these logins need no decision.
restart 3
check_equal 'also a node that then loses the key' closed "$(doors 3)"
check 'it names a node that has the key' wait_for 20 health_has 3 '^settings differ: node 3 lacks .* node [12] has'
erase_all

TOPICFS=$TOPICFS_OLD cluster_start "$with_logins" "$rules_on"
populate 1
cluster_stop
TOPICFS=$TOPICFS_OLD cluster_start "$with_logins"
check 'without the key the release opens' wait_for 30 doors_are 'open open open' 1 2 3
cluster_stop
cluster_start "$with_logins"
check 'and the upgraded cluster stays open' wait_for 30 doors_are 'open open open' 1 2 3
finish
