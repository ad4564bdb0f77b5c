#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The tests with real disks catch each bug of planted/*.patch. A patch names its test, and the failure that it must cause.
limit_seconds=600
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/planting.bash"
[ "$(id -u)" -eq 0 ] || skip_all "$TEST_NAME: needs root for disks of its own"

# The failed test keeps its logs, and their reports of damage are not those of this test.
catches() {
    local test logs output
    read -ra test < <(sed -n 's/^Test: //p' "$1")
    logs=$(mktemp -d) && chmod 755 "$logs" || return
    output=$(TOPICFS=$2 TEST_LOGS=$logs "$source_root/${test[0]}" "${test[@]:1}" 2>&1)
    rm -rf --one-file-system "$logs"
    grep -qE "^not ok - $(sed -n 's/^Fails: //p' "$1")" <<< "$output" && return
    tail -n 20 <<< "$output" | sed 's/^/# /'
    return 1
}

for patch in "$source_root"/tests/crash/planted/*.patch; do
    bug=$(basename "$patch" .patch)
    if plant "$patch" broker/daemon/topicfs "$TEST_DIR/$bug/topicfs"; then
        check "$bug is caught" catches "$patch" "$TEST_DIR/$bug/topicfs"
    else
        fail "$bug: the patch applies and builds"
    fi
done
finish
