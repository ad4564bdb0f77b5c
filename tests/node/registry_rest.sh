#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The routes, parameters and error codes of the schema registry's REST API, and its guards against web pages.
# shellcheck source=tests/harness.sh
. "$(dirname "$0")/../harness.sh"
# shellcheck source=tests/registry_calls.sh
. "$source_root/tests/registry_calls.sh"
cd "$TEST_DIR" || exit 1
settings=(topicfs.registry.listener=127.0.0.1:0 topicfs.http.listener=127.0.0.1:0)
start_node "${settings[@]}"
find_registry

id='{"name":"id","type":"long"}'
first=$(avro Order "$id")
second=$(avro Order "$id"',{"name":"note","type":"string","default":""}')
wrong=$(avro Order '{"name":"other","type":"long"}')
orders=/subjects/orders-value

answers '[]' GET /subjects
refused 40403 GET /schemas/ids/1
has '[.id, .version]' '[1,1]' POST "$orders/versions?normalize=False" "$first"
has '[.id, .version]' '[2,2]' POST $orders/versions "$(jq -c '. + {metadata: null, ruleSet: {domainRules: []}}' <<< "$second")"
has .id 1 POST /subjects/a%2Fb.avsc/versions "$first"
refused 40901 POST $orders/versions "$wrong"
check_equal 'the mount shows the same' "$(call GET $orders/versions/latest/schema)" "$(cat "$MOUNT/.schemas/orders-value/latest")"

answers '["a/b.avsc","orders-value"]' GET /subjects/
answers '["orders-value"]' GET '/subjects?subjectPrefix=:*:ord'
answers '["orders-value"]' GET '/subjects?offset=1&limit=1'
answers '[1,2]' GET /subjects/:.:orders-value/versions
has '[.subject, .version, .id, .schemaType]' '["orders-value",2,2,"AVRO"]' GET $orders/versions/-1
has '[.version, .id]' '[1,1]' POST $orders "$first"
has .schema "$(jq .schema <<< "$first")" GET '/schemas/ids/1?subject=orders-value'
guid=$(call GET /schemas/ids/2 | jq -r .guid)
has .id 2 GET "/schemas/guids/$guid"
answers '["orders-value","a/b.avsc"]' GET /schemas/ids/1/subjects
answers '[{"subject":"orders-value","version":2}]' GET /schemas/ids/2/versions
has 'map(.id)' '[1,2]' GET '/schemas?latestOnly=true'
has length 3 GET /schemas/types
answers '["."]' GET /contexts
answers '[]' GET '/associations/resources/-/orders?resourceType=topic'
answers '{"is_compatible":true}' POST /compatibility$orders/versions/latest "$first"
has '[.is_compatible, (.messages[0] | contains("other"))]' '[false,true]' POST "/compatibility$orders/versions?verbose=true" "$wrong"
has '.messages[-3]' '"{oldSchemaVersion: 1}"' POST "/compatibility$orders/versions/1?verbose=true" "$wrong"
has '.message | test("oldSchemaVersion: 2.*oldSchema: .*note.*BACKWARD"; "p")' true POST $orders/versions "$wrong"
has '[.ts > 0, .deleted]' '[true,false]' GET /schemas/ids/1
answers '{"attributes":[]}' GET /v1/metadata/deployment

refused 404 GET /nothing/here
refused 405 PUT /subjects '{}'
refused 400 POST $orders/versions '{"schema":'
refused 400 GET '/subjects?limit=many'
refused 40401 GET /subjects/none/versions
refused 40402 GET $orders/versions/3
refused 40403 POST $orders "$wrong"
refused 42201 POST $orders/versions '{"schema":"{"}'
refused 42202 GET $orders/versions/0
refused 42210 POST $orders/versions "$(jq -c '. + {ruleSet: {domainRules: [{name: "encrypt"}]}}' <<< "$first")"
refused 42208 POST /subjects/:.team:/versions "$first"
refused 42208 GET /subjects/%FF/versions

# Settings and modes.
answers '{"compatibilityLevel":"BACKWARD"}' GET /config
refused 40408 GET /config/orders-value
answers '{"compatibilityLevel":"BACKWARD"}' GET '/config/orders-value?defaultToGlobal=true'
refused 42203 PUT /config '{"compatibility":"SIDEWAYS"}'
answers '{"compatibility":"FULL"}' PUT /config/orders-value '{"compatibility":"full"}'
answers '{"compatibilityLevel":"FULL"}' DELETE /config/orders-value
answers '{"alias":"orders-value"}' PUT /config/nickname '{"alias":"orders-value"}'
answers '[1,2]' GET /subjects/nickname/versions
refused 40409 GET /mode/moved
refused 42204 PUT /mode '{"mode":"SOMETIMES"}'
answers '{"mode":"IMPORT"}' PUT '/mode/moved?force=true' '{"mode":"IMPORT"}'
has '[.id, .version]' '[70,7]' POST /subjects/moved/versions "$(avro Moved "$id" 'id: 70, version: 7')"
answers '{"mode":"IMPORT"}' DELETE /mode/moved
answers '{"mode":null}' PUT /mode/moved '{"mode":null}'
answers '{"mode":"READONLY"}' PUT /mode '{"mode":"READONLY"}'
answers '{"mode":null}' PUT /mode '{"mode":null}'
answers '{"mode":"READWRITE"}' GET /mode

