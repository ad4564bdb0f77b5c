#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The data directory of one node of an older release opens whole, after a clean stop and after kill -9: upgrade.sh RELEASE
# So does its backup. From 0.7.0 on the node also hands its mount over, with open files.
limit_seconds=300
. "$(dirname "$0")/../harness.sh"
needs kcat
release=${1:-} . "$(dirname "$0")/../released.sh"
. "$source_root/tests/stored_data.bash"

# Format 4 counted the map, so its index for E.A is now that of E.B.
protobuf_write() {
    mkdir "$MOUNT/E.A"
    echo 'syntax = "proto3"; message E { map<bool, bool> m = 1; message A {} message B {} }' > "$MOUNT/.schemas/E.A-value/new"
    seq -f '{"key":"%g","payload_message":"E.A","payload":{}}' 5000 >> "$MOUNT/E.A/.decoded/0"
}
protobuf_check() {
    local changed=$MOUNT/E.A/.decoded/0
    check_equal "$1: a reader is told the message that was written" 5000 "$(grep -c '"payload_warning":"[^"]* E.A"' "$changed")"
    check_equal "$1: and the size is that of the new lines" "$(wc -c < <(cat "$changed"))" "$(stat -c %s "$changed")"
}
[ "$release_format" != 4 ] || stored_kinds+=(protobuf)

# A writer and a follower keep their files open while the new program replaces the old one.
hand_over() {
    local writer follower
    mkdir "$MOUNT/busy"
    tail -n +1 -f "$MOUNT/busy/0" > "$TEST_DIR/followed" &
    follower=$!
    { count=0; until [ -e "$TEST_DIR/enough" ]; do echo $((++count)) || exit; done; echo $count > "$TEST_DIR/written"; } >> "$MOUNT/busy/0" &
    writer=$!
    check 'the old program takes records' wait_for 10 test -s "$TEST_DIR/followed"
    kill -USR2 "$NODE_PID"
    check 'and ends on SIGUSR2' wait_for 20 node_ended
    check 'cleanly' wait "$NODE_PID"
    start_node "${stored_settings[@]}"
    check 'the writer goes on with the new program' wait_for 10 grep -qx $(($(wc -l < "$MOUNT/busy/0") + 10)) "$MOUNT/busy/0"
    check_error 'fcntl(2) still excludes a further writer' 'temporarily unavailable' python3 -c 'import fcntl, os, sys
fcntl.lockf(first := open(sys.argv[1], "a"), fcntl.LOCK_EX)
sys.exit(os.wait()[1] >> 8) if os.fork() else fcntl.lockf(open(sys.argv[1], "a"), fcntl.LOCK_EX | fcntl.LOCK_NB)' "$MOUNT/busy/0"
    touch "$TEST_DIR/enough"
    check 'without an error' wait $writer
    seq "$(cat "$TEST_DIR/written")" > "$TEST_DIR/expected"
    check_same 'each of its lines is stored once' "$TEST_DIR/expected" "$MOUNT/busy/0"
    check 'and the follower gets each once' wait_for 10 cmp -s "$TEST_DIR/expected" "$TEST_DIR/followed"
    kill $follower
    stop_node
}

endings=(stop_node kill_node)
! release_rolls || endings+=(hand_over)
for ending in "${endings[@]}"; do
    rm -rf "$TEST_DIR"/{data,bucket} && mkdir "$TEST_DIR/bucket"
    TOPICFS=$TOPICFS_OLD start_node "${stored_settings[@]}"
    stored_write
    ! release_has_backup || stored_save
    $ending
    for start in first second; do
        when="$ending, $start start"
        start_node "${stored_settings[@]}"
        stored_check "$when"
        if [ "$release_format" -lt 3 ]; then
            check_not "$when: the directory stays one of release 0.1" test -e "$TEST_DIR/data/topicfs.origin"
        else
            check "$when: the directory keeps its mark" test -e "$TEST_DIR/data/topicfs.origin"
        fi
        [ $start = first ] || check "$when: a record is appended" append_line "$MOUNT/orders/0" new
        stop_node
    done
done
if release_has_backup; then
    rm -r "$TEST_DIR/data"
    start_node "${stored_settings[@]}"
    stored_restore
    stop_node
fi
finish
