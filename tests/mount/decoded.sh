#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# .decoded shows each record by the schema that it was written with, and encodes the lines written there. An open file
# keeps its bytes when an id appears late or goes for good, also across kill -9 and a hand-over.
# shellcheck source=tests/harness.sh
. "$(dirname "$0")/../harness.sh"
needs jq kcat python3

order() { echo "{\"type\":\"record\",\"name\":\"Order\",\"fields\":[{\"name\":\"id\",\"type\":\"long\"}${1:-}]}"; }
reason() { tail -n 1 .errors | cut -f 5; }
payloads() { jq -c .payload "$@" | paste -sd ' '; }
stored() { jq -c 'del(.topic, .partition, .offset)' "$1/.json/0"; }
# Appends the bytes of a printf format as one record.
put() { printf '{"payload_b64":"%s"}\n' "$(printf '%b' "$2" | base64 -w 0)" >> "$1/.json/0"; }
restart() {
    kill "-$1" "$NODE_PID"
    wait "$NODE_PID" 2> /dev/null
    start_node 3>&- 4>&-
}
has_lines() { [ -e "$1" ] && [ "$(wc -l < "$1")" -ge "$2" ]; }
sizes_are_right() {
    local file
    for file; do [ "$(stat -c %s "$file")" = "$(wc -c < <(cat "$file"))" ] || return; done
}

start_node
cd "$MOUNT" || exit 1
out=$TEST_DIR
mkdir orders copy plain late gone big proto

# ---- without schemas ----
printf 'k\tv\n' >> plain/.kv/0
put plain '\xff\xfe'
check_same 'records without an id are as in .json' plain/.json/0 plain/.decoded/0
check_error 'an object needs a schema' 'Bad message' append_line orders/.decoded/0 '{"payload":{"id":1}}'
check_equal 'and the reason names the subject' \
    'line 1: payload is no string, and has no schema: register the subject orders-value, or give payload_schema_id' "$(reason)"

# ---- evolution ----
order > .schemas/orders-value/new
echo '{"key":"a","payload":{"id":1}}' >> orders/.decoded/0
check_equal 'a line is stored as a serializer would' 000000000102 "$(kcat -C -qe -b "$BOOTSTRAP" -t orders -f %s | od -An -tx1 | tr -d ' \n')"
order ',{"name":"tags","type":{"type":"array","items":"string"},"default":[]}' > .schemas/orders-value/new
echo '{"payload":{"id":2,"tags":["x"]}}' >> orders/.decoded/all
echo '{"payload_schema_id":1,"payload":{"id":3}}' >> orders/.decoded/0
all='{"id":1} {"id":2,"tags":["x"]} {"id":3}'
for file in .decoded/0 .decoded/all .decoded/0@start .decoded/all@-3 .follow/.decoded/0@0:3; do
    check_equal "$file has each record by its own schema" "$all" "$(payloads "orders/$file")"
done
check_equal 'with the ids' '1 2 1' "$(jq .payload_schema_id orders/.decoded/0 | paste -sd ' ')"

# ---- GUID headers, damaged records, copies ----
guid=$(python3 -c 'import base64, hashlib, sys; print(base64.b64encode(b"\1" + hashlib.md5(sys.argv[1].encode()).digest()).decode())' "$(order)")
echo "{\"headers\":{\"__value_schema_id\":{\"b64\":\"$guid\"}},\"payload_b64\":\"CA==\"}" >> orders/.json/0
check_equal 'a header names a schema by its GUID' '[1,{"id":4}]' "$(jq -c '[.payload_schema_id, .payload]' orders/.decoded/0@-1)"
put orders '\0\0\0\0\2\2\2\x20'
put orders '\0\0\0\1\0?'
check_equal 'other records have their bytes and a reason' \
    'AAAAAAICAiA= payload: tags[0]: the value is longer than the rest of the record
AAAAAQA/ payload: no schema has the id 256' "$(jq -r '"\(.payload_b64) \(.error)"' orders/.decoded/0@-2)"
check 'cat copies a decoded file' bash -c 'cat orders/.decoded/0 >> copy/.decoded/0'
check_equal 'byte for byte' "$(stored orders)" "$(stored copy)"

echo 'syntax = "proto3"; package shop; message A { string a = 1; } message B { int32 b = 1; }' > .schemas/proto-value/new
printf '%s\n' '{"payload":{"a":"x"}}' '{"payload_message":"shop.B","payload":{"b":5}}' >> proto/.decoded/0
check_equal 'a line of Protobuf names its message' '["shop.A",{"a":"x"}] ["shop.B",{"b":5}]' \
    "$(jq -c '[.payload_message, .payload]' proto/.decoded/0 | paste -sd ' ')"

