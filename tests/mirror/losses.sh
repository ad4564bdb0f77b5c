#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A source on an old disk stops the partitions that it lacks records of. A rewind sets those aside, and the backup
# follows. The standby is then restored, and is a mirror still.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/mirror.bash"
. "$(dirname "$0")/copies.bash"

lines() {
    local number
    for ((number = 0; number < $3; number++)); do echo "$2 $number" >> "$old/$1/0"; done
}

backup() {
    "$TOPICFS" backup "$@" --bootstrap-server "${site_address[new]}"
}

mkdir "$TEST_DIR/bucket"
new_settings=("topicfs.backup.url=$TEST_DIR/bucket" topicfs.backup.interval.ms=1000 topicfs.backup.piece.bytes=20000
    log.retention.check.interval.ms=200)
topics=(short last refilled anew emptied whole tiered)
site_start old "$one_coordinator"
site_start new "${new_settings[@]}"
check 'the source has a producer' wait_for 20 ask old init - 1 1 0
for topic in "${topics[@]}"; do mkdir "$old/$topic" && lines "$topic" first 7; done
site_stop old
cp -a "$TEST_DIR/old/data" "$TEST_DIR/old/earlier"
site_start old "$one_coordinator"
lines short lost 5 && lines last lost 1 && lines refilled lost 9 && lines emptied lost 2
for _ in 1 2 3; do seq -f 'lost %g' 3000 >> "$old/tiered/0"; done
ask old delete emptied 9 > /dev/null
check 'the mirror starts' at new mirror start old
check 'and copies' is_copied "${topics[@]}"
echo true > "$new/tiered/.config/remote.storage.enable"
echo 1ms > "$new/tiered/.config/local.retention.ms"
check 'a tiered copy leaves the disk' wait_for 30 test ! -e "$TEST_DIR/new/data/tiered-0/00000000000000000000.log"
check 'the copies are saved' backup now
cp "$new/refilled/0" "$TEST_DIR/refilled"

check 'it pauses' at new mirror pause old
site_stop old
rm -r "$TEST_DIR/old/data" && mv "$TEST_DIR/old/earlier" "$TEST_DIR/old/data"
site_start old "$one_coordinator"
lines refilled other 20 # Under the same offsets and the same leader epoch.
for _ in 1 2 3 4; do seq -f 'else %g' 3000 >> "$old/tiered/0"; done
rmdir "$old/anew"
mkdir "$old/anew" && lines anew other 10
ask old begin whole 1 0 0 > /dev/null
check 'it resumes' at new mirror start old
check 'a shorter log stops its partition' wait_for 20 status_has 'short.*from offset 7 to 11'
check 'also if it lacks one record' wait_for 20 status_has 'last.*from offset 7 to 7'
check 'or has grown again' wait_for 20 status_has 'refilled.*from offset 7 to 15'
check 'also where the copy is in the bucket' wait_for 20 status_has 'tiered.*from offset 7 '
check 'or if the copy has no record left' wait_for 20 status_has 'emptied.*lacks'
check 'and so does a topic that was made anew' wait_for 20 status_has 'anew is stopped'
check 'the others go on' is_copied whole
check_same 'nothing is deleted or appended' "$TEST_DIR/refilled" "$new/refilled/0"
check_equal 'in neither' '0 7' "$(ask new ends anew)"

check 'the partitions are rewound' at new mirror rewind old --topics '*'
check 'and follow the source again' is_copied "${topics[@]}"
mkdir "$new/found"
cat "$TEST_DIR"/new/data/set-aside/refilled-0/*/*.log >> "$new/found/.raw/0"
check_equal 'the lost records are set aside' "$(tail -n 9 "$TEST_DIR/refilled")" "$(cat "$new/found/0")"
check 'those in the bucket stay in a checkpoint' wait_for 10 grep -q 'tiered/0 has lost records' "$new/.health"

check 'the standby is saved' backup now
site_stop new
rm -r "$TEST_DIR/new/data"
site_start new "${new_settings[@]}"
check 'and restored' backup restore
check 'with the new records, and its transaction still open' is_copied "${topics[@]}"
ask old end whole 1 0 0 1 > /dev/null
check 'the mirror goes on' is_copied whole
check_error 'and refuses writes' 'Read-only file system' append_line "$new/whole/0" line
check 'it is saved again' backup now
check 'one topic is restored beside it' backup restore --topic whole --as alone
check 'and is an ordinary topic' append_line "$new/alone/0" line
finish
