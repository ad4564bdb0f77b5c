#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A cluster of release 0.3.0 with 20,000 partitions is upgraded by the manual's steps while producers and a group work.
# That release alone does not get so many replicas of a restarted node back in sync.
# Its nodes also fall behind the metadata log for good if they lack processor time, so this test runs alone.
limit_seconds=900
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
. "$(dirname "$0")/clients.sh"

release=56603a3b . "$(dirname "$0")/../released.sh"
topics=20 each=1000
plain_kind=unordered # Without idempotence a retry may be overtaken when a leader moves.

# Whether node $1 sees three replicas in sync for each of $2 partitions.
wide_in_sync() {
    [ "$(kcat -L -b "$(address_of "$1")" 2> /dev/null |
        awk '$1 == "topic" { wide = $2 ~ /wide/ } wide && /isrs: .,.,./ { count++ } END { print count + 0 }')" -eq "$2" ]
}
# Once a second, as in the manual: each read walks all partitions.
is_well() {
    grep -q ^ok "$(mount_of "$1")/.health" || { sleep 1; return 1; }
}
restart() {
    local began=$SECONDS
    member_stop "$1"
    member_start "$1" || finish
    check "node $1 is well $2" wait_for 90 is_well "$1"
    check 'and has all replicas in sync' wait_for 30 wide_in_sync "$1" $((topics * each))
    echo "# that took $((SECONDS - began)) s"
    clients_work 1000 "with node $1 $2"
}

clients_build
cluster_open 3
TOPICFS=$TOPICFS_OLD cluster_start
for ((topic = 1; topic <= topics; topic++)); do
    mkdir "$(mount_of 1)/wide$topic"
    echo "$each" > "$(mount_of 1)/wide$topic/.config/partitions"
done
wait_for 30 wide_in_sync 1 $((topics * each)) || { fail 'the old release makes the topics'; finish; }
clients_begin
clients_work 1000 'on the old release'

# The controller comes last, so the first node returns to a cluster that is all old.
last=$(settled controller)
for number in $((last % 3 + 1)) $(((last + 1) % 3 + 1)) "$last"; do restart "$number" 'after its upgrade'; done
restart "$(settled controller)" 'after a restart on the new release'
clients_end
for number in "${NODES[@]}"; do member_stop "$number"; done
finish
