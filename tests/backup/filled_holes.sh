#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# All three nodes lose the same records, of a topic, of the schemas and of a group. The backup fills the holes.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/../cluster/cluster.sh"
. "$source_root/tests/crash/holes.bash"
causes damage 'it removes a segment and changes records on every node'

# spoil DIRECTORY WORD
spoil() {
    local file=$1/00000000000000000000.log position
    position=$(grep -abo -m 1 "$2" "$file") && printf X | dd of="$file" bs=1 seek="${position%%:*}" conv=notrunc status=none
}

all_nodes_store() {
    local number
    for number in "${NODES[@]}"; do grep -qs "$2" "$TEST_DIR/$number/data/$1-0"/*.log || return; done
}

check_replicas() {
    check "$1: each replica has the records" wait_for 60 all_nodes_store orders k150
    check "$1: and the schema" wait_for 60 all_nodes_store _schemas type_of_b
    check "$1: and the offset" wait_for 60 all_nodes_store __consumer_offsets readers
}

cluster_open 3
mkdir "$TEST_DIR/bucket"
cluster_start "topicfs.backup.url=$TEST_DIR/bucket" offsets.topic.num.partitions=1
MOUNT=$(mount_of 1)
make_placed orders 1,2,3
make_segmented orders && fill orders 0 400
for name in a b c; do echo "{\"type\":\"fixed\",\"name\":\"type_of_$name\",\"size\":1}" > "$MOUNT/.schemas/$name/new"; done
mkdir -p "$MOUNT/.groups/readers/orders" && echo 40 > "$MOUNT/.groups/readers/orders/0"
check 'all is saved' "$TOPICFS" backup now --bootstrap-server "$BOOTSTRAP"
check_replicas before

for number in "${NODES[@]}"; do member_stop "$number"; done
for number in "${NODES[@]}"; do
    data=$TEST_DIR/$number/data
    check "node $number loses a segment" rm "$(grep -l k150 "$data"/orders-0/*.log)"
    check 'a schema' spoil "$data/_schemas-0" type_of_b
    check 'and an offset' spoil "$data/__consumer_offsets-0" readers
done
for number in "${NODES[@]}"; do member_launch "$number" "$cluster_list"; done
for number in "${NODES[@]}"; do member_await "$number" || finish; done

check_replicas afterwards
for number in "${NODES[@]}"; do check "node $number is well" wait_for 60 grep -qx ok "$(mount_of "$number")/.health"; done
check_equal 'the topic is whole' "$(seq 0 399)" "$(cat "$MOUNT/orders/0")"
check 'the registry is back' grep -q type_of_b "$MOUNT/.schemas/b/1"
check_equal 'so is the group' 40 "$(cat "$MOUNT/.groups/readers/orders/0")"
finish
