#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A copy that was behind has missed tombstones or records. The sign survives a restart, and the switch has a doubt where
# the copy differs from the source.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/mirror.bash"
. "$(dirname "$0")/copies.bash"

# put TOPIC KEY:VALUE...: a batch for each. No value makes a tombstone.
put() {
    local pair
    for pair in "${@:2}"; do kcat -P -Z -K: -b "${site_address[old]}" -t "$1" -p 0 <<< "$pair"; done
}

# Each record rolls a segment, so that the cleaner gets the one before it.
is_compacted_to() {
    put "$1" filler:again
    [ "$(records "${site_address[old]}" "$1" -f '%k\n' | grep -v filler | xargs)" = "$2" ]
}

old_settings=(log.cleaner.backoff.ms=100)
site_start old "${old_settings[@]}"
site_start new
mkdir "$old"/{stale,equal,forced,back,refilled,emptied}
for topic in stale equal forced; do
    for setting in cleanup.policy=compact delete.retention.ms=100ms segment.ms=50 min.cleanable.dirty.ratio=0; do
        echo "${setting#*=}" > "$old/$topic/.config/${setting%=*}"
    done
    put "$topic" gone:1 kept:1
done
for topic in back refilled emptied; do put "$topic" a:1; done
check 'the mirror starts' at new mirror start old
check 'and copies' is_copied stale equal forced back refilled emptied
check 'it pauses' at new mirror pause old

for topic in stale forced; do put "$topic" gone:; done
put equal gone:2 gone:3
put back b:2 c:3
for topic in refilled emptied; do put "$topic" b:2 c:3 d:4; done
ask old delete refilled 3 > /dev/null
ask old delete emptied 4 > /dev/null
for topic in stale forced; do check "the source removes a key and its tombstone from $topic" wait_for 30 is_compacted_to "$topic" kept; done
check 'and only old values from equal' wait_for 30 is_compacted_to equal 'kept gone'
site_stop old
cp -a "$TEST_DIR/old/data" "$TEST_DIR/old/earlier"
site_start old "${old_settings[@]}"
ask old delete back 2 > /dev/null
for topic in refilled emptied; do
    put "$topic" e:5 f:6
    ask old delete "$topic" 5 > /dev/null
done
check 'the mirror resumes' at new mirror start old
check 'a copy goes on at the start of the source' is_copied back refilled emptied
for topic in stale equal forced; do check "$topic goes on behind the gap" wait_for 20 prints "$(ask old ends "$topic")" ask new ends "$topic"; done

site_kill new
site_stop old
rm -r "$TEST_DIR/old/data" && mv "$TEST_DIR/old/earlier" "$TEST_DIR/old/data"
site_start old "${old_settings[@]}"
site_start new
check 'the sign survives a restart' wait_for 20 status_has 'trouble: .*may keep keys that the source has deleted'
for topic in refilled emptied; do check "$topic stops, because the source ends earlier now" wait_for 30 status_has "$topic/0 is stopped"; done
check 'both are rewound' at new mirror rewind old --topics refilled,emptied
check 'the sign drops the offsets that are copied now' wait_for 30 status_has 'refilled/0.* deleted the offsets 1 to 2 '
check 'also if there is no record to copy' wait_for 30 status_has 'emptied/0.* deleted the offsets 1 to 3 '
check 'and both switch without a doubt' at new mirror switch old --topics refilled,emptied
at new mirror switch old 2> "$TEST_DIR/refused"
check_equal 'the switch is refused' 1 $?
check 'for the deleted key' grep -q 'doubt records: stale/0 keeps 1 key that the source has deleted' "$TEST_DIR/refused"
check 'and for records that the source has again' grep -q 'doubt records: back/0 lacks the offsets 0 to 1' "$TEST_DIR/refused"
check_not 'a copy with the same keys has no doubt' grep equal/0 "$TEST_DIR/refused"

at new mirror switch old --without-source --topics forced > "$TEST_DIR/forced"
check 'a switch without the source names the sign' grep -q 'note: *forced/0: .*may keep keys' "$TEST_DIR/forced"
check 'a rewind copies the partition anew' at new mirror rewind old --topics stale
check 'and both switch' at new mirror switch old --topics stale,equal
check_equal 'without the deleted key' kept "$(records "${site_address[new]}" stale -f '%k\n' | grep -v filler)"
check 'the missing records can be accepted' at new mirror switch old --topics back --accept records
finish
