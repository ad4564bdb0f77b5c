#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# On btrfs overwriting needs space. A node that is killed on a full disk starts again, and the journal resumes when there is room.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/disk.sh"
causes stepping_back 'it fills the disk'

needs mkfs.btrfs
make_disk 300M btrfs
data=$TEST_DIR/data

free_disk() {
    rm "$data/others"
    sync -f "$data"
}

is_journaled() {
    append_line "$MOUNT/marks/0" "$1" 2> /dev/null && grep -qsa "$1" "$data"/topicfs.journal.*
}

start_node
mkdir "$MOUNT/orders" "$MOUNT/marks"
check 'a node that is written to makes a journal' wait_for 20 is_journaled first-mark
# More than topicfs.reserve gives back, in records that are small enough for the journal.
seq -f %030000.0f 100 > "$TEST_DIR/sent"
while read -r line; do append_line "$MOUNT/orders/0" "$line"; done < "$TEST_DIR/sent"
kill_node
fill_disk "$data/others"
start_node
check_same 'on a full disk it starts and serves all records' "$TEST_DIR/sent" "$MOUNT/orders/0"
stop_node
free_disk

# The journal alone runs out of space: a quota limits the top subvolume, and this partition gets one of its own.
mv "$data/orders-0" "$data/moved"
btrfs -q subvolume create "$data/orders-0" && cp -a "$data/moved/." "$data/orders-0" && rm -r "$data/moved"
btrfs quota enable "$data" && btrfs -q quota rescan -w "$data"
start_node
check 'it makes a new journal' wait_for 20 is_journaled second-mark
append_line "$MOUNT/orders/0" opened
btrfs qgroup limit 16K 0/5 "$data"
check 'a record is stored without the journal' append_line "$MOUNT/orders/0" unjournaled
check 'which has failed' wait_for 5 grep -q event=journal_failed "$NODE_LOG"
btrfs qgroup limit none 0/5 "$data"
btrfs quota disable "$data"
check 'with room the journal is used again' wait_for 30 is_journaled third-mark

# The node has to meet the end of the space itself: it stops writing when it sees that others have taken it.
head -c 100M /dev/zero > "$data/others"
yes "$(printf %01000d 0)" | dd bs=200200 iflag=fullblock status=none 2> /dev/null >> "$MOUNT/orders/0"
free_disk
check 'and also after the whole disk was full' wait_for 30 is_journaled fourth-mark
stop_node
finish
