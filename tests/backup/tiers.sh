#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A tiered topic on three nodes with a directory as the bucket: kcat and the mount read what has left the disks, a replica
# that lost its data copies only the local part, and an object that is missing is an error that names it.
limit_seconds=120
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/../cluster/cluster.sh"
causes damage "it removes a replica's directory and the bucket's pieces"

bucket=$TEST_DIR/bucket
lines=$TEST_DIR/lines

# The records $1 to $2, in batches of 50. A record is its offset, in 99 digits.
# A leader refuses batches while it has no lease, as when the controller is paused. Only idempotence keeps their order then.
add_records() {
    seq -f '%099.0f' "$1" "$2" | tee -a "$lines" | kcat -b "$BOOTSTRAP" -P -t t -p 0 -X batch.num.messages=50 -X enable.idempotence=true
}

consume_all() {
    timeout $((20 * ${PATIENCE:-1})) kcat -b "$BOOTSTRAP" -C -t t -p 0 -e -q -X fetch.wait.max.ms=20 -o beginning
}

# Node $1 has no segment of topic $2 that begins below the offset $3.
has_shed() {
    local segments=("$TEST_DIR/$1/data/$2-0"/*.log)
    [ -e "${segments[0]}" ] && [ "$((10#$(basename "${segments[0]}" .log)))" -ge "$3" ]
}

has_all() {
    cmp -s "$1" "$lines" 2> /dev/null
}

make_tiered() {
    local setting
    for setting in internal.segment.bytes=50000 file.delete.delay.ms=0 remote.storage.enable=true; do
        echo "${setting#*=}" > "$one/$1/.config/${setting%=*}" || return 1
    done
}

mkdir "$bucket"
cluster_open 3
cluster_start topicfs.audit=false min.insync.replicas=1 "topicfs.backup.url=$bucket" \
    topicfs.backup.interval.ms=200 topicfs.backup.piece.bytes=30000 topicfs.backup.cache.bytes=200000 \
    log.retention.check.interval.ms=100
one=$(mount_of 1)
leader=1 follower=2 holder=3 # The follower is the next to lead.
make_placed t "$leader,$follower,3"
make_placed single "$holder"
check 'a topic becomes tiered' wait_for 20 make_tiered t
check_not 'it cannot be compacted' bash -c "echo compact > $one/t/.config/cleanup.policy" 2> /dev/null
check_not 'nor stop being tiered without consent' bash -c "echo false > $one/t/.config/remote.storage.enable" 2> /dev/null
check 'the reason has the key that gives it' grep -q 'set remote.log.delete.on.disable=true as well' "$one/.errors"
make_tiered single

# ---- records leave the disks under an open file ----

add_records 0 4999
cat "$lines" >> "$one/single/0"
here=$(mount_of "$follower")
wait_for 20 has_all "$here/t/0"
inode=$(stat -c %i "$here/t/0")
exec 3< "$here/t/0"
head -c 1000 <&3 > "$TEST_DIR/opened"
tail -n +1 -s 0.1 -F "$here/t/0" > "$TEST_DIR/followed" 2> "$TEST_DIR/tail.err" &
tail_pid=$!
echo 60000B > "$one/t/.config/local.retention.bytes"
echo 60000B > "$one/single/.config/local.retention.bytes"
add_records 5000 9999
for number in 1 2 3; do check "node $number keeps only the newest records" wait_for 30 has_shed "$number" t 8000; done
check 'tail -F has every record once' wait_for 20 has_all "$TEST_DIR/followed"
check_empty 'and has noticed nothing' cat "$TEST_DIR/tail.err"
kill "$tail_pid"
wait "$tail_pid" 2> /dev/null
cat <&3 >> "$TEST_DIR/opened"
exec 3<&-
check 'an open file goes on' has_all "$TEST_DIR/opened"
check_equal 'the inode and the size stay' "$inode 1000000" "$(stat -c '%i %s' "$here/t/0")"
check_equal '.info has the start' 0 "$(info_column t 0 5)"
check 'and the local start' test "$(info_column t 0 12)" -ge 8000

# ---- readers ----

check 'kcat reads everything' has_all <(consume_all)
check_equal 'and finds a time' 't [0] offset 0' "$(kcat -b "$BOOTSTRAP" -Q -t t:0:1)"
check 'so does the mount' has_all "$here/t/0"
check_equal 'a selection' "$(sed -n 1235,1236p "$lines")" "$(cat "$here/t/0@1234:1236")"
check_equal 'one from the end' "$(sed -n 1001p "$lines")" "$(head -n 1 "$here/t/0@-9000")"
check 'one by time' has_all "$here/t/0@-1h"
check_equal 'tail' "$(sed -n 2001p "$lines")" "$(tail -n 8000 "$here/t/0" | sed -n 1p)"
check_equal 'a view with a format' 10000 "$(wc -l < "$here/t/.json/0")"
check_equal 'and its size' "$(cksum < "$here/t/.json/0" | cut -d ' ' -f 2)" "$(stat -c %s "$here/t/.json/0")"
check 'all partitions as one file' has_all "$here/t/.all"
is_cache_small() { [ "$(cat "$TEST_DIR/$follower"/data/bucket.cache/* | wc -c)" -le 200000 ]; }
check 'the cache keeps its limit' wait_for 10 is_cache_small
check 'a topic of one replica sheds too' wait_for 30 has_shed "$holder" single 1
elsewhere=$(mount_of $((holder % 3 + 1)))
check 'a node without a replica reads it' cmp "$elsewhere/single/0" <(head -n 5000 "$lines")

# ---- a replica that is far behind, under an open file ----

tail -n +1 -s 0.1 -F "$here/t/0" > "$TEST_DIR/followed" 2> "$TEST_DIR/tail.err" &
tail_pid=$!
wait_for 20 has_all "$TEST_DIR/followed"
member_pause "$follower"
add_records 10000 12999
check 'the leader goes on without it' wait_for 30 has_shed "$leader" t 11000
member_resume "$follower"
check 'it skips to the local part' wait_for 30 has_shed "$follower" t 11000
check 'and tail -F has every record once' wait_for 20 has_all "$TEST_DIR/followed"
kill "$tail_pid"
wait "$tail_pid" 2> /dev/null

# ---- a replica that has lost its log ----

member_stop "$follower"
rm -r "${TEST_DIR:?}/$follower/data/t-0"
true > "$TEST_DIR/$follower/node.log"
member_start "$follower"
check 'it begins behind the pieces' wait_for 30 grep -q 'begun_behind_pieces.*log_start_offset=0 ' "$TEST_DIR/$follower/node.log"
check 'and is in sync again' wait_for 30 isr_is_full t 0 3
check 'with the local part alone' has_shed "$follower" t 8000

# ---- objects that are missing ----

pieces=("$bucket"/*/pieces)
mv "${pieces[0]}" "$TEST_DIR/away"
check 'the mount gives an error' grep -q 'Input/output error' <(cat "$here/t/0" 2>&1 > /dev/null)
check 'and names the object' grep -q 'read.*t/0.*/pieces/' "$here/.errors"
check 'so does a node without a replica' grep -q 'Input/output error' <(cat "$elsewhere/single/0" 2>&1 > /dev/null)
check 'with the name' grep -q 'read.*single/0.*/pieces/' "$elsewhere/.errors"
check_error 'a selection is not empty' 'Input/output error' cat "$here/t/0@1234:1236"
check_equal 'the newest records are read' "$(tail -n 1 "$lines")" "$(tail -n 1 "$here/t/0")"
check 'the report names the partition' wait_for 5 grep -q 'piece_damaged topic=t partition=0 ' "$TEST_DIR/$follower/node.log"
check 'and so does .health' grep -q '^backup fails: reads.* t/0: .*/pieces/' "$here/.health"
cp -a "$TEST_DIR/away/." "${pieces[0]}"
check 'the records are back with the objects' wait_for 20 has_all "$here/t/0"

# ---- the new replica leads ----

leads() { [ "$(leader_of t 0)" = "$1" ]; }
wait_for 30 first_replicas_lead t
member_stop "$leader"
check 'it leads' wait_for 20 leads "$follower"
check 'and serves everything' has_all <(consume_all)

# ---- a replica that is far behind wins an unclean election ----

member_start "$leader"
third=$((6 - leader - follower))
there=$(mount_of "$third")
echo true > "$there/t/.config/unclean.leader.election.enable"
echo 2 > "$there/t/.config/replication.factor"
# Two replicas may be in sync while the third is still listed.
has_two_replicas() { [[ $(info_column t 0 3) == ?,? ]] && isr_is_full t 0 2; }
check 'the topic is down to two replicas' wait_for 30 has_two_replicas
ahead=$(settled leader_of t 0)
behind=$(info_column t 0 3 | tr , '\n' | grep -vx "$ahead")
member_stop "$behind"
add_records 13000 15999
wait_for 30 has_shed "$ahead" t 14000
member_kill "$ahead"
member_start "$behind"
check 'it takes the pieces that it lacks' wait_for 30 grep -q leader_awaits_pieces "$TEST_DIR/$behind/node.log"
has_first() { cmp -s <(consume_all 2> /dev/null | head -n "$1") <(head -n "$1" "$lines"); }
check 'and serves them' wait_for 30 has_first 14000
member_start "$ahead"
check 'the old leader follows it' wait_for 30 isr_is_full t 0 2

# ---- a node without the bucket, which leads nothing after its stop ----

first=$(info_column t 0 3 | cut -d , -f 1)
spare=$(printf '%s\n' "${NODES[@]}" | grep -vx -e "$holder" -e "$first" | head -n 1) # No leadership returns to it.
# Whether .health of $1 nodes names it.
is_named_by() {
    [ "$(grep -l "^backup fails.*node $spare.*without topicfs.backup.url" "$TEST_DIR"/[123]/mount/.health | wc -l)" = "$1" ]
}
member_stop "$spare"
member_start "$spare" topicfs.backup.url=
check 'every node names a node without the bucket' wait_for 10 is_named_by 3
member_stop "$spare"
member_start "$spare"
check 'until it has the bucket again' wait_for 10 is_named_by 0
finish
