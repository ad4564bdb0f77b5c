#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A returning node frees what was deleted or moved while it was down, keeps the trash, and lists what nothing proves.
# shellcheck disable=SC2317 # check and wait_for call the functions.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"

cluster_open 3
cluster_start topicfs.trash.anonymous=true
one=$(mount_of 1) data=$TEST_DIR/3/data

has_record() { grep -rqs --include='*.log' "record of $1" "$data"; }
is_freed() { ! has_record "$1"; }
has_moved() { [ "$(info_column "$1" 0 3)" = 1,2 ]; }
purge() { rmdir "$one/$1" && rmdir "$one/.trash/$1"@*; }

for end in stop kill; do
    for topic in "$end"-{deleted,again,moved,trashed,kept}; do
        make_placed "$topic" 1,2,3
        echo "record of $topic" >> "$one/$topic/0"
        check "node 3 has $topic" wait_for 10 has_record "$topic"
    done
    "member_$end" 3
    check 'a topic is deleted for good' purge "$end-deleted"
    purge "$end-again" && placing 1 create "$end-again" 0=1,2,3
    echo new >> "$one/$end-again/0"
    rmdir "$one/$end-trashed"
    placing 1 move "$end-moved" 0=1,2
    check 'a replica is moved away' wait_for 20 has_moved "$end-moved"
    member_start 3 || finish
    for topic in "$end"-{deleted,again,moved}; do check "it frees $topic" wait_for 10 is_freed "$topic"; done
    for topic in "$end"-{trashed,kept}; do check "it keeps $topic" has_record "$topic"; done
    check 'the new topic of an old name gets in sync' wait_for 20 isr_is_full "$end-again" 0 3
    check_equal 'with its own records' new "$(cat "$one/$end-again/0")"
    check 'all is well' wait_for 20 grep -qx ok "$one/.health"
    check_empty 'and nothing is set aside' find "$data" -name '*-stray' -o -path '*/set-aside/*'
done

member_stop 3
cp -a "$data/stop-kept-0" "$data/stop-deleted-0"
sed -i 's/^topic_id: .*/topic_id: AAAAAAAAQACAAAAAAAAAAQ/' "$data/stop-deleted-0/partition.metadata"
member_start 3 || finish
is_listed() { "$TOPICFS" set-aside list -b "$BOOTSTRAP" | grep -q stop-deleted; }
check "a directory with a deleted topic's name and another id is listed" wait_for 10 is_listed
check 'and keeps its records' grep -rq 'record of stop-kept' "$data"/stop-deleted-0.*-stray
finish
