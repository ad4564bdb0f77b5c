#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Schemas as files: what is written to `new` becomes the next version if it is Avro and fits; the others are refused with
# a reason. A registry of Confluent's kind reads the same records.
. "$(dirname "$0")/../harness.sh"
needs kcat

register() {
    printf '%s\n' "$2" > ".schemas/$1/new"
}

order() {
    echo "{\"type\":\"record\",\"name\":\"Order\",\"fields\":[{\"name\":\"id\",\"type\":\"long\"}${1:-}]}"
}

reason() {
    tail -n 1 .errors | cut -f 5
}

start_node
cd "$MOUNT" || exit 1
check_equal 'nothing is there at first' '' "$(ls .schemas)"
check_error 'and no version of a subject' 'No such file' cat .schemas/orders-value/latest
check_error 'what is no JSON is refused' 'Invalid argument' register orders-value '{bad}'
check_equal 'with its place' "no JSON, line 1, column 4: string or '}' expected near 'bad'" "$(reason)"
check_error 'as is what is no schema' 'Invalid argument' register orders-value '{"type":"strin"}'
check 'a refusal makes no topic' test -z "$(ls -d _schemas 2> /dev/null)"

check 'a schema is registered' register orders-value "$(order)"
check_equal 'and is there' "$(order)" "$(cat .schemas/*/latest)"
check_equal 'as version 1' "1 compatibility latest new" "$(ls .schemas/orders-value | paste -sd ' ')"
check 'the same again changes nothing' register orders-value "$(order)"
check_error 'a field without a default is refused' 'Invalid argument' register orders-value "$(order ',{"name":"note","type":"string"}')"
check 'with the reason' grep -qF 'it cannot read what was written before: note: field "note" of "Order" is new and has no default' <(reason)
note=',{"name":"note","type":"string","default":""}'
order "$note" | python3 -m json.tool > "$TEST_DIR/order.avsc"
check 'with a default it is taken, from a file of many lines' cp "$TEST_DIR/order.avsc" .schemas/orders-value/new
check_equal 'as version 2' "$(order "$note")" "$(cat .schemas/orders-value/2)"
check 'another subject' register 'shop%2Feu' '"string"'
check_equal 'has its name escaped' 'orders-value shop%2Feu' "$(ls .schemas | paste -sd ' ')"

check_equal 'the level is that of registries' BACKWARD "$(cat .schemas/orders-value/compatibility)"
check_error 'another word is none' 'Invalid argument' bash -c 'echo BACK > .schemas/orders-value/compatibility'
echo FULL > .schemas/.compatibility
check_equal 'one for all' FULL "$(cat .schemas/orders-value/compatibility)"
echo NONE > .schemas/orders-value/compatibility
check_equal 'and one for a subject' "NONE FULL" "$(cat .schemas/{orders-value,shop%2Feu}/compatibility | paste -sd ' ')"
check 'which then takes anything' register orders-value '"string"'

check 'a version is removed' rm .schemas/orders-value/3
check_equal 'and the one before is the latest' "$(order "$note")" "$(cat .schemas/orders-value/latest)"
check 'its number is not given again' register orders-value '"long"'
check_equal 'but the next' "1 2 4" "$(cd .schemas/orders-value && echo [0-9]*)"
check 'a subject is removed' rmdir .schemas/shop%2Feu
check_equal 'and is not listed' orders-value "$(ls .schemas)"

records=$(kcat -C -b "$BOOTSTRAP" -t _schemas -e -q -f '%k %s\n')
check 'a registry finds its own keys' grep -qF '{"keytype":"SCHEMA","subject":"orders-value","version":1,"magic":1} {"subject":"orders-value","version":1,"id":1,' <<< "$records"
check 'and one id for one schema' test "$(grep -o '"id":[0-9]*' <<< "$records" | sort -u | wc -l)" -eq 4

# Written by such a registry.
echo '{"keytype":"SCHEMA","subject":"theirs","version":1,"magic":1}|{"subject":"theirs","version":1,"id":90,"schemaType":"PROTOBUF","schema":"syntax = \"proto3\";","deleted":false}' |
    kcat -P -b "$BOOTSTRAP" -t _schemas -K '|'
check_equal 'what others register is seen' 'syntax = "proto3";' "$(cat .schemas/theirs/latest)"
cd / && stop_node && start_node && cd "$MOUNT" || exit 1
check_equal 'all of it is there after a restart' "orders-value theirs" "$(ls .schemas | paste -sd ' ')"
check 'and ids go on' register new '"double"'
check 'behind the highest' grep -q '"id":91,' <(kcat -C -b "$BOOTSTRAP" -t _schemas -e -q)
cd / && stop_node
finish