# ---- refusals and editors ----
first=$(head -c 6 proto/0 | base64) # The id, and the path to the first message.
append_proto() { echo "{$1,\"payload\":{}}" >> proto/.decoded/0; }
check 'a header and a line may name the same message' append_proto "\"headers\":[\"__value_schema_id\",{\"b64\":\"$first\"}],\"payload_message\":\"A\""
check_error 'but not two' 'Bad message' append_proto "\"headers\":[\"__value_schema_id\",{\"b64\":\"$first\"}],\"payload_message\":\"B\""
check_error 'nor may the line alone' 'Bad message' append_proto '"payload_message":"A","payload_message":"B"'
printf '{"payload":{"id":%s}}\n' 10 11 '12,"tags":["a",7]' 13 > "$out/lines"
check_error 'a line that does not fit is refused' 'Bad message' bash -c "cat '$out/lines' >> orders/.decoded/0"
check 'with its number and the path of the field' grep -q '^line 3: payload does not fit schema 2: tags\[1\]: ' <(reason)
check_equal 'and the lines before it are stored' '10 11' "$(jq .payload.id orders/.decoded/0@6 | paste -sd ' ')"
printf '\xef\xbb\xbf{"payload":{"id":20}}\r\n\r\n{"payload":{"id":21}}' >> orders/.decoded/0
has_ids() { [ "$(jq .payload.id "$1" | paste -sd ' ')" = "$2" ]; }
{ printf '{"payload":' && printf '{"id":22}}'; } >> orders/.decoded/0
check 'a file from Windows and a line in pieces are taken' wait_for 5 has_ids orders/.decoded/0@8 '20 21 22'
check_error 'a wrong line without a newline is refused at once' 'Bad message' \
    bash -c "printf '{\"payload\":{}}' >> orders/.decoded/0"

# ---- an id that appears late ----
for _ in {1..300}; do echo '{"payload_b64":"AAAAAAQC"}'; done >> late/.json/0
files=(late/.decoded/{0,all,0@start})
check 'sizes count the lines with reasons' sizes_are_right "${files[@]}"
cat late/.decoded/0 > "$out/before"
number=$(stat -c %i late/.decoded/0)
echo '"int"' > .schemas/late-value/new
check_equal 'a late schema decodes old records' 1 "$(jq .payload "${files[@]}" | sort -u)"
check 'and sizes follow' sizes_are_right "${files[@]}"
check 'as does the number of the inode' test "$number" != "$(stat -c %i late/.decoded/0)"

for _ in {1..300}; do echo '{"payload_b64":"AAAAAAUC"}'; done >> late/.json/0
cat late/.decoded/0 > "$out/before"
followers=()
for file in 0 all; do
    cat "late/.follow/.decoded/$file@start" > "$out/follow-$file" &
    followers+=($!)
    wait_for 10 has_lines "$out/follow-$file" 600
done
exec 3< late/.decoded/0 4< late/.decoded/all
head -c 50000 <&3 > "$out/open-0"
head -c 50000 <&4 > "$out/open-all"
echo '"long"' > .schemas/later-value/new
put late '\0\0\0\0\5\4'
check_equal 'a new reader has the new schema while others read' 0 "$(grep -c error late/.decoded/0)"
restart KILL
put late '\0\0\0\0\5\6'
{ cat "$out/before" && cat late/.decoded/0@-2; } > "$out/expected"
cat <&3 >> "$out/open-0"
cat <&4 >> "$out/open-all"
exec 3<&- 4<&-
check_same 'an open file keeps its lines across kill -9, and decodes new records' "$out/expected" "$out/open-0"
check_same 'an open file of all partitions keeps them too' "$out/expected" "$out/open-all"
for file in 0 all; do
    wait_for 10 has_lines "$out/follow-$file" 602
    check_same "so does a follower of $file" "$out/expected" "$out/follow-$file"
done
kill "${followers[@]}"

# ---- an id that goes for good ----
echo '"double"' > .schemas/gone-value/new
seq 3000 | jq -c '{payload: .}' >> gone/.decoded/0
cat gone/.decoded/0 > "$out/before"
exec 3< gone/.decoded/0 4< gone/.decoded/0
head -c 100 <&3 > "$out/open-0"
rm .schemas/gone-value/1
check_same 'a deleted version still decodes' "$out/before" gone/.decoded/0
echo '{"keytype":"SCHEMA","subject":"gone-value","version":1,"magic":1}|' | kcat -P -Z -K '|' -b "$BOOTSTRAP" -t _schemas -p 0
check_equal 'one that is deleted for good does not' 'payload: no schema has the id 6' "$(jq -r .error gone/.decoded/0 | sort -u)"
check 'and the size follows' sizes_are_right gone/.decoded/0
cat <&3 >> "$out/open-0"
check_same 'but an open file keeps it' "$out/before" "$out/open-0"
restart USR2
check_error 'until a restart, which gives an error and no other bytes' 'Stale file handle' bash -c 'cat <&4'
exec 3<&- 4<&-

