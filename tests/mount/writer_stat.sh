#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Programs that append at the size from fstat(2), buffer by its st_blksize, or call ftruncate(2) in place of O_TRUNC.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/foreign/mounts.bash"
needs python3

writes() { python3 "$source_root/tests/mount/writer_stat.py" "$1" "$here/$1-${here##*/}"; }

start_node offsets.topic.num.partitions=1 transaction.state.log.num.partitions=1 group.initial.rebalance.delay.ms=0
mount_remote far "$BOOTSTRAP" -o write
seq -f %01023g 2048 > "$TEST_DIR/lines"
for here in "$MOUNT" "$TEST_DIR/far"; do
    check "${here##*/}: a write at a size that fstat(2) has told is an append, in each view" writes told_sizes
    check 'however many sizes it has told' writes many_sizes
    check 'a write elsewhere is compared' writes other_positions
    check 'writers get the block size of a disk, and readers a large one' writes block_sizes
    check 'ftruncate(2) after the open is the same as O_TRUNC' writes truncation
    topic=$here/copied-${here##*/}
    mkdir "$topic"
    calls=$(bash -c 'cat "$1" >> "$2" && grep syscw "/proc/$$/io"' - "$TEST_DIR/lines" "$topic/0")
    check 'cat still writes 1 MiB at a time' test "${calls#* }" -le 3
    check 'dd of what is there succeeds' dd if="$TEST_DIR/lines" of="$topic/0" conv=notrunc bs=64K status=none
    check_same 'and adds nothing' "$TEST_DIR/lines" "$topic/0"
done
unmount_remote far

here=$MOUNT
mkfifo "$TEST_DIR/go"
exec 5<> "$TEST_DIR/go"
writes restart <&5 > "$TEST_DIR/told" &
writer=$!
check 'a writer asks for the size' wait_for 10 test -s "$TEST_DIR/told"
kill_node
start_node
echo >&5
check 'and appends there after a restart' wait $writer
stop_node
finish
