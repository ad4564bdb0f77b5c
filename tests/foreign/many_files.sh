#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# 1,000 files that are read or followed cost a mount little memory and few connections. Followers outlast their broker.
limit_seconds=300 # 500 appends and new partitions wait for the disk, one after the other.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/mounts.bash"
needs kcat python3

ends_with() { [ "$(tail -n 1 "$TEST_DIR/$1")" = "$2" ]; }
has_timed_out() { ! cat "$TEST_DIR/$1/news/0" > /dev/null 2>&1; }

start_node transaction.state.log.num.partitions=1
mkdir "$MOUNT"/{big,packed,wide,news}
for partition in {1..99}; do touch "$MOUNT/wide/$partition"; done
# Batches of 300 KB: a thousand of them are more than a mount may hold.
seq -f '%0999g' 3000 | kcat -P -b "$BOOTSTRAP" -t big -p 0 -X batch.num.messages=300 -X linger.ms=100
seq -f '%099g' 10000 | kcat -P -b "$BOOTSTRAP" -t packed -p 0 -z zstd -X batch.num.messages=3000
limit_mib=200
if ldd "$TOPICFS" | grep -q 'lib[at]san'; then limit_mib=9999; fi
for options in compat ro; do
    mount_remote "$options" "$BOOTSTRAP" -o "$options"
    check "$options: 1,000 open files" \
        python3 "$source_root/tests/foreign/many_files.py" "${REMOTE_PID[$options]}" "$PORT" "$TEST_DIR/$options" "$MOUNT" "$limit_mib"
    unmount_remote "$options"
done

# A transaction's marker lies at the end of the partition, behind the last record.
printf '%s\n' '{"topic":"news","partition":0,"payload":"before"}' commit > "$MOUNT/.tx"
mount_remote any "$BOOTSTRAP" -o compat,timeo=3 # Tests timeo: followers outlast it, and other reads do not.
mount_remote far "$BOOTSTRAP" -o timeo=3 # Tests timeo: the same with text positions.
followers=()
for name in any far; do
    cat "$TEST_DIR/$name/news/.follow/0@start" > "$TEST_DIR/$name.one" &
    followers+=($!)
    cat "$TEST_DIR/$name/news/.follow/all@start" > "$TEST_DIR/$name.all" &
    followers+=($!)
done
for file in {any,far}.{one,all}; do check "$file has read all records" wait_for 10 ends_with "$file" before; done
kill_node
check 'other reads fail while the broker is away' has_timed_out any
start_node
append_line "$MOUNT/news/0" after
for file in {any,far}.{one,all}; do
    check "$file goes on after the restart" wait_for 20 ends_with "$file" after
    check_equal "$file has each record once" 'before after' "$(xargs < "$TEST_DIR/$file")"
done
kill "${followers[@]}"
wait "${followers[@]}"
unmount_remote any
unmount_remote far
stop_node
finish
