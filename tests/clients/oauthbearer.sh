#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Clients log in with OAuth tokens: the provider's keys come from a file and over https, and every token is judged as
# Apache Kafka's own broker judges it.
limit_seconds=300
. "$(dirname "$0")/connect.sh"
. "$suite_dir/java/prepare.sh"
. "$suite_dir/python/prepare.sh"

[ -z "${TOPICFS_PEER:-}" ] || skip_all 'a node of our own knows the provider'
needs openssl
prepare_java
prepare_python

cd "$TEST_DIR" || exit 1
mkdir provider && chmod 700 provider
provider() { # COMMAND ARGUMENTS...
    python3 "$suite_dir/oauthbearer/provider.py" "$1" provider "${@:2}"
}
make_certificate() {
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -keyout provider/authority.key \
        -subj /CN=authority -days 30 -addext keyUsage=critical,keyCertSign,cRLSign -out provider/authority.pem 2> /dev/null &&
        openssl req -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -keyout provider/server.key -subj /CN=server \
            -out provider/server.request 2> /dev/null &&
        openssl x509 -req -in provider/server.request -CA provider/authority.pem -CAkey provider/authority.key -days 30 \
            -extfile <(echo 'subjectAltName=IP:127.0.0.1') -out provider/server.crt 2> /dev/null &&
        cat provider/server.key provider/server.crt > provider/server.pem
}
check 'a certificate is made' make_certificate
check 'and the keys of a provider' provider keys
check 'and tokens' provider cases
check 'the Java program builds' javac -nowarn -d classes -cp "$jars/*" "$suite_dir"/{tls/Secure,oauthbearer/Verdicts}.java
# Not by the function: $! would be a subshell, and the server would outlive it.
python3 "$suite_dir/oauthbearer/provider.py" serve provider 2> provider/server.log &
provider_pid=$!
reservations=()
trap 'kill $provider_pid 2> /dev/null; rmdir "${reservations[@]}" 2> /dev/null; clean_up' EXIT
check 'the provider serves' wait_for 20 test -s provider/port
provider_address=https://127.0.0.1:$(cat provider/port)

# ---- one listener for each way to the keys ----
declare -A address
for name in file net gone stranger; do
    choose_port
    address[$name]=$BOOTSTRAP reservations+=("$PORT_RESERVATION")
done
choose_port
trusting='x required ssl.truststore.location="provider/authority.pem";'
start_node "listeners=PLAINTEXT://$BOOTSTRAP,FILE://${address[file]},NET://${address[net]},GONE://${address[gone]},STRANGER://${address[stranger]}" \
    listener.security.protocol.map=PLAINTEXT:PLAINTEXT,FILE:SASL_PLAINTEXT,NET:SASL_SSL,GONE:SASL_PLAINTEXT,STRANGER:SASL_PLAINTEXT \
    topicfs.insecure=true sasl.enabled.mechanisms=OAUTHBEARER ssl.keystore.location=provider/server.pem \
    sasl.oauthbearer.expected.issuer=https://127.0.0.1/issuer sasl.oauthbearer.expected.audience=kafka \
    "sasl.oauthbearer.jwks.endpoint.url=$provider_address/keys" \
    "listener.name.file.sasl.oauthbearer.jwks.endpoint.url=file://$TEST_DIR/provider/keys.json" \
    "listener.name.net.oauthbearer.sasl.jaas.config=$trusting" \
    "listener.name.gone.oauthbearer.sasl.jaas.config=$trusting" \
    "listener.name.gone.oauthbearer.sasl.oauthbearer.jwks.endpoint.url=$provider_address/none"

judge() { # LISTENER: reads names and tokens
    python3 "$suite_dir/oauthbearer/judge.py" "${address[$1]}"
}

# ---- clients ----
provider token rsa > provider/token
check_equal 'kafka-python writes and reads with a token, over TLS' 'by a token' "$("$environment/bin/python" \
    "$suite_dir/oauthbearer/log_in.py" "${address[net]}" python provider/authority.pem "$(cat provider/token)" 2> python.err)"
cat > token-from-a-file.properties <<PROPERTIES
bootstrap.servers=${address[file]}
security.protocol=SASL_PLAINTEXT
sasl.mechanism=OAUTHBEARER
sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;
sasl.login.callback.handler.class=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler
sasl.oauthbearer.token.endpoint.url=file://$TEST_DIR/provider/token
PROPERTIES
keys=file://$TEST_DIR/provider/keys.json
allowed=org.apache.kafka.sasl.oauthbearer.allowed
java -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Xmx256M -Dlog4j2.level=ERROR \
    "-D$allowed.urls=$keys,file://$TEST_DIR/provider/token" "-D$allowed.files=$TEST_DIR/provider/keys.json,$TEST_DIR/provider/token" \
    -cp "classes:$jars/*" Verdicts "$keys" provider/cases verdicts.kafka token-from-a-file.properties \
    2> java.err || fail_quietly $?

# ---- every token ----
judge file < provider/cases > verdicts
check_same 'each token is judged as by Apache Kafka' verdicts.kafka verdicts
check_equal 'some are let in' 5 "$(grep -c ': ann$' verdicts)"
check_equal 'the others are refused' "$(($(wc -l < provider/cases) - 5))" "$(grep -c ': refused$' verdicts)"

# ---- keys that cannot be had, and new ones ----
one_token() {
    printf 'it\t%s\n' "$(provider token "$1")"
}
check_equal 'without keys nobody logs in' 'it: no verdict' "$(one_token rsa | judge gone)"
told_why() { # A peer is told of once a second.
    one_token rsa | judge gone > said
    grep -q 'login_refused.*no keys to check tokens with: .*status 404' "$NODE_LOG"
}
check 'and the report says why' wait_for 20 told_why
check_equal 'nor is a provider believed whom nobody vouches for' 'it: no verdict' "$(one_token rsa | judge stranger)"
check 'for that reason' wait_for 5 grep -q 'token_keys_refused.*listener=STRANGER.*certificate' "$NODE_LOG"
log_in_with_next() {
    one_token next > next && [ "$(judge file < next)" = 'it: ann' ]
}
check_not 'a key that is not published is not known' log_in_with_next
provider publish next
check 'it is, once it is published' log_in_with_next
check_not 'and the one from before is not any more' test "$(one_token rsa | judge file)" = 'it: ann'
finds_new_key() {
    "$environment/bin/python" "$suite_dir/oauthbearer/log_in.py" "${address[net]}" next provider/authority.pem \
        "$(provider token next)" > /dev/null 2> python.err
}
check 'over https an unknown key makes the node ask again' finds_new_key

check_not 'nothing of a token is in the report' grep -q 'eyJ' "$NODE_LOG"
stop_node
finish
