#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A producer for each request stays within the budget, also after a restart, and no retry is stored twice,
# whatever the timestamps say.
. "$(dirname "$0")/../harness.sh"
needs python3

send() { python3 -B "$source_root/tests/hostile/many_producers.py" "$BOOTSTRAP" "$@"; }
start_for() { start_node topicfs.durability=replicated "topicfs.producers.bytes.max=$(($1 * 448))"; }
remembered() { awk '/^too many producers: flood.0 has/ { print $6 }' "$MOUNT/.health"; }

start_for 1000
mkdir "$MOUNT/flood" "$MOUNT/other"
check_equal 'producers are admitted up to the budget' 1000 "$(send flood 1 1200 0)"
for end in kill_node stop_node; do
    $end
    start_for 1000
    check_equal "after $end the same producers are served" 1000 "$(send flood 1 1200 0)"
    check_equal 'their retries are not stored' 1000 "$(wc -l < "$MOUNT/flood/0")"
    check_equal '.health names the partition' 1000 "$(remembered)"
done
check_equal 'known producers go on' 1000 "$(send flood 1 1000 1)"
check_equal 'another topic takes new producers' 50 "$(send other 2001 2050 0)"
check 'the mount writes' append_line "$MOUNT/flood/0" line

kill_node
start_for 200
check_equal 'a smaller budget keeps the newest producers' 200 "$(send flood 801 1000 1)"
check_equal 'with their batches' 2001 "$(wc -l < "$MOUNT/flood/0")"
check 'and forgets the others' test "$(remembered)" -lt 400
stop_node
finish
