#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A query of TOPIC/.parquet gives the right rows or an error: with retention, compaction, a registry that is down, a
# user without READ, and a small, damaged or full cache.
TEST_LOGS=/tmp # Other users must be able to reach the mount.
# shellcheck source=tests/harness.sh
. "$(dirname "$0")/../harness.sh"
# shellcheck source=tests/foreign/mounts.bash
. "$source_root/tests/foreign/mounts.bash"
# shellcheck source=tests/table/queries.bash
. "$source_root/tests/table/queries.bash"
# shellcheck source=tests/table/prepare.sh
. "$source_root/tests/table/prepare.sh"
causes stepping_back 'it fills the disk'
needs setpriv python3 rsync
prepare_table_readers

# Prints the rows that DuckDB, pyarrow and polars count in a topic.
readers() {
    "$table_python" - "$1/.parquet" << 'PYTHON' | xargs
import sys, duckdb, polars, pyarrow.dataset
for read in (lambda path: duckdb.read_parquet(path + "/*.parquet"), lambda path: pyarrow.dataset.dataset(path).to_table(),
             lambda path: polars.read_parquet(path + "/*.parquet")):
    try:
        print(len(read(sys.argv[1])))
    except Exception:
        print("error")
PYTHON
}
eve() { setpriv --reuid=61001 --regid=61001 --clear-groups "$@"; }
rule() { echo "$1" > .acls; }
# noise DAY KILOBYTES: records that cannot be compressed, one a kilobyte.
noise() { random_bytes $(($2 * 999)) | base64 -w 1332 | sed "s|.*|{\"ts\":$((1775001600000 + $1 * 86400000)),\"payload_b64\":\"&\"}|"; }
cached_files() { find "$cache" -name '*.parquet' | sort; }
is_cache_empty() { [ -z "$(cached_files)" ]; }

chmod 755 "$TEST_DIR"
mkdir "$TEST_DIR/data"
mount -t tmpfs -o size=96m data "$TEST_DIR/data" || skip_all 'no tmpfs can be mounted here'
cache=$TEST_DIR/data/files.cache
echo 'uid 61001 User:eve' > "$TEST_DIR/principals"
choose_port && closed=$PORT
choose_port
settings=(topicfs.files.cache.bytes=1048576 log.cleaner.backoff.ms=100 "topicfs.mount.principals.file=$TEST_DIR/principals"
    super.users=User:ANONYMOUS authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer)
start_node "${settings[@]}"
cd "$MOUNT" || exit 1
mkdir aging state wide

# ---- retention and compaction ----
for day in 0 1 2; do orders 1 100 $day; done >> aging/.parsed/0
names=(aging/.parquet/*)
delete_records "$BOOTSTRAP" aging 50
check_equal 'a listed file that has lost records still has a size, so no glob drops it' 1 "$(stat -c %s "${names[0]}")"
check_error 'but it cannot be opened' 'Stale file handle' cat "${names[0]}"
check 'and .errors says why' grep -q 'retention or compaction: list the directory again' .errors
check_equal 'the next query has the rest' '250 250 250' "$(readers "$MOUNT/aging")"

mount_remote any "$BOOTSTRAP" -o "compat,cache_dir=$TEST_DIR/cache"
for day in 0 0 1; do orders 1 100 $day; done >> state/.parsed/0
echo 3153600000000 > state/.config/min.compaction.lag.ms
echo compact > state/.config/cleanup.policy
names=(state/.parquet/*)
check_equal 'a compacted topic has its history' 300 "$(query "$TEST_DIR/any/state" 'count(*)')"
echo 1 > state/.config/segment.ms
echo 0 > state/.config/min.compaction.lag.ms
orders 101 101 2 >> state/.parsed/0
is_compacted() { [ "$(wc -l < state/0)" -eq 101 ]; }
check 'until the cleaner has run' wait_for 30 is_compacted
for root in "$MOUNT" "$TEST_DIR/any"; do check_equal "then the rest (${root##*/})" 101 "$(query "$root/state" 'count(*)')"; done
check_error 'a name from before gives no other rows' 'Stale file handle' cat "${names[0]}"
unmount_remote any

