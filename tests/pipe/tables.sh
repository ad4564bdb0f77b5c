#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Each line gains the value that a table has for one of its fields.
# shellcheck disable=SC2016 # The programs expand them.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/pipe/pipes.bash"

pipes_begin
topic customers 3
topic countries
topic orders
echo compact | tee "$MOUNT"/{customers,countries}/.config/cleanup.policy > /dev/null
# put PARTITION KEY VALUE [TIME]
put() { echo "{\"key\":\"$2\",\"payload\":$3,\"ts\":${4:-null}}" >> "$MOUNT/customers/.parsed/$1"; }
put 0 7 '{"name":"old"}'
put 0 7 '{"name":"ann","in":"fr"}'
put 1 'é' '{"name":"bob"}'
put 2 1234567890123456789 '{"name":"long"}'
put 2 '\"json\"' '{"name":"connect"}'
put 0 moved '{"name":"new"}' 2000
put 2 moved '{"name":"stale"}' 1000
put 0 gone null 2000
put 2 gone '{"name":"stale"}' 1000
printf 'fr\tFrance\n' >> "$MOUNT/countries/.kv/0"
printf '{"to": [0, {"id": %s}]}\n' 7 '"7"' 7.0 '"\u00e9"' 1234567890123456789 '"json"' '"moved"' '"gone"' 8 null >> "$MOUNT/orders/0"
echo '{"to":[]}' >> "$MOUNT/orders/0"
table=(--table 'customers=.payload.to[1].id')
names='ann ann ann bob long connect new null null null null'
check 'a pipe looks fields up' pipe orders rich "${table[@]}" -- jq -c '.payload = {name: .tables.customers.name}'
check_equal 'and finds the latest values' "$names" "$(jq .name "$MOUNT/rich/0" | xargs)"
check_equal 'in --view json they are strings' "$names" \
    "$(pipe orders --group json --view json "${table[@]}" -- jq '.tables.customers // "{}" | fromjson | .name' | xargs)"
check_equal 'one look-up may lead to the next, also in a dry run' '"France"' \
    "$(pipe orders --dry-run=1 "${table[@]}" --table countries=.tables.customers.in -- jq .tables.countries)"
check_error 'without --table, that field is still refused' 'no field tables' pipe orders plain -- jq -c '.tables = {}'
check_equal 'a mistyped field is named' 1 "$(pipe orders typo --table customers=.payload.ot -- cat 2>&1 | grep -c 'has the field .payload.ot')"

# ---- keys of JSON, as Debezium writes them ----
topic rows 2
topic pairs
topic wanted
printf '%s\t%s\n' '{"id":1}' 1 '{ "id": 2 }' 2 '{"schema":{"type":"struct"},"payload":{"id":"3"}}' 3 '{"id":4}' 0 4 4 \
    '{"id":5}' 0 '{"schema":null,"payload":5}' 5 '{"id":6}' 0 '{"id": 6}' '\N' >> "$MOUNT/rows/.kv/0"
echo '{"key":"{\"id\" :1}","payload":0,"ts":1000}' >> "$MOUNT/rows/.parsed/1"
printf '%s\t%s\n' '{"a":1,"b":"x"}' 1 '{"schema":{},"payload":{"b":"x","a":2}}' 2 >> "$MOUNT/pairs/.kv/0"
for n in $(seq 7); do echo "{\"n\":$n,\"pair\":{\"b\": \"x\", \"a\": $n},\"other\":{\"no\":$n}}"; done >> "$MOUNT/wanted/0"
found() { pipe wanted --dry-run --table "$1=$2" -- jq ".tables.$1" | xargs; }
check_equal 'a value finds a key with one field, after the exact key' '1 2 3 4 5 null null' "$(found rows .payload.n)"
check_equal 'an object finds any spelling' '1 2 null null null null null' "$(found pairs .payload.pair)"
check_equal 'but no other name, and a short run warns too' 1 "$(found rows .payload.other 2>&1 | grep -c 'none of the first 7 records')"
check_error 'a single value cannot find two fields' 'several or differing' pipe wanted unfit --table pairs=.payload.n -- cat
check 'and stores nothing' has_values unfit ''
check_error 'also before counts' 'several or differing' pipe wanted counts --table pairs=.payload.n --by '.tables.pairs?' --count
check 'which count nothing' has_values counts ''

