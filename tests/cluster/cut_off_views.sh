#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# On a node that is cut off, files that others would have to fill end soon, with an errno and a reason; a leader known to be
# dead is not waited for.
limit_seconds=150
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"

# Whether COMMAND ends in less than MS; its output is in $TEST_DIR/said.
within() {
    local limit_ms=$1 begun_us=${EPOCHREALTIME/[.,]/} took_ms said
    shift
    said=$(timeout 60 "$@" 2>&1)
    took_ms=$(((${EPOCHREALTIME/[.,]/} - begun_us) / 1000))
    echo "$said" > "$TEST_DIR/said" # Not timed: emptying a file can wait for a slow disk.
    [ $took_ms -lt "$limit_ms" ] || { echo "# $* took $took_ms ms"; return 1; }
}

cluster_open 3
cluster_start offsets.topic.num.partitions=12
one=$(mount_of 1) three=$(mount_of 3)
mkdir "$one/single"
echo 3 > "$one/single/.config/partitions"
echo 1 > "$one/single/.config/replication.factor"
each_leads_one() { [ "$(awk 'NR > 1 && $2 == $3 { print $2 }' "$three/single/.info" | sort | tr '\n' ' ')" = '1 2 3 ' ]; }
check 'every node leads one partition that only it has' wait_for 20 each_leads_one
for number in 1 2 3 4 5 6; do
    mkdir "$one/.groups/g$number" || fail "group g$number is made"
    for partition in 0 1 2; do echo 0 > "$one/.groups/g$number/single/$partition"; done
done

cut_off 3
is_cut_off() { grep -q '^no majority' "$three/.health"; }
check 'the third node is cut off' wait_for 20 is_cut_off
for command in 'ls -l .groups' 'ls .groups/g1' 'cat .groups/g1/.state' 'cat .groups/g2/.lag' 'cat .groups/g3/single/0'; do
    # shellcheck disable=SC2086
    check "$command ends soon" within 10000 env -C "$three" $command
    check 'says why' grep -q 'Connection timed out' "$TEST_DIR/said"
done
check 'and a line tells more' grep -q 'lookup..groups/g1.ETIMEDOUT.*cut off from the controller' "$three/.errors"
check 'for the list too' grep -q 'readdir..groups.ETIMEDOUT.*cut off from the controller' "$three/.errors"
check '.info says what is known' within 10000 cat "$three/single/.info"
check_equal 'of every partition' 4 "$(wc -l < "$TEST_DIR/said")"
heal 3
check 'once it is back it lists them again' wait_for 30 test -e "$three/.groups/g1/.lag"
# Killed before the others take it back it would seem to come back dead.
check 'and leads its partition' wait_for 30 each_leads_one
is_fenced() { grep -q fenced "$one/.brokers/3/state"; }
# Node 1 may apply that later than node 3, and would take the old fence for the new one.
check 'node 1 knows that too' wait_for 30 eval '! is_fenced'

member_kill 3
check 'the others know that the third is dead' wait_for 30 is_fenced
has_coordinators() { within 1900 cat "$one"/.groups/g?/.state; }
check 'and coordinate its groups' wait_for 20 has_coordinators
check 'nobody waits for it: .info' within 1900 cat "$one/single/.info"
check_equal 'though a partition has no leader' 1 "$(grep -c $'^[0-9]\t-1' "$TEST_DIR/said")"
check '.lag' within 1900 cat "$one/.groups/g1/.lag"
check 'the list' within 1900 ls -l "$one/.groups"
finish