# ---- a registry that is down ----
# Tests timeo: the listing gives up after it.
mount_remote lonely "$BOOTSTRAP" -o "timeo=1,registry=http://127.0.0.1:$closed,cache_dir=$TEST_DIR/cache"
check_equal 'a failed listing has one name for each partition' 0000-listing-failed.parquet "$(ls "$TEST_DIR/lonely/aging/.parquet")"
check_equal 'which no reader skips' 'error error error' "$(readers "$TEST_DIR/lonely/aging")"
cp -r aging/.parquet "$TEST_DIR/export"
check_not 'rsync --delete fails' rsync -a --delete "$TEST_DIR/lonely/aging/.parquet/" "$TEST_DIR/export/"
check 'and leaves its copy alone' diff -r aging/.parquet "$TEST_DIR/export"
check 'and .errors names the registry' grep -q "$closed" "$TEST_DIR/lonely/.errors"
unmount_remote lonely

# ---- access rules ----
wait_for 60 rule 'TOPIC LITERAL aging ALLOW DESCRIBE * User:eve'
names=(aging/.parquet/*)
cp "${names[0]}" "$TEST_DIR/copy"
check_equal 'a user without READ gets no names' 0000-listing-failed.parquet "$(eve ls aging/.parquet)"
check_error 'the listing fails' 'Permission denied' eve ls aging/.parquet
check_error 'and so does a glob' 'Permission denied' eve sh -c 'cat aging/.parquet/*'
mkdir many && echo 300 > many/.config/partitions && rule 'TOPIC LITERAL many ALLOW DESCRIBE * User:eve'
check_error 'even a glob for one partition' 'Permission denied' eve sh -c 'cat many/.parquet/0299-*.parquet'
check_error 'also for a file in the page cache' 'Permission denied' eve cat "${names[0]}"
rule 'TOPIC LITERAL aging ALLOW READ * User:eve'
check_same 'READ is enough' <(cat aging/.parquet/*) <(eve sh -c 'cat aging/.parquet/*')

# ---- the cache ----
cd / && stop_node
for file in "$cache"/*.parquet "$cache"/*.ranges.note; do printf damage | dd of="$file" bs=1 seek=10 conv=notrunc status=none; done
start_node "${settings[@]}"
cd "$MOUNT" || exit 1
check_same 'a damaged file in the cache is made again' "$TEST_DIR/copy" "${names[0]}"

for day in {0..19}; do noise "$day" 100; done >> wide/.json/0
check_equal 'a table may be larger than the cache' 2000,1998000 "$(query wide 'count(*), sum(octet_length(_bytes))')"
check 'which keeps its limit' [ "$(du -sk "$cache" | cut -f 1)" -le 1024 ]
sizes=$(ls -l wide/.parquet) kept=$(cached_files)
cd / && stop_node
start_node "${settings[@]}"
cd "$MOUNT" || exit 1
check_equal 'sizes and times outlive their files and the node' "$sizes" "$(ls -l wide/.parquet)"
check_equal 'so stat makes nothing' "$kept" "$(cached_files)"

mkdir users fresh
seq 10000 | sed 's/.*/&\t&/' >> users/.kv/0
cat users/.kv/0 >> fresh/.kv/0
check_equal 'a key index shares the cache' 77 "$(cat users/.keys/77)"
names=(wide/.parquet/*)
exec 3< "${names[0]}"
fallocate -l $(($(df --output=avail -k "$TEST_DIR/data" | tail -n 1) - 12000))K "$TEST_DIR/data/ballast"
check 'the cache gives way on a filling disk' wait_for 10 is_cache_empty
check_error 'an open file fails then' 'No space left' bash -c 'cat <&3'
exec 3<&-
check_error 'and so does a query' 'No space left' query wide 'count(*)'
check 'records are still taken' append_line wide/0 more
check_equal 'a small index works from memory' '77 10000' "$(cat users/.keys/77) $(find fresh/.keys/ -type f | wc -l)"
rm "$TEST_DIR/data/ballast"
check_equal 'with room it works again' 250 "$(query aging 'count(*)')"

noise 3 1200 >> aging/.json/0
check_equal 'no reader skips a file that is too large for the cache' 'error error error' "$(readers "$MOUNT/aging")"
check 'and .errors names the limit' grep -q topicfs.files.cache.bytes .errors
cd / && stop_node

# ---- deleted topics ----
has_no_files() { [ -z "$(ls -A "$cache")" ]; }
rm -r "$cache"
start_node "${settings[@]}"
cd "$MOUNT" || exit 1
cat users/.keys/77 users/.parquet/* > /dev/null
cp -a "$cache" "$TEST_DIR/former"
check_not 'a topic has files in the cache' has_no_files
rmdir users && rmdir .trash/users@*
check 'they go when it is deleted for good' wait_for 5 has_no_files
cd / && stop_node
cp "$TEST_DIR"/former/* "$cache"
start_node "${settings[@]}"
check 'or at the next start' wait_for 5 has_no_files
stop_node
finish
