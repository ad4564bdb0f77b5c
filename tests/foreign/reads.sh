#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A mount without a node shows the bytes of the node's own mount, also when it knows only Kafka's requests (compat).
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/mounts.bash"
needs kcat python3

in_both() { # WORDS NAME...
    check "$1" python3 "$source_root/tests/foreign/same_bytes.py" "$TEST_SEED" "$MOUNT" "$TEST_DIR/far:$TEST_DIR/any" "${@:2}"
}
line() { echo "{\"topic\":\"$1\",\"partition\":0,\"payload\":\"$2\"}"; }

start_node log.retention.check.interval.ms=100 log.cleaner.backoff.ms=100 transaction.state.log.num.partitions=1
mkdir "$MOUNT"/{codecs,deals,state,trimmed,copy,doomed}
touch "$MOUNT/codecs/1" "$MOUNT/codecs/2"
echo 4000000 > "$MOUNT/codecs/.config/max.message.bytes"
mount_remote far "$BOOTSTRAP" -o write
mount_remote any "$BOOTSTRAP" -o write,compat
mount_remote strict "$BOOTSTRAP" -o compat,isolation=read_uncommitted -X auto.offset.reset=error
any=$TEST_DIR/any

for codec in none gzip snappy lz4 zstd; do
    seq -f "k:$codec %g" 2000 | kcat -P -b "$BOOTSTRAP" -t codecs -p 0 -K: -z "$codec" -H "by=$codec" -X batch.num.messages=700
done
echo '{"key":"gone","payload":null}' >> "$MOUNT/codecs/.json/0"
{ echo before; head -c 1500000 /dev/zero | tr '\0' x; printf '\n\nafter\n'; } >> "$MOUNT/codecs/1"
in_both 'every codec and view' codecs/{,.kv/,.json/,.bin/,.raw/}0
in_both 'a large record, and no record' codecs/{1,2,.raw/2}
in_both 'selections' codecs/0@{-5,-2500,1234,1234:4321,-9:-2,-1h,start,end,99999} codecs/.raw/0@1234:4321 codecs/.follow/0@7:9
in_both 'all partitions' codecs/{.all,.kv/all,.all@-7,.all@-1h}

exec 5> "$MOUNT/.tx" 6> "$MOUNT/.tx"
for i in 1 2 3 4; do
    line deals "aborted $i" >&5
    line deals "committed $i" >&6
    sync /dev/fd/5 /dev/fd/6
    append_line "$MOUNT/deals/0" "plain $i"
    echo commit >&6
    line deals "aborted again $i" >&5
    sync /dev/fd/5
    echo abort >&5
done
line deals open >&5
sync /dev/fd/5
append_line "$MOUNT/deals/0" 'behind an open one'
check 'the transactions have ended' wait_for 10 grep -qx 'plain 4' "$MOUNT/deals/0"
in_both 'transactions, and places that count records' deals/{0,.json/0,.raw/0,0@-1,0@-3,0@-8,0@-50,0@2:9,.all,.all@-3}
check_equal 'read_uncommitted shows the others too' 18 "$(wc -l < "$TEST_DIR/strict/deals/0")"
check_equal 'the attributes have the offsets of now' '0 24 26' \
    "$(python3 -c 'import os, sys; print(*(int(os.getxattr(sys.argv[1], "user.kafka." + n)) for n in ("start", "lso", "hwm")))' "$any/deals/0")"
exec 5>&- 6>&-

# Writes below the end.
seq 3000 > "$TEST_DIR/numbers"
head -n 2000 "$TEST_DIR/numbers" >> "$any/copy/0"
check_equal 'a reader sees what its mount has written' 2000 "$(tail -n 1 "$any/copy/0")"
check 'equal bytes change nothing, and the rest is appended' dd if="$TEST_DIR/numbers" of="$any/copy/0" bs=4000 conv=notrunc status=none
check_same 'each record is there once' "$TEST_DIR/numbers" "$MOUNT/copy/0"
check_error 'other bytes are refused' 'not permitted' dd if="$TEST_DIR/numbers" of="$any/copy/0" bs=4000 skip=1 conv=notrunc status=none

