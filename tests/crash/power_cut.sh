#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Power cuts under producers, CUTS times, on a disk that forgets what was not flushed: nothing acknowledged is lost.
# power_cut_xfs.sh and power_cut_unjournaled.sh run it on other file systems, with a journal that turns often.
: "${CUTS:=8}" "${file_system:=ext4}" "${journal_bytes:=268435456}" "${work_ms:=300}" "${cuts_flushes:=no}"
limit_seconds=$((90 + CUTS * 10))
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/producers.sh"
. "$(dirname "$0")/disk.sh"
causes stepping_back 'it cuts the disk off under a running node'

build_producers
cc -std=gnu2x -Wall -Wextra -Werror -o "$TEST_DIR/power_cut" "$crash_dir/power_cut.c" || fail 'power_cut builds'
[ "$file_system" != xfs ] || has_xfs || skip_all "$TEST_NAME: there is no XFS"
make_disk $((512 + (4 + work_ms / 150) * CUTS))M "$file_system"

# The cut is a cut: what was flushed is there after it, what was not is gone.
echo kept > "$TEST_DIR/data/kept"
touch "$TEST_DIR"/data/kept.{1..32} # The inode of kept.16 then lies in a block that does not change before the cut.
sync "$TEST_DIR/data/kept"
mount --bind --mkdir "$TEST_DIR/data" "$TEST_DIR/held" # As a container that starts now holds the mount.
echo lost > "$TEST_DIR/data/lost"
"$TEST_DIR/power_cut" "$TEST_DIR/data" || skip_all "$TEST_NAME: this $file_system cannot be shut down"
unmount_disk && mount_disk
check_equal 'a power cut keeps what was flushed' kept "$(cat "$TEST_DIR/data/kept")"
check_not 'and loses what was not' test -s "$TEST_DIR/data/lost"
echo later > "$TEST_DIR/data/kept.16"
sync -f "$TEST_DIR/data"
unmount_disk && umount "$TEST_DIR/held" && mount_disk
check_equal 'the mount from before the cut writes nothing later' later "$(cat "$TEST_DIR/data/kept.16")"
rm -f "$TEST_DIR"/data/kept* "$TEST_DIR/data/lost"

settings=(num.partitions=3 log.segment.bytes=1048576 "topicfs.journal.bytes=$journal_bytes")
# With these checkpoints one flush follows the other.
[ "$cuts_flushes" = no ] || settings+=(log.flush.offset.checkpoint.interval.ms=20)
start_node "${settings[@]}"
mkdir "$MOUNT/port" "$MOUNT/files"
SURGE_MS=700 start_port_producer port 3 p1 idempotent
start_port_producer port 3 p2 idempotent compression.codec=lz4
start_port_producer port 3 p3 plain
start_file_writer files 0 f1
start_file_writer files 0 f2
start_file_writer files 1 f3

# Only a journal that has grown is kept.
journal_files() { stat -c '%i %w' "$TEST_DIR/data/topicfs.journal.2" 2> /dev/null; }
survived=0 reuses=0
: > "$TEST_DIR/ways"
for ((cut = 1; cut <= CUTS; cut++)); do
    let_it_work "$work_ms" || break
    remember_last_acknowledged
    grep '^topicfs_storage_s' "$MOUNT/.metrics" >> "$TEST_DIR/ways"
    [ "$cuts_flushes" = no ] ||
        check "cut $cut comes during a flush" wait_for 10 grep -q '^topicfs_storage_flushing 1' "$MOUNT/.metrics"
    # The node first: ext4 that is shut down answers some fsyncs with success (jbd2_complete_transaction of a
    # transaction that was aborted), and in a real cut nobody is there to hear it.
    kill_node
    "$TEST_DIR/power_cut" "$TEST_DIR/data" || break
    unmount_disk || { fail 'the disk can be unmounted'; break; }
    mount_disk
    files=$(journal_files)
    start_node "${settings[@]}"
    [ -z "$files" ] || [ "$files" != "$(journal_files)" ] || reuses=$((reuses + 1))
    last_acknowledged_are_there || { fail "cut $cut: what was acknowledged last is there"; break; }
    survived=$cut
done
check_equal 'the node came back after every cut' "$CUTS" "$survived"
replays=$(grep -c 'event=journal_replayed.* entries=[1-9]' "$NODE_LOG")
check "records were replayed from the journal ($replays times)" [ "$replays" -gt 0 ]
check_not 'which was never damaged' grep -E 'event=journal_(damaged|gap|failed)' "$NODE_LOG"
if ((journal_bytes <= 1 << 20)); then
    check "and was reused with its old records in it ($reuses times)" [ "$reuses" -gt 1 ]
fi
for way in journal in_place; do
    kib=$(awk -v way="$way" '$1 ~ way { sum += $2 } END { printf "%d", sum / 1024 }' "$TEST_DIR/ways")
    check "records became durable by the way $way ($kib KiB)" [ "$kib" -gt 0 ]
done
bypassed=$(grep -c 'saves_bandwidth 1' "$TEST_DIR/ways")
echo "# at $bypassed of $CUTS cuts the node had chosen to sync in place"
# The choice depends on the disk's timing, so only a long run is sure to meet both.
if ((CUTS >= 50 && work_ms >= 1000)); then
    check 'the cuts met both choices' [ $((bypassed > 0 && bypassed < CUTS)) = 1 ]
fi
stop_producers
check_topic port 3
check_topic files 2
stop_node
unmount_disk
finish
