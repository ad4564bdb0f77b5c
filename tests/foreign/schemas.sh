#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# With a registry's address a mount has the .schemas and .decoded of a node's own mount. A registry that is away,
# refuses the login or answers nonsense fails these files with a reason, and no others.
# shellcheck source=tests/harness.sh
. "$(dirname "$0")/../harness.sh"
# shellcheck source=tests/foreign/mounts.bash
. "$source_root/tests/foreign/mounts.bash"
# shellcheck source=tests/registry_calls.sh
. "$source_root/tests/registry_calls.sh"
needs openssl base64 python3
cd "$TEST_DIR" || exit 1

put() { printf '%s\n' "$2" | cat > "$1"; }
put_lines() { while read -r line; do echo "$line" || return; done > "$1"; }
# says MOUNT TEXT
says() { grep -qF -- "$2" "$1/.errors" || ! cat "$1/.errors"; }
# same WORDS COMMAND: it prints the same in the node's mount and in both others.
same() {
    local expected name
    expected=$(cd "$MOUNT" && eval "$2" 2>&1) || fail "$1 at the node: $expected"
    for name in far any; do check_equal "$1 ($name)" "$expected" "$(cd "$name" && eval "$2" 2>&1)"; done
}
has_no_error() { ! grep -q '"error"' "$1"; }

# issue NAME [ISSUER]
issue() {
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 60 -subj "/CN=$1" \
        -addext subjectAltName=IP:127.0.0.1 ${2:+-CA "$2.crt" -CAkey "$2.key"} -keyout "$1.key" -out "$1.crt" 2> /dev/null
    cat "$1.key" "$1.crt" > "$1.pem"
}

choose_port && closed=$PORT
choose_port && registry_port=$PORT
choose_port && page=$PORT
choose_port
start_node "topicfs.registry.listener=127.0.0.1:$registry_port" "topicfs.http.listener=127.0.0.1:$page"
find_registry
mount_remote far "$BOOTSTRAP" -o "write,registry=http://127.0.0.1:$closed,$REGISTRY,rmdir=any"
mount_remote any "$BOOTSTRAP" -o compat -X "schema.registry.url=$REGISTRY/"

# ---- the tour, and the three formats ----
mkdir far/quotes far/proto far/json
printf '{"type":"record","name":"Price",\n"fields":[{"name":"cents","type":"long"}]}\n' > price
check 'a schema is registered line by line' put_lines far/.schemas/quotes-value/new < price
check 'a line is encoded' append_line far/quotes/.decoded/0 '{"payload":{"cents":1999}}'
check_equal 'and decoded' 1999 "$(jq .payload.cents far/quotes/.decoded/0)"
put far/.schemas/shop%2Fa%20b%3F.proto/new 'syntax = "proto3"; message A { string a = 1; }'
put far/.schemas/proto-value/new "$(jq -nc '{schemaType: "PROTOBUF", references: [{name: "a.proto", subject: "shop/a b?.proto", version: 1}],
    schema: "syntax = \"proto3\"; import \"a.proto\"; message B { A inner = 1; }"}')"
put far/.schemas/json-value/new '{"type":"object","required":["n"]}'
append_line far/proto/.decoded/0 '{"payload":{"inner":{"a":"x"}}}'
append_line far/json/.decoded/all '{"payload":{"n":1}}'
check_error 'a line that does not fit is refused' 'Bad message' append_line far/json/.decoded/0 '{"payload":{}}'
guid=$(printf '%b' "\\x01$(awk 'END { gsub("-", "", $4); gsub("..", "\\\\x&", $4); print $4 }' far/.schemas/quotes-value/.versions)" | base64)
append_line far/quotes/.decoded/0 "{\"headers\":{\"__value_schema_id\":{\"b64\":\"$guid\"}},\"payload\":{\"cents\":5}}"
check_equal 'the node reads what was written' '{"cents":1999} {"cents":5} {"inner":{"a":"x"}} {"n":1}' \
    "$(jq -c .payload "$MOUNT"/{quotes,proto,json}/.decoded/0 | paste -sd ' ')"
append_line far/quotes/.json/0 '{"payload_b64":"AAAAAAUC"}'
same 'decoded files' 'cat {quotes,proto,json}/.decoded/{0,all}'
put far/.schemas/late-value/new '"int"'
check 'an id that is registered later decodes old records' has_no_error far/quotes/.decoded/0

# ---- changes ----
check_error 'an incompatible schema is refused' 'Invalid argument' append_line far/.schemas/late-value/new '"string"'
check 'with the words of the registry' says far "$REGISTRY answers POST /subjects/late-value/versions with status 409: "
check 'the level is set' put far/.schemas/late-value/compatibility none
check 'and counts' put far/.schemas/late-value/new '"string"'
check 'a version is deleted' rm far/.schemas/late-value/1
check_error 'unless it is referred to' 'not permitted' rm far/.schemas/shop%2Fa%20b%3F.proto/1
check 'a subject is deleted' rmdir far/.schemas/json-value
check 'a mode is set' put far/.schemas/quotes-value/.mode READONLY
check_error 'a read-only mount changes nothing' 'Read-only' rm any/.schemas/late-value/2

