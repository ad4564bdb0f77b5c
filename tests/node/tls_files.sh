#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Keys and certificates work as they are issued, also after a renewal. A truststore trusts what Java trusts.
# ssl.client.auth applies to the clients of a SASL_SSL listener only with its prefix.
limit_seconds=600 # The release may have to be built.
# shellcheck source=tests/harness.sh
. "$(dirname "$0")/../harness.sh"
needs openssl kcat keytool
cd "$TEST_DIR" || exit 1

# issue NAME [ISSUER]: NAME.key and NAME.crt.
issue() {
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 60 -subj "/CN=$1" \
        -addext subjectAltName=IP:127.0.0.1,"DNS:$1" ${2:+-CA "$2.crt" -CAkey "$2.key"} -keyout "$1.key" -out "$1.crt" 2> /dev/null
}

# As certbot does: new files, then the links.
certbot_issues() {
    issue "$1" intermediate
    cat "$1.crt" intermediate.crt > "$1.chain"
    ln -sf "../$1.chain" live/fullchain.pem
    ln -sf "../$1.key" live/privkey.pem
}

# True when listener $1 shows a valid chain for the name $2. Further arguments go to s_client.
shows() {
    openssl s_client -connect "${address[$1]}" -CAfile public.crt -verify_return_error -verify_hostname "$2" "${@:3}" \
        < /dev/null > /dev/null 2>&1
}

# connects LISTENER [KEY=VALUE...]. A refused client ends by itself.
connects() {
    local setting options=()
    for setting in security.protocol=ssl ssl.ca.location=public.crt "${@:2}"; do options+=(-X "$setting"); done
    kcat -L -m "${seconds:-20}" -b "${address[$1]}" "${options[@]}" > /dev/null 2>&1
}

has_refused() {
    seconds=1 connects "${@:2}" || grep -q "event=connection_closed.*$1" "$NODE_LOG"
}

# refuses REASON LISTENER [KEY=VALUE...]
refuses() {
    : > "$NODE_LOG"
    wait_for 20 has_refused "$@" && grep -q "event=connection_closed.*$1" "$NODE_LOG"
}

issue public && issue intermediate public && issue node public && issue stranger public
issue clients && issue ann clients
mkdir live secret
certbot_issues first
issue partner public
# As saved on Windows, and with the issuer first.
{ printf '\xef\xbb\xbf' && cat public.crt partner.crt; } | sed 's/$/\r/' > secret/tls.crt
sed 's/$/\r/' partner.key > secret/tls.key
openssl pkcs12 -export -inkey node.key -in node.crt -certfile public.crt -passout pass:secret -out both.p12
keytool -importcert -noprompt -alias clients -file clients.crt -keystore both.p12 -storepass secret 2> /dev/null
openssl pkcs12 -export -legacy -inkey node.key -in node.crt -passout pass:secret -out rc2.p12
openssl pkcs8 -topk8 -v1 PBE-MD5-DES -provider legacy -provider default -in node.key -passout pass:secret -out des.key

declare -A address=()
reservations=()
trap 'rmdir "${reservations[@]}" 2> /dev/null; clean_up' EXIT
listeners='' protocols=PLAINTEXT:PLAINTEXT,USERS:SASL_SSL
for name in FILES FOLDER BOTH RC2 DES USERS; do
    choose_port
    address[$name]=$BOOTSTRAP reservations+=("$PORT_RESERVATION") listeners+=,$name://$BOOTSTRAP
    [ $name = USERS ] || protocols+=,$name:SSL
done
choose_port

start_node "listeners=PLAINTEXT://$BOOTSTRAP${listeners%,USERS*}" "listener.security.protocol.map=$protocols" \
    ssl.enabled.protocols=TLSv1.3,TLSv1.2,TLSv1.1,TLSv1 ssl.keystore.type=pkcs12 ssl.keystore.password=secret \
    ssl.keystore.location=both.p12 "topicfs.sni.keystores=$PWD/secret" \
    "listener.name.files.ssl.keystore.certificate.chain=$PWD/live/fullchain.pem" \
    "listener.name.files.ssl.keystore.key=$PWD/live/privkey.pem" \
    listener.name.folder.ssl.keystore.location=live listener.name.rc2.ssl.keystore.location=rc2.p12 \
    "listener.name.des.ssl.keystore.certificate.chain=$PWD/node.crt" "listener.name.des.ssl.keystore.key=$PWD/des.key" \
    listener.name.des.ssl.key.password=secret \
    listener.name.both.ssl.client.auth=required ssl.truststore.location=both.p12 ssl.truststore.password=secret
check 'a key and a chain in two files' shows FILES first
check "certbot's directory" shows FOLDER first
check "a Kubernetes secret's directory, chosen by name" shows FOLDER partner -servername partner
check 'a PKCS12 file with RC2' shows RC2 node
check 'a key with DES' shows DES node
check_not 'TLS 1.1 is listed and not spoken' shows RC2 node -tls1_1 -cipher DEFAULT:@SECLEVEL=0

certbot_issues second
check 'two files are renewed' wait_for 20 shows FILES second
check 'a directory is renewed' wait_for 20 shows FOLDER second
issue third public
cp third.crt second.chain
check 'a certificate that comes before its key is reported' \
    wait_for 20 grep -q 'event=certificate_refused listener=FILES.*key mismatch' "$NODE_LOG"
check 'and the one from before goes on' shows FILES second
cp third.key second.key
check 'until the key is there' wait_for 20 shows FILES third

check 'a trusted entry vouches for a client' connects BOTH ssl.certificate.location=ann.crt ssl.key.location=ann.key
check 'the log says that the chain is not trusted' grep -q event=certificates_not_trusted "$NODE_LOG"
check "the issuer of the node's key vouches for nobody" \
    refuses certificate BOTH ssl.certificate.location=stranger.crt ssl.key.location=stranger.key
stop_node

with_sasl=("listeners=PLAINTEXT://$BOOTSTRAP,USERS://${address[USERS]}" "listener.security.protocol.map=$protocols"
    ssl.keystore.location=both.p12 ssl.keystore.password=secret ssl.truststore.location=clients.crt ssl.client.auth=required)
login=(security.protocol=sasl_ssl sasl.mechanism=SCRAM-SHA-512 sasl.username=ann sasl.password=secret)
start_node "${with_sasl[@]}"
echo secret > "$MOUNT/.users/ann/password"
check 'ssl.client.auth asks no SASL client for a certificate' connects USERS "${login[@]}"
check 'and the log says so' grep -q 'event=client_auth_without_prefix.*does not apply' "$NODE_LOG"
stop_node
start_node "${with_sasl[@]}" listener.name.users.ssl.client.auth=required
check 'with the prefix it does' refuses certificate USERS "${login[@]}"
stop_node

rm "$TEST_DIR/data/topicfs.origin"{,.copy} # Release 0.1 did not write them, and applied the key to SASL listeners too.
overrides=()
for setting in "log.dirs=$TEST_DIR/data" "${with_sasl[@]}"; do overrides+=(--override "$setting"); done
check_error 'on the data of release 0.1 the node does not start' 'set listener.name.users.ssl.client.auth' \
    timeout 60 "$TOPICFS" -f --no-mount "${overrides[@]}"
start_node "${with_sasl[@]}" listener.name.users.ssl.client.auth=none
check 'until the prefixed key is set' connects USERS "${login[@]}"
stop_node
finish
