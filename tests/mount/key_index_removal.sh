#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A value that compaction has removed leaves the index of keys: after a crash behind the cleaning, and beside a reader.
limit_seconds=300
. "$(dirname "$0")/../harness.sh"
needs strace

cd "$TEST_DIR" || exit 1
settings=(log.cleaner.backoff.ms=100 log.flush.offset.checkpoint.interval.ms=3600000)
configure() { echo "$3" > "$MOUNT/$1/.config/$2"; }
# The index is saved only for a topic of some size.
fill() { seq -f "%.0f"$'\t'"$2" 8000 >> "$MOUNT/$1/.kv/0"; }
make_indexed() {
    mkdir "$MOUNT/$1" && configure "$1" cleanup.policy compact && fill "$1" "$1-old" && [ "$(cat "$MOUNT/$1/.keys/1")" = "$1-old" ]
}
# Each tick has its own key. A removed one would leave a gap behind the index, which is then built anew.
log_lacks() { printf 'tick%s\t1\n' "$EPOCHREALTIME" >> "$MOUNT/$1/.kv/0" && ! grep -qa "$1-old" "$MOUNT/$1/0"; }
# At its end no further cleaning can begin.
replace() {
    fill "$1" "$1-new" && configure "$1" max.compaction.lag.ms 1 && wait_for 30 log_lacks "$1" &&
        configure "$1" max.compaction.lag.ms default && configure "$1" min.compaction.lag.ms 3600000ms
}
cache_has() { grep -rqas "$1" data/files.cache; }
cache_lacks() { ! cache_has "$1"; }
has_note() { compgen -G 'data/files.cache/*.marks.note' > /dev/null; }

start_node "${settings[@]}"
check 'a topic has an index' make_indexed kept
configure kept min.compaction.lag.ms 3600000ms
configure kept segment.ms 1
fill kept kept-new
check 'its new segment is noted' wait_for 30 has_note
check 'another topic has an index' make_indexed crashed
check 'and is compacted' replace crashed
kill_node
start_node "${settings[@]}"
# A sweep ends with a sync of the directory. On this slow disk the reader below comes before that end.
strace -f -o /dev/null -P "$TEST_DIR/data/files.cache" -e trace=fsync -e inject=fsync:delay_enter=3s -p "$NODE_PID" 2> strace.log &
tracer=$!
wait_for 20 grep -qs attached strace.log
check 'a third topic has an index' make_indexed read
built=$SECONDS
check 'and is compacted too' replace read
check 'the value of the cleaning before the crash leaves the cache' wait_for 30 cache_lacks crashed-old
check 'so does the other one' wait_for 30 cache_lacks read-old
check_equal 'a reader gets the new value' read-new "$(cat "$MOUNT/read/.keys/1")"
check 'and does not bring the old one back' cache_lacks read-old
if ((SECONDS - built < 50)); then check 'a new index is not built again at once' cache_lacks read-new; fi
kill $tracer && wait $tracer
is_rebuilt() { cat "$MOUNT/read/.keys/1" > /dev/null && cache_has read-new; }
check 'it is built again later' wait_for 90 is_rebuilt
check 'without the old value' cache_lacks read-old
check 'an index that nobody reads is not' cache_lacks crashed-new
check 'the index of the log that has lost nothing stays' cache_has kept-old
stop_node
finish
