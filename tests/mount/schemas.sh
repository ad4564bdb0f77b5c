#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Schemas as files: what is written to `new` becomes the next version if it is a schema and fits; the others are refused with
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
check_empty 'nothing is there at first' ls .schemas
check_error 'and no version of a subject' 'No such file' cat .schemas/orders-value/latest
check_error 'what is no JSON is refused' 'Invalid argument' register orders-value '{bad}'
check_equal 'with its place' "no JSON, line 1, column 2: expected a name in double quotes" "$(reason)"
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
echo full > .schemas/.compatibility
check_equal 'one for all, in any case of letters' FULL "$(cat .schemas/orders-value/compatibility)"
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

# The other formats, references and modes.
check 'JSON Schema is told by its type' register event '{"type":"object","properties":{"a":{"type":"string"}}}'
check_equal 'and shown with its id' $'version\tid\ttype\n1\t92\tJSON' "$(cut -f 1-3 .schemas/event/.versions)"
printf '%s\n' '// An event.' 'syntax = "proto3";' 'message A { B b = 1; }' 'message B { string s = 1; }' > "$TEST_DIR/a.proto"
check 'a Protobuf file is written line by line' bash -c 'while read -r line; do echo "$line"; done < "$0" > .schemas/a%2Fa.proto/new' "$TEST_DIR/a.proto"
check_equal 'and is one version' $'1\t93\tPROTOBUF' "$(tail -n +2 .schemas/a%2Fa.proto/.versions | cut -f 1-3)"
sed -i 's/string/int32/' "$TEST_DIR/a.proto"
check_error 'cp hears of its refusal' 'Invalid argument' cp "$TEST_DIR/a.proto" .schemas/a%2Fa.proto/new
references='[{"name":"Order","subject":"orders-value","version":1}]'
check 'the body of a REST request brings references' register list "{\"schema\":\"[\\\"Order\\\"]\",\"references\":$references}"
check_equal 'which are shown' "$references" "$(tail -n 1 .schemas/list/.versions | cut -f 5)"
check_error 'a referenced version stays' 'not permitted' rm .schemas/orders-value/1
check 'a schema of 1 MiB is taken' register large "{\"type\":\"int\",\"doc\":\"$(printf '%*s' $((1 << 20)) '')\"}"
check 'a comment may come first' register comment $'// a\n/* b\n*/\n"int"'
check_equal 'and is no schema of its own' 1 "$(cd .schemas/comment && echo [0-9]*)"
echo readonly > .schemas/event/.mode
check_equal 'a subject has a mode' $'READONLY\nREADWRITE' "$(cat .schemas/event/.mode .schemas/.mode)"
check_error 'which is heeded' 'not permitted' rmdir .schemas/event

told=0
while read -r format text; do
    register "told$((++told))" "$text"
    check_equal "$text is $format" "$format" "$(tail -n 1 ".schemas/told$told/.versions" | cut -f 3)"
done << 'END'
JSON {"type":"string","maxLength":3}
JSON {"type":"array","items":{"type":"string","format":"date"}}
JSON {"type":["object","null"]}
JSON {"oneOf":[{"type":"integer","maximum":18446744073709551615}]}
AVRO {"type":"string","logicalType":"varchar","maxLength":3}
AVRO {"type":"array","items":"string","minItems":1}
END
while IFS='|' read -r text words; do
    printf '%b' "$text" > "$TEST_DIR/wrong"
    check_error "'$text' is refused" 'Invalid argument' cp "$TEST_DIR/wrong" .schemas/wrong/new
    check "as: $words" grep -qF "$words" <(reason)
done << 'END'
|the file is empty
\n// a\n|the file is empty but for
{\n// a\n"type":"object"}|line 2: a JSON Schema cannot have a comment
/* a */\nprotocol P {}|line 2: the text is Avro IDL
{"id":1}|line 1: the object is no schema
END

# The script that holds files open starts the next node. Its commands inherit the files, and so does the node.
mkdir held blobs
echo '"long"' > .schemas/held-value/new
exec 5> .schemas/held/new 6> blobs/.blob/0 7>> held/.decoded/0 8> held/.config/retention.ms
printf '%2000s' '' >&5 && printf '"str' >&5
env printf 'a ' >&6
printf '{"payload":' >&7
printf 36 >&8
cd / && kill_node
check 'a command that inherits them does not wait for a node' timeout 20 true
start_node
printf 'ing"' >&5 && printf blob >&6 && printf '7}' >&7 && printf 0000000 >&8
exec 5>&- 6>&- 7>&- 8>&-
cd "$MOUNT" || exit 1
check_equal 'values go on after kill -9' '"string" 360000000' "$(cat .schemas/held/latest held/.config/retention.ms | paste -sd ' ')"
check_equal 'as does a blob' 'a blob' "$(cat blobs/0)"
check 'the node does not hold the files, so an unended line is stored' wait_for 10 grep -q '"payload":7}' held/.decoded/0

# The close of a process that wrote waits for a node, also when the thread that wrote has ended.
mkfifo "$TEST_DIR/bell"
exec 6> blobs/.blob/0
cd / || exit 1
python3 -c '
import os, sys, threading
thread = threading.Thread(target=os.write, args=(6, b"from a thread"))
thread.start()
thread.join()
open(sys.argv[1], "w").close()
open(sys.argv[1]).read()
os.close(6)' "$TEST_DIR/bell" &
writer=$!
read -r < "$TEST_DIR/bell"
kill_node
: > "$TEST_DIR/bell"
waits_in_close() { [[ $(< "/proc/$writer/wchan") == request_wait_answer ]] && [ ! -e "/proc/$writer/fd/6" ]; }
check 'a writer waits in its close' wait_for 10 waits_in_close
timeout 20 true # The mounter takes requests in order: it has seen that close by now.
check 'and the mounter does not answer it' waits_in_close
start_node
check 'the next node does' wait "$writer"
exec 6>&-
check_equal 'and stores the blob' 'from a thread' "$(tail -n 1 "$MOUNT/blobs/0")"
stop_node
finish
