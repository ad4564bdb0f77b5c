#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Release 0.6.0 drops a tombstone and an abort marker while node 3 is away. After the upgrade that node has the same keys.
limit_seconds=600 # The release may have to be built.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
. "$(dirname "$0")/stop_all.bash"
. "$(dirname "$0")/absence.bash"
release=d7456f18 . "$source_root/tests/released.sh"

TOPICFS=$TOPICFS_OLD absence_begin
node_3_leaves accounts
check 'the older release drops the tombstone' wait_for 60 compacts_until others_lack robert
exec 5>&-
cluster_stop
for number in 1 2; do member_launch $number "$cluster_list"; done
for number in 1 2; do member_await $number; done
member_start 3
agrees 'an upgrade during the absence'
finish
