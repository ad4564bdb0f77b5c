#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A mount logs in to a node in every way that a node has, from the files of librdkafka and of Java. A refusal names its cause.
# shellcheck source=tests/harness.sh
. "$(dirname "$0")/../harness.sh"
# shellcheck source=tests/foreign/mounts.bash
. "$source_root/tests/foreign/mounts.bash"
# shellcheck source=tests/foreign/logins.bash
. "$source_root/tests/foreign/logins.bash"
needs cc openssl basenc python3 kcat
cd "$TEST_DIR" || exit 1

base64url() {
    basenc --base64url -w 0 | tr -d =
}

issue root && issue node root && issue ann root && issue eve
openssl pkcs12 -export -inkey ann.key -in ann.crt -passout pass:store-secret -out ann.p12
openssl pkey -in ann.key -aes128 -passout pass:key-secret -out locked.key
mkdir authorities && cp root.crt authorities && openssl rehash authorities
echo unique_subject=no > index.attr && touch index && printf '[ca]\ndefault_ca=own\n[own]\ndatabase=index\ndefault_md=sha256\n' > ca.conf
revoke=(openssl ca -config ca.conf -keyfile root.key -cert root.crt -crldays 1 -gencrl)
{ "${revoke[@]}" -out none.crl && "${revoke[@]}" -revoke node.crt && "${revoke[@]}" -out node.crl; } > /dev/null 2>&1
openssl genpkey -algorithm ed25519 -out provider.key
printf '{"keys":[{"kty":"OKP","crv":"Ed25519","kid":"one","x":"%s"}]}' \
    "$(openssl pkey -in provider.key -pubout -outform DER | tail -c 32 | base64url)" > keys.json
printf %s.%s "$(printf '{"alg":"EdDSA","kid":"one"}' | base64url)" \
    "$(printf '{"iss":"ours","aud":"kafka","sub":"ann","iat":1,"exp":%d}' $((EPOCHSECONDS + 3600)) | base64url)" > signed
echo "$(< signed).$(openssl pkeyutl -sign -rawin -inkey provider.key -in signed | base64url)" > token

python3 "$source_root/tests/foreign/token_endpoint.py" node.pem token > endpoint.port &
endpoint=$!
declare secure users clear
reserve_addresses secure users clear
trap 'kill "$endpoint"; rmdir "${reservations[@]}" 2> /dev/null; clean_up' EXIT
choose_port
start_node "listeners=PLAINTEXT://$BOOTSTRAP,SSL://$secure,SASL_SSL://$users,SASL_PLAINTEXT://$clear" \
    "ssl.keystore.location=$PWD/node.pem" "ssl.truststore.location=$PWD/root.crt" listener.name.ssl.ssl.client.auth=required \
    sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER "sasl.oauthbearer.jwks.endpoint.url=file://$PWD/keys.json" \
    sasl.oauthbearer.expected.{issuer=ours,audience=kafka}
mkdir "$MOUNT/orders"
echo first >> "$MOUNT/orders/0"
printf '%s\n' 'hu\sh#1' > "$MOUNT/.users/ann/password"

mapfile -t keys < <(kcat -X list | awk -F ' *[|] *' 'NF > 5 && /Type: / && !/dedicated API/ { print $1 "=" }')
check "librdkafka lists its keys" test "${#keys[@]}" -gt 100
works 'and a file may have them all' "$BOOTSTRAP" "${keys[@]}"

tls=(security.protocol=ssl ssl.ca.location=root.crt)
own=(ssl.certificate.location=ann.crt ssl.key.location=ann.key)
works 'a certificate with a locked key' "$secure" "${tls[@]}" "${own[@]}" ssl.key.location=locked.key ssl.key.password=key-secret \
    ssl.crl.location=none.crl ssl.curves.list=X25519:P-256 ssl.sigalgs.list=ECDSA+SHA256 ssl.cipher.suites=ECDHE+AESGCM ssl.providers=default
works 'PEM text' "$secure" security.protocol=SSL "ssl.ca.pem=$(tr '\n' ' ' < root.crt)" \
    "ssl.certificate.pem=$(tr '\n' ' ' < ann.crt)" "ssl.key.pem=$(tr '\n' ' ' < ann.key)"
works 'PKCS12, and a directory of authorities' "$secure" "${tls[@]}" ssl.ca.location=authorities ssl.keystore.location=ann.p12 \
    ssl.keystore.password=store-secret
SSL_CERT_FILE=$PWD/root.crt works "the system's authorities" "$secure" security.protocol=ssl "${own[@]}"
works 'no verification' "$secure" security.protocol=ssl "${own[@]}" enable.ssl.certificate.verification=false
works "Java's stores and TLS 1.2, under another name" "localhost:${secure#*:}" 'security.protocol: SSL' ssl.truststore.location=root.crt \
    ssl.truststore.type=PEM ssl.keystore.location=ann.p12 ssl.keystore.password=store-secret ssl.endpoint.identification.algorithm= \
    ssl.cipher.suites=TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384 my.own.key=1