# ---- a writer that goes on after a wrong line ----
for view in decoded json parsed; do
    mkdir "$view"
    seq 5000 | jq -c '{payload: tostring} + if . == 3 then {ts: true} else {} end' >> "$view/.$view/0" 2> /dev/null
    check_equal "blocks leave no hole in .$view" 2 "$(wc -l < "$view/0")"
    check 'and the last reason is true' grep -q '^line 3: ts ' <(reason)
    for line in wrong '{"payload":"next"}'; do echo "$line"; done >> "$view/.$view/0" 2> /dev/null
    check_equal 'single lines go on' 3 "$(wc -l < "$view/0")"
    seq -f '{"payload":"%017g"}' 256 | sed '3s/{/[/' > "$out/blocks"
    for block in 0 1; do dd if="$out/blocks" bs=4096 skip=$block count=1 status=none; done >> "$view/.$view/0" 2> /dev/null
    check_equal 'nor do blocks that end with a line leave a hole' 5 "$(wc -l < "$view/0")"
done
exec 3>> decoded/.decoded/0 4>> json/.json/0
for file in 3 4; do cat <<< $'wrong\n{"payload":"lost"}' 1>&"$file" 2> /dev/null; done
restart KILL
check_error 'the refusal outlasts a restart' 'Bad message' bash -c 'echo "{\"payload\":null}" >&3'
check 'a writer of whole lines goes on in .json' bash -c 'echo "{\"payload\":null}" >&4'
exec 3>&- 4>&-

# ---- a writer across restarts ----
order > .schemas/big-value/new
exec 3>> big/.decoded/0 4>> copy/.decoded/0
printf '{"payload":{"id":0}}\n{"payload":' >&3
printf '{"payload_schema_id":1,"payload":{"id":30}}' >&4
order ',{"name":"note","type":"string","default":""}' > .schemas/big-value/new
restart USR2
exec 4>&-
check 'a last line is encoded by the next program' wait_for 5 has_ids copy/.decoded/0@-1 30
echo '{"id":1}}' >&3
seq 2 40000 | sed 's/.*/{"payload":{"id":&}}/' >&3 &
writer=$!
restart KILL
check 'a writer goes on' wait "$writer"
exec 3>&-
check_same 'and each line is stored once' <(seq 0 40000) <(jq .payload.id big/.decoded/0)
check_equal 'by the version that it began with' 1 "$(jq .payload_schema_id big/.decoded/0 | sort -u)"
check_equal 'tail finds the end' '39999 40000' "$(tail -n 2 big/.decoded/0 | jq .payload.id | paste -sd ' ')"

# ---- another topic _schemas, in which id 1 is another schema ----
mkdir renewed
echo '{"payload_schema_id":1,"payload":{"id":1}}' >> renewed/.decoded/0
last_record() { tail -n 1 renewed/.decoded/0 | jq -c '.error // .payload' && jq -c '.error // .payload' renewed/.decoded/all | tail -n 1; }
before=$(last_record)
exec 3< renewed/.decoded/0 4< renewed/.decoded/all 5>> big/.decoded/0
echo '{"payload":{"id":1}}' >&5
cat <&3 > /dev/null
rmdir _schemas
check 'the deletion of _schemas is reported' wait_for 5 grep -q event=schemas_topic_deleted "$NODE_LOG"
check_equal 'and its ids are unknown' '"payload: no schema has the id 1"' "$(last_record | uniq)"
check 'the health names it' grep -q '^topic deleted: _schemas at ' .health
read -ra accept < <(sed -n "s/.*To accept the loss: //; s/HOST:PORT/127.0.0.1:$PORT/p" .health)
check 'its command accepts the loss' "${TOPICFS%/*}/topicfs-tools" "${accept[@]}"
check_empty 'and ends the line' grep '^topic deleted' .health
echo '"string"' > .schemas/renewed-value/new
echo '{"payload":"new"}' >> renewed/.decoded/0
check_equal 'a new schema gets no old id' 'payload: no schema has the id 1' "$(head -n 1 renewed/.decoded/0 | jq -r .error)"
for when in 'before a restart' 'after a restart'; do
    check_equal "$when a new reader has the new schema" '"new"' "$(last_record | uniq)"
    check_error 'an open file does not use the old one' 'Stale file handle' bash -c 'cat <&3'
    check_error 'nor does a file of all partitions' 'Stale file handle' bash -c 'cat <&4'
    check_error 'nor a writer' 'Stale file handle' bash -c 'echo "{\"payload\":{\"id\":2}}" >&5'
    [ "$when" = 'after a restart' ] || restart KILL
done
exec 3<&- 4<&- 5>&-
deleted=$(echo .trash/_schemas*)
rmdir _schemas && mv "$deleted" _schemas
check_equal 'the topic comes back from the trash with its schemas' "$(head -n 1 <<< "$before")" "$(head -n 1 renewed/.decoded/0 | jq -c .payload)"

cd / && stop_node
finish
