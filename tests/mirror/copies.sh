#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Copies have the source's bytes and ends, refuse every write, and know none of the source's producers after a switch.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/mirror.bash"
. "$(dirname "$0")/copies.bash"

site_start old "$one_coordinator"
new_settings=("$one_coordinator" log.retention.check.interval.ms=100)
site_start new "${new_settings[@]}"
check 'the source has producers' wait_for 20 ask old init - 1 5 7
check 'this cluster has the same ids' wait_for 20 ask new init - 1 5 0
mkdir "$old"/{plain,paid,open,trimmed,emptied,far,gaps,large,kept,missed}
for codec in none gzip zstd; do seq 1000 | kcat -P -b "${site_address[old]}" -t plain -p 0 -z "$codec"; done
{
    ask old write paid 1 0 0
    ask old begin paid 2 7 0 && ask old end paid 2 8 50 1
    ask old begin paid 3 7 0 && ask old end paid 3 7 50 0
    ask old begin open 4 7 0
    ask old write trimmed 1 0 0 && ask old write trimmed 1 0 3 && ask old delete trimmed 4
    ask old write emptied 1 0 0 && ask old delete emptied 3
    ask old begin missed 5 7 0
} > "$TEST_DIR/answers"
check_not 'the source takes the batches' grep -v '^0' "$TEST_DIR/answers"
ask old segment - 9000000000 > "$old/far/.raw/0"
ask old delete far 9000000000 > /dev/null
echo compact > "$old/gaps/.config/cleanup.policy"
ask old segment - 3 10 500 > "$old/gaps/.raw/0"
echo delete > "$old/gaps/.config/cleanup.policy"
echo 9900000 > "$old/large/.config/max.message.bytes"
head -c 8500000 /dev/zero | kcat -P -b "${site_address[old]}" -t large -p 0 -X message.max.bytes=9000000
echo 1000 > "$old/large/.config/max.message.bytes"
echo kept >> "$old/kept/0"
echo 1ms > "$old/kept/.config/retention.ms" # The source's next round of retention is minutes away.

check 'the mirror starts' at new mirror start old
check 'compressed batches and transactions keep their bytes' is_copied plain paid open missed
check 'a log may start inside a batch, at its end, or far above 0' is_copied trimmed emptied far
check 'gaps stay' is_copied gaps
check 'a batch above max.message.bytes and the size of a fetch is copied' is_copied large
check_same 'the file shows the committed records' "$old/paid/0" "$new/paid/0"
ask old delete plain 1500 > /dev/null
check 'the start of an idle log follows' is_copied plain

way_out='the topic is a mirror, and is read-only until its switch: write to its source, or run topicfs mirror switch old'
check_equal 'Produce is refused with the reason' "44 -1 $way_out" "$(ask new write paid 9 0 0)"
check_error 'librdkafka gives up at once' 'Policy violation' at new produce paid 0 <<< line
check_equal 'so are a marker, DeleteRecords and CreatePartitions' '44 44 44' \
    "$(ask new end open 4 9 50 0) $(ask new delete paid 1) $(ask new grow paid 2)"
check_error 'and a write to the file' 'Read-only file system' append_line "$new/paid/0" line
check '.errors names the way out' grep -q "$way_out" "$new/.errors"
mkdir "$new/own"
in_transaction() { echo line | kcat -P -b "${site_address[new]}" -t "$1" -p 0 -X transactional.id=one -m 60 2> /dev/null; }
check_not 'a transaction with a mirror fails' in_transaction paid
check 'and ends, so that its id can be used again' in_transaction own

site_kill new
{ ask old end missed 5 7 0 1 && ask old write missed 6 0 0 && ask old delete missed 4; } > /dev/null
site_start new "${new_settings[@]}"
check 'gaps and starts survive a kill' is_copied gaps far emptied trimmed
check 'a copy that fell below the start goes on there' is_copied missed
check 'and says so' wait_for 20 status_has 'deleted the offsets 3 to 3 before they were copied'
site_kill new
site_start new "${new_settings[@]}"
check 'also after a restart' wait_for 20 status_has 'trouble: .*deleted the offsets 3 to 3'
check_same 'the transaction whose marker it missed holds up no reader' "$old/missed/0" "$new/missed/0"
check 'retention has not got ahead of the source' is_copied kept

check 'all but one topic switch' at new mirror switch old --topics '!open'
check 'retention counts from then on' wait_for 10 prints '1 1' ask new ends kept
check_equal "a batch like the source's is no duplicate, and follows the source's end" '0 11' "$(ask new write paid 1 0 0)"
site_kill new
site_start new "${new_settings[@]}"
check_equal 'its own repetition is one, also after a kill' '0 11' "$(ask new write paid 1 0 0)"
check_equal "the source's epochs fence no producer and no coordinator" '0 14 0' "$(ask new begin paid 2 0 0) $(ask new end paid 2 0 0 1)"
site_stop new
site_start new "${new_settings[@]}"
check_equal 'nor after a restart' '0 18 0' "$(ask new begin paid 3 0 0) $(ask new end paid 3 0 0 1)"
check_equal 'an empty log goes on at its start' '0 3' "$(ask new write emptied 1 0 0)"

site_stop old
at new mirror switch old --without-source > "$TEST_DIR/switched"
check 'a forced switch names the open transaction' grep -q 'producer 4 from offset 0' "$TEST_DIR/switched"
check_equal 'its producer id is free' '0 4' "$(ask new write open 4 0 0)"
check_equal 'and it is aborted' 3 "$(wc -l < "$new/open/0")"
finish