topic live
worker_start live joined --table customers=.payload -- jq -c '.payload = (.tables.customers // "none")'
echo 99 >> "$MOUNT/live/0"
check 'a worker runs' wait_for 30 has_values joined '"none"'
for n in $(seq 100 149); do put $((n % 3)) "$n" "$n" && echo "$n" >> "$MOUNT/live/0"; done
check 'it finds each value that was written just before its record' wait_for 30 has_values joined "\"none\" $(seq -s ' ' 100 149)"
ends_with() { [ "$(tail -n 1 "$MOUNT/joined/0")" = "$1" ]; }
put 1 100 null && echo 100 >> "$MOUNT/live/0"
check 'a tombstone removes a key' wait_for 30 ends_with '"none"'
put 2 150 150 1000 && put 0 150 null 2000 && printf '%s\n' 150 149 >> "$MOUNT/live/0"
check 'the worker goes on' wait_for 30 ends_with 149
check_equal 'a tombstone also counts in another partition' '"none"' "$(tail -n 2 "$MOUNT/joined/0" | head -n 1)"
echo 4 > "$MOUNT/customers/.config/partitions"
put 3 200 200 && echo 200 >> "$MOUNT/live/0"
check 'a new partition counts at once' wait_for 30 ends_with 200
exec 3> "$MOUNT/.tx"
echo '{"topic":"customers","partition":0,"key":"301","payload":"0"}' >&3
has_open_record() { kcat -C -eq -b "$BOOTSTRAP" -t customers -p 0 -X isolation.level=read_uncommitted -f '%k\n' | grep -qx 301; }
check 'a transaction is open in the table' wait_for 30 has_open_record
put 0 300 300 && printf '%s\n' 301 300 >> "$MOUNT/live/0"
check 'the worker waits for it' wait_for 30 grep -q 'waiting for an open transaction' workers.log
echo abort >&3
exec 3>&-
check 'and finds the value behind it' wait_for 30 ends_with 300
check_equal 'but not the aborted one' '"none"' "$(tail -n 2 "$MOUNT/joined/0" | head -n 1)"
for n in $(seq 400 499); do echo "{\"key\":\"$n\",\"payload\":$n}"; done >> "$MOUNT/customers/.parsed/3"
put 3 '{\"id\":500}' 500 && put 3 501 501 && echo 500 >> "$MOUNT/live/0"
check 'the worker has further keys' wait_for 30 ends_with 500
echo compact,delete > "$MOUNT/customers/.config/cleanup.policy"
echo delete-before 3:102 > "$MOUNT/customers/.ctl"
is_forgotten() { echo 500 >> "$MOUNT/live/0" && ends_with '"none"'; }
check 'a key goes with its deleted record' wait_for 30 is_forgotten
printf '%s\n' {400..499} 501 149 >> "$MOUNT/live/0"
check 'the keys of other partitions stay' wait_for 30 ends_with 149
check_equal 'and the later ones of that partition' 'none 501 149' "$(tail -n 102 "$MOUNT/joined/0" | uniq | xargs)"
"$TOPICFS-tools" kafka-topics --bootstrap-server "$BOOTSTRAP" --delete --topic customers
wait "$WORKER"
check_equal 'a deleted table stops the worker' '1 1' "$? $(grep -c 'customers was deleted' workers.log)"

topic large
seq -f $'%g\t1' 50000 >> "$MOUNT/large/.kv/0"
check_error 'a table must fit into the memory' 'raise --state-memory' pipe live big --table large=.payload --state-memory 1M -- cat
check_equal 'or the group gets no offset' - "$(awk 'NR > 1 {print $3}' "$MOUNT/.groups/live:big/.lag" | sort -u)"
echo 86400000 > "$MOUNT/large/.config/retention.ms"
check_equal 'a table with retention is named' 1 "$(pipe live big --table large=.payload -- cat 2>&1 | grep -c 'loses a key')"

topic binary
echo '{"key_b64":"AAAA/w==","payload":"1"}' >> "$MOUNT/binary/.json/0"
check_error 'no field can find binary keys' 'are binary' pipe live none --table binary=.payload -- cat
echo '{"key":"a","payload_b64":"/w=="}' >> "$MOUNT/binary/.json/0"
check 'but one among others stops nothing' pipe live none --table binary=.payload -- cat
check_error 'a binary value fails the record' 'offset 1: in the table binary' \
    pipe binary same --view json --table binary=.key -- jq -c '.payload += .tables.binary'
check_equal 'but a key finds a binary key' 11 "$(values same)"
finish
