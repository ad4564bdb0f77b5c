#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A rewind sets aside records that are only in the bucket. Without the bucket it cuts nothing, unless the operator accepts that.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/put_back.bash"

starts_locally_at() { [ "$(awk '$1 == 0 { print $NF }' "$east/$1/.info")" = "$2" ]; }
status_says() { at east mirror status west --partitions > "$said" && grep -q "$1" "$said"; }
many() { seq -f %01000g "$@"; }

mkdir "$TEST_DIR/bucket"
site_start west "${settings[@]}"
settings+=("topicfs.backup.url=$TEST_DIR/bucket" topicfs.backup.interval.ms=500 topicfs.backup.piece.ms=500
    log.retention.check.interval.ms=200)
site_start east "${settings[@]}"
for topic in remote mixed late left; do mkdir "$east/$topic" && seq 3 >> "$east/$topic/0"; done
check 'west stands by' at west mirror start east
for topic in remote mixed late left; do check "and has $topic" wait_for 20 prints '1 2 3' values west $topic; done
check 'the copy falls behind' at west mirror pause east
many 10000 >> "$east/remote/0"
exec 5> "$east/.tx"
echo '{"topic":"mixed","payload":"aborted"}' >&5
echo abort >&5
exec 5>&-
for topic in mixed late left; do echo "$topic-lost" >> "$east/$topic/0"; done
for topic in remote mixed late left; do
    echo true > "$east/$topic/.config/remote.storage.enable"
    echo 1000ms | tee "$east/$topic"/.config/{local.retention.ms,segment.ms} > /dev/null
done
for end in remote:10003 mixed:6 late:4 left:4; do check "${end%:*} leaves the disk" wait_for 30 starts_locally_at "${end%:*}" "${end#*:}"; done
echo 3600000ms > "$east/mixed/.config/local.retention.ms"
echo local >> "$east/mixed/0"
fail_over
for topic in remote mixed late left; do echo west >> "$west/$topic/0"; done

site_start east "${settings[@]}"
check 'east follows west' at east mirror start west
check 'and rewinds two topics' at east mirror rewind west --topics remote,mixed

# The restart empties the cache of pieces.
site_stop east
mv "$TEST_DIR"/{bucket,away}
site_start east "${settings[@]}"
"$TOPICFS" mirror rewind west -b "${site_address[east]}" --topics late,left > /dev/null 2>&1 &
order=$!
for topic in late left; do
    check "without the bucket the rewind of $topic waits" wait_for 20 status_says "^$topic .*cannot set the tiered records aside"
done
kill $order 2> /dev/null
check_not 'and has not succeeded' wait $order
tell at east mirror rewind west --topics left --accept records --timeout 100 &
order=$!
check 'the operator leaves one topic in the backup' wait_for 20 grep -q 'event=truncated.*left' "$TEST_DIR/east/node.log"
site_kill east
mv "$TEST_DIR"/{away,bucket}
site_start east "${settings[@]}"
wait $order
check 'with the bucket the rewinds end' at east mirror rewind west --topics '*'

check 'east takes over again' at east mirror switch west
check 'the records are restored' aside restore --all
check_same 'from many pieces' <(seq 3 && echo west && many 10000) "$east/remote/0"
check_equal 'from the bucket and the disk, without aborted ones' '1 2 3 west mixed-lost local' "$(values east mixed)"
check_equal 'and after an outage of the bucket and a crash' '1 2 3 west late-lost' "$(values east late)"
check_equal 'but not those that were left' '1 2 3 west' "$(values east left)"
check 'the copies are discarded' aside discard --all
check_empty 'and leave no file' ls "$TEST_DIR/east/data/set-aside"
finish
