#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Open files of a whole topic, and half-read records of a queue, stay exact while records are removed and the node restarts.
limit_seconds=240
# shellcheck source=tests/harness.sh
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/foreign/mounts.bash"
needs python3

settings=(offsets.topic.num.partitions=1 group.initial.rebalance.delay.ms=0 log.cleaner.backoff.ms=100)

# Runs all_exact.py, and restarts the node when it asks for that.
play() {
    local verb rest
    python3 "$source_root/tests/mount/all_exact.py" "$@" > "$TEST_DIR/orders" < "$TEST_DIR/answers" &
    local player=$!
    exec 7< "$TEST_DIR/orders" 8> "$TEST_DIR/answers"
    while read -r verb rest <&7; do
        case $verb in
        pass | fail) "$verb" "$rest" ;;
        *)
            kill "-$verb" "$NODE_PID"
            wait "$NODE_PID" 2> /dev/null
            start_node "${settings[@]}" 7<&- 8>&-
            echo >&8
            ;;
        esac
    done
    exec 7<&- 8>&-
    check "the stories of $1 have ended" wait "$player"
}

mkfifo "$TEST_DIR"/{orders,answers}
start_node "${settings[@]}"
mount_remote far "$BOOTSTRAP" -o sizes
mount_remote any "$BOOTSTRAP" -o compat,sizes
play removal "$MOUNT" "$TEST_DIR"/{far,any}
unmount_remote far
unmount_remote any
play restart "$MOUNT"
stop_node
finish
