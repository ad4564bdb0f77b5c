#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A part of the cases of whole.sh, which TEST_SEED chooses.
limit_seconds=600
: "${TEST_SEED:=1}"
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/sick/sweep.bash"

run_sweep --slice --jobs 3
finish
