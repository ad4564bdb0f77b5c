#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The guides that need only one machine work as written.
limit_seconds=600
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/manual/guides.bash"

needs kcat jq curl setpriv /usr/sbin/logtail2
run_scenes user housekeeping node audited http two_clusters
finish
