#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# While no node has a controller, writers of groups and schemas wait longer than readers, and succeed when it is back.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"

declare -A writers=()
# begin NODE COMMAND: in that node's mount. $0 is the test's directory.
begin() {
    env -C "$(mount_of "$1")" bash -c "$2" "$TEST_DIR" &
    writers[$2]=$!
}

has_no_controller() {
    [ "$(cat "$(mount_of "$1")/.cluster/controller")" = -1 ]
}

cluster_open 3
cluster_start offsets.topic.num.partitions=3
one=$(mount_of 1)
make_placed orders 1,2,3
seq 5 >> "$one/orders/0"
echo '"int"' > "$one/.schemas/early/new"
pin_leaders _schemas
far=$(($(leader_of _schemas 0) % 3 + 1)) # The leader reads its own log.
for group in set removed copied reopened; do
    mkdir "$one/.groups/$group"
    echo 0 > "$one/.groups/$group/orders/0" || fail "group $group is made"
done

# These two have found their files before the cut. cat calls fstat(2), and an open(2) for both ways reads the offset.
mkfifo "$TEST_DIR"/{copy,reopen}
# shellcheck disable=SC2016 # The writer's shell expands $0.
{
    begin 1 'exec > .groups/copied/orders/0 && : > "$0/copy.open" && read -r < "$0/copy" && exec cat <<< 2'
    begin 1 'exec < .groups/reopened/orders/0 && : > "$0/reopen.open" && read -r < "$0/reopen" && echo 3 1<> /dev/fd/0'
}
wait_for 20 test -e "$TEST_DIR/copy.open" -a -e "$TEST_DIR/reopen.open" || { fail 'two files are opened'; finish; }

for number in "${NODES[@]}"; do cut_off "$number"; done
for number in "${NODES[@]}"; do check "node $number has no controller" wait_for 20 has_no_controller "$number"; done
echo | tee "$TEST_DIR"/{copy,reopen} > /dev/null
# One for each mount: the kernel sends one look-up of a directory at a time.
begin 1 'echo 1 > .groups/set/orders/0'
begin 2 'mkdir .groups/made'
begin 3 'rmdir .groups/removed'
begin "$far" "echo '\"long\"' > .schemas/late/new"
# That takes 10 s, the longest that any reader waits.
check_error 'a reader of schemas gives up' 'timed out' ls "$(mount_of "$far")/.schemas"
for command in "${!writers[@]}"; do check "still waits: $command" kill -0 "${writers[$command]}"; done

for number in "${NODES[@]}"; do heal "$number"; done
for command in "${!writers[@]}"; do check "succeeds: $command" wait "${writers[$command]}"; done
check_equal 'the offsets are stored' '1 2 3' "$(cat "$one"/.groups/{set,copied,reopened}/orders/0 | xargs)"
check_equal 'and the schema' '"long"' "$(cat "$one/.schemas/late/1")"
finish
