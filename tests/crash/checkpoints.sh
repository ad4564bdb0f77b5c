#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A changed checkpoint file is mended and costs no record.
. "$(dirname "$0")/../harness.sh"
causes damage 'it changes the checkpoint files'

cd "$TEST_DIR" || exit 1
start() { start_node num.partitions=1 log.segment.bytes=1048576 log.retention.check.interval.ms=200 log.initial.task.delay.ms=0; }

start
mkdir "$MOUNT/orders"
seq -f %0999.0f 2500 | dd bs=100000 iflag=fullblock status=none >> "$MOUNT/orders/0"
echo 1048576 > "$MOUNT/orders/.config/retention.bytes"
check 'retention removes a segment' wait_for 60 test ! -e data/orders-0/00000000000000000000.log
echo -1 > "$MOUNT/orders/.config/retention.bytes"
echo last >> "$MOUNT/orders/0"
cat "$MOUNT/orders/0" > expected
kill_node
start
check_same 'a crash changes no record' expected "$MOUNT/orders/0"
stop_node
check_not 'and is no damage' grep 'event=[a-z_]*damaged' "$NODE_LOG"

while read -r name offset; do
    file=$name-offset-checkpoint
    cp "data/$file" sound
    sed -i "s/^orders 0 .*/orders 0 $offset/" "data/$file"
    start < /dev/null
    check_same "a wrong offset in $file costs no record" expected "$MOUNT/orders/0"
    check 'the node reports the file' grep -q "event=checkpoint_damaged.*file=$file" "$NODE_LOG"
    check 'and is healthy' wait_for 30 grep -q ^ok "$MOUNT/.health"
    stop_node
    check_same 'the file is mended' <(grep "^orders " sound) <(grep "^orders " "data/$file")
done << 'END'
log-start 2400
recovery-point 9501
replication 1501
END
finish
