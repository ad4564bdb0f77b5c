#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The data directory of one node of an older release opens whole, after a clean stop and after kill -9.
# $TOPICFS_OLD may name another older program than the last release.
limit_seconds=300
. "$(dirname "$0")/../harness.sh"
needs kcat
. "$(dirname "$0")/../released.sh"

seq -f 'line %06g of a log that fills several segments' 100000 > "$TEST_DIR/lines"
for ending in stop_node kill_node; do
    TOPICFS=$TOPICFS_OLD start_node log.segment.bytes=1048576
    mkdir "$MOUNT"/{orders,deleted,.groups/billing}
    rmdir "$MOUNT/deleted"
    touch "$MOUNT/orders/1"
    echo 604800000 > "$MOUNT/orders/.config/retention.ms"
    cat "$TEST_DIR/lines" >> "$MOUNT/orders/0"
    kcat -P -b "$BOOTSTRAP" -t orders -p 1 -z zstd -X enable.idempotence=true < "$TEST_DIR/lines"
    echo 42 > "$MOUNT/.groups/billing/orders/0"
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
        [ $start = first ] || check "$when: a record is appended" append_line "$MOUNT/orders/0" new
        stop_node
    done
    rm -rf "$TEST_DIR/data"
done
finish
