#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The data directory of one node of an older release opens whole, after a clean stop and after kill -9: upgrade.sh RELEASE
# Each release after the first also hands its mount over, with open files. The node goes back in place where the guide says so.
limit_seconds=300
. "$(dirname "$0")/../harness.sh"
needs kcat
release=${1:-} . "$(dirname "$0")/../released.sh"
. "$source_root/tests/manual/way_back.bash"

seq -f 'line %06g of a log that fills several segments' 100000 > "$TEST_DIR/lines"
is_first_release() {
    [ "$release_format" = 1 ]
}

# What the first release did not have.
write_newer_data() {
    mkdir "$MOUNT/totals"
    printf '%s\n' '{"topic":"totals","payload":"dropped"}' abort '{"topic":"totals","payload":"kept"}' commit > "$MOUNT/.tx"
    echo 'TOPIC LITERAL orders DENY READ * User:eve' > "$MOUNT/.acls"
    echo secret > "$MOUNT/.users/ann/password"
}
check_newer_data() {
    check_equal "$1: the committed transaction alone" kept "$(cat "$MOUNT/totals/0")"
    check "$1: the access rule" grep -q 'orders.*DENY.*READ.*User:eve' "$MOUNT/.acls"
    check "$1: the user" grep -qx ann <(ls "$MOUNT/.users")
    check "$1: the topic in the trash" grep -q deleted "$MOUNT/.trash/.list"
}

# Format 4 counted the map, so its index for E.A is now that of E.B. Opens the descriptors 3 and 4.
open_decoded_files() {
    local topic
    for topic in E E.A; do
        mkdir "$MOUNT/$topic"
        echo 'syntax = "proto3"; message E { map<bool, bool> m = 1; message A {} message B {} }' > "$MOUNT/.schemas/$topic-value/new"
        seq -f "{\"key\":\"%g\",\"payload_message\":\"$topic\",\"payload\":{}}" 5000 >> "$MOUNT/$topic/.decoded/0"
    done
    exec 3< "$MOUNT/E/.decoded/0" 4< "$MOUNT/E.A/.decoded/0"
    head -c 1000 <&3 > "$TEST_DIR/decoded"
    head -c 1000 <&4 > /dev/null
}
check_decoded_files() {
    local changed=$MOUNT/E.A/.decoded/0
    cat <&3 >> "$TEST_DIR/decoded"
    check_same 'an open decoded file goes on' "$MOUNT/E/.decoded/0" "$TEST_DIR/decoded"
    check_error 'unless its lines have changed' 'Stale file handle' bash -c 'cat <&4 > /dev/null'
    check_equal 'a new reader is told the message that was written' 5000 "$(grep -c '"payload_warning":"[^"]* E.A"' "$changed")"
    check_equal 'and the size is that of the new lines' "$(wc -c < <(cat "$changed"))" "$(stat -c %s "$changed")"
    exec 3<&- 4<&-
}

# A writer and a follower keep their files open while the new program replaces the old one.
hand_over() {
    local writer follower
    mkdir "$MOUNT/busy"
    tail -n +1 -f "$MOUNT/busy/0" > "$TEST_DIR/followed" &
    follower=$!
    { count=0; until [ -e "$TEST_DIR/enough" ]; do echo $((++count)) || exit; done; echo $count > "$TEST_DIR/written"; } >> "$MOUNT/busy/0" &
    writer=$!
    check 'the old program takes records' wait_for 10 test -s "$TEST_DIR/followed"
    [ "$release_format" != 4 ] || open_decoded_files
    kill -USR2 "$NODE_PID"
    check 'and ends on SIGUSR2' wait_for 20 node_ended
    check 'cleanly' wait "$NODE_PID"
    start_node 3<&- 4<&-
    [ "$release_format" != 4 ] || check_decoded_files
    check 'the writer goes on with the new program' wait_for 10 grep -qx $(($(wc -l < "$MOUNT/busy/0") + 10)) "$MOUNT/busy/0"
    touch "$TEST_DIR/enough"
    check 'without an error' wait $writer
    seq "$(cat "$TEST_DIR/written")" > "$TEST_DIR/expected"
    check_same 'each of its lines is stored once' "$TEST_DIR/expected" "$MOUNT/busy/0"
    check 'and the follower gets each once' wait_for 10 cmp -s "$TEST_DIR/expected" "$TEST_DIR/followed"
    kill $follower
    stop_node
}

level() {
    awk '$1 == "topicfs.version" { print $2 }' "$MOUNT/.cluster/features"
}

# The old program adds segments, which the new program's list of segments does not name.
go_back_and_forth() {
    { cat "$TEST_DIR/lines"; echo new; } > "$TEST_DIR/expected"
    TOPICFS=$TOPICFS_OLD start_node log.segment.bytes=1048576
    check_same 'going back keeps the records of both releases' "$TEST_DIR/expected" "$MOUNT/orders/0"
    check_equal 'and the group offset' 42 "$(cat "$MOUNT/.groups/billing/orders/0")"
    check_newer_data 'gone back'
    cat "$TEST_DIR/lines" >> "$MOUNT/orders/0"
    stop_node
    start_node
    check_same 'a second upgrade has all records' <(cat "$TEST_DIR"/{expected,lines}) "$MOUNT/orders/0"
    stop_node
}

endings=(stop_node kill_node)
if ! is_first_release; then
    endings+=(hand_over)
    node_options=(--override authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer --override super.users=User:ANONYMOUS)
fi
for ending in "${endings[@]}"; do
    TOPICFS=$TOPICFS_OLD start_node log.segment.bytes=1048576
    mkdir "$MOUNT"/{orders,deleted,.groups/billing}
    rmdir "$MOUNT/deleted"
    touch "$MOUNT/orders/1"
    echo 604800000 > "$MOUNT/orders/.config/retention.ms"
    cat "$TEST_DIR/lines" >> "$MOUNT/orders/0"
    kcat -P -b "$BOOTSTRAP" -t orders -p 1 -z zstd -X enable.idempotence=true < "$TEST_DIR/lines"
    echo 42 > "$MOUNT/.groups/billing/orders/0"
    is_first_release || write_newer_data
    old_level=$(level)
    $ending
    for start in first second; do
        when="$ending, $start start"
        start_node
        for partition in 0 1; do
            check_same "$when: partition $partition as a file" "$TEST_DIR/lines" "$MOUNT/orders/$partition"
            check_same "$when: and for a client" "$TEST_DIR/lines" <(consume orders $partition)
        done
        check_equal "$when: the setting" 604800000 "$(cat "$MOUNT/orders/.config/retention.ms")"
        check_equal "$when: the group offset" 42 "$(cat "$MOUNT/.groups/billing/orders/0")"
        check_not "$when: the deleted topic stays deleted" test -e "$MOUNT/deleted"
        is_first_release || check_newer_data "$when"
        if [ "$release_format" -lt 3 ]; then
            check_not "$when: the directory stays one of release 0.1" test -e "$TEST_DIR/data/topicfs.origin"
        else
            check "$when: the directory keeps its mark" test -e "$TEST_DIR/data/topicfs.origin"
        fi
        [ $start = first ] || check "$when: a record is appended" append_line "$MOUNT/orders/0" new
        new_level=$(level)
        stop_node
    done
    if goes_back_afterwards; then
        check_equal "$ending: the old release supports the level" "$old_level" "$new_level"
        [ "$ending" != stop_node ] || go_back_and_forth
    else
        check "$ending: the level has risen, which bars the way back" test "${old_level:-0}" -lt "$new_level"
    fi
    rm -rf "$TEST_DIR/data"
done
finish
