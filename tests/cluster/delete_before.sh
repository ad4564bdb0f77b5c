#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The order delete-before in TOPIC/.ctl reaches the leaders on all nodes, and a malformed order deletes nothing.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"

cluster_open 3
cluster_start
one=$(mount_of 1)
make_placed orders 1,2,3 2,3,1 3,1,2
for partition in 0 1 2; do seq 5 >> "$one/orders/$partition"; done
order() { echo "$*" > "$one/orders/.ctl"; }
is_refused() { ! order "$1" && tail -n 1 "$one/.errors" | grep -F "$2"; }
holds() { [ "$(cat "$one"/orders/{0,1,2} | tr -d '\n')" = "$1" ]; }

for wrong in purge delete-before 'delete-before 5' 'delete-before 0:-1' 'delete-before 0:5 1:x' 'delete-before 0:99999999999999999999'; do
    check "$wrong is refused" is_refused "$wrong" 'write delete-before PARTITION:OFFSET'
done
check 'so is a missing partition' is_refused 'delete-before 0:5 3:1' 'no partition 3'
check 'and an offset beyond the end' is_refused 'delete-before 1:6' 'beyond its end'
check 'nothing is deleted' wait_for 20 holds 123451234512345
check 'an order names several leaders' order delete-before 0:3 1:5 2:4
check 'the later records stay' wait_for 20 holds 455
echo 6 >> "$one/orders/1"
check 'the order can be repeated' order delete-before 0:3 1:5 2:4
check 'a failure says what is done' is_refused 'delete-before 0:4 2:9' 'named before it are done'
check 'and the new record stays' wait_for 20 holds 565

exec 7> "$one/orders/.ctl"
rmdir "$one/orders"
mkdir "$one/orders"
echo new >> "$one/orders/0"
check_not 'the open file of a deleted topic takes no order' bash -c 'echo delete-before 0:1 >&7'
exec 7>&-
check 'the new topic keeps its record' wait_for 20 grep -qx new "$one/orders/0"
check_not 'the trash has no such file' test -e "$one/.trash/$(ls "$one/.trash")/.ctl"
finish
