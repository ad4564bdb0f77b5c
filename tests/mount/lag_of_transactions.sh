#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Transaction markers and aborted records at the end of a partition are no lag: in .lag, the metrics and the status page.
# Nor are removed records. Those of a partition without a commit are.
. "$(dirname "$0")/../harness.sh"
needs curl kcat python3

start_node topicfs.http.listener=127.0.0.1:0
mkdir "$MOUNT/orders" "$MOUNT"/.groups/{ahead,behind}

lags_of() {
    local port
    port=$(sed -n 's/.* event=http_started .* port=//p' "$NODE_LOG" | tail -n 1)
    {
        tail -n 1 "$MOUNT/.groups/$1/.lag" | cut -f 5
        awk -v begin="kafka_consumergroup_lag{consumergroup=\"$1\"" 'index($0, begin) == 1 { print $NF }' "$MOUNT/.metrics"
        curl -sS --max-time 20 "http://127.0.0.1:$port/group?name=$1" | sed -n 's|.*<dt>Lag</dt><dd>\([0-9]*\)<.*|\1|p'
    } | xargs
}
lags_are() { [ "$(lags_of "$1")" = "$2" ]; }
end_is() { [ "$(tail -n 1 "$MOUNT/orders/.info" | cut -f 7)" = "$1" ]; }

printf '{"topic":"orders","payload":"first"}\ncommit\n' > "$MOUNT/.tx"
echo 1 > "$MOUNT/.groups/ahead/orders/0"
echo 0 > "$MOUNT/.groups/behind/orders/0"
check 'a marker is no lag' wait_for 10 lags_are ahead '0 0 0'
check_equal 'a record is' '2 2 2' "$(lags_of behind)"

exec 5> "$MOUNT/.tx"
echo '{"topic":"orders","payload":"aborted"}' >&5
python3 -c 'import os; os.fsync(5)'
echo abort >&5
exec 5>&-
check 'a transaction is aborted' wait_for 20 end_is 4
echo 1 > "$MOUNT/.groups/behind/orders/0"
echo 3 > "$MOUNT/.groups/ahead/orders/0"
check 'its records are no lag' wait_for 10 lags_are behind '0 0 0'

stop_node
start_node topicfs.http.listener=127.0.0.1:0
check 'nor after a restart' wait_for 10 lags_are behind '0 0 0'

printf '{"topic":"orders","payload":null}\n' >> "$MOUNT/orders/.json/0"
check 'a record without a value is lag' wait_for 10 lags_are ahead '2 2 2'

mkdir "$MOUNT/fresh"
touch "$MOUNT/fresh/1"
seq 7 >> "$MOUNT/fresh/1"
kcat -q -b "$BOOTSTRAP" -G stuck -X auto.offset.reset=earliest -X enable.auto.offset.store=false fresh > /dev/null &
check 'a member that has never committed lags by all records' wait_for 30 lags_are stuck '7 7 7'
check_equal 'and is named for each partition' 'fresh 0 - 0 0 rdkafka fresh 1 - 7 7 rdkafka' \
    "$(sed '1d; s/rdkafka.*/rdkafka/' "$MOUNT/.groups/stuck/.lag" | xargs)"
kill $!
echo 0 > "$MOUNT/.groups/ahead/fresh/0"
check 'a partition beside a committed one counts too' grep -qx $'fresh\t1\t-\t7\t7\t-' "$MOUNT/.groups/ahead/.lag"
check 'also in the sum' grep -qxF 'kafka_consumergroup_lag_sum{consumergroup="ahead",topic="fresh"} 7' "$MOUNT/.metrics"

stop_node
start_node topicfs.http.listener=127.0.0.1:0 log.retention.check.interval.ms=100
echo 1ms > "$MOUNT/orders/.config/retention.ms"
check 'retention removes all records' wait_for 60 test ! -s "$MOUNT/orders/0"
echo -1 > "$MOUNT/orders/.config/retention.ms"
append_line "$MOUNT/orders/0" new
check_equal 'which are no lag' '1 1 1' "$(lags_of behind)"
stop_node
finish
