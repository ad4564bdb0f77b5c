#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The guides to vanished offsets and silent topics work as written. They mostly wait, so they have a script of their own.
limit_seconds=300
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/manual/guides.bash"

needs kcat jq curl prometheus promtool
run_scenes expired monitored
finish
