#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The storage opens more files than their inodes fit into the limit, and the kernel kills nothing (base/inode_cushion.h).
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/../crash/disk.sh"
. "$(dirname "$0")/limits.bash"

FILES=30000
driver=${TOPICFS%/broker/daemon/topicfs}/tests/config/node/open_files_driver

make_disk 512M
seq -f "$TEST_DIR/data/%g" $FILES | xargs touch
limit_set driver memory 10
# Without the cushion a round is killed most of the time, but not always.
for round in 1 2 3; do
    { sync -f "$TEST_DIR/data" && unmount_disk && mount_disk; } || fail 'a new mount forgets the inodes'
    # The blocks of the inodes are then cached outside the group, so it has no pages to give back.
    head -c 64M "$(findmnt -no SOURCE "$TEST_DIR/data")" > /dev/null
    check "round $round opens all files" in_limit driver "$driver" "$TEST_DIR/data" $FILES
done
finish
