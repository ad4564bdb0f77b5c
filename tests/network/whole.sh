#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# No half-broken network loses a record, shortens a read or stops the writes. Arguments choose cases: see README.md.
limit_seconds=3600
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/network/sweep.bash"

run_sweep "$@"
finish
