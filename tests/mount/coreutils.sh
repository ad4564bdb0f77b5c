#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# cat and tail of GNU, busybox and Rust print what read(2) gives, for every kind of file, with and without a node.
limit_seconds=900 # Rust's may have to be compiled.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/foreign/mounts.bash"
needs busybox kcat python3

sets=()
for name in gnu busybox rust; do
    directory=$("$source_root/tests/coreutils.sh" $name)
    case $? in
    0) sets+=("$directory") ;;
    77) skip "$TEST_NAME: $name needs cargo or micromamba" ;;
    *) fail "the coreutils of $name are installed" ;;
    esac
done

start_node
mount_remote far "$BOOTSTRAP" -o write
for place in "$MOUNT" "$TEST_DIR/far"; do
    check "all programs on ${place##*/}" python3 -B "$source_root/tests/mount/coreutils.py" "$place" "$BOOTSTRAP" "${sets[@]}"
done
unmount_remote far
stop_node
finish
