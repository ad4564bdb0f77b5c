#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The source compacts the marker of a transaction away while the copy has it open. Its records never become committed.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/mirror.bash"
. "$(dirname "$0")/copies.bash"
. "$(dirname "$0")/odd_source.bash"

lost=(next emptied later replica busy)
topics=("${lost[@]}" kept recent late)
odd_source_start "$one_coordinator"
site_start new
check 'the source has producers' wait_for 20 ask old init - 1 2 0
for topic in "${topics[@]}"; do mkdir "$old/$topic" && echo compact > "$old/$topic/.config/cleanup.policy"; done
ask old begin "${topics[*]}" 1 0 0 > "$TEST_DIR/answers"
check 'the mirror starts' at new mirror start old
check 'and copies an open transaction' is_copied "${topics[@]}"

check 'it pauses' at new mirror pause old
for topic in "${lost[@]}" kept; do echo 1ms > "$old/$topic/.config/delete.retention.ms"; done
{
    ask old end "${lost[*]}" 1 0 0 0 # At offset 3.
    ask old begin 'next emptied later replica' 1 0 3 && ask old end 'next emptied replica' 1 0 0 1
    ask old begin busy 2 0 0
    ask old write 'kept recent late' 9 0 0 && ask old write 'recent late' 9 0 3 && ask old end 'kept recent' 1 0 0 1
} >> "$TEST_DIR/answers"
for topic in next later busy; do habits "$topic" 'without 0 3'; done
habits emptied 'without 0' 'emptied 3'
habits replica 'without 3' # As if the gap came from one replica, and the first batch from another.
for topic in recent late; do habits "$topic" 'without 0 3'; done
habits kept 'without 3' hint
check 'it resumes' at new mirror start old
stops() { wait_for 20 status_has "$1/0 is stopped: .* transaction at offset 0"; }
check "the producer's next commit stops the partition" stops next
check 'so does an emptied marker' stops emptied
check 'and an abort that the source still knows' stops replica
check 'and a transaction that is left open beside a running one' stops busy
check 'a commit behind a gap is copied if the source confirms it' wait_for 20 prints '0 7' ask new ends kept
check_equal 'with its records' 3 "$(wc -l < "$new/kept/0")"
check 'or if its marker cannot be gone yet' wait_for 20 prints '0 10' ask new ends recent

site_kill new
ask old end 'later late' 1 0 0 1 >> "$TEST_DIR/answers"
check_not 'the source took every batch' grep -v '^0' "$TEST_DIR/answers"
site_start new
check 'a commit after a restart stops it too' stops later
check 'unless the transaction is recent' wait_for 20 prints '0 10' ask new ends late
for topic in "${lost[@]}"; do check_empty "no reader gets the aborted records of $topic" records "${site_address[new]}" "$topic"; done

habits replica 'without 0 3'
ask old end busy 2 0 0 1 > /dev/null
check 'the partitions are rewound' at new mirror rewind old --topics '*'
check 'and switch' at new mirror switch old
for topic in "${lost[@]}"; do check_same "$topic has the committed records" "$old/$topic/0" "$new/$topic/0"; done
finish
