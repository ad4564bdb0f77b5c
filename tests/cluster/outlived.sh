#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A node of a cluster is killed and started again: whoever uses its mount goes on, whoever leads the partitions.
limit_seconds=120
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"

cluster_open 3
cluster_start num.partitions=3 default.replication.factor=1 min.insync.replicas=1
one=$(mount_of 1)
mkdir "$one/far"
check 'three partitions' wait_for 20 test -e "$one/far/2"
is_spread() { [ "$(tail -n +2 "$one/far/.info" | cut -f 3 | sort | xargs)" = '1 2 3' ]; }
check 'one on each node, so balancing moves none' wait_for 20 is_spread
followers=()
for partition in 0 1 2; do
    echo before >> "$one/far/$partition"
    tail -n +1 -f "$one/far/$partition" > "$TEST_DIR/tailed.$partition" &
    followers+=($!)
    cat "$one/far/.follow/$partition" > "$TEST_DIR/followed.$partition" &
    followers+=($!)
done
exec 5>> "$one/far/0" 6>> "$one/far/1" 7>> "$one/far/2"
for file in 5 6 7; do printf begun >&"$file"; done
lines_are() { [ "$(cat "$1")" = "$2" ]; }
has_opened() { readlink "/proc/$1"/fd/* | grep -qF "$2"; }
for partition in 0 1 2; do
    check "partition $partition is followed" wait_for 10 lines_are "$TEST_DIR/tailed.$partition" before
    # cat begins at the end that it finds when it opens the file.
    check 'and open below .follow' wait_for 10 has_opened "${followers[2 * partition + 1]}" "$one/far/.follow/$partition"
done

member_kill 1
member_start 1
for file in 5 6 7; do check "a line that was begun is ended" eval 'echo " and ended" >&"$file"'; done
for partition in 0 1 2; do
    check "partition $partition: tail -f goes on" \
        wait_for 20 lines_are "$TEST_DIR/tailed.$partition" $'before\nbegun and ended'
    check 'a follower, too' wait_for 20 lines_are "$TEST_DIR/followed.$partition" 'begun and ended'
done
exec 5>&- 6>&- 7>&-
kill "${followers[@]}"
finish
