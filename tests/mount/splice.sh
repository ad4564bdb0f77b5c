#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# splice, sendfile and copy_file_range give what read gives, or fail and take no record: on streams, queues and small files.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/foreign/mounts.bash"
release=$(awk 'END { print $1 }' "$source_root/tests/releases.txt") . "$source_root/tests/released.sh"

copies() { /usr/bin/python3 -B "$source_root/tests/mount/splice.py" "$@"; }

TOPICFS=$TOPICFS_OLD start_node
mkdir "$MOUNT"/{kept,.groups/kept}
seq 100 >> "$MOUNT/kept/0"
exec 3< "$MOUNT/kept/.follow/0@start" 4< "$MOUNT/kept/.follow/all@start" 5< "$MOUNT/.groups/kept/kept/take"
kill -USR2 "$NODE_PID"
check 'the last release hands its mount over' wait "$NODE_PID"
start_node 3<&- 4<&- 5<&-
check 'streams that it had opened' copies inherited 1 3 4 5
exec 5<&-
kill_node
start_node 3<&- 4<&-
check 'and again after kill -9' copies inherited 4 3 4
exec 3<&- 4<&-

mount_remote far "$BOOTSTRAP" -o write
mount_remote any "$BOOTSTRAP" -o write,compat
check "a node's mount, and mounts without a node" copies mounts "$MOUNT" "$TEST_DIR"/{far,any}
check_not 'a refused call is no error of the user' grep -E 'follow|take' "$MOUNT/.errors"
unmount_remote far
unmount_remote any
stop_node
finish
