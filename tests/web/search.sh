#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A search gives what grep finds in the same file, also in decoded records and while following. Its caller pays for it.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/web/requests.bash"

start_http_node num.partitions=3 authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
cd "$TEST_DIR" || exit 1
mkdir "$MOUNT"/{t,paths,avro,live,hidden}
echo -1 > "$MOUNT/paths/.config/retention.ms"
echo secret > "$MOUNT/.users/ann/password"
printf 'TOPIC LITERAL %s ALLOW READ * User:ann\n' t paths avro live > "$MOUNT/.acls"
curl_options=(-u ann:secret)
for partition in 0 1 2; do
    seq "$partition" 3 30000 | jq -c --argjson now "${EPOCHSECONDS}000" '{ts: ($now + . - . * 7919 % 50), key: "k\(. % 1000)",
        headers: {try: "\(. % 7)"}, payload: ({id: ., name: "n\(.)x", pad: ("." * 60)} | tojson)}' >> "$MOUNT/t/.json/$partition"
done

for file in .all 1 1@100:9000 2@-500 .all@-5000 .kv/all .json/0 .parsed/all@-1h .decoded/all .follow/1@0:end; do
    check_equal "$file has grep's lines in their order" "$(get "t/$file" | grep 77x | cksum)" "$(get "t/$file?text=77X" | cksum)"
done
check_equal 'every record may match' "$(cksum < "$MOUNT/t/.all")" "$(get 't/.all?text=pad' | cksum)"
check_equal 'all conditions count' '42 7042 14042 21042 28042' "$(get 't/.all?key=k42&header=try=0' | jq .id | sort -n | xargs)"
check_equal 'a field has its whole value' n77x "$(get 't/.all?field=id=77' | jq -r .name)"
check_equal 'lines counts matches' '42 3042' "$(get 't/0?key=k42&lines=2' | jq .id | xargs)"
check_empty 'the words of a view are not searched' get 't/.json/all?text=offset'
check_equal 'the progress says what was searched' '{"progress":{"records":20000,"offsets":20000,"earlier":10001,"done":true}}' \
    "$(get 't/.json/all@-20000?text=absent&progress' | tail -n 1)"
check_equal 'and never splits a line' 30001 "$(get 't/.json/all?progress' | jq -c 'select(.payload)' | wc -l)"

cat >> "$MOUNT/paths/0" << 'END'
{"n":1,"id":"x","a":["x","y"],"b":[{"c":[[1],[2,3]]},{"c":4}]}
{"n":2,"id":"y","a":["y","x"],"b":[{"c":4}]}
{"n":3,"id ":" z",".id":"z","$":{"id":"z"},"payload":{"id":"z"},"a[0]":"z","a[]":"z","a":[1,{"0":"z"}]}
END
check_fields() {
    for field in "${@:2}"; do
        check_equal "the field $field" "$1" "$(get paths/0 -G --data-urlencode "field=$field" | jq -sc 'map(.n)')"
    done
}
check_fields '[1]' 'id = x' ' .id = "x" ' {.,'$.',payload.,.payload.}id=x 'a[0]=x' a.0=x 'b[1].c=4' 'b[].c[1][0]=2' payload.b.0.c.1=3
check_fields '[1,2]' 'a[]=x' '$.a[*]=x'
check_fields '[3]' 'id = z' {.,'$.',payload.}id=z 'a[0]=z' 'a[]=z' a.0=z
check_fields '[]' 'a[2]=x' 'id[0]=x' 'id=" x"' payloadid=x
check_status 'too many indexes' '400 at most 32' get "paths/0?field=a$(printf '%%5B%s%%5D' {1..32})=x"
check_fields '[2,3]' 'n>1' '.n >= 2' 'n!=1'
check_equal 'unknown parameters are ignored' 3 "$(get 'paths/0?_=123&t=1&test=1&state=x&Key-Pair-Id=7' | wc -l)"
for pair in {feild,fields,Field,field%5B0%5D,'amp;field'}:field txt:text kye:key headers:header line:lines afer:after; do
    check_status "${pair%:*} is a near miss" "400 did you mean ${pair#*:}?" get "paths/0?${pair%:*}=1"
done

printf '{"ts":"2026-08-23T%s:00Z","payload":"at %s"}\n' 10:00{,} 11:00{,} 09:59{,} 10:30{,} >> "$MOUNT/paths/.json/1"
check_equal 'between goes by the time of each record' 'at 10:00 at 10:30' "$(get 'paths/1?between=2026-08-23T10:00:00Z:2026-08-23T11:00:00Z' | xargs)"
for times in '' -1h -1h:-2h 1:2; do
    check_status "between=$times" '400 a later one' get "paths/1?between=$times"
