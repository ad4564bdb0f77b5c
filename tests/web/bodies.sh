#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A document is one record, no header that changes a request is ignored, and a request is judged at its headers.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/web/requests.bash"
needs python3 gzip openssl
cd "$TEST_DIR" || exit 1

start_http_node topicfs.registry.listener=127.0.0.1:0
echo secret > "$MOUNT/.users/ann/password"
curl_options=(-u ann:secret)
mkdir "$MOUNT"/{t,logs,old}

# check_stored WORDS VALUES COMMAND...: the command adds these values, a JSON array, to the topic t.
count() { wc -l < "$MOUNT/t/.json/0"; }
check_stored() {
    local before
    before=$(count)
    "${@:3}" > answer || cat answer
    check_equal "$1" "$2" "$(get "t/.json/0@$before" | jq -sc 'map(.payload // .payload_b64)')"
}
digest() { openssl "$1" -binary | base64 -w 0; }
send() { post "${@:2}" -H "Content-Type: $1"; }

# ---- documents ----
for type in application/json 'Application/CloudEvents+JSON; charset=utf-8'; do
    for file in t/0 t/.all ./t//0; do
        check_stored "indented $type is one record in $file" '["[1.10,2]"]' send "$type" $file '[\r\n  1.10,\r\n  2\r\n]\r\n'
    done
done
for type in '' application/x-www-form-urlencoded; do
    check_stored "indented JSON is recognised as '$type'" '["[[1],{}]"]' send "$type" t/0 '\xef\xbb\xbf [\r\n [1]\r\n ,\n {}\n]\n\n'
done
check_stored 'so are several documents' '["{}","[1]","[2]"]' post t/.all '{}\n[\n 1\n]\n\n[\n 2\n]'
check_stored 'JSON lines keep their blanks' '["[1, 2]",""," {}"]' post t/0 '[1, 2]\n\n {}\n'
check_stored 'a log with brackets stays lines' '["[","1]","[info] a"]' post t/0 '[\n1]\n[info] a\n'
check_stored 'and so does declared text' '["[","1]"]' send text/plain t/0 '[\n1]\n'
check_stored 'also in a view' '["a"]' send application/json t/.json/all '{\n "payload": "a"\n}'
check_stored 'one line keeps its blanks' '["[1, 2]"]' send application/json t/0 '[1, 2]\n'
for type in application/{json,x-ndjson,xml,octet-stream} text/plain; do
    check_stored "JSON lines stay lines as $type" '["[1]","{}"]' send "$type" t/0 '[1]\n{}\n'
done
for type in '' text/csv 'text/plain; charset=ISO-8859-1' application/{octet-stream,x-ndjson,x-log,vnd.shop.lines} plain/text; do
    check_stored "text is lines as '$type'" '["a","b"]' send "$type" t/0 'a\nb\n'
done
check_stored 'also with control characters between fields' '["a\u0001b","c"]' send application/octet-stream t/0 'a\x01b\nc'
check_stored 'and with the first letters of a binary format' '["%PDF-1.7 is old","b"]' post t/0 '%PDF-1.7 is old\nb\n'
check_stored 'the first of two types counts' '["a","b"]' send text/xml t/0 'a\nb\n' -H 'Content-Type: text/plain'
check_stored 'a short Protobuf message is no text' '["\n\u0001a"]' send application/octet-stream t/0 '\n\x01a'
for type in text/xml application/{soap+xml,yaml,x-protobuf}; do
    check_stored "$type is one record" '["<a>\n</a>\n"]' send "$type" t/0 '<a>\n</a>\n'
done
{ printf '\x89PNG\r\n\x1a\n' && random_bytes 900000 && echo; } > picture
for type in image/png application/{octet-stream,vnd.shop.picture}; do
    get logs/0 --data-binary @picture -H "Content-Type: $type"
    check_same "$type keeps every byte" picture <(get logs/.bin/0@-1 | tail -c +5)
