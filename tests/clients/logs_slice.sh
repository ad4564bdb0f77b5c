#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# All clients of logs.sh read its hardest logs.
limit_seconds=300
. "$(dirname "$0")/connect.sh"
release=$(awk 'END { print $1 }' "$source_root/tests/releases.txt")
. "$source_root/tests/released.sh"
. "$suite_dir/logs/table.bash"

run_table --slice
finish
