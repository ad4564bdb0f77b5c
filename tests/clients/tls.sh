#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Clients over TLS: both versions, certificates of their own, stores in PEM and PKCS12, a certificate that is renewed.
limit_seconds=300
. "$(dirname "$0")/connect.sh"
. "$suite_dir/java/prepare.sh"

[ -z "${TOPICFS_PEER:-}" ] || skip_all 'a node of our own has the certificates'
needs kcat openssl
prepare_java

cd "$TEST_DIR" || exit 1
mkdir stores && chmod 700 stores

# issue NAME SUBJECT KEY OPTION: stores/NAME.key and NAME.pem, by the authority.
issue() {
    openssl req -newkey "$3" -pkeyopt "$4" -nodes -keyout "stores/$1.key" -subj "$2" -out "stores/$1.request" 2> /dev/null &&
        openssl x509 -req -in "stores/$1.request" -CA stores/authority.pem -CAkey stores/authority.key -days 30 \
            -extfile <(echo 'subjectAltName=IP:127.0.0.1,DNS:localhost') -out "stores/$1.pem" 2> /dev/null
}
make_stores() {
    openssl req -x509 -newkey rsa:2048 -nodes -keyout stores/authority.key -subj /CN=authority -days 30 \
        -addext keyUsage=critical,keyCertSign,cRLSign -out stores/authority.pem 2> /dev/null &&
        issue node /CN=node rsa rsa_keygen_bits:2048 && issue next /CN=next ec ec_paramgen_curve:prime256v1 &&
        issue ann /O=acme/CN=ann ec ec_paramgen_curve:prime256v1 &&
        cat stores/node.key stores/node.pem > stores/keystore.pem &&
        cat stores/ann.key stores/ann.pem > stores/ann.keystore.pem &&
        openssl pkcs12 -export -inkey stores/node.key -in stores/node.pem -passout pass:secret -out stores/node.p12 &&
        openssl pkcs12 -export -inkey stores/ann.key -in stores/ann.pem -passout pass:secret -out stores/ann.p12 &&
        keytool -importcert -noprompt -alias authority -file stores/authority.pem -storetype PKCS12 -storepass secret \
            -keystore stores/trust.p12 2> /dev/null
}
check 'certificates are made' make_stores

reservations=()
trap 'rmdir "${reservations[@]}" 2> /dev/null; clean_up' EXIT
choose_port
secure=$BOOTSTRAP reservations+=("$PORT_RESERVATION")
choose_port
mutual=$BOOTSTRAP reservations+=("$PORT_RESERVATION")
choose_port
# Where every client has a certificate of the authority the node may listen on all addresses.
start_node "listeners=PLAINTEXT://$BOOTSTRAP,SSL://$secure,MUTUAL://:${mutual#*:}" \
    "advertised.listeners=PLAINTEXT://$BOOTSTRAP,SSL://$secure,MUTUAL://$mutual" \
    listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SSL:SSL,MUTUAL:SSL \
    authorizer.class.name= ssl.keystore.type=PEM ssl.keystore.location=stores/keystore.pem \
    listener.name.mutual.ssl.keystore.type=PKCS12 listener.name.mutual.ssl.keystore.location=stores/node.p12 \
    listener.name.mutual.ssl.keystore.password=secret listener.name.mutual.ssl.client.auth=required \
    listener.name.mutual.ssl.truststore.location=stores/trust.p12 listener.name.mutual.ssl.truststore.password=secret

# ---- librdkafka ----

trusting=(-X security.protocol=ssl -X ssl.ca.location=stores/authority.pem)
known=("${trusting[@]}" -X ssl.certificate.location=stores/ann.pem -X ssl.key.location=stores/ann.key)
seq -f 'line %06g' 1 20000 > lines
check 'kcat writes over TLS' kcat -P -b "$secure" -t kcat -p 0 "${trusting[@]}" -l lines
kcat -C -q -e -b "$mutual" -t kcat -p 0 "${known[@]}" > lines.back
check_same 'and reads it back with a certificate of its own' lines lines.back
kcat -C -q -e -b "$BOOTSTRAP" -t kcat -p 0 > lines.back
check_same 'which clients without TLS read as well' lines lines.back