done
check_stored 'record keeps any body whole' '["1\n2\n"]' send application/json 't/.all?record&key=a%2Fb' '1\n2\n'
check_equal 'and takes a key' a/b "$(get t/.json/0@-1 | jq -r .key)"
check_stored 'also an empty one' '[""]' post 't/0?record' ''
check_stored '/topics takes plain JSON' '["[1]"]' http /topics/t -H 'Content-Type: application/json' -d '{"records":[{"value":[1]}]}'

# ---- codings ----
packed() { get t/0 --data-binary "@$1" -H 'Content-Encoding: gzip' "${@:2}"; }
{ echo a | gzip && echo b | gzip; } > two.gz
check_stored 'gzip is unpacked' '["a","b"]' packed two.gz
check_stored 'also in chunks' '["a","b"]' packed two.gz -H 'Transfer-Encoding: chunked' -H 'Expect: 100-continue'
check_stored 'record keeps gzip packed' "[\"$(base64 -w0 two.gz)\"]" get 't/0?record' --data-binary @two.gz
for type in application/{gzip,octet-stream}; do
    check_stored "so does $type" "[\"$(base64 -w0 two.gz)\"]" get t/0 --data-binary @two.gz -H "Content-Type: $type"
done
for name in utf8 ISO-8859-1 US-ASCII windows-1252 Cp1252 Shift_JIS charset=UTF-8 none 'application/json; charset=utf-8'; do
    check_stored "$name is no coding" '["a"]' post t/0 a -H "Content-Encoding: $name"
done

# ---- refusals ----
before=$(count)
for type in '' application/{x-www-form-urlencoded,x-ndjson,json}; do
    for file in t/{0,.all,.kv/0,.json/all}; do
        check_status "undeclared gzip as '$type' for $file" '415 Content-Encoding: gzip' get "$file" --data-binary @two.gz -H "Content-Type: $type"
    done
done
for start in '\x89PNG\r\n\x1a\n' '\xff\xd8\xff\xe0' 'GIF89a' '%PDF-1.7\n' 'PK\x03\x04' 'PAR1\x15' 'Obj\x01\x04' '\x28\xb5\x2f\xfd' '\xfd7zXZ' '\xff\xfe' '\xfe\xff'; do
    check_status "a file that begins with $start is not cut under curl's default type" '415 ?record' post t/0 "$start"'a\x00\nb\x00'
done
check_status 'cut JSON is refused' '400 neither one JSON document' send application/json t/0 '{\n "a": 1,\n'
check_status 'so is UTF-16' '415 charset' send 'text/plain; charset="UTF-16LE"' t/0 'a\0\n\0'
check_status 'a document for a view' '400 TOPIC/N' send text/xml t/.kv/0 'a\tb\nc\td'
for query in key=a record=false; do check_status "?$query" '400 parameter' post "t/0?$query" a; done
check_status 'a document above the limit of a record' '413 max.message.bytes' get 't/0?record' --data-binary @- < <(cat picture picture)
check_status 'cut gzip' '400 cut short' packed - < <(head -c -3 two.gz)
check_status 'bytes behind gzip' '400 damaged' packed - < <(cat two.gz && echo more)
check_status 'a gzip bomb' '413 unpacked body is above the limit of 16 MiB' packed - < <(head -c 40M /dev/zero | gzip -1)
check_status 'two codings' '415 Content-Encoding' packed two.gz -H 'Content-Encoding: gzip'
for row in '412 If-Match: "a"' '400 If-None-Match: *' '400 If-Unmodified-Since: Sat, 01 Jan 2000 00:00:00 GMT' \
    '400 Content-Range: bytes 0-0/2' '400 X-HTTP-Method-Override: DELETE' '415 Content-Encoding: '{br,UTF-16,'utf8, br'} '417 Expect: more' \
    '400 '{Content-,Repr-}"Digest: sha-256=:$(printf b | digest sha256):" "400 Digest: SHA=$(printf b | digest sha1)" \
    "400 Content-MD5: $(printf b | digest md5)" '400 Content-Digest: '{crc32c=:AAAAAA==:,sha-256=:AAAA:,sha-256=}; do
    check_status "${row:4}" "${row%%:*}" post t/0 a -H "${row:4}"
