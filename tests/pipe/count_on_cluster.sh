#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Counts of a log are exact on three nodes, although each node and some workers are killed. See count_logs.bash.
limit_seconds=600
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/cluster/cluster.sh"
. "$source_root/tests/pipe/count_logs.bash"

leads_nothing() {
    kcat -L -b "$(address_of "$(living)")" > "$TEST_DIR/leaders" 2> /dev/null && ! grep -q "leader $1," "$TEST_DIR/leaders"
}

crash_broker() {
    local node=$(($1 + 1))
    member_kill $node
    check "the others take over from node $node" wait_for 30 leads_nothing $node
    member_start $node
}

cluster_open 3
trap 'workers_kill; cluster_clean_up; clean_up' EXIT
cluster_start
count_logs 3
finish
