#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Topics and settings are made, changed and deleted through a mount without a node, and each change shows at once.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/mounts.bash"
. "$(dirname "$0")/topics.bash"

start_node
check_topics 'as any Kafka' "$BOOTSTRAP" orders ,compat

mount_remote far "$BOOTSTRAP" -o write
far=$TEST_DIR/far
mkdir "$MOUNT/made-here"
check "a node's topic has the same settings from afar" diff -r -x "internal.*" "$MOUNT/made-here/.config" "$far/made-here/.config"

exec 7>> "$far/made-here/0"
stop_node
mv "$TEST_DIR/data" "$TEST_DIR/former"
start_node 7>&-
mkdir "$MOUNT/made-here"
check_error 'a file of the former cluster at that address is stale' 'Stale file handle' bash -c "echo late >&7"
exec 7>&-
topics_error_says 'and .errors says so' "$far" 'now belongs to cluster'
check 'the new cluster is shown' wait_for 5 append_line "$far/made-here/0" new
check_equal 'and has only its own record' new "$(cat "$MOUNT/made-here/0")"
unmount_remote far
stop_node
finish
