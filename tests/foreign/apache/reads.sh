# SPDX-License-Identifier: Apache-2.0
# Reading Apache Kafka at $APACHE: the files hold what kcat reads. A fragment, read after the harness and mounts.bash.
# shellcheck shell=bash

reads_topic=reads-$$-$RANDOM
reads_files=$TEST_DIR/reads/$reads_topic
reads_kcat() { kcat -C -q -e -b "$APACHE" -t "$reads_topic" -p 0 -X fetch.wait.max.ms=10 "$@"; }
reads_line() { echo "{\"topic\":\"$reads_topic\",\"partition\":0,\"key\":\"tx\",\"payload\":\"$1\"}"; }
reads_ends_with() { [ "$(reads_kcat -o -20 | tail -n 1)" = "$1" ]; }

mount_remote reads "$APACHE" -o write
mount_remote reads_sized "$APACHE" -o sizes
mkdir "$reads_files"
check_equal 'Apache: an empty partition is empty' 'status 0' "$(cat "$reads_files/0"; echo "status $?")"
for reads_codec in none gzip snappy lz4 zstd; do
    seq -f "k:$reads_codec %0200g" 2000 | kcat -P -b "$APACHE" -t "$reads_topic" -p 0 -K: -z "$reads_codec" -X batch.num.messages=700
done

# The transaction that begins first is aborted last, so the broker lists it last.
exec 5> "$TEST_DIR/reads/.tx" 6> "$TEST_DIR/reads/.tx"
reads_line 'aborted last' >&5
sync /dev/fd/5
reads_line 'aborted first' >&6
sync /dev/fd/6
echo abort >&6
reads_line committed >&6
echo commit >&6
echo abort >&5
exec 5>&- 6>&-
check 'Apache: the transactions have ended' wait_for 20 reads_ends_with committed

mkdir -p "$TEST_DIR/reads.kcat/.kv"
reads_kcat > "$TEST_DIR/reads.kcat/0"
reads_kcat -f '%k\t%s\n' > "$TEST_DIR/reads.kcat/.kv/0"
cp "$TEST_DIR/reads.kcat/0" "$TEST_DIR/reads.kcat/.all"
cp "$TEST_DIR/reads.kcat/0" "$TEST_DIR/reads.kcat/0@-1h"
sed -n 1235,4321p "$TEST_DIR/reads.kcat/0" > "$TEST_DIR/reads.kcat/0@1234:4321"
tail -n 3 "$TEST_DIR/reads.kcat/0" | tee "$TEST_DIR/reads.kcat/.all@-3" > "$TEST_DIR/reads.kcat/0@-3"
check_equal 'Apache: a size is exact before the file is read' "$(stat -c %s "$TEST_DIR/reads.kcat/0")" "$(stat -c %s - < "$reads_files/0")"
check 'Apache: files, views and selections hold what kcat reads' python3 "$(dirname "${BASH_SOURCE[0]}")/../same_bytes.py" \
    "$TEST_SEED" "$TEST_DIR/reads.kcat" "$reads_files" 0 .kv/0 .all .all@-3 0@-1h 0@1234:4321 0@-3
check_equal 'Apache: with -o sizes the size is exact' "$(stat -c %s "$TEST_DIR/reads.kcat/0")" \
    "$(stat -c %s "$TEST_DIR/reads_sized/$reads_topic/0")"
append_line "$reads_files/0" newest
check_equal 'Apache: tail sees what its mount has written' $'committed\nnewest' "$(tail -n 2 "$reads_files/0")"
unmount_remote reads
unmount_remote reads_sized
