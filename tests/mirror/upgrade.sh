#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A mirror that a release has started goes on copying after its three nodes are upgraded, and then switches.
# From 0.7.0 they are upgraded one by one, and before that all at once.
# Usage: upgrade.sh RELEASE
limit_seconds=240
. "$(dirname "$0")/../clients/connect.sh"
# shellcheck source=tests/mirror/mirror.bash
. "$(dirname "$0")/mirror.bash"
release=${1:-} . "$source_root/tests/released.sh"
. "$source_root/tests/stored_data.bash"

mount=yes site_start old num.partitions=3 offsets.topic.num.partitions=1
old=$TEST_DIR/old/mount
mkdir "$old"/{orders,busy,.groups/billing}
has_fixed_ids=yes
TOPICFS=$TOPICFS_OLD connect_cluster "topicfs.mirror.dir=$MIRRORS" offsets.topic.num.partitions=3

is_copied() { has_same_records "${site_address[old]}" "$BOOTSTRAP" "$1"; }
has_offset() { [ "$("$TOPICFS" files -b "$BOOTSTRAP" cat .groups/billing/orders/0 2> /dev/null)" = "$1" ]; }

# follows COUNT: changes the source after so many steps of the upgrade.
follows() {
    echo "order $1" | tee -a "$old"/orders/{0,1,2} > /dev/null
    mkdir "$old/added$1"
    echo first >> "$old/added$1/0"
    echo $(($1 + 1)) > "$old/.groups/billing/orders/0"
    check "after $1 steps of the upgrade, records arrive" wait_for 30 is_copied orders
    check 'and a new topic' wait_for 30 is_copied "added$1"
    check "and the group's offset" wait_for 30 has_offset $(($1 + 1))
}

check 'the release starts the mirror' "$TOPICFS_OLD" mirror start old -b "$BOOTSTRAP"
follows 0

# The read is the writer's pace: it ends when the pipe is closed.
exec 6> >(while read -r -t 0.1 || [ $? -gt 128 ]; do echo "$EPOCHREALTIME" >> "$old/busy/$((RANDOM % 3))"; done)
writer=$!
steps=(1 2 3) taken=0
release_rolls || steps=('1 2 3')
for nodes in "${steps[@]}"; do
    for node in $nodes; do kill "$(< "$TEST_DIR/cluster/$node.pid")"; done
    for node in $nodes; do wait "$(< "$TEST_DIR/cluster/$node.pid")" || fail "node $node stops in good order"; done
    for node in $nodes; do start_cluster_node "$node" 6>&-; done
    check "node $node is back" wait_for 60 cluster_is_in_sync
    follows $((++taken))
done
exec 6>&-
wait $writer

check 'the mirror switches without a doubt' mirror switch old
check 'records were written during the upgrade' test -n "$(records "$BOOTSTRAP" busy)"
check 'and each has its offset' is_copied busy
check 'the group keeps its offset' has_offset $((taken + 1))
check 'the topics take records' produce orders 0 <<< here
disconnect_cluster
