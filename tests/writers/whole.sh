#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Every writer writes to every file in every state, and its status tells what is stored. README.md has the options.
limit_seconds=3000
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/writers/table.bash"

prepare_dotnet
run_table "$@"
finish
