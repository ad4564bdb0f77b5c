#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The status page in a real browser: links, sorting, a phone's width, hostile names, and nothing from elsewhere.
limit_seconds=600
own_network=yes
. "$(dirname "$0")/../harness.sh"

needs kcat chromium curl python3

start_node topicfs.http.listener=127.0.0.1:0 num.partitions=2 group.initial.rebalance.delay.ms=0
wait_for 20 grep -q event=http_started "$NODE_LOG"
http=$(sed -n 's/.* event=http_started .* port=//p' "$NODE_LOG" | tail -n 1)
mkdir "$MOUNT/orders" "$MOUNT/clickstream_raw_events.eu-west-1.partitioned.by.session.v2"
echo 3600000ms > "$MOUNT/orders/.config/retention.ms"
seq 12 >> "$MOUNT/orders/0"
echo secret-record >> "$MOUNT/orders/1"

# A member that never commits: only its assignment says what the group reads.
kcat -b "$BOOTSTRAP" -G reader -X 'client.id=<b>me' -X enable.auto.offset.store=false -q orders > /dev/null 2> "$TEST_DIR/kcat.err" &
member=$!
shows() { curl -sS --max-time 20 "http://127.0.0.1:$http/$1" | grep "$2" > /dev/null; }
check 'a member has joined' wait_for 30 shows 'group?name=reader' '>Stable<'
check 'the history gets the lag' wait_for 30 shows 'group?name=reader' 'Lag in records</b><b>13<'
check 'the browser went through all pages' python3 -B "$source_root/tests/page/visit.py" "$TEST_DIR" "$PORT" "$http"
kill "$member"
wait "$member"
stop_node
finish
