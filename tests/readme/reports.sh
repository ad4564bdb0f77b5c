#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# `topicfs --help=reports` explains each warning and each health line of the code, and nothing else.
# shellcheck source=../harness.sh
. "$(dirname "$0")/../harness.sh"

# Prints the differences after the sed script $1 has edited the reference.
differences() {
    "$TOPICFS" --help=reports | sed "$1" | python3 -B "$source_root/tests/readme/reports.py" "$source_root" 2>&1
}

check_empty 'the reference agrees with the code and the manual' differences ''
check_equal 'a missing row, a stale row and a wrong heading are found' \
    "$(printf '%s\n' 'not explained: sync_failed' 'not explained: node down' 'never reported: sync_broke' \
        'never reported: lamp broken' 'no heading in topicfs-cluster: SHELVES')" \
    "$(differences 's/^sync_failed$/sync_broke/; s/^node down$/lamp broken/; s/RACKS/SHELVES/')"
finish
