#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A changed checkpoint file is mended and costs no record. The changes of an earlier release count, and are no damage.
limit_seconds=600 # The release may have to be built.
. "$(dirname "$0")/../harness.sh"
causes damage 'it changes the checkpoint files'
# The last release without checksums of checkpoints.
older_release=c8bb96ed
. "$(dirname "$0")/../older_release.sh"

cd "$TEST_DIR" || exit 1
start() { start_node num.partitions=1 log.segment.bytes=1048576 log.retention.check.interval.ms=200 log.initial.task.delay.ms=0; }
fill() { seq -f %0999.0f 2500 | dd bs=100000 iflag=fullblock status=none >> "$MOUNT/$1/0"; }

for end in stop_node kill_node; do
    start
    mkdir "$MOUNT/$end"
    fill "$end"
    "$end"
    TOPICFS=$TOPICFS_OLD start
    echo 1048576 > "$MOUNT/$end/.config/retention.bytes"
    check "$end: the earlier release removes a segment" wait_for 60 test ! -e "data/$end-0/00000000000000000000.log"
    echo -1 > "$MOUNT/$end/.config/retention.bytes"
    echo last >> "$MOUNT/$end/0"
    cat "$MOUNT/$end/0" > expected
    "$end"
    start
    check_same 'this release has the same records' expected "$MOUNT/$end/0"
    stop_node
    check_not 'and reports no damage' grep 'event=[a-z_]*damaged' "$NODE_LOG"
done

while read -r name offset; do
    file=$name-offset-checkpoint
    cp "data/$file" sound
    sed -i "s/^$end 0 .*/$end 0 $offset/" "data/$file"
    start < /dev/null
    check_same "a wrong offset in $file costs no record" expected "$MOUNT/$end/0"
    check 'the node reports the file' grep -q "event=checkpoint_damaged.*file=$file" "$NODE_LOG"
    check 'and is healthy' wait_for 30 grep -q ^ok "$MOUNT/.health"
    stop_node
    check_same 'the file is mended' <(grep "^$end " sound) <(grep "^$end " "data/$file")
done << 'END'
log-start 2400
recovery-point 9501
replication 1501
END
finish
