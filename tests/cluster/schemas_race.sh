#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Three nodes register schemas at once: first beside a node of release 922f401, then upgraded and with kills of the
# leader of _schemas. No id names two schemas, and an acknowledged schema keeps its id. REGISTRATIONS=10000 is the full size.
: "${REGISTRATIONS:=300}"
limit_seconds=$((200 + REGISTRATIONS / 10))
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
older_release=922f401 . "$source_root/tests/older_release.sh"

# Registers $3 schemas through node $1, and notes each acknowledged one. With $4 it notes the id too.
register_through() {
    local point number subject line
    point=$(mount_of "$1")
    for ((number = 1; number <= $3; number++)); do
        subject=$2_$1_$number line=
        wait_for 90 register "$point/.schemas/$subject" "$subject" "${4:-}" || return 1
        echo "$subject $line" >> "$TEST_DIR/$2.acknowledged"
    done
}

register() {
    local id
    { echo "{\"type\":\"fixed\",\"name\":\"$2\",\"size\":1}" > "$1/new"; } 2> /dev/null || return 1
    [ -z "$3" ] || { { read -r _ && read -r _ id _; } < "$1/.versions" && line=$id; } 2> /dev/null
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

level() {
    awk '$1 == "topicfs.version" { print $2 }' "$(mount_of "$1")/.cluster/features"
}

is_upgraded() {
    [ "$(level 1)" -gt "$old_level" ] && [ "$(level 2)" -gt "$old_level" ] && [ "$(level 3)" -gt "$old_level" ]
}

cluster_open 3
member_launch 2 "$cluster_list"
member_launch 3 "$cluster_list"
TOPICFS=$TOPICFS_OLD member_launch 1 "$cluster_list"
for node in 1 2 3; do member_await "$node" || finish; done
if has_older_release; then
    old_level=$(level 1)

    race_start mixed 8
    race_end 'beside release 922f401'
    wait_for 20 has_stored read_committed mixed 24 # A commit is answered before its marker is written.
    check_equal 'each of them has an id of its own' '24 24' \
        "$(stored read_committed mixed | wc -l) $(stored read_committed mixed | cut -d ' ' -f 2 | sort -u | wc -l)"
    check_equal 'release 922f401 shows them all' 24 "$(cat "$(mount_of 1)"/.schemas/*/1 | sort -u | wc -l)"
    check_equal 'the new nodes leave no aborted schema' "$(stored read_committed 'mixed_[23]')" "$(stored read_uncommitted 'mixed_[23]')"

    member_stop 1
    member_start 1
    check 'the metadata level rises' wait_for 30 is_upgraded
fi
race_start new $((REGISTRATIONS / 3)) with-id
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
