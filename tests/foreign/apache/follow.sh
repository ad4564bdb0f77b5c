# SPDX-License-Identifier: Apache-2.0
# Followers of Apache Kafka at $APACHE are woken through watches. A fragment, read after the harness and mounts.bash.
# shellcheck shell=bash

follow_topic=follow-$$-$RANDOM
follow_files=$TEST_DIR/follow/$follow_topic
follow_has() { [ "$(xargs < "$TEST_DIR/follow.$1")" = "$2" ]; }

mount_remote follow "$APACHE" -o write
mkdir "$follow_files"
touch "$follow_files/1"
follow_pids=()
for follow_name in 0 1 all; do
    cat "$follow_files/.follow/$follow_name@start" > "$TEST_DIR/follow.$follow_name" &
    follow_pids+=($!)
done
follow_lines=
for follow_line in one two three; do
    append_line "$follow_files/0" "$follow_line"
    follow_lines=${follow_lines:+$follow_lines }$follow_line
    check "Apache: a follower gets record $follow_line" wait_for 10 follow_has 0 "$follow_lines"
done
check 'Apache: so does a follower of all partitions' wait_for 10 follow_has all "$follow_lines"
append_line "$follow_files/1" other
check 'Apache: a partition that was quiet wakes its follower' wait_for 10 follow_has 1 other
kill "${follow_pids[@]}"
wait "${follow_pids[@]}"
unmount_remote follow