# Compaction under a reader, and behind one that has left marks.
echo compact > "$MOUNT/state/.config/cleanup.policy"
echo 999999999 > "$MOUNT/state/.config/min.compaction.lag.ms"
echo 0.01 > "$MOUNT/state/.config/min.cleanable.dirty.ratio"
awk 'BEGIN { for (i = 0; i < 4000; i++) printf "k%d\t%05d %0500d\n", i % 7 ? i % 50 : i, i, 0 }' >> "$MOUNT/state/.kv/0"
check_same 'a topic before its compaction' "$MOUNT/state/0" <(cat "$any/state/0")
exec 3< "$any/state/.kv/0"
head -n 10 <&3 > "$TEST_DIR/read"
echo 1 > "$MOUNT/state/.config/segment.ms"
echo 0 > "$MOUNT/state/.config/min.compaction.lag.ms"
printf 'last\t09999\n' >> "$MOUNT/state/.kv/0"
is_compacted() { [ "$(wc -l < "$MOUNT/state/0")" -lt 700 ]; }
check 'it is compacted' wait_for 20 is_compacted
cat <&3 >> "$TEST_DIR/read"
exec 3<&-
check 'its reader repeats nothing' sort -c -u -t $'\t' -k 2 "$TEST_DIR/read"
check_empty 'and misses nothing that is left' grep -v -x -F -f "$TEST_DIR/read" "$MOUNT/state/.kv/0"
check_equal 'tail does not go by the size of before' "$(tail -n 3 "$MOUNT/state/0")" "$(tail -n 3 "$any/state/0")"
in_both 'a compacted topic' state/{0,.kv/0,.raw/0,0@-100,0@1000:3000,.all@-100}

# Retention under readers.
echo 1 > "$MOUNT/trimmed/.config/segment.ms"
append_line "$MOUNT/trimmed/0" first
exec 3< "$any/trimmed/0" 4< "$TEST_DIR/strict/trimmed/0" 5< "$TEST_DIR/far/trimmed/0"
check_equal 'three readers are at the end' $'first\nfirst\nfirst' "$(cat <&3; cat <&4; cat <&5)"
append_line "$MOUNT/trimmed/0" lost
echo 1B > "$MOUNT/trimmed/.config/retention.bytes"
has_trimmed() {
    [ "$(tail -n 1 "$MOUNT/trimmed/0")" = kept ] || append_line "$MOUNT/trimmed/0" kept
    [ "$(cat "$MOUNT/trimmed/0")" = kept ]
}
check 'retention removes their next record' wait_for 10 has_trimmed
reads() { [ "$(cat <&"$1")" = "$2" ]; }
check 'a reader goes on at the start' wait_for 5 reads 3 kept
check 'also with text positions' wait_for 5 reads 5 kept
fails() { ! cat <&4 > "$TEST_DIR/read" 2> "$TEST_DIR/error"; }
check 'but not with auto.offset.reset=error' wait_for 5 fails
check_equal 'which is EIO, and gives no record' 'cat: -: Input/output error' "$(cat "$TEST_DIR/read" "$TEST_DIR/error")"
check '.errors has the reason' grep -q 'auto.offset.reset=error' "$TEST_DIR/strict/.errors"
in_both 'the next reader has positions from the new start' trimmed/{0,.kv/0,.raw/0,0@0}
check_equal 'and no error' kept "$(cat "$TEST_DIR/strict/trimmed/0")"
exec 3<&- 4<&- 5<&-

append_line "$MOUNT/doomed/0" old
exec 3< "$any/doomed/0" 4< "$TEST_DIR/far/doomed/0"
rmdir "$MOUNT/doomed"
mkdir "$MOUNT/doomed"
append_line "$MOUNT/doomed/0" new
check_error 'a topic that was made anew is stale' 'Stale file handle' cat <&3
check_error 'also with text positions' 'Stale file handle' cat <&4
exec 3<&- 4<&-
check_equal 'until it is opened again' $'new\nnew' "$(cat "$any/doomed/0" "$TEST_DIR/far/doomed/0")"

# The node goes back to a copy of its disk, as a cluster does in an unclean election.
stop_node
cp -a "$TEST_DIR/data" "$TEST_DIR/older"
start_node
seq 5 >> "$MOUNT/doomed/0"
exec 3< "$any/doomed/0"
check_equal 'a reader is at the end' 6 "$(wc -l <&3)"
stop_node 3<&-
rm -r "$TEST_DIR/data"
mv "$TEST_DIR/older" "$TEST_DIR/data"
start_node 3<&-
# The end that the mount was told holds for three round trips, up to a second. A restart may be quicker.
: > "$TEST_DIR/read"
is_refused() { ! cat <&3 >> "$TEST_DIR/read" 2> "$TEST_DIR/error"; }
wait_for 5 is_refused
check_equal 'a log that was cut is stale' 'cat: -: Stale file handle' "$(cat "$TEST_DIR/read" "$TEST_DIR/error")"
check '.errors says so' grep -q 'its log was cut' "$any/.errors"
check_equal 'and the next reader gets what is left' new "$(tail -n 3 "$any/doomed/0")"
exec 3<&-

for name in far any strict; do unmount_remote "$name"; done
stop_node
finish
