#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# In fresh stories of a cluster's life each user gets what it is owed. Arguments choose other stories: see README.md.
limit_seconds=14400
: "${TEST_LOGS:=/var/tmp}" # Not /tmp, where compilers keep rsyslog busy: see README.md.
. "$(dirname "$0")/../harness.sh"
release=$(awk 'END { print $1 }' "$source_root/tests/releases.txt")
. "$source_root/tests/released.sh"
. "$source_root/tests/life/life.bash"

run_stories "$@"
finish
