#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A node whose replica is out of sync or damaged reads from the leader, and open files keep their positions.
limit_seconds=240
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
. "$(dirname "$0")/../crash/holes.bash"
causes damage 'it changes bytes of a segment, and removes one'
cd "$TEST_DIR" || exit 1

append() { seq "$1" "$2" >> "1/mount/$3/0"; }
isr_on_2_is() { [ "$(awk '$1 == 0 { print $4 }' 2/mount/t/.info)" = "$1" ]; }
has() { [ "$(cat "$1")" = "$2" ]; }
bulk() { seq -f '%01000.0f' 6000; }

cluster_open 3
cluster_start min.insync.replicas=1 follower.replication.throttled.rate=1 log.segment.bytes=1048576
make_placed t 1,2
append 1 10 t
member_stop 2
echo '*' > 1/mount/t/.config/follower.replication.throttled.replicas
bulk >> 1/mount/t/0
member_start 2
check_same 'a replica that is behind is passed over' <(seq 10; bulk) 2/mount/t/0
check_equal 'also for the size' "$(stat -c %s 1/mount/t/0)" "$(stat -c %s 2/mount/t/0)"
exec 5< 2/mount/t/0 6< 2/mount/t/.follow/0
check_equal 'a file is begun' "$(seq 5)" "$(head -n 5 <&5)"
printf 'k\t11\n' >> 1/mount/t/.kv/0
check_equal 'a new key is seen' 11 "$(cat 2/mount/t/.keys/k)"
check_equal 'and topicfs files sees it' 11 "$("$TOPICFS" files -b "$(address_of 2)" cat t/0@-1)"
check 'the replica was out of sync all along' isr_on_2_is 1
echo 0:3 > 1/mount/t/.config/follower.replication.throttled.replicas
check 'it catches up' wait_for 60 isr_on_2_is 1,2
append 12 12 t
check 'the open file goes on' cmp <(seq 6 10; bulk; seq 11 12) <(cat 2/mount/t/0 > /dev/null; cat <&5)
check_equal 'and so does a follower' "$(seq 11 12)" "$(timeout 60 head -n 2 <&6)"
exec 5<&- 6<&-

# damaged TOPIC NODE: node 1 leads.
damaged() {
    make_placed "$1" 1,2
    bulk | sed 's/^/k\t/' >> "1/mount/$1/.kv/0"
    local segments=("$2/data/$1-0"/*.log)
    printf rotten | dd of="${segments[1]}" bs=1 seek=5000 conv=notrunc status=none
}
for node in 2 1; do
    damaged file$node $node
    check_same "a read passes damage on node $node" <(bulk) $node/mount/file$node/0
    damaged key$node $node
    check 'and so does a key' has $node/mount/key$node/.keys/k "$(bulk | tail -n 1)"
done

# The only replica loses an aborted transaction, so the size of the hole is not known.
MOUNT=$TEST_DIR/3/mount
make_placed sole 3
make_segmented sole && fill sole 0 100
{ seq -f '{"topic":"sole","key":"a key","payload":"%g"}' 100; echo abort; } > "$MOUNT/.tx"
fill sole 201 501
member_stop 3
check 'a segment is lost' lose_segments 3/data/sole-0 100
member_start 3
for node in 3 2; do
    check_equal "node $node seeks in the records behind the hole" "$(seq 202 500)" "$(tail -c +5 $node/mount/sole/0@201)"
    check 'but not across the hole' meets_damage tail -c +1000 $node/mount/sole/0
    check 'and tac does not end at it' meets_damage tac $node/mount/sole/0
done
finish
