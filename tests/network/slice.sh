#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Four cases of whole.sh, each with another cause, and with short faults.
limit_seconds=400
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/network/sweep.bash"

run_sweep --jobs 2 --seconds 8 link-cut/other link-cut/controller node-large-packets/other+quiet name-server-dead/controller
finish
