#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A group is deleted, and a transaction with offsets is aborted, while node 3 is away for longer than delete.retention.ms.
# Neither returns when node 3 becomes the coordinator.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
needs cc pkg-config

offsets=__consumer_offsets
stores() { grep -qsa "$2" "$TEST_DIR/$1/data/$offsets-0/"*.log; }
cleanings() { grep -c "event=compacted .*$offsets" "$TEST_DIR/$1/node.log"; }
node_3_leads() { awk 'NR == 2 { exit $2 != 3 }' "$(mount_of 3)/$offsets/.info"; }

transact() {
    local line
    for line; do
        echo "$line" >&"${producer[1]}"
        read -r -t 60 -u "${producer[0]}" _ || { fail "the producer does: $line"; finish; }
    done
}

# A replica that lacks the abort marker takes the next commit marker for the end of that transaction.
commits_until_cleaned() {
    transact begin 'offset busy jobs 0 2' commit
    [ "$(cleanings 1)" -ge "$1" ] && [ "$(cleanings 2)" -ge "$1" ]
}

cluster_open 3
# shellcheck disable=SC2046
cc -o "$TEST_DIR/transact" "$source_root/tests/mount/transact.c" $(pkg-config --cflags --libs rdkafka) ||
    { fail 'the producer builds'; finish; }
cluster_start log.cleaner.backoff.ms=100 offsets.topic.num.partitions=1 transaction.state.log.num.partitions=1
files=$(mount_of 1)
make_placed jobs 1,2,3
seq 9 >> "$files/jobs/0"
for group in billing retired; do
    mkdir "$files/.groups/$group"
    echo 1 > "$files/.groups/$group/jobs/0"
done
coproc producer { exec "$TEST_DIR/transact" "$BOOTSTRAP" copier 2> "$TEST_DIR/producer.log"; }
transact begin 'offset billing jobs 0 7' 'offset pending jobs 0 7'
check 'node 3 has the groups and the open transaction' wait_for 20 stores 3 pending
for topic in $offsets __transaction_state; do wait_for 20 isr_is_full "$topic" 0 3 || fail "$topic is in sync"; done

member_stop 3
transact abort
check 'a group is deleted without node 3' rmdir "$files/.groups/retired"
for setting in delete.retention.ms=1ms segment.ms=100 min.cleanable.dirty.ratio=0.01; do
    echo "${setting#*=}" > "$files/$offsets/.config/${setting%=*}"
done
# A marker goes at the third cleaning, unless it is held.
check 'the others compact the offsets' wait_for 60 commits_until_cleaned 4
input=${producer[1]}
exec {input}>&-

member_start 3
check 'node 3 rejoins' wait_for 60 isr_is_full $offsets 0 3
placing 1 move $offsets 0=3
check 'and becomes the coordinator' wait_for 60 node_3_leads
groups=$(mount_of 3)/.groups
check_equal 'it has the committed offset' 2 "$(cat "$groups/busy/jobs/0")"
check_equal 'the aborted offset does not return' 1 "$(cat "$groups/billing/jobs/0")"
check 'nor does the deleted group' test ! -e "$groups/retired"
check_equal 'node 3 has kept its log' 0 "$(grep -c event=behind_compaction "$TEST_DIR/3/node.log")"
finish
