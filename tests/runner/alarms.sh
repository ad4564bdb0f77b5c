#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A script fails if one of its nodes reports damage or steps back, unless it has declared that cause.
# shellcheck source=../harness.sh
. "$(dirname "$0")/../harness.sh"
mkdir "$TEST_DIR/samples"

# Prints the status of a script that runs the command $3, and whose log $1 has the event $2.
status_with() {
    cat > "$TEST_DIR/samples/one.sh" << SCRIPT
. "$source_root/tests/harness.sh"
${3:-}
mkdir "\$TEST_DIR"/{2,east,data}
echo 'level=error event=$2 lost=nothing' > "\$TEST_DIR/$1"
finish
SCRIPT
    TEST_LOGS=$TEST_DIR/samples bash "$TEST_DIR/samples/one.sh" > /dev/null
    echo $?
}

check_equal 'another event is no alarm' 0 "$(status_with node.log node_started)"
for log in node.log 2/node.log east/1.log data/topicfs.report; do
    check_equal "damage in $log fails the script" 1 "$(status_with $log log_damaged)"
done
check_equal 'so does a node that steps back' 1 "$(status_with node.log node_steps_back)"
check_equal 'declared damage passes' 0 "$(status_with node.log journal_damaged 'causes damage why')"
check_equal 'declared stepping back passes' 0 "$(status_with node.log node_steps_back 'causes stepping_back why')"
check_equal 'one cause does not excuse the other' 1 "$(status_with node.log node_steps_back 'causes damage why')"
check_equal 'a misspelt cause fails' 1 "$(status_with node.log node_started 'causes damages why')"
finish
