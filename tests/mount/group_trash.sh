#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Offsets that were deleted by mistake come back, and tools that remove whole trees delete none.
. "$(dirname "$0")/../harness.sh"
needs python3

housekeeping=(offsets.retention.check.interval.ms=200 log.cleaner.backoff.ms=200 offsets.topic.num.partitions=3
    share.coordinator.state.topic.num.partitions=1 transaction.state.log.num.partitions=1)
start_node "${housekeeping[@]}"
cd "$MOUNT" || exit 1
tool() { "${TOPICFS%/*}/topicfs-tools" "$1" --bootstrap-server "$BOOTSTRAP" "${@:2}" > "$TEST_DIR/tool"; }
copy() { "$TOPICFS" pipe orders out -b "$BOOTSTRAP" --view values --until-end -- cat; }
offsets() { cat .groups/{billing,queue}/orders/0 | xargs; }
trashed() { find .trash/.groups -maxdepth 1 -name '*@*' -printf '%f\n' | sed 's/@.*//' | sort | xargs; }
mkdir orders other .groups/{billing,queue} "$TEST_DIR/empty"
seq 100 >> orders/0
seq 10 >> other/0
make_plain_queue .groups/queue
echo 40 > .groups/billing/orders/0
echo 4 > .groups/billing/other/0
echo 60 > .groups/queue/orders/0
check 'a pipe runs' copy
groups=$(ls .groups)

# ---- tools that remove trees ----
rmtree() { python3 -c 'import shutil, sys; shutil.rmtree(sys.argv[1], ignore_errors=True)' "$1"; }
tools=('find .groups -delete' 'rmtree .groups' 'find . -delete' 'rmtree .')
! command -v rsync > /dev/null || tools+=("rsync -r --delete $TEST_DIR/empty/ ./")
for command in "${tools[@]}"; do
    $command &> "$TEST_DIR/said"
    check_equal "$command leaves the groups" "$groups" "$(ls .groups)"
    check_equal 'and their offsets' '40 60' "$(offsets)"
done
find .groups/billing -type d -delete 2> "$TEST_DIR/said"
check_equal 'so does find -type d -delete' '40 60' "$(offsets)"
check 'the pipe runs again' copy
check_equal 'and repeats nothing' 100 "$(wc -l < out/0)"
check '.errors says why groups stay' grep -q 'removes a whole tree' .errors

# ---- deleting and bringing back ----
rm -r .groups/billing 2> "$TEST_DIR/said"
check 'rmdir deletes a group, also after rm -r' rmdir .groups/billing
check 'a client deletes a share group' tool kafka-consumer-groups --delete --group queue
check_equal 'the trash has both' 'billing queue' "$(trashed)"
check_empty 'the listing of topics is as before' ls -A .trash
check 'the list says who deleted it' grep -qE '^billing@[0-9T:.-]+Z'$'\t20[^\t]*\t20[^\t]*\t''rmdir of uid' .trash/.groups/.list
check_equal 'the offsets can be read' 'topic partition offset orders 0 40 other 0 4' "$(cat .trash/.groups/billing@*/offsets | xargs)"
find . -mindepth 1 -path './.*' -delete 2> "$TEST_DIR/said"
check_equal 'tools do not empty the trash' 'billing queue' "$(trashed)"

# Only segments that are no longer written are compacted.
leaves_disk() {
    for group in .groups/busy*; do echo 0 > "$group/other/0"; done
    grep -qas "$1" "$TEST_DIR"/data/__consumer_offsets-*/*.log
    [ $? = 1 ]
}
mkdir .groups/gone-for-good
echo 1 > .groups/gone-for-good/orders/0
rmdir .groups/gone-for-good
check 'rmdir in the trash deletes for good' rmdir .trash/.groups/gone-for-good@*
tool kafka-configs --alter --topic __consumer_offsets --add-config max.compaction.lag.ms=1,delete.retention.ms=0
mkdir .groups/busy{1..9}
check 'compaction removes it from the disk' wait_for 30 leaves_disk gone-for-good
cd / && kill_node && start_node "${housekeeping[@]}" && cd "$MOUNT" || exit 1
check_equal 'the others survive that, and a crash' 'billing queue' "$(trashed)"

mkdir spare && echo 1 >> spare/0
rmdir orders spare
check 'groups come back, even before their topic' mv .trash/.groups/* .groups
check 'and several topics at once' mv .trash/* .
check_equal 'with their offsets' '40 60' "$(offsets)"
check_equal 'and their type' share "$(cat .groups/queue/.type)"
check_empty 'and leave the trash' ls .trash/.groups

echo none > .groups/billing/orders/all
rmdir .groups/queue/orders
check 'the offsets of one topic return into their group' mv .trash/.groups/billing@* .groups/billing
check 'also into a share group' mv .trash/.groups/queue@* .groups/queue
check_equal 'beside its others' '40 60 4' "$(offsets) $(cat .groups/billing/other/0)"

rmdir .groups/billing && mkdir .groups/billing && echo 7 > .groups/billing/orders/0
check_error 'newer offsets are not replaced' 'Directory not empty' mv .trash/.groups/billing@* .groups/billing
check_error 'a share group does not take them' 'Operation not permitted' mv .trash/.groups/billing@* .groups/queue
rmdir other
rmdir .trash/other@*
mkdir other
check 'they come back under another name' mv .trash/.groups/billing@* .groups/former
check_equal 'but not for a new topic of an old name' 'orders 40' "$(ls .groups/former) $(cat .groups/former/orders/0)"

pipe=$(grep orders <<< "$groups")
rmdir ".groups/$pipe"
mv ".trash/.groups/$pipe"@* .groups
check 'a pipe whose group came back runs' copy
check_equal 'and repeats nothing' 100 "$(wc -l < out/0)"

mkdir reused .groups/reader && echo 1 >> reused/0 && echo 1 > .groups/reader/reused/0
rmdir .groups/reader reused && mkdir reused
check_error 'offsets do not come back unseen behind a new topic' 'Operation not permitted' mv .trash/.groups/reader@* .groups
rmdir reused && mv .trash/reused@* .
check 'but after their own topic' mv .trash/.groups/reader@* .groups

long=$(printf 'long%.0s' {1..70})
tool kafka-consumer-groups --reset-offsets --group "$long" --topic orders --to-offset 5 --execute
tool kafka-consumer-groups --delete --group "$long"
check 'a group without a file name comes back too' mv .trash/.groups/%~long-* .groups/short
check_equal 'with its offset' 5 "$(cat .groups/short/orders/0)"

# ---- without a trash ----
rmdir .groups/former
tool kafka-configs --alter --entity-type brokers --entity-default --add-config topicfs.trash.retention.ms=0
rmdir .groups/short
check_empty 'a retention of 0 keeps nothing' ls .trash/.groups
check 'and what was there leaves the disk' wait_for 30 leaves_disk former
cd / || exit 1
stop_node
finish
