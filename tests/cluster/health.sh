#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Every running node's health says when writes are refused: also a node that is no voter and has no replica, and also for
# a reason that only the leader sees.
limit_seconds=180
# shellcheck source=tests/harness.sh
. "$(dirname "$0")/../harness.sh"
# shellcheck source=tests/cluster/cluster.sh
. "$(dirname "$0")/cluster.sh"

# Whether the health of each of the nodes $2... has a line that matches $1.
all_say() {
    local pattern=$1 number
    shift
    for number; do timeout 5 grep -Eq "$pattern" "$(mount_of "$number")/.health" || return 1; done
}

with_role() {
    awk -v role="$1" '$2 == role { print $1 }' "$(mount_of 1)/.cluster/quorum"
}

has_observer() {
    [ -n "$(with_role observer)" ]
}

cluster_open 3
cluster_start topicfs.audit=false # The audit is a topic, and balancing would give the fourth node a replica of it.
make_placed orders 1,2,3 2,3,1 3,1,2
check 'three replicas in sync' wait_for 20 isr_is_full orders 0 3
member_join 4 "$(address_of 1)"
check 'the fourth node is no voter' wait_for 20 has_observer
check 'all is well' wait_for 20 all_say '^ok$' 1 2 3 4

# Heartbeats and Raft go to the controller, so a cut between the other two voters stops replication only.
# A partition with only those two replicas can spare neither.
controller=$(settled controller)
leader=$((controller % 3 + 1))
follower=$((leader % 3 + 1))
make_placed pair "$leader,$follower"
check 'two replicas in sync' wait_for 20 isr_is_full pair 0 2
echo 1 > "$(mount_of "$leader")/pair/.config/min.insync.replicas"
cut_between "$leader" "$follower"
append_line "$(mount_of "$leader")/pair/0" waits &
writer=$!
check 'every node says that a leader cannot commit' wait_for 20 all_say "^writes refused: by partitions that node $leader .* not committed" 1 2 3 4
check 'and names the link' all_say "^bad link: .* node ($leader .* node $follower|$follower .* node $leader) " 1 2 3 4
check 'a write waits for the follower that is cut off from its leader' kill -0 "$writer"
heal "$leader"
check 'it ends when the follower is back' wait "$writer"
check 'and all is well again' wait_for 60 all_say '^ok$' 1 2 3 4

echo 3 > "$(mount_of 4)/orders/.config/min.insync.replicas"
member_kill 1
check 'too few replicas in sync are named' \
    wait_for 20 all_say '^writes refused: by 3 partitions with fewer replicas in sync than min.insync.replicas' 2 3 4
member_start 1
check 'all is well with three' wait_for 30 all_say '^ok$' 1 2 3 4

controller=$(settled controller)
survivor=$((controller % 3 + 1))
member_kill "$controller"
member_kill $((survivor % 3 + 1))
check 'a voter says that the majority is gone' wait_for 20 all_say '^no majority' "$survivor"
check 'the node that is no voter says so too, and names the voters' \
    wait_for 20 all_say "^no (majority|controller): .*node $controller \\(" 4
check 'and so do its metrics' grep -qx 'topicfs_healthy 0' "$(mount_of 4)/.metrics"
check_equal 'it names no controller' -1 "$(cat "$(mount_of 4)/.cluster/controller")"
member_start "$controller"
check 'with a majority it has one again' wait_for 30 all_say '^node down' 4
finish
