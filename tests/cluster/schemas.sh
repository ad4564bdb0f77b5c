#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Schemas are registered through all nodes at once, and after one was killed: no number and no id is given twice.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"

# Registers ten schemas through node $1. One that was not acknowledged may be there, and is registered again.
register_through() {
    local number
    for number in {1..10}; do
        wait_for 30 eval "echo '{\"type\":\"enum\",\"name\":\"from_$1_$number\",\"symbols\":[]}' > '$(mount_of "$1")/.schemas/all/new' 2> /dev/null" ||
            fail "schema $number through node $1"
    done
}

names_at() {
    cat "$(mount_of "$1")"/.schemas/all/[0-9]* | grep -o 'from_[0-9_]*' | sort
}

cluster_open 3
cluster_start
one=$(mount_of 1)
echo NONE > "$one/.schemas/all/compatibility"
for node in 1 2 3; do register_through "$node" & workers[node]=$!; done
wait "${workers[@]}"
expected=$(for node in 1 2 3; do for number in {1..10}; do echo "from_${node}_$number"; done; done | sort)
check_equal 'each schema is there, once' "$expected" "$(names_at 1)"
check_equal 'the versions have no gap' "$(seq 30)" "$(find "$one/.schemas/all" -name '[0-9]*' -printf '%f\n' | sort -n)"
check_equal 'each has an id of its own' 30 "$(kcat -C -b "$BOOTSTRAP" -t _schemas -e -q | grep -o '"id":[0-9]*' | sort -u | wc -l)"
check_equal 'every node shows the same' "$(names_at 2)" "$(names_at 3)"

victim=$(settled leader_of _schemas 0)
other=$((victim % 3 + 1))
member_kill "$victim"
check 'a schema is registered after the leader was killed' \
    wait_for 30 eval "echo '\"string\"' > '$(mount_of "$other")/.schemas/all/new' 2> /dev/null"
check_equal 'as the next version' '"string"' "$(cat "$(mount_of "$other")/.schemas/all/31")"
finish
