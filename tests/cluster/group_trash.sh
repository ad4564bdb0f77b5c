#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Deleted offsets follow their partition from coordinator to coordinator.
limit_seconds=200
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"

cluster_open 3
cluster_start offsets.topic.num.partitions=6
one=$(mount_of 1) two=$(mount_of 2) three=$(mount_of 3)
is_replicated() { [ "$(cut -f4 "$1/__consumer_offsets/.info" | grep -c ',.*,')" = 6 ]; }
mkdir "$one/orders" "$one"/.groups/{kept,g1,g2,g3,g4,g5,g6}
seq 9 >> "$one/orders/0"
echo 9 > "$one/.groups/kept/orders/0"
for i in {1..6}; do echo "$i" > "$one/.groups/g$i/orders/0"; done
check 'the groups have three replicas' wait_for 30 is_replicated "$one"
check 'groups of all coordinators are deleted' rmdir "$one"/.groups/g?
check_equal 'every node lists them' 6 "$(find "$two/.trash/.groups" -maxdepth 1 -name '*@*' | wc -l)"

member_stop 3
member_start 3
check 'node 3 is back' wait_for 30 is_replicated "$one"
member_stop 2
member_start 2
check 'and node 2' wait_for 30 is_replicated "$one"
check_equal 'node 3 lists no deleted group' kept "$(ls "$three/.groups")"
check_empty 'the trash can be listed meanwhile' find "$one/.trash/.groups" -mindepth 1 -maxdepth 1 ! -name 'g?@*'
member_kill 3
check_equal 'the next coordinators have all' 6 "$(find "$one/.trash/.groups" -maxdepth 1 -name '*@*' | wc -l)"
for i in {1..6}; do check "g$i comes back under another name" mv "$two/.trash/.groups/g$i"@* "$two/.groups/back$i"; done
check_equal 'with the offsets' '1 2 3 4 5 6 9' "$(cat "$one"/.groups/{back{1..6},kept}/orders/0 | xargs)"
check_empty 'and leave the trash' ls "$one/.trash/.groups"
member_stop 1
member_stop 2
finish
