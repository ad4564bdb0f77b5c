#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Pipes, mounts, mirrors and tools do their work under a node's quotas, and name the quota.
limit_seconds=240
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/pipe/quotas.bash"

start_node "${quota_settings[@]}"
cd "$TEST_DIR" || finish
mkdir -p "$MOUNT/.users/ANONYMOUS"
limit() { echo "$2" > "$MOUNT/.users/ANONYMOUS/client-quotas/$1"; }
quota_checks 0.001
stop_node
finish
