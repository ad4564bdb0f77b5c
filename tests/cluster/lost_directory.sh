#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A leader loses a partition's directory. Each kind of write to a mount succeeds and is stored once, whichever node led.
limit_seconds=180
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
causes damage 'it removes directories'
needs python3

# Each of these takes a topic, a partition and a value.
by_line() { echo "$3" >> "$MOUNT/$1/$2"; }
by_fsync() { dd of="$MOUNT/$1/$2" oflag=append conv=notrunc,fsync status=none <<< "$3"; }
by_transaction() { printf '{"topic":"%s","partition":%d,"payload":"%s"}\ncommit\n' "$@" | cat > "$MOUNT/.tx"; }

cluster_open 3
cluster_start transaction.state.log.num.partitions=1
MOUNT=$(mount_of 1)
topics=({line,transaction}.{CreateTime,LogAppendTime} fsync.CreateTime)
for topic in "${topics[@]}"; do
    make_placed "$topic" 1,2,3 2,3,1 3,1,2
    echo "${topic#*.}" > "$MOUNT/$topic/.config/message.timestamp.type"
    # The second record needs a new segment, so its write is the first to miss the directory.
    [[ $topic = fsync.* ]] || echo 300 > "$MOUNT/$topic/.config/internal.segment.bytes"
done
echo replicated > "$MOUNT/fsync.CreateTime/.config/topicfs.durability"
printf -v first '%0130d' 1
printf -v second '%0130d' 2

for topic in "${topics[@]}"; do
    write=by_${topic%.*}
    for partition in 0 1 2; do
        check "$topic/$partition is in sync" wait_for 30 isr_is_full "$topic" $partition 3
        check 'and takes a record' by_line "$topic" $partition "$first"
        mv "$TEST_DIR/$(settled leader_of "$topic" $partition)/data/$topic-$partition" "$TEST_DIR"
        check 'a write succeeds when the leader has lost its directory' "$write" "$topic" $partition "$second"
        check_equal 'and is stored once' "$first"$'\n'"$second" "$(cat "$MOUNT/$topic/$partition")"
    done
done
for topic in {line,transaction}.LogAppendTime; do
    check_equal "the records of $topic have the leader's time" 6 "$(cat "$MOUNT/$topic"/.json/[012] | grep -ci append)"
done
finish
