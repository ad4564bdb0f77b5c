#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Records that were deleted in any way leave the whole data directory of idle nodes: the journal, Parquet files, key indexes
# and tiered pieces. Node 1 has the replicas, node 2 only caches, and node 3 is down while the records go.
limit_seconds=400
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
. "$source_root/tests/delete_records.bash"
needs python3

cd "$TEST_DIR" || exit 1
configure() {
    local setting
    for setting in "${@:2}"; do echo "${setting#*=}" > "$one/$1/.config/${setting%=*}" || return 1; done
}
# The index of keys is saved only for a topic of some size. A record of its own goes through the journal.
fill() {
    seq -f "%.0f"$'\t'"$2" 8000 >> "$one/$1/.kv/0"
    for _ in {1..5}; do printf '1\t%s\n' "$2" >> "$one/$1/.kv/0"; done
}
cache() { cat "$(mount_of "$1")/$2"/{.keys/1,.parquet/*.parquet} > /dev/null; }
cached() { find {1,2,3}/data/files.cache -type f ! -name '*.note' -printf '%p %i\n' | sort; }
holders() { grep -rals FORGET-ME {1,2,3}/data; }
is_compacted() { ! grep -qa "$2" "$one/$1/0"; }
compact() {
    configure "$1" max.compaction.lag.ms=1 && printf 'last\tstays\n' >> "$one/$1/.kv/0" && is_compacted "$@"
}

mkdir bucket
cluster_open 3
cluster_start topicfs.audit=false min.insync.replicas=1 "topicfs.backup.url=$PWD/bucket" topicfs.backup.interval.ms=500 \
    log.retention.check.interval.ms=200 log.cleaner.backoff.ms=200 log.segment.delete.delay.ms=0
one=$(mount_of 1)
ways=(compacted expired trimmed purged)
for topic in "${ways[@]}" tiered untouched; do make_placed "$topic" 1; done
wait_for 20 configure untouched retention.ms=-1
configure compacted cleanup.policy=compact
configure trimmed segment.ms=1
configure tiered remote.storage.enable=true local.retention.ms=1ms

fill untouched stays
for node in 1 2 3; do cache $node untouched; done
lasting=$(cached)
for topic in "${ways[@]}" tiered; do fill "$topic" FORGET-ME; done
check 'the journal has the value' grep -qa FORGET-ME 1/data/topicfs.journal.*
for node in 1 2 3; do
    for topic in "${ways[@]}"; do cache $node "$topic"; done
    check_equal "node $node has it in each key index" 4 "$(holders | grep -c "^$node/.*keys")"
done
check 'the tiered topic leaves the disk' wait_for 30 eval '! grep -rqas FORGET-ME 1/data/tiered-0'
check_equal 'and is read from the bucket' 8005 "$(grep -c FORGET-ME "$one/tiered/0")"
check 'into a cache' eval 'holders | grep -v files.cache | grep -q cache'
member_kill 3

wait_for 30 configure expired retention.ms=0
configure tiered retention.ms=1ms
seq -f '%.0f'$'\t''\N' 8000 >> "$one/compacted/.kv/0"
check 'compaction removes it' wait_for 30 compact compacted FORGET-ME
echo stays >> "$one/trimmed/0"
check 'so does DeleteRecords' delete_records "$(address_of 1)" trimmed 8005
rmdir "$one/purged"
check 'and a deletion for good' rmdir "$one"/.trash/purged*
member_start 3

# Parquet files are compressed, so only their names can tell.
is_gone() { [ -z "$(holders)" ] && [ "$(cached)" = "$lasting" ]; }
wait_for 100 is_gone
check_empty 'no file has the value any more' holders
check_equal 'the caches have kept exactly the files of the untouched topic' "$lasting" "$(cached)"
for node in 1 2 3; do
    check_equal "node $node makes its index again" last "$(ls "$(mount_of $node)/compacted/.keys")"
done
for node in 1 2 3; do member_stop $node; done
finish
