#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A thin volume runs out of space, so a sync fails on a real ext4 that has room. The node restarts without a reboot.
# It must not believe the pages that the kernel has kept and will never write.
. "$(dirname "$0")/../harness.sh"
causes damage 'a sync fails'
causes stepping_back 'a sync fails'
[ "$(id -u)" -eq 0 ] || skip_all "$TEST_NAME: loop devices need root"
needs kcat mkfs.ext4 fstrim
pool=$TEST_DIR/pool data=$TEST_DIR/data

# The pool keeps the blocks of ext4's own structures, and gives up the free ones.
mkdir -p "$pool" "$data"
mount -t tmpfs -o size=130M pool "$pool" || skip_all "$TEST_NAME: no tmpfs can be mounted here"
truncate -s 128M "$pool/image"
mkfs.ext4 -q -b 4096 -E lazy_itable_init=0 "$pool/image"
fallocate -l 128M "$pool/image"
mount -o loop "$pool/image" "$data" || skip_all "$TEST_NAME: no loop device can be mounted here"
check 'the volume is thin' fstrim "$data"

start_node topicfs.journal.bytes=0
mkdir "$MOUNT/orders"
check 'a sound volume takes a write' append_line "$MOUNT/orders/0" before
sync -f "$data"
cat /dev/zero > "$pool/ballast" 2> /dev/null
check_not 'a write fails when the pool is used up' \
    kcat -Pq -b "$BOOTSTRAP" -t orders -p 0 -X retries=0 -X message.timeout.ms=10000 <<< "$(printf '%0100000d' 0)"
check 'the node names its disk' wait_for 20 grep -q 'event=node_sick cause=disk_fails' "$NODE_LOG"
rm "$pool/ballast"

kill_node
start_node topicfs.journal.bytes=0
check 'it takes writes after a restart' append_line "$MOUNT/orders/0" after
stop_node
dd if="$data/orders-0/00000000000000000000.log" iflag=nocache count=0 status=none
start_node topicfs.journal.bytes=0
check_equal 'the disk has the acknowledged records' $'before\nafter' "$(grep -v ^000 "$MOUNT/orders/0")"
check_not 'later recoveries need no comparison' test -e "$data/topicfs.sync-failed"
check_not 'and no damage' grep event=log_damaged "$NODE_LOG"
stop_node
finish
