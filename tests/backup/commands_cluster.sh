#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Every node of three takes topicfs backup, and a command outlasts the death of the controller.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/../cluster/cluster.sh"

# NODE COMMAND [OPTION...]
at() {
    "$TOPICFS" backup "${@:2}" --bootstrap-server "$(address_of "$1")"
}

mkdir "$TEST_DIR/bucket"
cluster_open 3
cluster_start "topicfs.backup.url=$TEST_DIR/bucket" topicfs.backup.interval.ms=3600000
mkdir "$(mount_of 1)/orders"
for number in 1 2 3; do
    echo "$number" >> "$(mount_of 1)/orders/0"
    name=$(at "$number" now)
    check "node $number saves the newest record" grep -Eq "^  orders +[0-9]+ +$number\$" \
        <("$TOPICFS" backup list "$TEST_DIR/bucket" --checkpoint "$name")
done
dead=$(settled controller)
other=$((dead % 3 + 1))
member_kill "$dead"
check 'a save waits for the next controller' at "$other" now
check 'a restore goes to the next node of the list' "$TOPICFS" backup restore --topic orders --as copy \
    --bootstrap-server "$(address_of "$dead"),$(address_of "$other")"
check_equal 'and has the records' '1 2 3' "$(xargs < "$(mount_of "$other")/copy/0")"
finish
