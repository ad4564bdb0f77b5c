#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Avro and Protobuf come and go as JSON. A registry that is down makes no dead letters.
# shellcheck disable=SC2016 # The programs expand them.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/pipe/pipes.bash"

choose_port && closed=$PORT
choose_port && registry_port=$PORT
choose_port
pipes_begin "topicfs.registry.listener=127.0.0.1:$registry_port"
decoded=(--view decoded -X "schema.registry.url=http://127.0.0.1:$registry_port")
topic avro
topic proto
echo '{"type":"record","name":"Price","fields":[{"name":"cents","type":"long"}]}' > "$MOUNT/.schemas/avro-value/new"
echo 'syntax = "proto3"; message Price { int32 total = 1; }' > "$MOUNT/.schemas/proto-value/new"
# The second has 8 bytes, as a plain number has.
printf '{"key":"k","payload":{"cents":%s}}\n' 5 10000 7 >> "$MOUNT/avro/.decoded/0"

check_error 'it needs a registry' schema.registry.url pipe avro copy --view decoded -- cat
check 'jq filters Avro' pipe avro copy "${decoded[@]}" -- jq -c 'select(.payload.cents > 5)'
check_equal 'into the same bytes' "$(records avro | sed 1d)" "$(records copy)"
check "a line without an id gets the output's schema" pipe avro proto "${decoded[@]}" -- jq -c '{key, payload: {total: .payload.cents}}'
check_equal 'here Protobuf' '5 10000 7' "$(jq .payload.total "$MOUNT/proto/.decoded/0" | xargs)"
pipe proto --state sums "${decoded[@]}" -- jq -sc --slurpfile old /dev/fd/3 '{key: "k", payload: ($old[0].payload + (map(.payload.total) | add))}'
check_equal 'the state is plain JSON' k=10012 "$(totals sums)"
pipe avro,proto equal "${decoded[@]}" --by avro=.payload.cents --by proto=.payload.total --count
check_equal 'a merged pipe finds decoded fields' '10000={"count":2} 5={"count":2} 7={"count":2}' "$(totals equal)"
pipe avro,proto large "${decoded[@]}" --sum .payload.n -- jq -c '.payload.n = .payload.cents + .payload.total | select(.payload.n > 5)'
check_equal 'a program before a sum needs no schema for its lines' 'k={"count":4,"sum":20014}' "$(totals large)"
check_error 'an output must fit its schema' 'does not fit schema' pipe avro misfit "${decoded[@]}" -- jq -c '.payload.cents = "x"'
reshape='.payload = {total: .payload.cents}'
check_error 'a new shape gets a hint' 'payload_schema_id' pipe avro proto --group shape "${decoded[@]}" -- jq -c "$reshape"
check 'which works' pipe avro proto --group shape "${decoded[@]}" -- jq -c "$reshape | del(.payload_schema_id)"

check 'routes have different schemas' pipe avro copy,proto --group routes "${decoded[@]}" -- \
    jq -c '., {topic: "proto", payload: {total: (.payload.cents + 1)}}'
check_equal "and each line gets its topic's" '{"cents":7} {"total":8}' "$(tail -qn 1 "$MOUNT"/{copy,proto}/.decoded/0 | jq -c .payload | paste -sd ' ')"
topic names
echo '"long"' > "$MOUNT/.schemas/names-key/new"
echo '{"type":"record","name":"Name","fields":[{"name":"word","type":"string"}]}' > "$MOUNT/.schemas/names-value/new"
printf '{"key":%s,"payload":{"word":"%s"}}\n' 5 five 10000 many >> "$MOUNT/names/.decoded/0"
check_equal "a table's keys and values are decoded" 'five many null' \
    "$(pipe avro --group words --table names=.payload.cents "${decoded[@]}" -- jq .tables.names.word | xargs)"

echo '{"payload_b64":"AAAAAGMC"}' >> "$MOUNT/avro/.json/0"
check_error 'an unknown schema fails its record' 'offset 3: the value cannot be decoded' pipe avro copy "${decoded[@]}" -- cat

worker_start avro later --dead dead --view decoded -X "schema.registry.url=http://127.0.0.1:$closed" -- cat
check 'a worker waits for a registry that is down' wait_for 30 grep -q 'schema yet, trying again' workers.log
check 'until it is stopped' worker_stop "$WORKER"
check_empty 'and stores nothing' cat "$MOUNT"/{later,dead}/0
finish
