#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The guide to a crash leads from the warning to source lines.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/manual/guides.bash"

needs addr2line readelf
run_scenes crashed damaged
finish
