#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Each node in turn steps back and returns without a restart: after failed syncs, after failed writes, and without inodes.
# shellcheck disable=SC2317 # check and wait_for call the functions.
limit_seconds=240
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/sickness.bash"

causes damage 'a failed sync may lose bytes'
sick_cluster_start sick/failing_disk.c
check 'a sound cluster takes writes' write_round

# A thin volume whose pool is used up fails syncs with ENOSPC, while its file system has room.
sick=$(settled controller)
echo 'sync 28 *' > "$TEST_DIR/$sick/rules"
check "writes survive failed syncs on the controller" write_round
check_steps_back "$sick" disk_fails 'disk fails' 'No space left'
check 'a topic can be made meanwhile' mkdir "$(mount_of "$(living)")/meanwhile"
rm "$TEST_DIR/$sick/rules"
check_returns "$sick"
check 'its metadata log has caught up' test -d "$(mount_of "$sick")/meanwhile"

# This controller cannot store its successor's term, so its metadata stays stale.
first=$sick sick=$(settled controller)
[ "$sick" != "$first" ] || sick=$((first % 3 + 1))
third=$((6 - first - sick))
make_placed moved "$first"
groups=$(mount_of "$sick")/.groups
# Enough groups that this node coordinates one.
mkdir -p "$groups"/g{1..12}/orders
commit_all() {
    local group
    for group in "$groups"/g{1..12}; do echo "$1" > "$group/orders/0" || return; done
}
check 'groups commit' commit_all 1
echo 'write 5 *' > "$TEST_DIR/$sick/rules"
check 'a topic can be made beside failed writes' mkdir "$(mount_of "$first")/trigger"
check_steps_back "$sick" disk_fails 'disk fails' 'Input/output error'
rounds=$((rounds + 1))
for partition in 0 1 2; do
    check 'its own mount reaches the new leader' append_line "$(mount_of "$sick")/orders/$partition" $rounds
done
check 'and the new coordinators' commit_all 2
has_moved() { [ "$(leader_of moved 0)" = "$third" ]; }
placing "$first" move moved "0=$third"
check 'a partition moves meanwhile' wait_for 20 has_moved
check 'its own mount finds that leader too' append_line "$(mount_of "$sick")/moved/0" found
check_equal 'which has the record once' found "$(consume moved 0)"
rmdir "$(mount_of "$first")/moved"
said=$(timeout 3 cat "$(mount_of "$sick")/orders/0") || said=failed
[ "$said" = failed ] || check_equal 'and a read that succeeds there has all records' "$(seq $rounds)" "$said"
BOOTSTRAP=$(address_of "$sick") check_records
rm "$TEST_DIR/$sick/rules"
check_returns "$sick"

sick=$third
mkdir "$TEST_DIR/$sick/data/lost+found"
touch "$TEST_DIR/$sick/data/lost+found/"{1..1000} 2> /dev/null
check_steps_back "$sick" no_inodes 'disk full' 'no free inodes'
rm -r "$TEST_DIR/$sick/data/lost+found"
check_returns "$sick"

check_records
check 'the replicas agree' "$source_root/tests/cluster/check_replicas.py" orders 3 "$TEST_DIR"/[123]/data
for number in "${NODES[@]}"; do
    check_equal "node $number has returned once" 1 "$(grep -c event=node_returns "$TEST_DIR/$number/node.log")"
done

rm -r "${TEST_DIR:?}/$sick/data/"*
check_steps_back "$sick" directory_gone 'directory gone' deleted
check_records
finish