check 'an engine of OpenSSL builds' cc -shared -fPIC -Wall -Wextra -Werror -o engine.so "$source_root/tests/foreign/engine.c" -lcrypto
ENGINE_STORE=$PWD/ann.pem works 'a certificate from an engine' "$secure" "${tls[@]}" ssl.engine.location=engine.so ssl.engine.id=store
refused 'an engine without a certificate' "$secure" 'wants a client certificate' "${tls[@]}" ssl.engine.location=engine.so
refused 'another name' "localhost:${secure#*:}" 'is not for localhost' "${tls[@]}" "${own[@]}"
refused 'another authority' "$secure" 'is not trusted' "${tls[@]}" "${own[@]}" ssl.ca.location=eve.crt
refused 'a revoked broker' "$secure" 'certificate revoked' "${tls[@]}" "${own[@]}" ssl.crl.location=node.crl
refused 'no certificate' "$secure" 'wants a client certificate' "${tls[@]}"
refused "a stranger's certificate" "$secure" 'wants a client certificate' "${tls[@]}" ssl.keystore.location=eve.pem
refused "a key's wrong password" "$secure" 'ssl.key.password may be wrong' "${tls[@]}" "${own[@]}" ssl.key.location=locked.key ssl.key.password=hush

sasl=(security.protocol=SASL_SSL ssl.ca.location=root.crt)
ann=(sasl.username=ann 'sasl.password=hu\sh#1')
works PLAIN "$users" "${sasl[@]}" sasl.mechanisms=PLAIN "${ann[@]}"
works SCRAM-SHA-256 "$clear" security.protocol=sasl_plaintext sasl.mechanisms=SCRAM-SHA-256 "${ann[@]}"
works "Java's SCRAM-SHA-512" "$users" security.protocol=SASL_SSL ssl.truststore.location=root.crt sasl.mechanism=SCRAM-SHA-512 \
    $'sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required \\\r' '  username="ann" password="hu\\\\sh#1";'
refused 'a wrong password' "$users" 'SCRAM-SHA-256 login was refused' "${sasl[@]}" sasl.mechanism=SCRAM-SHA-256 "${ann[@]}" sasl.password=hush
refused 'a mechanism that the node lacks' "$users" 'does not take GSSAPI' "${sasl[@]}"
refused 'a listener without SASL' "$BOOTSTRAP" 'set security.protocol=PLAINTEXT' security.protocol=sasl_plaintext sasl.mechanism=PLAIN "${ann[@]}"

oauth=("${sasl[@]}" sasl.mechanism=OAUTHBEARER)
wait_for 20 test -s endpoint.port
url=sasl.oauthbearer.token.endpoint.url=https://127.0.0.1:$(< endpoint.port)/token
oidc=("${oauth[@]}" sasl.oauthbearer.method=oidc "$url" sasl.oauthbearer.client.id=app 'sasl.oauthbearer.scope=read write')
works 'a token from a command' "$users" "${oauth[@]}" 'sasl.oauthbearer.token.command=echo >> runs; cat token' sasl.oauthbearer.extensions=a=b
check_equal 'which runs once for all connections of the mount, and once for the mirror' 2 "$(wc -l < runs)"
works 'a token from a file' "$users" "${oauth[@]}" sasl.oauthbearer.token.location=token
works 'a token endpoint' "$users" "${oidc[@]}" sasl.oauthbearer.client.secret=s3cret https.ca.location=authorities
works "Java's token endpoint" "$users" "${oauth[@]}" "$url" \
    sasl.login.callback.handler.class=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler \
    'sasl.jaas.config=M required clientId="app" clientSecret="s3cret" scope="read write" ssl.truststore.location="root.crt";'
refused "a client's wrong secret" "$users" 'status 401: invalid_client' "${oidc[@]}" sasl.oauthbearer.client.secret=hush https.ca.location=root.crt
refused 'an endpoint that is not trusted' "$users" https.ca.location "${oidc[@]}" sasl.oauthbearer.client.secret=hush
refused 'a wrong token' "$users" 'OAUTHBEARER login was refused' "${oauth[@]}" 'sasl.oauthbearer.token.command=echo hush'
refused 'a command that fails' "$users" 'ended with status 127' "${oauth[@]}" sasl.oauthbearer.token.command=./absent

# A broker that is starting closes connections too, so a mount tries these until timeo. This tool gives up at once.
versions() {
    "${TOPICFS%/*}/topicfs-tools" kafka-broker-api-versions --bootstrap-server "$1" --command-config <(printf '%s\n' "${@:2}")
}
check_error 'a listener that wants TLS' 'wants TLS' versions "$secure"
check_error 'a listener that wants SASL' 'set security.protocol=SASL_SSL' versions "$users" "${tls[@]}"
check_error 'a listener without TLS' 'has no TLS' versions "$BOOTSTRAP" "${tls[@]}"
stop_node
finish
