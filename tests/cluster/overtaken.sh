#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# tests/mount/overtaken.sh on a follower, on a node without a replica, and on one whose replica comes and goes.
limit_seconds=360
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
needs python3

cluster_open 3
cluster_start default.replication.factor=2 min.insync.replicas=1 topicfs.trash.retention.ms=0 \
    log.retention.check.interval.ms=20 log.cleaner.backoff.ms=20
for view in . .kv; do
    for how in retention compaction; do
        for seed in $(seq "${SEEDS:-1}"); do
            for role in follower elsewhere; do
                topic=$role-$how$view$seed
                make_placed "$topic" 1,2
                if [ $role = follower ]; then number=2; else number=3; fi
                check "$role: $view/0 under $how, seed $seed" \
                    python3 "$source_root/tests/mount/overtaken.py" "$(mount_of "$number")/$topic" $view $how "$seed"
                rmdir "$(mount_of 1)/$topic"
            done
        done
    done
done

# Takes the replica of topic $1 from node 1, or gives it one.
move_replica() {
    local drained=2
    replicas() { awk 'END { print $3 }' "$1/.info"; }
    has_left() { [[ $(replicas "$1") != *$drained* ]]; }
    [[ $(replicas "$1") != *1* ]] || drained=1
    echo drain > "$1/../.brokers/$drained/.ctl" && wait_for 30 has_left "$1" && echo undrain > "$1/../.brokers/$drained/.ctl"
}
export -f move_replica wait_for
two_nodes() { printf '%s\n' "${NODES[@]}" | shuffled | head -n 2 | paste -sd ,; }
for view in . .kv; do
    for how in retention compaction; do
        for seed in $(seq "${SEEDS:-1}"); do
            topic=$(mount_of 1)/moved-$how$view$seed
            make_placed "${topic##*/}" "$(two_nodes)"
            check "moved: $view/0 under $how, seed $seed" \
                python3 "$source_root/tests/mount/overtaken.py" "$topic" $view $how "$seed" "move_replica '$topic'"
            rmdir "$topic"
        done
    done
done

# Nobody has the file open, or looks at it, while records are removed and its replica leaves.
topic=$(mount_of 1)/unseen
make_placed unseen 2,3
echo 1 > "$topic/.config/segment.ms"
cat "$topic/.kv/0"
move_replica "$topic"
seq 1000 >> "$topic/0"
number=$(stat -c %i "$topic/.kv/0")
cat "$topic/.kv/0" > /dev/null
echo 1B > "$topic/.config/retention.bytes"
is_trimmed() { echo last >> "$topic/0" && [ "$(head -n 1 "$(mount_of "$(leader_of unseen 0)")/unseen/0")" = last ]; }
check 'records are removed' wait_for 30 is_trimmed
echo default > "$topic/.config/retention.bytes"
move_replica "$topic"
size_is_right() { [ "$(stat -c %s "$topic/.kv/0")" = "$(cat "$topic/.kv/0" | wc -c)" ]; }
check 'without the replica its size is what can be read' wait_for 5 size_is_right
check 'and its number is new' test "$(stat -c %i "$topic/.kv/0")" != "$number"
rmdir "$topic"

# The next leader has not compacted yet: its text begins before that of the first.
first=1 next=2
make_placed behind "$first,$next"
there=$(mount_of 3)/behind
restart() { member_stop "$1" && member_start "$@" && wait_for 30 isr_is_full behind 0 2; }
restart "$next" log.cleaner.backoff.ms=3600000
own=$(mount_of "$first")/behind
echo compact > "$own/.config/cleanup.policy"
echo 1 > "$own/.config/segment.ms"
seq -f $'key\t%g' 1000 >> "$own/.kv/0"
is_compacted() { printf 'key\tlast\n' >> "$own/.kv/0" && [ "$(head -n 1 "$own/0")" != 1 ]; }
check 'one replica is compacted' wait_for 30 is_compacted
restart "$first"
restart "$next" log.cleaner.backoff.ms=3600000
member_stop 3 && member_start 3
is_like() { cmp -s "$there/0" "$(mount_of "$1")/behind/0"; }
check 'a node without a replica reads that one' wait_for 20 is_like "$first"
member_stop "$first"
check 'and then the whole of the other' wait_for 20 is_like "$next"
check_equal 'from its first record' 1 "$(head -n 1 "$there/0")"
finish