# References and deletion.
has .id 71 POST /subjects/bills/versions \
    "$(avro Bill '{"name":"of","type":"Moved"}' 'references: [{name: "Moved", subject: "moved", version: 7}]')"
has .references '[{"name":"Moved","subject":"moved","version":7}]' GET /schemas/ids/71
answers '[71]' GET /subjects/moved/versions/7/referencedby
refused 42206 DELETE /subjects/moved/versions/7
refused 40407 DELETE "$orders/versions/2?permanent=true"
answers 2 DELETE $orders/versions/latest
answers '[2]' GET "$orders/versions?deletedOnly=true"
has '[.id, .deleted]' '[2,true]' GET /schemas/ids/2
answers '[1]' DELETE $orders
refused 40404 DELETE $orders
answers '["orders-value"]' GET '/subjects?deletedOnly=true'
answers '[1,2]' DELETE "$orders?permanent=true"
refused 40403 GET /schemas/ids/2

# Python's client sends Protobuf as a descriptor, and asks for one.
has .version 1 POST /subjects/point/versions '{"schemaType":"PROTOBUF","schema":"syntax = \"proto3\"; message Point { int32 x = 1; }"}'
descriptor=$(call GET '/subjects/point/versions/1?format=serialized' | jq -c '{schemaType, schema}')
check 'the descriptor is in base64' grep -aq Point <(jq -r .schema <<< "$descriptor" | base64 -d)
has .version 1 POST /subjects/point "$descriptor"

# Contexts, by a subject's name and by the path.
owned=$(avro Order "$id" 'metadata: {properties: {owner: "ann"}}, ruleSet: {domainRules: [{name: "a", type: "CEL"}]}')
has '[.subject, .id, .metadata.properties.owner]' '[":.shop:sales",73,"ann"]' POST /contexts/.shop/subjects/sales/versions "$owned"
answers '[".shop"]' GET '/contexts?offset=1'
answers '[":.shop:sales"]' GET /contexts/shop/subjects
answers '[":.shop:sales"]' GET '/subjects?subjectPrefix=:*:sa'
has 'any(. == ":.shop:sales")' true GET /subjects
has 'any(. == ":.shop:sales")' false GET '/subjects?subjectPrefix='
has 'any(. == ":.shop:sales")' false GET /contexts/:.:/subjects
has 'any(.id == 73)' false GET /schemas
refused 40403 GET /schemas/ids/73
has '[.subject, .version, .maxId]' '[":.shop:sales",1,73]' GET '/schemas/ids/73?subject=sales&fetchMaxId=true'
answers '[{"context":".shop","id":73}]' GET "/schemas/guids/$(call GET /contexts/.shop/schemas/ids/73 | jq -r .guid)/ids"
has .id 73 POST /subjects/sales "$first"
refused 40401 POST /subjects/sales "$wrong"
has .id 73 GET '/subjects/:.shop:sales/metadata?key=owner&value=ann'
refused 40403 GET '/subjects/:.shop:sales/metadata?key=owner&value=bob'
has .alias '"sales"' PUT /contexts/.shop/config/deals '{"alias":"sales"}'
has 'map([.id, .aliases, .ts > 0])' '[[73,[":.shop:deals"],true]]' GET '/schemas?ruleType=CEL&aliases=true&subjectPrefix=:*:'
has '.message | test("is incompatible with")' true POST /subjects/:.shop:deals/versions "$wrong"
has .version 2 POST '/subjects/:.shop:deals/versions?force=true' "$wrong"
answers 2 DELETE /subjects/:.shop:sales/versions/2
answers '[1,-2]' GET '/subjects/:.shop:sales/versions?deletedAsNegative=true'
has '[.is_compatible, .messages[0][:14]]' '[false,"Invalid schema"]' POST '/compatibility/subjects/x/versions?verbose=true' '{"schema":"{"}'
refused 42201 POST /compatibility/subjects/x/versions "$(avro A '{"name":"a","type":"int","default":""}')"
has .id 71 POST /subjects/bills "$(call GET '/schemas/ids/71?format=resolved' | jq -c '{schema}')"
refused 42211 DELETE /contexts/.shop

# The manual's migration, into a second node.
"$TOPICFS" -f --no-mount --override log.dirs=second --override listeners=PLAINTEXT://127.0.0.1:0 \
    --override "${settings[0]}" --override "${settings[1]}" > second.log 2>&1 &
