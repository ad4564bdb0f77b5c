#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A single node starts with a clock that is ahead, and NTP corrects it. Later it jumps ahead. Records are found by their time.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/mirror/mirror.bash"

library=$(find /usr/lib -name libfaketimeMT.so.1 2> /dev/null | head -n 1)
[ -n "$library" ] || skip_all "$TEST_NAME: libfaketime is not installed"

cat > "$TEST_DIR/clocked" << END
#!/bin/sh
LD_PRELOAD=$library FAKETIME_TIMESTAMP_FILE=$TEST_DIR/clock FAKETIME_CACHE_DURATION=1 FAKETIME_DONT_FAKE_MONOTONIC=1 \\
    FAKETIME_FORCE_MONOTONIC_FIX=0 NO_FAKE_STAT=1 exec "$TOPICFS" "\$@"
END
chmod +x "$TEST_DIR/clocked"

set_clock() { echo "$1" > "$TEST_DIR/clock.new" && mv "$TEST_DIR/clock.new" "$TEST_DIR/clock"; }
backup() { "$TOPICFS" backup "$@" --bootstrap-server "${site_address[old]}" >> "$TEST_DIR/told"; }
has_passed() { [ "$(date +%s)" -gt "$1" ]; }
stamps_true_time() {
    echo line >> "$old/probe/0" &&
        [ "$(kcat -b "${site_address[old]}" -C -t probe -o -1 -c 1 -q -f %T)" -le "$(date +%s%3N)" ]
}

set_position() { echo "$1" > "$old/.groups/readers/orders/0"; }

check_readers() {
    local file
    for file in 0@-10m 0@-10m:-0s .all@-10m; do check_equal "$1: $file" "$(seq 100)" "$(cat "$old/orders/$file")"; done
    check "$1: a group is set to a time" set_position @-10m
    check_equal "$1: and skips nothing" 0 "$(cat "$old/.groups/readers/orders/0")"
}

old=$TEST_DIR/old/mount
mkdir "$TEST_DIR/bucket"
set_clock +2h
TOPICFS=$TEST_DIR/clocked site_start old "topicfs.backup.url=$TEST_DIR/bucket" offsets.topic.num.partitions=1
mkdir -p "$old"/{orders,probe,.groups/readers/orders}
check 'a checkpoint gets a future name' backup now
set_clock +0
check 'the node takes the correction' wait_for 20 stamps_true_time
seq 50 | kcat -P -b "${site_address[old]}" -t orders -p 0
seq 51 90 >> "$old/orders/0"
check 'the records are saved' backup now
good=$(($(date +%s) + 2))
wait_for 10 has_passed $good
seq 91 100 >> "$old/orders/0"
check 'later ones too' backup now
check 'a restore by time succeeds' backup restore --topic orders --as earlier --checkpoint "$(date -u -d @$good +%FT%TZ)"
check_equal 'and has the records of that time' "$(seq 90)" "$(cat "$old/earlier/0")"
check_equal 'so has a read up to that time' "$(seq 90)" "$(cat "$old/orders/0@start:@${good}000")"
check_readers corrected

set_clock +2h
check 'a jump ahead is doubted' wait_for 20 grep -q '^clock jumped.*ahead' "$old/.health"
check_readers 'ahead'
set_clock -30d
check 'so is a long jump back' wait_for 20 grep -q '^clock jumped.*behind' "$old/.health"
check_readers 'behind'
finish
