#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# One node whose tiered topics are on an S3 server: transactions, a queue, a count that is kept, and a server that hangs.
limit_seconds=300
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/s3_server.sh"

has_shed() {
    [ "$(awk '$1 == 0 { print $12 }' "$MOUNT/$1/.info")" -ge "$2" ]
}

make_tiered() {
    local setting
    mkdir -p "$MOUNT/$1"
    for setting in remote.storage.enable=true "internal.segment.bytes=$2" local.retention.bytes=0; do
        echo "${setting#*=}" > "$MOUNT/$1/.config/${setting%=*}" || return 1
    done
}

start() {
    start_node "${S3_SETTINGS[@]}" "topicfs.backup.s3.endpoint=$S3_PROXY" "topicfs.backup.url=s3://$S3_BUCKET/tiers" \
        topicfs.audit=false topicfs.backup.interval.ms=200 topicfs.backup.piece.bytes=500000 topicfs.backup.piece.ms=200 \
        log.retention.check.interval.ms=100 offsets.topic.num.partitions=1 transaction.state.log.num.partitions=1 \
        share.coordinator.state.topic.num.partitions=1
}

cached() {
    find "$TEST_DIR/data/bucket.cache" -type f 2> /dev/null | wc -l
}

needs kcat
start_s3
start_s3_proxy
start
wait_for 20 make_tiered big 1100000
make_tiered tx 1000
seq -f '%099.0f' 0 59999 > "$TEST_DIR/lines"
produce big 0 < "$TEST_DIR/lines"
for number in $(seq 20); do
    word=commit
    [ $((number % 2)) = 0 ] || word=abort
    printf '{"topic":"tx","partition":0,"payload":"%s"}\n%s\n' "$number" "$word" > "$MOUNT/.tx"
done
size=$(stat -c %s "$MOUNT/big/.json/0")
check 'records leave the disk' wait_for 30 has_shed big 50000
check 'so do transactions' wait_for 30 has_shed tx 20
stop_node

start
check_equal 'a size needs no download' '6000000 0' "$(stat -c %s "$MOUNT/big/0") $(cached)"
check_equal 'a count is kept' "$size" "$(stat -c %s "$MOUNT/big/.json/0")"
check 'and needs few pieces' test "$(cached)" -le 3
check_equal 'the mount leaves out aborted records' "$(seq 2 2 20)" "$(cat "$MOUNT/tx/0")"
check_equal 'so does kcat' "$(seq 2 2 20)" "$(consume tx 0)"
mkdir "$MOUNT/.groups/queue"
make_plain_queue "$MOUNT/.groups/queue"
check_equal 'a queue gives the first record' "$(head -n 1 "$TEST_DIR/lines")" "$(head -n 1 "$MOUNT/.groups/queue/big/take")"
check_same 'all records are there' "$TEST_DIR/lines" "$MOUNT/big/0"
stop_node

# ---- the server hangs ----

start
s3_proxy 'hang?method=GET&match=pieces' > /dev/null
has_asked() { [ "$(s3_proxy faults)" -gt 0 ]; }
s3_proxy count > /dev/null
cat "$MOUNT/big/0" > /dev/null &
reader=$!
wait_for 10 has_asked
check 'records are taken meanwhile' append_line "$MOUNT/big/0" newest
kill "$reader"
has_ended() { ! kill -0 "$reader" 2> /dev/null; }
check 'a reader is killed before its time is over' wait_for 10 has_ended
check_not 'which is no error' grep -q /pieces/ "$MOUNT/.errors"
stop_node
node_options=(-o timeo=1) # Tests timeo: a read of a piece fails after it.
start
check_error 'a read fails after timeo' 'Input/output error' cat "$MOUNT/big/0"
check 'and .errors names the object' grep -q 'big/0.*/pieces/.*has not arrived' "$MOUNT/.errors"
stop_node
finish
