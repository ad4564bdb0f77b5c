#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Seven clients with default settings read each shape of a log. logs/README.md has the options for $TABLE.
limit_seconds=900
release=abed9fd9 # The last release whose compaction left runs of empty batches.
. "$(dirname "$0")/connect.sh"
. "$source_root/tests/released.sh"
. "$suite_dir/logs/table.bash"

read -ra options <<< "${TABLE:-}"
run_table "${options[@]}"
finish
