#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A producer and a consumer with a quota are held at it, and lose nothing.
limit_seconds=120
. "$(dirname "$0")/../harness.sh"

needs kcat
# One second's worth may be taken at once.
start_node num.partitions=1 quota.window.num=2
quota=$MOUNT/.users/ANONYMOUS/quota # Of those who do not log in.

sets_quota() {
    echo producer_byte_rate=1000000,consumer_byte_rate=1000000 > "$quota" 2> /dev/null
}
check 'a user is given a quota by a file' wait_for 20 sets_quota
check_equal 'which shows it' producer_byte_rate=1000000,consumer_byte_rate=1000000 "$(cat "$quota")"
check_error 'a wrong one is refused' 'Invalid argument' bash -c "echo producer_byte_rate=0 > '$quota'"

# 4 MB in batches of at most 100 kB. A client does not wait after its last answer.
seq -f '%0999.0f' 4000 > "$TEST_DIR/records"
seconds_of() {
    local began=$EPOCHREALTIME
    "$@"
    echo $(((${EPOCHREALTIME/[.,]/} - ${began/[.,]/}) / 1000000)) > "$TEST_DIR/seconds"
}
write_all() {
    kcat -P -b "$BOOTSTRAP" -t orders -X batch.size=100000 < "$TEST_DIR/records"
}
read_all() {
    kcat -C -q -e -b "$BOOTSTRAP" -t orders -X max.partition.fetch.bytes=200000 \
        -o beginning > "$TEST_DIR/read"
}
check 'a producer writes' seconds_of write_all
check "at its rate ($(cat "$TEST_DIR/seconds") s)" [ "$(cat "$TEST_DIR/seconds")" -ge 2 ]
check 'a consumer reads' seconds_of read_all
check "at its rate ($(cat "$TEST_DIR/seconds") s)" [ "$(cat "$TEST_DIR/seconds")" -ge 2 ]
check_same 'every record in order' "$TEST_DIR/records" "$TEST_DIR/read"

echo > "$quota"
check_empty 'an empty line removes the quota' cat "$quota"
stop_node
finish
