#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A source that answers without records has not lost them: it names a follower, or its remote storage is slow.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/mirror.bash"
. "$(dirname "$0")/copies.bash"
. "$(dirname "$0")/odd_source.bash"
. "$(dirname "$0")/../foreign/mounts.bash"

odd_source_start
site_start new
mkdir "$old"/{hinted,trimmed,remote,silent}
for topic in hinted silent; do echo compact > "$old/$topic/.config/cleanup.policy"; done
for sequence in 0 3 6; do ask old write 'hinted trimmed remote silent' 1 0 "$sequence" > /dev/null; done
ask old delete trimmed 4 > /dev/null
habits hinted hint
habits trimmed hint
habits remote 'slow 200000'
habits silent 'until 3'

check 'the mirror starts' at new mirror start old
check 'the follower that the leader names is read' is_copied hinted
check 'also if the log starts above 0' is_copied trimmed
{ ask old write hinted 1 0 9 && ask old delete trimmed 7; } > /dev/null
check 'the copies follow its records and its start' is_copied hinted trimmed
check 'slow remote storage is asked for fewer bytes' is_copied remote

mount_remote far "$ODD"
for topic in hinted remote; do check_same "topicfs mount reads $topic too" "$old/$topic/0" "$TEST_DIR/far/$topic/0"; done
unmount_remote far

check 'withheld records of a compacted topic are named' wait_for 30 status_has 'silent.*no records from offset 3 on'
check_equal 'and are not taken for a gap' '0 3' "$(ask new ends silent)"
habits silent
site_kill new
site_start new
check 'the switch compares through the follower' at new mirror switch old
check 'and every record is there' is_copied hinted trimmed remote silent
finish