second_pid=$! old=$REGISTRY
NODE_LOG=second.log find_registry
sed -n '/^old=/,/^```/p' "$source_root/examples/manual/topicfs-schemas.7.md" | sed '1d; $d' > migrate.sh
check 'the migration runs' env "old=$old" "new=$REGISTRY" no_proxy='*' bash -e -o pipefail -c '. ./migrate.sh > migrate.out'
check_equal 'and keeps ids, versions and references' "$(REGISTRY=$old call GET '/schemas?subjectPrefix=:*:' | jq 'del(.[].ts)')" \
    "$(call GET '/schemas?subjectPrefix=:*:' | jq 'del(.[].ts)')"
kill $second_pid
wait $second_pid
REGISTRY=$old

answers '[1]' DELETE /subjects/:.shop:sales
answers '[1,2]' DELETE '/subjects/:.shop:sales?permanent=true'
check_empty 'deleting a context answers nothing' call DELETE /contexts/:.shop:
answers '["."]' GET /contexts

# Another registry has given the same id to a schema in a context.
point_id=$(call GET /subjects/point/versions/1 | jq .id) guid=11111111-2222-3333-4444-555555555555
jq -nc --argjson id "$point_id" --arg guid $guid '{subject: ":.team:line", version: 1} | {
    key: {keytype: "SCHEMA", subject, version, magic: 1} | tojson,
    payload: (. + {$id, $guid, schemaType: "PROTOBUF", schema: "syntax = \"proto3\"; message Line {}"}) | tojson}' >> "$MOUNT/_schemas/.json/0"
check 'a GUID gives its own descriptor' grep -aq Line <(call GET "/schemas/guids/$guid?format=serialized" | jq -r .schema | base64 -d)
has .version 1 POST /subjects/:.team-eu:line/versions "$first"
answers '[".",".team",".team-eu"]' GET /contexts

# An import takes the id of a permanently deleted version, and .decoded follows.
mkdir "$MOUNT/trial"
trial_id=$(call POST /subjects/trial-value/versions '{"schema":"\"boolean\""}' | jq .id)
echo '{"payload":false}' >> "$MOUNT/trial/.decoded/0"
check_equal 'a record is decoded' false "$(jq .payload "$MOUNT/trial/.decoded/0")"
answers '[1]' DELETE /subjects/trial-value
answers '{"mode":"IMPORT"}' PUT /mode/trial-value '{"mode":"IMPORT"}'
check_equal 'the mode alone removes nothing' false "$(jq .payload "$MOUNT/trial/.decoded/0")"
answers '[1]' DELETE '/subjects/trial-value?permanent=true'
answers '{"mode":"IMPORT"}' PUT /mode/trial-value '{"mode":"IMPORT"}'
has .version 1 POST /subjects/trial-value/versions '{"schema":"\"int\"","id":'"$trial_id}"
check_equal 'by the schema that has its id now' 0 "$(jq .payload "$MOUNT/trial/.decoded/0")"

# Large bodies. curl sends `Expect` with them.
large() {
    { printf '{"schema":"{\\"type\\":\\"record\\",\\"name\\":\\"Large\\",\\"fields\\":[],\\"doc\\":\\"'
        head -c "$1" /dev/zero | tr '\0' x
        printf '\\"}"}'; } > large.json
}
large 4190000
curl_options=(-H 'Transfer-Encoding: chunked')
has .version 1 POST /subjects/large/versions @large.json
curl_options=()
has '.schema | length > 4190000' true GET /subjects/large/versions/1
large 4200000
refused 42209 POST /subjects/large/versions @large.json
large 13000000
curl_options=(-o /dev/null -w '%{http_code}')
answers 413 POST /subjects/large/versions @large.json

# A web page can send these three types without asking, and always sends its origin.
for type in text/plain application/x-www-form-urlencoded multipart/form-data; do
    curl_options=(-H "Content-Type: $type" --data-binary "$first")
    refused 415 POST /subjects/page/versions
done
curl_options=(-H 'Origin: http://localhost')
refused 40301 POST /subjects/page/versions "$first"
curl_options=(-H 'Host: page.example')
refused 40301 GET /subjects
curl_options=()
refused 40401 GET /subjects/page/versions

check_equal 'a connection is kept' 1000 "$(curl -s --noproxy '*' -o /dev/null -w '%{num_connects}' "$REGISTRY/schemas/ids/1?n=[1-4]")"
page=$(sed -n 's/.*event=http_started.* port=\([0-9]*\).*/\1/p' "$NODE_LOG")
check 'requests are counted' grep -Eq '^topicfs_registry_request_latency_seconds_count.* [1-9][0-9]' \
    <(curl -s --noproxy '*' "http://127.0.0.1:$page/metrics")

kill_node
: > "$NODE_LOG"
start_node "${settings[@]}"
find_registry
has .id 70 GET /schemas/ids/70
stop_node
finish
