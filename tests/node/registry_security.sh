#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The schema registry has the TLS, the logins and the access rules of a Kafka listener, and tells the audit.
# shellcheck source=tests/harness.sh
. "$(dirname "$0")/../harness.sh"
# shellcheck source=tests/registry_calls.sh
. "$source_root/tests/registry_calls.sh"
# shellcheck source=tests/http_logins.sh
. "$source_root/tests/http_logins.sh"
cd "$TEST_DIR" || exit 1

as() {
    curl_options=(--cacert authority.crt "$@")
}

# start_with LISTENER
start_with() {
    : > "$NODE_LOG"
    start_node "listeners=PLAINTEXT://127.0.0.1:$PORT,SASL_SSL://127.0.0.1:0,SSL://127.0.0.1:0" "topicfs.registry.listener=$1://127.0.0.1:0" \
        "ssl.keystore.location=$PWD/node.pem" "ssl.truststore.location=$PWD/authority.crt" listener.name.ssl.ssl.client.auth=required \
        sasl.enabled.mechanisms=SCRAM-SHA-512,OAUTHBEARER "sasl.oauthbearer.jwks.endpoint.url=file://$PWD/keys.json" \
        sasl.oauthbearer.expected.{issuer=ours,audience=kafka} \
        authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer super.users=User:admin topicfs.audit=true
    find_registry https
}

make_credentials
choose_port
start_with SASL_SSL
for user in admin ann bob; do echo "secret-of-$user" > "$MOUNT/.users/$user/password"; done
cat > "$MOUNT/.acls" << 'RULES'
TOPIC LITERAL orders ALLOW WRITE * User:ann
TOPIC LITERAL orders ALLOW READ * User:bob
TOPIC LITERAL orders ALLOW READ * User:CN=dora
RULES
order=$(avro Order '{"name":"to","type":"Address"}' 'references: [{name: "Address", subject: "address", version: 1}]')

as
refused 40101 GET /subjects
as -u ann:wrong
refused 40101 GET /subjects
as -u nobody:secret-of-ann
refused 40101 GET /subjects
as --anyauth -u admin:secret-of-admin
has .id 1 POST /subjects/address/versions "$(avro Address '')"
has .id 2 POST /subjects/pay-value/versions "$(avro Pay '')"

as -u ann:secret-of-ann
has .id 3 POST /subjects/orders-key/versions '{"schema":"\"string\""}'
has .message '"User:ann needs WRITE on TOPIC pay"' POST /subjects/pay-value/versions "$(avro Pay '')"
has .message '"User:ann needs DESCRIBE on CLUSTER kafka-cluster"' POST /subjects/orders-value/versions "$order"
refused 40301 DELETE /subjects/orders-key
refused 40301 PUT /config/orders-key '{"compatibility":"NONE"}'
refused 40301 PUT /mode/orders-key '{"mode":"IMPORT"}'
refused 40301 GET /schemas/ids/1
as -u admin:secret-of-admin
has .id 4 POST /subjects/orders-value/versions "$order"

as -u bob:secret-of-bob
answers '["orders-key","orders-value"]' GET /subjects
has 'map(.id)' '[3,4]' GET /schemas
has .id 4 GET /schemas/ids/4
has .id 1 GET /subjects/address/versions/1 # The schema of his topic refers to it.
refused 40301 GET /schemas/ids/2
refused 40301 GET /subjects/pay-value/versions/1
refused 40301 GET /subjects/absent-value/versions/1
refused 40301 POST /subjects/orders-key/versions '{"schema":"\"string\""}'
echo another-secret > "$MOUNT/.users/bob/password"
refused 40101 GET /schemas/ids/4

as -H "Authorization: Bearer $(token bob 600)"
has .id 4 GET /schemas/ids/4
refused 40301 GET /schemas/ids/2
as -H "Authorization: Bearer $(token bob -600)"
refused 40101 GET /schemas/ids/4

echo request_percentage=0.00001 > "$MOUNT/.users/ann/quota"
as -u ann:secret-of-ann -o /dev/null -w '%{http_code} %{time_total}'
check 'a quota delays the answer' grep -q '^200 [1-9]' <(call GET /schemas/ids/3)

is_audited() {
    cat "$MOUNT"/__audit/[0-9]* 2> /dev/null | grep "$1" | grep "$2" | grep -q "$3"
}
check 'a registration is audited' wait_for 20 is_audited User:ann RegisterSchema orders-key
check 'and a refusal' wait_for 20 is_audited User:ann DeleteSubject 127.0.0.1
check 'and a wrong login' wait_for 20 is_audited nobody RegistryLogin 127.0.0.1
check_not 'no password is in the log' grep -q secret-of "$NODE_LOG"
stop_node

start_with SSL
as --cert dora.pem
answers '["orders-key","orders-value"]' GET /subjects
as --cert stranger.pem
check_not 'a certificate of another authority is refused' call GET /subjects
as
check_not 'and so is a client without one' call GET /subjects
check_not 'and one without TLS' curl -s --noproxy '*' "${REGISTRY/https/http}/subjects"
stop_node
finish
