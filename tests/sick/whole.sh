#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# No fault in one file of one node loses, changes, revives or hides anything. Arguments choose cases: see README.md.
limit_seconds=5400
: "${TEST_SEED:=1}"
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/sick/sweep.bash"

run_sweep "$@"
finish
