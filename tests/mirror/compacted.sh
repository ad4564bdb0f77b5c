#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# While a mirror is paused, its source compacts the copy's last records away. A healthy source is copied on. A source
# on an old disk stops each partition whose keys differ, and a rewind mends it.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/mirror.bash"
. "$(dirname "$0")/copies.bash"

# put TOPIC KEY=VALUE...: one batch for each. A bare KEY is deleted.
put() {
    local pair
    for pair in "${@:2}"; do
        if [[ $pair = *=* ]]; then
            printf '%s\t%s\n' "${pair%=*}" "${pair#*=}" >> "$old/$1/.kv/0"
        else
            rm "$old/$1/.keys/$pair"
        fi
    done
}

# Overwrites the key `busy`, until compaction has removed all of the first 20 offsets that it can.
compact() {
    local topic
    for topic; do put "$topic" busy={1..20}; done
    wait_for 30 is_compacted "$@"
}

is_compacted() {
    local topic status=0
    for topic; do
        put "$topic" busy=again
        ! grep -q '^busy.[0-9]' "$old/$topic/.kv/0" || status=1
    done
    return "$status"
}

keys() {
    records "${site_address[$1]}" "$2" -f '%k %s\n' |
        awk '{ last[$1] = $2 } END { for (key in last) if (last[key] != "NULL") print key, last[key] }' | sort
}

has_same_keys() {
    [ "$(ask old ends "$1")" = "$(ask new ends "$1")" ] && [ "$(keys old "$1")" = "$(keys new "$1")" ]
}

source_settings=(log.cleaner.backoff.ms=100 log.cleanup.policy=compact log.roll.ms=100 log.cleaner.min.cleanable.ratio=0)
forked=(replaced hidden undeleted)
site_start old "${source_settings[@]}"
site_start new
for topic in healthy expired "${forked[@]}"; do mkdir "$old/$topic" && put "$topic" first=1 second=1; done
echo 1ms > "$old/expired/.config/delete.retention.ms"
put healthy third=1 second busy=0
put expired third=1 busy=0
site_stop old
cp -a "$TEST_DIR/old/data" "$TEST_DIR/old/earlier"
site_start old "${source_settings[@]}"
put replaced lost=1 busy=0
put hidden lost=1 busy=0
put undeleted second busy=0
check 'the mirror starts' at new mirror start old
for topic in healthy expired "${forked[@]}"; do check "and copies $topic" wait_for 20 has_same_keys "$topic"; done

check 'it pauses' at new mirror pause old
site_stop old
rm -r "$TEST_DIR/old/data" && mv "$TEST_DIR/old/earlier" "$TEST_DIR/old/data"
site_start old "${source_settings[@]}"
put replaced kept=1
put healthy third=2 second=2
put expired third
check 'the source compacts' compact healthy expired "${forked[@]}"
tombstone_has_expired() {
    put expired busy=again && ! records "${site_address[old]}" expired | grep -q third
}
check 'and a tombstone expires' wait_for 30 tombstone_has_expired
site_kill new
site_start new
check 'the mirror resumes' at new mirror start old
check 'a healthy partition goes on' wait_for 20 has_same_keys healthy
check 'another record at the same offset stops its partition' wait_for 20 status_has 'replaced.*lacks.*offset 2 to 3'
check 'so does a key that the source lacks' wait_for 20 status_has 'hidden.*lacks.*offset 2 to 3'
check 'and a key that the source has not deleted' wait_for 20 status_has 'undeleted.*lacks.*offset 2 to 3'
check 'a key whose tombstone may have expired is a doubt' wait_for 20 status_has 'expired.*offset 2 to 3 may differ'
check 'and its copy goes on' wait_for 20 prints "$(ask old ends expired)" ask new ends expired
check_error 'a switch is refused' 'hidden/0 is stopped' at new mirror switch old --topics hidden
check_error 'also over the doubt' 'may differ' at new mirror switch old --topics expired --timeout 3

check 'the partitions are rewound' at new mirror rewind old --topics '*'
for topic in expired "${forked[@]}"; do check "$topic has the source's keys" wait_for 20 has_same_keys "$topic"; done
check_not 'the healthy partition is left alone' test -e "$TEST_DIR/new/data/set-aside/healthy-0"
check 'the mirror switches' at new mirror switch old
finish
