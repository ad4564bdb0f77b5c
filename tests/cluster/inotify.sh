#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Watchers get their events on a follower and on a node without a replica, also when leaders die and replicas move.
limit_seconds=240
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
. "$(dirname "$0")/../mount/watchers.bash"

topics=(open closed unseen)
has_replicas() { [ "$(awk '$1 == 0 { print $3 }' "$(mount_of 3)/$1/.info")" = "$2" ]; }
move_to() {
    local topic
    for topic in "${topics[@]}"; do placing 3 move "$topic" "0=$1"; done
    for topic in "${topics[@]}"; do check "$topic moves to $1" wait_for 30 has_replicas "$topic" "$1"; done
}

cluster_open 3
cluster_start min.insync.replicas=1
for topic in "${topics[@]}"; do make_placed "$topic" 1,2 2,1; done
watchers_start "$(mount_of 3)" "${topics[@]}"
check_watchers 'on a node without a replica'
member_kill 3
member_start 3
check_watchers 'after its kill -9'
move_to 1,3
check_watchers 'when it has become a follower'
move_to 1,2
check_watchers 'when its replica has left again'
member_kill 1
check_watchers "after the leader's kill -9"
watchers_stop
finish
