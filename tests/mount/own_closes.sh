#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Each open of a blob, a key or a setting has its own result at its close, whatever else its process has open or starts.
. "$(dirname "$0")/../harness.sh"
# shellcheck source=tests/foreign/mounts.bash
. "$source_root/tests/foreign/mounts.bash"
needs python3

start_node offsets.topic.num.partitions=1
mount_remote remote "$BOOTSTRAP" -o write
for name in overlapping threads children many_closes_and_a_child handed_on same_inode; do
    check "node: $name" python3 "$(dirname "$0")/own_closes.py" "$name" "$MOUNT" "$TEST_DIR/remote" "node-$name"
    check "remote: $name" python3 "$(dirname "$0")/own_closes.py" "$name" "$TEST_DIR/remote" "$MOUNT" "remote-$name"
done
unmount_remote remote
stop_node
finish