# ---- a context whose id 1 is another schema, a rule, and plain JSON ----
mkdir far/moved
put far/.schemas/:.old:/.mode IMPORT
put far/.schemas/:.old:hue/new '{"schema":"{\"type\":\"enum\",\"name\":\"Hue\",\"symbols\":[\"RED\"]}","id":9}'
put far/.schemas/:.old:moved-value/new '{"schema":"[\"Hue\"]","id":1,"references":[{"name":"Hue","subject":"hue","version":1}]}'
put far/.schemas/:.old:/.mode READWRITE
put "$MOUNT/moved/.config/topicfs.schema.payload.validation" value
for mount in far "$MOUNT"; do append_line "$mount/moved/.decoded/0" '{"payload":"RED"}'; done
check_equal 'a topic finds its context' '[1,"RED"][1,"RED"]' "$(jq -jc '[.payload_schema_id, .payload]' far/moved/.decoded/0)"
put far/.schemas/:.old:moved-value/new '{"ruleSet":{"domainRules":[{"name":"hide","type":"ENCRYPT"}]}}'
for mount in far "$MOUNT"; do
    check_error 'nothing is written under a rule' 'Bad message' append_line "$mount/moved/.decoded/0" '{"payload":"RED"}'
    check 'which is named' says "$mount" 'has the rule hide (ENCRYPT)'
done
check_equal 'and shown' $'null\nhide' "$(jq -r '.ruleSet.domainRules[0].name' far/.schemas/:.old:moved-value/.contracts)"
check_error 'the checks on write use that context too' 'Invalid argument' append_line "$MOUNT/moved/.json/0" '{"payload_b64":"AAAAAAEC"}'
check_error 'they refuse an id of another subject' 'Invalid argument' append_line "$MOUNT/moved/.json/0" '{"payload_b64":"AAAAAAkA"}'
check 'and name the context' says "$MOUNT" 'under the subject :.old:moved-value'
for mount in far "$MOUNT"; do
    subject=$mount/.schemas/:.old:moved-value
    put "$subject/new" '{"ruleSet":{}}'
    check 'a rule is dropped' append_line "$mount/moved/.decoded/0" '{"payload":"RED"}'
    for owner in ann bob ann; do put "$subject/new" '{"metadata":{"properties":{"owner":"'$owner'"}}}'; done
    contracts=$(cat "$subject/.contracts")
    check_equal 'an earlier owner comes back' ann "$(jq -rs 'last.metadata.properties.owner' <<< "$contracts")"
    check 'the version may be -1' put "$subject/new" '{"ruleSet":{},"version":-1}'
    for body in '{"metadata":{"owner":"ann"}}' '{"ruleSet":{"rules":[1]}}' '{"ruleSet":{"domainRules":[{"name":"r","type":"CEL","exp":"true"}]}}'; do
        check_error "$body is refused" 'Invalid argument' put "$subject/new" "$body"
    done
    check_error 'so is a misspelled part' 'Invalid argument' put "$mount/.schemas/typo/new" '{"schema":"\"int\"","ruleset":{"domainRules":[]}}'
    check_equal 'none of these adds a version' "$contracts" "$(cat "$subject/.contracts")"
done
mkdir far/mirror
for context in one two; do
    put "far/.schemas/:.$context:/.mode" IMPORT
    put "far/.schemas/:.$context:twin/new" '{"schema":"\"int\"","id":200}'
done
for mount in far "$MOUNT"; do
    check 'a topic without a subject takes the id of a context' append_line "$mount/mirror/.decoded/0" "$(tail -n 1 "$MOUNT/moved/.decoded/0")"
    check_equal 'and shows its record' RED "$(jq -rs last.payload "$mount/mirror/.decoded/0")"
    check_error 'but no id of two contexts' 'Bad message' append_line "$mount/mirror/.decoded/0" '{"payload":1,"payload_schema_id":200}'
done
mkdir far/plain
append_line far/plain/0 text
append_line far/plain/.parsed/0 '{"payload":{"status": "paid"}}'
check_equal 'plain JSON is JSON' $'null\npaid' "$(jq -r .payload.status far/plain/.parsed/0)"
same 'these files' 'cat plain/.parsed/{0,all,0@-1} {moved,quotes}/.decoded/0@0:2 .schemas/*/.contracts'
same '.schemas' 'ls -f .schemas .schemas/* && grep "" .schemas/{.compatibility,.mode,*/{latest,[0-9],compatibility,.mode,.versions}}'
unmount_remote any

# ---- no registry, and nonsense ----
mount_remote none "$BOOTSTRAP"
check_error 'without an address there is no .schemas' 'No such file' ls none/.schemas
check_error 'and no .decoded' 'No such file' cat none/quotes/.decoded/0
check '.errors names the option' says none '-o registry=URL'
unmount_remote none
mount_remote wrong "$BOOTSTRAP" -o "write,registry=http://127.0.0.1:$page"
for file in quotes/.decoded/0 quotes/.decoded/all .schemas/quotes-value/latest; do
    check_error "a server that is no registry fails $file" 'Input/output error' cat "wrong/$file"
