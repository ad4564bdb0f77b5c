#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Steps of a change of the token that are done too early or wrongly are reported, and can be put right.
limit_seconds=300
# shellcheck source=tests/harness.sh
. "$(dirname "$0")/../harness.sh"
# shellcheck source=tests/cluster/cluster.sh
. "$(dirname "$0")/cluster.sh"

# Restarts node $1 with the token file $2 and, if given, the retiring token $3.
restart_with() {
    local file=$TEST_DIR/$1/token
    member_stop "$1"
    rm -f "$file.retiring"
    cp -p "$TEST_DIR/$2" "$file"
    [ $# -lt 3 ] || cp -p "$TEST_DIR/$3" "$file.retiring"
    member_launch "$1" "$cluster_list" "topicfs.token.file=$file"
}

has() {
    grep -qs "$3" "$(mount_of "$1")/$2"
}

writes_everywhere() {
    local number
    for number in "${NODES[@]}"; do
        has "$number" .health '^ok' && append_line "$(mount_of "$number")/orders/0" "$number" || return 1
    done
}

cluster_open 3
(umask 077 && echo 'the new token of the cluster' > "$TEST_DIR/new" && echo 'made on another machine' > "$TEST_DIR/other")
cluster_start
check 'a topic is made' wait_for 20 mkdir "$(mount_of 1)/orders"

restart_with 1 new token
check 'a node with two tokens works with the others' wait_for 30 writes_everywhere

restart_with 2 other token
check 'a second new token is in .health' wait_for 30 has 3 .health '^token change: nodes 1 and 2 have different tokens'

restart_with 2 new
check 'a node without the old token says who refuses it' \
    wait_for 30 grep -q 'event=node_not_reached.*has another token.*keep the .retiring file' "$TEST_DIR/2/node.log"
check 'and so does the node that lacks the new one' \
    wait_for 30 grep -q 'event=node_refused.*node 2 has another token' "$TEST_DIR/3/node.log"
restart_with 3 new token
check 'all is well once that node has the new token' wait_for 30 writes_everywhere

restart_with 1 token token
check 'a node whose two tokens are the same does not start' wait_for 20 member_ended 1
check 'and says why' grep -q 'put the new token into it' "$TEST_DIR/1/node.log"
finish
