#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A journal that has seen load is kept and reused. After a clean stop nothing depends on it, and a full disk gets it back.
limit_seconds=400
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/disk.sh"
causes damage "it damages the journal's files"

cd "$TEST_DIR" || exit 1
segment=data/orders-0/00000000000000000000.log
start() { start_node topicfs.journal.bytes=$((24 << 20)) "$@"; }
has_files() { grep -qx "topicfs.journal.files=$1" data/meta.properties; }
files() { find "$1" -name 'topicfs.journal.*' -o -name 'topicfs.spare.*'; }
is_smallest() { [ "$(files data | wc -l)" = 2 ]; }
inodes() { files "$1" | xargs stat -c '%i %w' | sort; }
append() { echo "record $(wc -l < sent)" | tee -a sent >> "$MOUNT/orders/0"; }
uses_journal() { append && grep -qas "$(tail -n 1 sent)" {data,first,second}/topicfs.journal.*; }
is_ready() { has_files 6 || ! seq -f %0999.0f 4000 | dd bs=100000 iflag=fullblock status=none >> "$MOUNT/load/0"; }
load() { check 'load makes the journal grow to its limit' wait_for 60 is_ready; }

# Kills the node. Its last ten records are then only in the journal, as after a power cut.
crash() {
    local size
    wait_for 20 uses_journal || fail 'the node uses its journal'
    size=$(stat -c %s $segment)
    for _ in {1..10}; do append; done
    kill_node
    truncate -s "$size" $segment
}

# check_start WHAT [SETTING]
check_start() {
    start "${@:2}"
    check_same "$1" sent "$MOUNT/orders/0"
}

mkdir first second
: > sent
start
mkdir "$MOUNT/orders" "$MOUNT/load"
crash
check_start 'a new journal is replayed whole'
load
append
made=$(inodes data)
stop_node
check_empty 'the kept journal has no records' grep -al -e orders-0 -e load-0 data/topicfs.journal.*
start
check 'the next run has its files without any load' wait_for 20 has_files 6
crash
check_start 'a reused journal is replayed'
crash
check_start 'also with the records of an earlier run in it'
check_equal 'they are still the same files' "$made" "$(inodes data)"
stop_node

start
load
stop_node
cp -a data sent first/ && mv first copy && mkdir first

restore() { rm -r data && cp -a copy/{data,sent} .; }
restore
rm data/topicfs.journal.0
truncate -s 5000 data/topicfs.journal.2
dd if=$segment of=data/topicfs.journal.3 conv=notrunc status=none
check_start 'a copy starts though kept files are missing or damaged'
check 'and makes them again' wait_for 20 has_files 6
crash
check_start 'they are sound'
stop_node

check_start 'the journal may move to a disk of its own' "topicfs.journal.dir=$PWD/first"
check_empty 'which frees the data directory' files data
load
made=$(inodes first)
stop_node
restore
check_start 'a restored directory starts beside the kept files there' "topicfs.journal.dir=$PWD/first"
crash
check_start 'and can replay them' "topicfs.journal.dir=$PWD/first"
stop_node
check_equal 'they were reused' "$made" "$(inodes first)"
check_empty 'and have no records' grep -ral -e orders-0 -e load-0 first
check_start 'the key may change' "topicfs.journal.dir=$PWD/second"
stop_node
check_start 'or go'
crash
check_start 'kept files do not pass for the journal of a crash' "topicfs.journal.dir=$PWD/first"
stop_node
check_empty 'no journal was called damaged' grep -E 'event=journal_(damaged|gap|failed|not_)' "$NODE_LOG"

rm -r data
# The journal takes a sixteenth of the free space. The load has written more records, the longer the journal took to grow.
disk_size=$((600 + $(du -sm copy/data | cut -f 1) * 11 / 10))M
make_disk $disk_size
cp -a copy/{data,sent} .
start
check 'a disk with room has the whole journal' wait_for 20 has_files 6
kill -STOP "$NODE_PID"
fallocate -l $disk_size data/filler 2> /dev/null
fill_disk data/rest
kill -CONT "$NODE_PID"
check 'a disk without a free block gets it back' wait_for 20 is_smallest
crash
check_start 'and the rest still works'
stop_node
unmount_disk
finish
