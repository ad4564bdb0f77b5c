#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A source that answers without records has not lost them: it names a follower, or its remote storage is slow.
# A batch that Kafka stores and no log here does is mended, or the limit is named.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/mirror.bash"
. "$(dirname "$0")/copies.bash"
. "$(dirname "$0")/odd_source.bash"
. "$(dirname "$0")/../foreign/mounts.bash"

odd_source_start
site_start new
mkdir "$old"/{hinted,trimmed,remote,silent,repeats,huge,aged}
for topic in hinted silent; do echo compact > "$old/$topic/.config/cleanup.policy"; done
for sequence in 0 3 6; do ask old write 'hinted trimmed remote silent repeats huge' 1 0 "$sequence" > /dev/null; done
ask old delete trimmed 4 > /dev/null
habits hinted hint
habits trimmed hint
habits remote 'slow 200000'
ask old aged 'aged aged' 3600000 > /dev/null
habits aged 'until 1'
habits silent 'until 3'
habits repeats 'repeats 3 6'
habits huge 'until 0'

check 'the mirror starts' at new mirror start old
check 'the follower that the leader names is read' is_copied hinted
check 'also if the log starts above 0' is_copied trimmed
{ ask old write hinted 1 0 9 && ask old delete trimmed 7; } > /dev/null
check 'the copies follow its records and its start' is_copied hinted trimmed
check 'slow remote storage is asked for fewer bytes' is_copied remote
check 'a batch that repeats an offset delta is copied' wait_for 20 prints '0 9' ask new ends repeats
check_equal 'with an offset for each record' '6 one 7 two 8 three' \
    "$(records "${site_address[new]}" repeats -f '%o %s\n' | tail -n 3 | xargs)"

mount_remote far "$ODD"
for topic in hinted remote; do check_same "topicfs mount reads $topic too" "$old/$topic/0" "$TEST_DIR/far/$topic/0"; done
unmount_remote far

check 'withheld records of a compacted topic are named' wait_for 30 status_has 'silent.*no records from offset 3 on'
check_equal 'and are not taken for a gap' '0 3' "$(ask new ends silent)"
check 'a first copy lags by the age of its records' status_has '^lag: .* 3[6-9][0-9][0-9]\.[0-9] s'

habits huge 'huge 6'
check 'the limit of a batch and a way on are named' wait_for 20 status_has 'huge.* offset 6 .* 128 MiB: delete the records below offset 9'
check_equal 'the batches before it are copied' '0 6' "$(ask new ends huge)"

site_kill new
ask old delete huge 9 > /dev/null
habits silent
habits aged
site_start new
check 'the switch compares through the follower' at new mirror switch old
check 'and every record is there' is_copied hinted trimmed remote silent huge
finish
