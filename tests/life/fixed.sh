#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# In the kept stories, most of which have once found a fault, each user gets what it is owed.
limit_seconds=600
: "${TEST_LOGS:=/var/tmp}" # Not /tmp, where compilers keep rsyslog busy: see README.md.
. "$(dirname "$0")/../harness.sh"
release=$(awk 'END { print $1 }' "$source_root/tests/releases.txt")
. "$source_root/tests/released.sh"
. "$source_root/tests/life/life.bash"

grep -qE 'client=(java|franz-go|sarama)' "$source_root"/tests/life/stories/*.story || compiled_clients=no
run_stories --jobs 4 "$source_root"/tests/life/stories/*.story
finish
