#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Three nodes register schemas at once, while the leader of _schemas is killed.
# No id names two schemas, and an acknowledged schema keeps its id. REGISTRATIONS=10000 is the full size.
: "${REGISTRATIONS:=300}"
limit_seconds=$((200 + REGISTRATIONS / 10))
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"

# Registers $3 schemas through node $1, and notes each acknowledged one with its id.
register_through() {
    local point number subject line
    point=$(mount_of "$1")
    for ((number = 1; number <= $3; number++)); do
        subject=$2_$1_$number line=
        wait_for 90 register "$point/.schemas/$subject" "$subject" || return 1
        echo "$subject $line" >> "$TEST_DIR/$2.acknowledged"
    done
}

register() {
    local id
    { echo "{\"type\":\"fixed\",\"name\":\"$2\",\"size\":1}" > "$1/new"; } 2> /dev/null || return 1
    { { read -r _ && read -r _ id _; } < "$1/.versions" && line=$id; } 2> /dev/null
}

race_start() {
    local node
    : > "$TEST_DIR/$1.acknowledged"
    for node in 1 2 3; do register_through "$node" "$@" & workers[node]=$!; done
}

race_end() {
    local node
    for node in 1 2 3; do check "$1: node $node has registered all of its schemas" wait "${workers[node]}"; done
}

# A line "SUBJECT ID" for each record whose subject begins with $2, as a reader with the isolation $1 sees them.
stored() {
    kcat -C -b "$BOOTSTRAP" -t _schemas -e -q -X "isolation.level=$1" |
        sed -n "s/^{\"subject\":\"\($2[^\"]*\)\",\"version\":[0-9]*,\"id\":\([0-9]*\),.*/\1 \2/p" | sort
}

has_stored() {
    [ "$(stored "$1" "$2" | wc -l)" -ge "$3" ]
}

has_acknowledged() {
    [ "$(wc -l < "$TEST_DIR/new.acknowledged")" -ge "$1" ]
}

cluster_open 3
cluster_start
race_start new $((REGISTRATIONS / 3))
kills=$((1 + REGISTRATIONS / 1000))
for ((kill = 1; kill <= kills; kill++)); do
    wait_for 120 has_acknowledged $((REGISTRATIONS * kill / (kills + 1))) || fail 'the registrations go on'
    wait_for 60 isr_is_full _schemas 0 3 || fail 'the replicas of _schemas are in sync'
    victim=$(settled leader_of _schemas 0)
    member_kill "$victim"
    member_start "$victim"
done
race_end 'with kills'
wait_for 20 has_stored read_uncommitted new "$(wc -l < "$TEST_DIR/new.acknowledged")" # The leader may just have moved back.
check_equal 'the topic has exactly the acknowledged ids, also for a reader of uncommitted records' \
    "$(sort "$TEST_DIR/new.acknowledged")" "$(stored read_uncommitted new)"
repeated_ids() {
    stored read_committed '' | cut -d ' ' -f 2 | sort | uniq -d
}
check_empty 'no id names two schemas' repeated_ids
finish
