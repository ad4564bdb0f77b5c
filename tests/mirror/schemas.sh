#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Schemas keep their ids, from a mirrored _schemas and from a registry's URL. Only one registry gives ids at a time.
# shellcheck disable=SC2317 # `check` and wait_for call the functions.
# shellcheck source=tests/mirror/state/state.bash
. "$(dirname "$0")/state/state.bash"
# shellcheck source=tests/registry_calls.sh
. "$source_root/tests/registry_calls.sh"

declare -A url=()
for site in old planned forced imported; do
    site_start $site topicfs.registry.listener=127.0.0.1:0
    site_do $site find_registry
    url[$site]=$REGISTRY
done
use() { BOOTSTRAP=${site_address[$1]} REGISTRY=${url[$1]}; }
add() { call POST "/subjects/$1/versions" "$(avro "${@:2}")" | jq .id; }
contents() {
    call GET '/schemas?deleted=true&subjectPrefix=:*:' | jq -c '.[] | select(.subject != "gone") | del(.ts)' | md5sum
    for path in '' /order /:.team: /orders-{key,value}; do call GET "/config$path"; done
    call GET '/mode/many[12]'
}

use old
seq 3 | produce orders 0
{
    call PUT /config '{"compatibility":"NONE"}'
    add money Money ''
    add order Order '{"name":"price","type":"Money"}' 'references: [{name: "Money", subject: "money", version: 1}]'
    add order Second '' 'metadata: {properties: {owner: "ann"}}'
    for subject in retired gone anew :.team:order 'a%2Fb%20c'; do add "$subject" "R${subject//[^a-z]/}" ''; done
    call POST /subjects/proto/versions '{"schemaType":"PROTOBUF","schema":"syntax = \"proto3\"; message M { int32 a = 1; }"}'
    call POST '/subjects/many[12]/versions' '{"schema":"\"int\""}'
    for number in 1 2 3 4; do
        printf '{"schema":"{\\"type\\":\\"record\\",\\"name\\":\\"L%s\\",\\"doc\\":\\"%0400000d\\",\\"fields\\":[]}"}' $number 0 > large
        call POST /subjects/large/versions @large
    done
    call DELETE /subjects/retired
    call DELETE /subjects/order/versions/1
    call PUT '/config/{order,:.team:}' '{"compatibility":"FULL"}'
    call PUT '/mode/many[12]' '{"mode":"READONLY"}'
    call PUT '/config/orders-{key,value}' '{"alias":"order"}'
} > made
check_not 'the source has its schemas' grep 'error_code\|null' made
expected=$(contents)

use imported
add local Local '' > /dev/null
{ cat "$MIRRORS/old.properties"; echo "schema.registry.url=${url[old]}"; } > "$MIRRORS/url.properties"
mirror start old -F url.properties
check 'a local id of another schema is named' wait_for 40 status_has 'schema id 1 (money, version 1) .* id 1 (local, version 1)'
check 'the copies do not decode with it' wait_for 10 prints true cat imported/mount/orders/.config/topicfs.schema.foreign.ids
obstacle 'it forbids a switch' 'schema id 1 '
mirror pause old
call DELETE '/subjects/local{,?permanent=true}' > /dev/null

use forced
add local Local '' > /dev/null
mirror start old
check_error 'no topic switches while its schema ids mean other schemas' 'topic _schemas is skipped' mirror switch old --topics orders
check 'the local schemas are deleted' rmdir forced/mount/_schemas

for site in planned forced imported; do
    use $site
    mirror start old
    check "$site: the registry has all versions, ids and settings" wait_for 40 prints "$expected" contents
    check_equal 'a serializer finds its schema' 1 "$(add money Money '')"
    has '[.error_code, (.message | test("until the mirror old has switched"))]' '[42205,true]' POST /subjects/new/versions "$(avro New '')"
done
use forced
refused 42205 PUT /config '{"compatibility":"FULL"}'
refused 42205 DELETE /subjects/proto
check 'the registry has written nothing' has_same_records "${site_address[old]}" "$BOOTSTRAP" _schemas
mirror switch old --without-source

use old
{
    call DELETE '/subjects/{gone,anew}{,?permanent=true}'
    call POST '/subjects/many[3-40]/versions' '{"schema":"\"int\""}' # Only a switch reads so many quickly.
    call DELETE /subjects/proto
    call DELETE '/config/{order,orders-key}'
    call DELETE /mode/many2
} > /dev/null
highest=$(add anew Another '')
expected=$(contents)
for site in planned imported; do
    use $site
    check "$site: the mirror switches" mirror switch old
    check_equal 'with the last changes' "$expected" "$(contents)"
    check_equal 'and ids that count' false "$(cat $site/mount/orders/.config/topicfs.schema.foreign.ids)"
done
refused 40401 GET /subjects/gone/versions
answers '[1]' GET '/subjects/gone/versions?deleted=true'
check_equal 'an unchanged version was imported once' 1 "$(consume _schemas 0 | grep -c '^{"subject":"money"')"

use planned
check_equal 'after a planned switch the ids go on' $((highest + 1)) "$(add new New '')"
for site in forced imported; do
    use $site
    mirror remove old
    first=$(add new New '')
    check "$site: new ids come behind a gap" test "$first" -gt $((highest + 100))
    check_equal 'and behind only one' $((first + 1)) "$(add newer Newer '')"
done
finish
