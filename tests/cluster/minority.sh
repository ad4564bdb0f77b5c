#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Two of three nodes are gone: on the mount of the third a write ends with ETIMEDOUT and its reason after `timeo`, what was
# committed is read there, and all goes on once they are back.
limit_seconds=360
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"

node_options=(-o timeo=4) # Tests timeo: a write without a majority fails after it.
cluster_open 3
cluster_start
one=$(mount_of 1)
wait_for 30 mkdir -p "$one/orders" # On a slow disk timeo can pass with a majority, too.
check 'three replicas in sync' wait_for 20 isr_is_full orders 0 3
check 'a record is committed' wait_for 30 append_line "$one/orders/0" committed
for number in 1 2 3; do check "node $number has it" wait_for 20 grep -qs committed "$(mount_of "$number")/orders/0"; done

for role in leader follower; do
    survivor=$(settled leader_of orders 0)
    [ $role = leader ] || survivor=$((survivor % 3 + 1))
    mount=$(mount_of "$survivor")
    others=()
    for number in 1 2 3; do [ "$number" = "$survivor" ] || others+=("$number"); done
    for number in "${others[@]}"; do member_kill "$number"; done
    begun=$EPOCHSECONDS
    check_error "the $role alone: a write is told" 'Connection timed out' append_line "$mount/orders/0" "alone $role"
    took=$((EPOCHSECONDS - begun))
    check "after timeo, not at once and not for ever ($took s)" test $took -ge 3 -a $took -lt 12
    check 'and why' grep -Eq 'orders/0.ETIMEDOUT.no majority: .* 1 of 3 voters.* Not reached: node [0-9]+ \(.*Start them' "$mount/.errors"
    check_error 'so is who makes a topic' 'timed out' timeout 60 mkdir "$mount/other-$role"
    check 'for the same reason' grep -q "mkdir.other-$role.ETIMEDOUT.no majority: " "$mount/.errors"
    check_equal 'what was committed is read' committed "$(timeout 10 head -n 1 "$mount/orders/0")"
    check_error 'but its end is not known' 'timed out' timeout 30 cat "$mount/orders/0"
    check 'it is listed' timeout 10 test -s "$mount/orders/0"
    check_not 'it does not say that all is well' grep -q '^ok' "$mount/.health"
    for number in "${others[@]}"; do member_start "$number"; done
    check 'with the others back writes go on' wait_for 30 append_line "$mount/orders/0" "again $role"
    check 'and replicas are in sync' wait_for 30 isr_is_full orders 0 3
    lines=$(grep -c "alone $role" "$mount/orders/0")
    check "the line of unknown outcome is there once at most ($lines)" test "$lines" -le 1
done
finish