done
exec 3<> "/dev/tcp/127.0.0.1/${URL##*:}"
printf '%s\r\n' 'POST /files/t/0 HTTP/1.1' 'Host: localhost' "Authorization: Basic $(printf ann:secret | base64)" \
    'Transfer-Encoding: chunked' '' 1 a 0 "Content-Digest: sha-256=:$(printf b | digest sha256):" '' >&3
check 'a digest in a trailer' grep -q 'not as a trailer' <&3
exec 3<&-
check_status 'a deletion with a condition' 412 get t -X DELETE -H 'If-Match: "a"'
check_status 'a read with one' 412 get t/.follow/0?lines=1 -I -H 'If-Match: "a"'
check_equal 'none of them has changed anything' "$before" "$(count)"
for header in "Content-Digest: crc32c=:AAAAAA==:, sha-512=:$(printf a | digest sha512):" \
    "Digest: SHA-256=$(printf a | digest sha256)" "Content-MD5: $(printf a | digest md5)"; do
    check_stored "a body that matches its ${header%%:*} is stored" '["a"]' post t/0 a -H "$header" -H 'Transfer-Encoding: chunked'
done
check_status 'a digest covers the packed bytes' 204 packed two.gz -H "Content-Digest: sha-256=:$(digest sha256 < two.gz):"
check_status 'a second Accept counts' '200 "name"' get t -H 'Accept: text/html' -H 'Accept: application/json'

# ---- uploads ----
upload() { python3 "$source_root/tests/web/uploads.py" "${URL##*:}" "$@"; }
check_equal 'a client that sends all before it reads is told the limit' \
    '413 the body is above the limit of 16 MiB; nothing is stored' "$(upload large)"
check_equal 'uploads without a login are refused, and block nobody' '204 401' "$(upload stall nobody:wrong)"
check_equal 'with a login the longest stalled one gives way' '204 503' "$(upload stall ann:secret)"

# ---- clients that shut down their sending side ----
mkdir "$MOUNT/half"
for lines in 1 50000; do check_equal "a half-closed POST of $lines lines is answered" '204 0' "$(upload half POST half/0 $lines)"; done
check_equal 'so is a long read' '200 50001' "$(upload half GET half/0 0)"
check_equal 'and a mistake' '404 1' "$(upload half GET missing/0 0)"
check 'a follower is ended, because it may have left' grep -Eqx '400 1|200 cut' <(upload half GET half/.follow/0 0)

post old/0 a && get old -X DELETE
check 'the trash names the user' grep -q 'HTTP at 127.0.0.1 as User:ann' "$MOUNT/.trash/.list"
check 'refusals are counted' grep -Fxq 'topicfs_http_requests_total{api="files",code="417"} 1' "$MOUNT/.metrics"

# ---- the registry ----
URL=http://127.0.0.1:$(sed -n 's/.*event=registry_started.* port=\([0-9]*\).*/\1/p' "$NODE_LOG")
register() { http /subjects/a/versions -H 'Content-Type: application/json' --data-binary @- "$@"; }
check_status 'the registry takes gzip' '200 "id":1' register -H 'Content-Encoding: gzip' < <(gzip <<< '{"schema":"\"long\""}')
check_status 'and a charset in its place' '200 "id":1' register -H 'Content-Encoding: utf8' <<< '{"schema":"\"long\""}'
check_status 'names its limit in JSON' '413 "message":"the body is above the limit of 12 MiB' register < <(head -c 13M /dev/zero)
check_status 'ignores no condition' 412 http /subjects/a -X DELETE -H 'If-Match: "a"'
check_status 'and names the methods of a path' '405 Allow: GET, HEAD' http /subjects -X PUT -i
stop_node
finish
