#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The account follows the cgroup's limit and the kernel's total, and health says when that is used up.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/limits.bash"

shows_its_limit() {
    start_limited
    check_equal 'the account has the limit of the cgroup' "$MIB" "$(held_mib limit)"
    check 'an idle node uses little' test "$(held_mib used)" -lt 16
    check_starts_again 'an idle node'
}

run_cases shows_its_limit
finish
