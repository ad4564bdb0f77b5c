#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A part of the cells of whole.sh, which TEST_SEED chooses. Each state has every file and every writer but the real .NET.
limit_seconds=300
: "${TEST_SEED:=1}"
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/writers/table.bash"

run_table --slice "$@"
finish