done
progress() { get "$1&progress" | tail -n 1 | jq ".progress.$2"; }
check_equal 'values that are no JSON are counted' 4 "$(progress 'paths/.json/all?field=n=9' unclear)"
check_equal 'unless another condition rules them out' 1 "$(progress 'paths/.json/all?field=n=9&text=11:00' unclear)"
echo '{"payload_b64":"AAAAMDkCAgICAgI="}' >> "$MOUNT/paths/.json/2"
check_equal 'so is a value whose schema is missing' 1 "$(progress 'paths/.json/all?text=absent' unclear)"

for file in t/ t/.raw/0 t/.config/partitions t/.keys/k1; do
    check_status "$file refuses a search" '400 cannot be searched' get "$file?text=a"
done
check_status 'an empty text' '400 empty' get 't/0?text=+'
check_status 'a field without a value' '400 PATH=VALUE' get 't/0?field=id'
for sign in == %20==%20 %3C%3E; do
    check_status "the comparison $sign" '400 has one of' get "t/0?field=id${sign}77"
done
check_status 'too many conditions' '400 at most 8' get "t/0?$(printf 'text=%s&' {1..9})"
check_status 'progress in a plain file' '400 JSON' get 't/0?progress'
check_status 'a topic without a right' '404 ' get 'hidden/.all?text=a'

echo '{"type":"record","name":"Key","fields":[{"name":"id","type":"int"}]}' > "$MOUNT/.schemas/avro-key/new"
echo '{"type":"record","name":"Row","fields":[{"name":"city","type":"string"},{"name":"cents","type":["null","long"]}]}' > "$MOUNT/.schemas/avro-value/new"
printf '{"key":{"id":%s},"payload":{"city":"Lisbon","cents":%s}}\n' 1000 1 1001 123456 1002 null >> "$MOUNT/avro/.decoded/1"
for query in text=123456 field=cents=123456 key=%7B%22id%22:1001%7D; do
    check_equal "$query sees decoded records" 123456 "$(get "avro/.decoded/all?$query" | jq .payload.cents)"
    check_equal 'in every view' "$(get avro/.json/1@1:2)" "$(get "avro/.json/1?$query")"
done
echo '{"type":"record","name":"Hidden","fields":[{"name":"salary","type":"string"}]}' > "$MOUNT/.schemas/hidden-value/new"
append_line "$MOUNT/hidden/.decoded/0" '{"payload":{"salary":"a good deal"}}'
cat "$MOUNT/hidden/.json/0" >> "$MOUNT/avro/.json/0"
check_equal 'a search tells no more of a schema than .decoded does' "$(get avro/.decoded/0 | grep -c salary)" "$(get 'avro/.json/0?text=salary' | wc -l)"

for name in 1 all; do
    events "live/.follow/.json/$name?text=hit&lines=1" > "$name.events" &
    wait_for 10 grep -qs 'event: start' "$name.events"
    append_line "$MOUNT/live/1" "miss $name"
    check "the id of $name moves on without a match" wait_for 10 grep -q 'event: progress' "$name.events"
    printf '%s\n' 'hit 1' miss 'hit 2' miss >> "$MOUNT/live/1"
    check 'the follower ends at its match' wait $!
    check_equal 'and has only that' 'hit 1' "$(payloads < "$name.events")"
    check_equal 'it goes on behind the progress' 'hit 1' "$(events "live/.follow/.json/$name?lines=1&after=$(ids < "$name.events" | sed -n 2p)" | payloads)"
    check_equal 'and behind the match' 'hit 2' "$(events "live/.follow/.json/$name?text=hit&lines=1&after=$(ids < "$name.events" | tail -n 1)" | payloads)"
done
get 'live/.follow/.json/all@-2?text=hit&lines=2' > grown &
wait_for 10 grep -qs 'hit 2' grown
echo 4 > "$MOUNT/live/.config/partitions"
printf '%s\n' miss 'hit 3' >> "$MOUNT/live/3"
wait $!
check_equal 'a new partition is searched too' 'hit 2 hit 3' "$(jq -r .payload grown | xargs)"

echo consumer_byte_rate=240000 > "$MOUNT/.users/ann/quota"
began=$SECONDS
check_empty 'a search beyond the quota comes to its end' get 't/.all?text=absent'
check 'later, though it has sent nothing' test $((SECONDS - began)) -ge 2
echo consumer_byte_rate=1000 > "$MOUNT/.users/ann/quota"
check_error 'a caller gives up on a search of an hour' 'timed out' get 't/.all?text=absent' -m 1
has_no_caller() { [ "$(awk '/^topicfs_http_connections/ { sum += $2 } END { print sum }' "$MOUNT/.metrics")" = 0 ]; }
check 'and the node notices, though it has nothing to send' wait_for 10 has_no_caller
stop_node
finish
