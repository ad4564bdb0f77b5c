#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The fetch of a provider's keys: its redirects, its token, its authorities and its limits.
mount=no
# shellcheck source=../harness.sh
. "$(dirname "$0")/../harness.sh"
cd "$TEST_DIR" || exit 1
. "$source_root/tests/clients/oauthbearer/provider.bash"
trap 'provider_clean_up; clean_up' EXIT
openssl req -x509 -key provider/ec.key -subj /CN=provider -addext subjectAltName=IP:127.0.0.1,DNS:localhost -out server.crt
cat provider/ec.key server.crt > provider/server.pem
provider_start ''
port=$(cat provider/port)
server=https://127.0.0.1:$port

# fetch URL [SETTING...]: prints why the keys were refused. A node has tried once before it serves.
fetch() {
    : > "$NODE_LOG"
    choose_port
    start_node "${token_settings[@]}" "listeners=PLAINTEXT://$BOOTSTRAP,SASL_PLAINTEXT://${spare[0]}" \
        "sasl.oauthbearer.jwks.endpoint.url=$1" "${@:2}"
    stop_node
    grep -m 1 event=token_keys_refused "$NODE_LOG" > refusal
}
spare_address

fetch "$server/keys"
check 'an unknown authority is refused' grep -q 'self.signed certificate' refusal
unset CURL_CA_BUNDLE
export SSL_CERT_FILE=$TEST_DIR/server.crt
fetch "$server/moved?http://127.0.0.1:$port/keys"
check 'a redirect to http:// is refused' grep -q 'redirects to a URL without https' refusal
fetch "$server/moved?loop"
check 'and so is a loop' grep -q 'more than 20 redirects' refusal
fetch "https://ann:secret@127.0.0.1:$port/keys"
check "a URL's password is sent, which this provider does not want" grep -q 'status 401' refusal

printf own-token > provider/wanted.token
token=topicfs.oauthbearer.jwks.token.file=$TEST_DIR/provider/wanted.token
fetch "$server/moved?/keys?of=a@b,c" "$token"
check_empty 'a redirect on the same server is followed with the token' cat refusal
fetch "$server/moved?https://localhost:$port/keys" "$token"
check 'another server does not get the token' grep -q "localhost:$port answers with status 401" refusal
printf '%1048576s' '' >> provider/keys.json
fetch "$server/keys" "$token"
check 'a large answer is refused' grep -q 'larger than 1 MiB' refusal
finish
