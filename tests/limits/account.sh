#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The account follows the cgroup's limit and the kernel's total, and each interface shows it.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/limits.bash"
needs jq

shows_its_limit() {
    start_limited
    check_equal 'the account has the limit of the cgroup' "$MIB" "$(held_mib limit)"
    check 'an idle node uses little' test "$(held_mib used)" -lt 16
    check 'the metrics have the limit' grep -x "topicfs_memory_limit_bytes $((MIB << 20))" "$MOUNT/.metrics"
    check 'and the kinds' grep '^topicfs_memory_used_bytes{kind="other"} [1-9]' "$MOUNT/.metrics"
    check 'topicfs status has them' grep -E '^memory +[0-9.]+ MiB of .*: other [0-9.]+ MiB' <("$TOPICFS" status -b "$BOOTSTRAP")
    check_equal 'and its kinds add up' "$((MIB << 20)) true" \
        "$("$TOPICFS" status --json -b "$BOOTSTRAP" | jq -r '.memory | "\(.limit_bytes) \(.used_bytes == (.kinds | add))"')"
}

# The kernel kills for the sum of the group.
counts_its_neighbours() {
    start_limited
    mkdir "$MOUNT/orders" "$TEST_DIR/memory" && mount -t tmpfs memory "$TEST_DIR/memory"
    in_limit node head -c $((MIB * 15 / 16 - 12))M /dev/zero > "$TEST_DIR/memory/file"
    check 'health names what no kind counts' wait_for 5 grep '^memory almost full: .* most of all for other ' "$MOUNT/.health"
    check 'the node goes on' append_line "$MOUNT/orders/0" record
    umount "$TEST_DIR/memory"
    check_recovers 'after the neighbour'
    check_unkilled 'beside a neighbour'
}

run_cases shows_its_limit counts_its_neighbours
finish
