#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A mount logs in to Apache Kafka: SCRAM, a client certificate, tokens that end while it is mounted, and Kerberos.
limit_seconds=300
# shellcheck source=../clients/connect.sh
. "$(dirname "$0")/../clients/connect.sh"
# shellcheck source=../clients/java/prepare.sh
. "$source_root/tests/clients/java/prepare.sh"
# shellcheck source=../clients/beside/apache_kafka.sh
. "$source_root/tests/clients/beside/apache_kafka.sh"
# shellcheck source=tests/foreign/mounts.bash
. "$source_root/tests/foreign/mounts.bash"
# shellcheck source=tests/foreign/logins.bash
. "$source_root/tests/foreign/logins.bash"
PATH=$PATH:/usr/sbin
needs openssl basenc kcat krb5kdc kdb5_util kadmin.local kinit
prepare_java
cd "$TEST_DIR" || exit 1

issue root && issue node root && issue ann root
declare secure users kdc controller plain
reserve_addresses secure users kdc controller plain
PORT=${plain#*:}

# A realm of its own, which asks no name server.
export KRB5_CONFIG=$PWD/krb5.conf KRB5_KDC_PROFILE=$PWD/krb5.conf KRB5CCNAME=FILE:$PWD/tickets
cat > krb5.conf << CONFIG
[libdefaults]
default_realm = TEST
dns_lookup_kdc = false
dns_lookup_realm = false
dns_canonicalize_hostname = false
qualify_shortname = ""
rdns = false
[realms]
TEST = {
kdc = $kdc
kdc_listen = $kdc
kdc_tcp_listen = $kdc
database_name = $PWD/realm
key_stash_file = $PWD/stash
}
CONFIG
{
    kdb5_util create -s -P master
    printf '%s\n' 'addprinc -randkey '{kafka/127.0.0.1,ann} 'ktadd -k kafka.keytab kafka/127.0.0.1' 'ktadd -k ann.keytab ann' | kadmin.local
} > realm.log 2>&1
krb5kdc -n >> realm.log 2>&1 &
beside_pids=$!
trap 'kill "$beside_pids"; rmdir "${reservations[@]}"; clean_up' EXIT

modules=org.apache.kafka.common.security
apache_settings="listeners=PLAINTEXT://$plain,CONTROLLER://$controller,SSL://$secure,SASL_PLAINTEXT://$users
advertised.listeners=PLAINTEXT://$plain,SSL://$secure,SASL_PLAINTEXT://$users
controller.quorum.voters=1@$controller
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT
ssl.keystore.type=PEM
ssl.keystore.location=$PWD/node.pem
ssl.truststore.type=PEM
ssl.truststore.location=$PWD/root.crt
ssl.client.auth=required
sasl.enabled.mechanisms=SCRAM-SHA-512,OAUTHBEARER,GSSAPI
sasl.kerberos.service.name=kafka
listener.name.sasl_plaintext.oauthbearer.connections.max.reauth.ms=60000
listener.name.sasl_plaintext.scram-sha-512.sasl.jaas.config=$modules.scram.ScramLoginModule required;
listener.name.sasl_plaintext.oauthbearer.sasl.jaas.config=$modules.oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub=\"broker\";
listener.name.sasl_plaintext.gssapi.sasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule required isInitiator=false \
useKeyTab=true storeKey=true keyTab=\"$PWD/kafka.keytab\" principal=\"kafka/127.0.0.1@TEST\";"
# shellcheck disable=SC2317 # start_apache_kafka calls it.
apache_kafka_answers() {
    port_answers "${plain#*:}" && kcat -L -m 1 -b "$plain" > /dev/null 2>&1
}
JAVA_TOOL_OPTIONS="-XX:TieredStopAtLevel=1 -Djava.security.krb5.conf=$KRB5_CONFIG" start_apache_kafka
apache_reservations+=("${reservations[@]}")
BOOTSTRAP=$plain
tools=("${TOPICFS%/*}/topicfs-tools")
"${tools[@]}" kafka-configs --bootstrap-server "$plain" --alter --user ann --add-config 'SCRAM-SHA-512=[password=secret]' > /dev/null
"${tools[@]}" kafka-topics --bootstrap-server "$plain" --create --topic orders > /dev/null
produce orders 0 <<< first

tls=(security.protocol=SSL ssl.ca.location=root.crt)
works 'a client certificate' "$secure" "${tls[@]}" ssl.keystore.location=ann.pem
refused 'no certificate' "$secure" 'client certificate' "${tls[@]}"

sasl=security.protocol=SASL_PLAINTEXT
works SCRAM "$users" $sasl sasl.mechanism=SCRAM-SHA-512 sasl.username=ann sasl.password=secret
refused 'a wrong password' "$users" 'invalid credentials' $sasl sasl.mechanism=SCRAM-SHA-512 sasl.username=ann sasl.password=hush
refused 'a mechanism that it lacks' "$users" 'it offers' $sasl sasl.mechanism=PLAIN sasl.username=ann sasl.password=hush
refused 'a listener without SASL' "$plain" 'has no SASL' $sasl sasl.mechanism=PLAIN sasl.username=ann sasl.password=hush
check_error 'a listener that wants SASL' 'set security.protocol=SASL_PLAINTEXT' "${tools[@]}" kafka-broker-api-versions --bootstrap-server "$users"
check_error 'a listener that wants TLS' 'wants TLS' "${tools[@]}" kafka-broker-api-versions --bootstrap-server "$secure"

works 'Kerberos with a keytab' "$users" $sasl sasl.kerberos.keytab=ann.keytab sasl.kerberos.principal=ann
check_not "which leaves the user's cache alone" test -e tickets
works "Java's Krb5LoginModule" "$users" $sasl sasl.kerberos.service.name=kafka \
    'sasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true keyTab="ann.keytab" principal="ann@TEST";'
refused 'Kerberos without a ticket' "$users" 'No Kerberos credentials' $sasl
refused 'an unknown service' "$users" 'not found in Kerberos database' $sasl sasl.kerberos.keytab=ann.keytab sasl.kerberos.service.name=other
works 'Kerberos with a command' "$users" $sasl sasl.kerberos.principal=ann 'sasl.kerberos.kinit.cmd=kinit -k -t ann.keytab %{sasl.kerberos.principal}'
works 'Kerberos with the ticket cache' "$users" $sasl

oauth=("$sasl" sasl.mechanism=OAUTHBEARER)
works "Java's unsecured token" "$users" "${oauth[@]}" \
    "sasl.jaas.config=$modules.oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub=\"ann\" unsecuredLoginExtension_a=\"b\";"
works "librdkafka's unsecured token" "$users" "${oauth[@]}" enable.sasl.oauthbearer.unsecure.jwt=true \
    'sasl.oauthbearer.config=principal=ann scope=a,b extension_c=d'
refused 'a wrong token' "$users" invalid_token "${oauth[@]}" 'sasl.oauthbearer.token.command=echo hush'
mkdir hung
"$TOPICFS" mount "${oauth[@]/#/-X}" -X 'sasl.oauthbearer.token.command=tail -f /dev/null' "$users" hung 2> hung.said &
hung=$! # It takes 8 s, so it is checked at the end.

# The broker closes a connection whose token has ended. Records go both ways for the lives of three tokens.
life=5
cat > sign << 'SCRIPT'
echo >> runs
for part in '{"alg":"none"}' "{\"sub\":\"ann\",\"iat\":1,\"exp\":$(date -d "$1 seconds" +%s.%3N)}"; do
    printf %s "$part" | basenc --base64url -w 0 | tr -d =
    printf .
done
SCRIPT
mount_remote far "$users" -o write "${oauth[@]/#/-X}" -X "sasl.oauthbearer.token.command=sh sign $life"
cat far/orders/.follow/0@0 > followed &
follower=$!
echo first > sent
append_until_the_fourth_token() {
    echo "$EPOCHREALTIME" | tee -a sent >> far/orders/0 || fail 'a record is appended while tokens end'
    [ "$(wc -l < runs)" -ge 4 ]
}
check 'tokens are renewed under a writer' wait_for 60 append_until_the_fourth_token
check 'a follower gets each record once while tokens end' wait_for 20 cmp -s sent followed
kill "$follower"
wait "$follower"
unmount_remote far
check_not 'a command that hangs ends the start' wait "$hung"
check 'and is named within timeo' grep -q 'token.command did not end in time' hung.said
finish
