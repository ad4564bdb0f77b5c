#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A node needs an expected issuer and audience, and fetches the provider's keys with the token of a file.
mount=no
# shellcheck source=../harness.sh
. "$(dirname "$0")/../harness.sh"
needs openssl curl
cd "$TEST_DIR" || exit 1
export no_proxy='*'

provider=(python3 -B "$source_root/tests/clients/oauthbearer/provider.py")
"${provider[@]}" keys .
"${provider[@]}" token . ec > user.token
openssl req -x509 -key ec.key -subj /CN=provider -addext subjectAltName=IP:127.0.0.1 -out server.crt
cat ec.key server.crt > server.pem
"${provider[@]}" serve . &
provider_pid=$!
trap 'kill $provider_pid; clean_up' EXIT
choose_port
key=sasl.oauthbearer
settings=("listeners=SASL_PLAINTEXT://$BOOTSTRAP" topicfs.insecure=true sasl.enabled.mechanisms=OAUTHBEARER
    "$key.jwks.endpoint.url=file://$PWD/keys.json")

files() {
    "$TOPICFS" files -b "$BOOTSTRAP" -X security.protocol=sasl_plaintext -X sasl.mechanism=OAUTHBEARER -X "$key.token.location=user.token" "$@"
}
logs_in() { files ls > /dev/null; }
reported() { wait_for 20 grep -q "$1" "$NODE_LOG"; }

start_node "${settings[@]}" $key.allow.unverified.{issuer,audience}=true
check 'with both waivers any audience logs in' logs_in
stop_node
for claim in issuer audience; do
    start_node "${settings[@]}" $key.allow.unverified.{issuer,audience}=true "$key.expected.$claim=ours"
    check_error "a waiver does not undo an expected $claim" invalid_token logs_in
    check 'and the report names the key' reported "login_refused.*expected.$claim"
    stop_node
done
check_not 'none of these nodes warns' grep without_effect "$NODE_LOG"

# refuses WHAT PATTERN SETTING...
refuses() {
    local all=("${settings[@]}" "log.dirs=$PWD/data" topicfs.{http,registry}.listener=none "${@:3}")
    check_error "$1" "$2" timeout $((20 * ${PATIENCE:-1})) "$TOPICFS" -f --no-mount "${all[@]/#/--override=}"
}
refuses 'a node needs an issuer' "needs $key.expected.issuer" $key.expected.audience=kafka
refuses 'an empty one is none' "needs $key.expected.issuer" $key.expected.{issuer=,audience=kafka}
refuses 'it needs an audience' "needs $key.expected.audience" $key.expected.issuer=ours

start_node "${settings[@]}" $key.allow.unverified.{issuer,audience}=true topicfs.mount.groups.enable=true \
    authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer allow.everyone.if.no.acl.found=true
check 'a DENY for a group is stored' files write .acls <<< 'TOPIC LITERAL t DENY READ * Group:guests'
check 'and a node that reads no groups from its tokens says so' reported 'access_rule_dead.*no groups from tokens'
stop_node

check 'the provider serves' wait_for 20 test -s port
printf hush-new > wanted.token
echo hush-old > node.token
settings+=(authorizer.class.name= "$key.expected.issuer=https://127.0.0.1/issuer"
    "$key.jwks.endpoint.url=https://127.0.0.1:$(< port)/keys" "topicfs.oauthbearer.jwks.token.file=$PWD/node.token"
    "oauthbearer.sasl.jaas.config=OAuthBearerLoginModule required ssl.truststore.location=\"$PWD/server.crt\";")
start_node "${settings[@]}" $key.expected.audience=kafka
check 'a token that the provider refuses is reported' reported 'token_keys_refused.*401'
printf '\xef\xbb\xbfhush-new\r\n' > node.token
check 'the file is read again, also as Windows saves it' reported token_keys_renewed
check 'and a client logs in' logs_in
stop_node
printf 'hush\nOther: line\n' > node.token
start_node "${settings[@]}" $key.expected.audience=kafka
check 'a file with two lines is not sent' reported 'node.token must hold one token'
stop_node
check_not 'no report has a token' grep -E 'hush|eyJ' "$NODE_LOG"
refuses 'a token file needs an audience' "token.file needs $key.expected.audience" $key.allow.unverified.audience=true
finish