done
check_error 'and a write' 'Input/output error' append_line wrong/quotes/.decoded/0 '{"payload":"text"}'
check '.errors names it' says wrong "registry at http://127.0.0.1:$page answers GET /schemas/ids/1?subject=quotes-value with status 404"
unmount_remote wrong

# ---- a registry that is away ----
python3 -c '
import socket
server = socket.create_server(("127.0.0.1", 0))
print(server.getsockname()[1], flush=True)
client = server.accept()[0]
print("asked", flush=True)
while client.recv(4096): pass' > mock &
wait_for 10 test -s mock
# Tests timeo: neither a kill nor an unmount waits for it.
mount_remote silent "$BOOTSTRAP" -o "timeo=600,registry=http://127.0.0.1:$(cat mock)"
cat silent/quotes/.decoded/0 &
reader=$!
wait_for 10 grep -q asked mock
kill -KILL "$reader"
wait "$reader" 2> /dev/null
check_equal 'a reader can be killed while the registry is silent' 137 $?
unmount_remote silent # The request is still under way.

put "$MOUNT/.users/ann/password" secret-of-ann
mount_remote patient "$BOOTSTRAP" -o "registry=http://127.0.0.1:$closed"
cat patient/quotes/.decoded/0 > /dev/null 2>&1 &
reader=$!
# Tests timeo: a read and a listing end after it, and a follower outlasts it.
mount_remote late "$BOOTSTRAP" -o "timeo=3,registry=http://127.0.0.1:$closed"
cat late/quotes/.follow/.decoded/0@start > followed &
follower=$!
ls late/.schemas 2> listed &
lister=$!
check_error 'a read ends within timeo' 'timed out' cat late/quotes/.decoded/0
wait "$lister"
check 'and so does a listing' grep -q 'timed out' listed
check '.errors names the address' says late "registry at http://127.0.0.1:$closed: cannot connect"
check_same 'plain files go on' "$MOUNT/quotes/0" patient/quotes/0
kill -KILL "$reader" 2> /dev/null
wait "$reader" 2> /dev/null
unmount_remote patient
stop_node
start_node "topicfs.registry.listener=127.0.0.1:$closed"
has_followed() { cmp -s followed "$MOUNT/quotes/.decoded/0"; }
check 'a follower has waited, and skips nothing' wait_for 20 has_followed
kill "$follower"
check_equal 'the other URL serves when one has gone' '"string"' "$(cat far/.schemas/late-value/latest)"
unmount_remote late
unmount_remote far
stop_node

# ---- TLS and logins ----
issue authority && issue node authority && issue ann authority
openssl pkcs12 -export -in ann.crt -inkey ann.key -passout pass:opens -out ann.p12
start_node "listeners=PLAINTEXT://127.0.0.1:$PORT,SASL_SSL://127.0.0.1:0" "topicfs.registry.listener=SASL_SSL://127.0.0.1:$closed" \
    "ssl.keystore.location=$PWD/node.pem" "ssl.truststore.location=$PWD/authority.crt" \
    listener.name.sasl_ssl.ssl.client.auth=required sasl.enabled.mechanisms=SCRAM-SHA-512
cat > client.properties << END
schema.registry.url=https://127.0.0.1:$closed
basic.auth.credentials.source=USER_INFO
basic.auth.user.info=ann:secret-of-ann
schema.registry.ssl.truststore.type=PEM
schema.registry.ssl.truststore.location=authority.crt
schema.registry.ssl.keystore.location=ann.p12
schema.registry.ssl.keystore.password=opens
END
# reads_with PROPERTY...
reads_with() {
    mount_remote safe "$BOOTSTRAP" -F client.properties "${@/#/-X}"
    cmp safe/proto/.decoded/0 "$MOUNT/proto/.decoded/0" 2> said
    local status=$?
    cat safe/.errors >> said
    unmount_remote safe
    return "$status"
}
check 'TLS, a certificate and a password' reads_with
check "librdkafka's keys, the brokers' password, and a name that is not checked" reads_with \
    schema.registry.ssl.{truststore.location=,keystore.location=,ca.location=authority.crt,certificate.location=ann.crt,key.location=ann.key} \
    "schema.registry.url=https://localhost:$closed" schema.registry.ssl.endpoint.identification.algorithm= \
    basic.auth.credentials.source=SASL_INHERIT sasl.username=ann sasl.password=secret-of-ann
check_not 'a wrong password' reads_with basic.auth.user.info=ann:secret-of-bob
check 'is named' grep -q "Permission denied.*https://127.0.0.1:$closed refuses the login" <(paste -s said)
check_not 'but not shown' grep secret-of said safe.log
check_not 'a certificate for another name' reads_with "schema.registry.url=https://localhost:$closed"
check_not 'an unknown authority' reads_with schema.registry.ssl.truststore.location=
check 'is named too' grep -q 'Permission denied.*see schema.registry.ssl.truststore.location' <(paste -s said)
stop_node
finish