refused() {
    grep -q "connection_closed.*reason=\"$1" "$NODE_LOG"
}
tells() { # REASON OPTION...: a peer is told of once a second.
    kcat -L -m 2 "${@:2}" > /dev/null 2>&1
    refused "$1"
}
check 'a client without a certificate is refused where it has to have one' \
    wait_for 20 tells 'peer did not return a certificate' -b "$mutual" "${trusting[@]}"
check 'a client without TLS is told apart' wait_for 20 tells 'a client without TLS on a port with TLS' -b "$secure"
check 'and so is one with TLS on a port without' \
    wait_for 20 tells 'a TLS client on a plaintext port' -b "$BOOTSTRAP" "${trusting[@]}"

# ---- versions and ciphers ----

handshake() {
    openssl s_client -connect "$secure" -CAfile stores/authority.pem -verify_return_error "$@" < /dev/null 2>&1
}
check 'TLS 1.3 is spoken' grep -q 'New, TLSv1.3, Cipher is TLS_AES_128_GCM' <(handshake -tls1_3)
check 'TLS 1.2 is spoken' grep -q 'New, TLSv1.2, Cipher is ECDHE-RSA-AES128-GCM' <(handshake -tls1_2)
check 'TLS 1.1 is not' grep -q 'Cipher is (NONE)' <(handshake -tls1_1 -cipher ALL:@SECLEVEL=0)
check 'nor is a cipher without forward secrecy' grep -q 'Cipher is (NONE)' <(handshake -tls1_2 -cipher AES128-GCM-SHA256)

# ---- a certificate is renewed under a client that stays ----

served() {
    handshake | grep -q "subject=CN = $1\|subject=CN=$1"
}
read_line() {
    grep -qx "$1" staying.out
}
echo before | produce staying 0
kcat -C -q -u -b "$secure" -t staying -p 0 -o beginning "${trusting[@]}" > staying.out 2> staying.err &
staying=$!
check 'a client reads' wait_for 20 read_line before
echo garbage > stores/other && mv stores/other stores/keystore.pem
check 'a broken keystore is reported' wait_for 15 grep -q 'certificate_refused.*listener=SSL' "$NODE_LOG"
check 'and the certificate from before goes on' served node
cat stores/next.key stores/next.pem > stores/other && mv stores/other stores/keystore.pem
check 'a new one is used without a restart' wait_for 15 served next
echo after | produce staying 0
check 'and the client that stayed goes on' wait_for 20 read_line after
kill $staying
wait $staying
check_empty 'on the connection it had' cat staying.err

# ---- Java; logins.sh has the other clients ----

settings() {
    printf '%s\n' "bootstrap.servers=$1" security.protocol=SSL "${@:2}"
}
settings "$secure" ssl.enabled.protocols=TLSv1.2 ssl.truststore.type=PEM ssl.truststore.location=stores/authority.pem \
    > tls-1.2-pem.properties
settings "$mutual" ssl.enabled.protocols=TLSv1.3 ssl.truststore.type=PKCS12 ssl.truststore.location=stores/trust.p12 \
    ssl.truststore.password=secret ssl.keystore.type=PKCS12 ssl.keystore.location=stores/ann.p12 \
    ssl.keystore.password=secret > tls-1.3-pkcs12.properties
check 'the Java program builds' javac -nowarn -d classes -cp "$jars/*" "$suite_dir/tls/Secure.java"
java -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Xmx256M -Dlog4j2.level=ERROR -cp "classes:$jars/*" Secure \
    tls-1.2-pem.properties tls-1.3-pkcs12.properties 2> java.err || fail_quietly $?

check_not 'no secret is reported' grep -q 'secret\|PRIVATE' "$NODE_LOG"
stop_node
check_error 'without certificates of clients only loopback is served' 'topicfs.insecure=true' \
    "$TOPICFS" -f --no-mount --override "log.dirs=$TEST_DIR/other" --override listeners=SSL://[::]:0 \
    --override ssl.keystore.location=stores/keystore.pem
cat /etc/ssl/certs/ca-certificates.crt stores/authority.pem > stores/public.pem
check_error "the system's authorities log nobody in" 'has the public authorities' \
    timeout 60 "$TOPICFS" -f --no-mount --override "log.dirs=$TEST_DIR/other" --override listeners=SSL://127.0.0.1:0 \
    --override=ssl.{keystore.location=stores/keystore.pem,truststore.location=stores/public.pem,client.auth=required}
finish
