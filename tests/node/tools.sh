#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# topicfs-tools waits for a node, logs in by Java's properties and refuses what it cannot do. The node and the tools
# read JKS stores that keytool made. tests/kafka/tools.sh compares the output with Apache Kafka's.
limit_seconds=240
# shellcheck source=tests/harness.sh
. "$(dirname "$0")/../harness.sh"
needs openssl keytool
cd "$TEST_DIR" || exit 1
mount=no
mkdir bin
for name in cub kafka-{topics{,.sh},configs,console-producer,console-consumer,consumer-groups}; do
    ln -s "$(realpath "${TOPICFS%/*}")/topicfs-tools" "bin/$name"
done
PATH=$PWD/bin:$PATH

# issue NAME [ISSUER]: NAME.crt, and NAME.p12 with the key and the chain.
issue() {
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 60 -subj "/CN=$1" \
        -addext subjectAltName=IP:127.0.0.1,"DNS:$1" ${2:+-CA "$2.crt" -CAkey "$2.key"} -keyout "$1.key" -out "$1.crt" 2> /dev/null
    openssl pkcs12 -export -inkey "$1.key" -in "$1.crt" ${2:+-certfile "$2.crt"} -name own -passout pass:secret -out "$1.p12"
}

# convert NAME TYPE: NAME.TYPE, whose key has a password of its own.
convert() {
    keytool -J-XX:TieredStopAtLevel=1 -importkeystore -srckeystore "$1.p12" -srcstorepass secret -alias own \
        -destkeystore "$1.$2" -deststoretype "$2" -deststorepass store-secret -destkeypass key-secret 2> /dev/null
}

issue root && issue middle root && issue node middle && issue renewed middle && issue ann middle
convert node jks && convert renewed jks && convert ann jks && convert ann jceks
keytool -importcert -noprompt -alias root -file root.crt -keystore trust.jks -storetype JKS -storepass trust-secret 2> /dev/null
head -c 300 ann.jks > cut.jks

choose_port
secure=$BOOTSTRAP reservations=("$PORT_RESERVATION")
choose_port
users=$BOOTSTRAP reservations+=("$PORT_RESERVATION")
trap 'rmdir "${reservations[@]}" 2> /dev/null; clean_up' EXIT
choose_port
at=(--bootstrap-server "$BOOTSTRAP")

echo default.api.timeout.ms=200 > short
check_error 'without a broker a command gives up' 'Connection refused' kafka-topics "${at[@]}" --list --command-config short
check_error 'a record that is not delivered is a failure' 'Message timed out' \
    kafka-console-producer "${at[@]}" --topic early --max-block-ms 200 <<< lost
kafka-topics.sh --create --topic early --bootstrap-server "PLAINTEXT://$BOOTSTRAP" > created 2> waiting &
early=$!
kafka-console-consumer "${at[@]}" --topic later --from-beginning --max-messages 1 --timeout-ms 200000 > first 2> first.err &
reader=$!
kafka-console-consumer "${at[@]}" --include 'bar\d' --from-beginning --max-messages 2 --timeout-ms 200000 --property print.headers=true > matched 2> matched.err &
matcher=$!
check 'a command says that it waits' wait_for 10 grep -q "waiting for $BOOTSTRAP" waiting
start_node "listeners=PLAINTEXT://$BOOTSTRAP,SSL://$secure,SASL_SSL://$users" group.initial.rebalance.delay.ms=0 \
    ssl.keystore.type=PKCS12 "ssl.keystore.location=$PWD/node.jks" ssl.keystore.password=store-secret ssl.key.password=key-secret \
    "ssl.truststore.location=$PWD/trust.jks" ssl.truststore.password=trust-secret ssl.client.auth=required \
    sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512
check 'and succeeds once the node has started' wait "$early"
check_equal 'with its output' 'Created topic early.' "$(< created)"
kafka-console-producer "${at[@]}" --topic later <<< hello
wait "$reader"
check_equal 'a consumer waits for the node and for its topic' '0 hello' "$? $(< first)"
for separator in '|' '\|'; do
    kafka-console-producer "${at[@]}" --topic bar1 --property parse.headers=true --property "headers.separator=$separator" <<< $'a:1|b:2\tv'
done
check 'cub finds one broker' cub kafka-ready -b "$BOOTSTRAP" 1 60
check_error 'and not two' 'Expected 2 brokers but found only 1' cub kafka-ready 2 "${PATIENCE:-1}" -b "$BOOTSTRAP"

check_error 'an unknown option is named' '--zookeeper is not supported' kafka-topics --zookeeper x:2181 --list
check_equal 'a property without effect is only named' 'kafka-console-consumer: the property print.kye has no effect here hello' \
    "$(kafka-console-consumer "${at[@]}" --topic later --partition 0 --offset 0 --max-messages 1 --property print.kye=true 2>&1 | grep -e kye -e hello | xargs)"
check_error 'an empty pattern deletes nothing' '--topic is empty' kafka-topics "${at[@]}" --delete --topic ''
check_error 'a misspelt setting gets the nearest key' retention.ms kafka-topics "${at[@]}" --create --topic t --config retension.ms=1
check_error 'a full disk is a failure' 'No space left' bash -c '"$@" > /dev/full' - kafka-topics "${at[@]}" --list

seq 200000 > sent
kafka-console-producer "${at[@]}" --topic early < sent
kafka-console-consumer "${at[@]}" --topic early --from-beginning --group g > consumed 2> said &
consumer=$!
check 'a long input arrives whole' wait_for 60 cmp -s consumed sent
kill -TERM "$consumer"
wait "$consumer"
check_equal 'SIGTERM ends a consumer' '143 Processed a total of 200000 messages' "$? $(< said)"
check 'after it has committed' grep -Eq ' 200000 +200000 +0 ' <(kafka-consumer-groups "${at[@]}" --describe --all-groups 2> /dev/null)

wait "$matcher"
check_equal "Java's patterns find a new topic and separate headers" 'a:1,b:2 v a:1,b:2 v' "$(xargs < matched)"

reset=(kafka-consumer-groups "${at[@]}" --reset-offsets --group g --execute --export)
check_equal 'a group is rewound' early,0,199990 "$("${reset[@]}" --all-topics --shift-by -10)"
check_error 'a wrong line of a plan is named' 'line 2' "${reset[@]}" --from-file <(printf 'early,0,1\r\n"early,0,2\n')
check_error 'a missing topic too' 'the topic no does not exist' "${reset[@]}" --topic early --topic no --to-earliest
check_error 'and a wrong time' 'such as 2026' "${reset[@]}" --topic early --to-datetime yesterday
check_equal 'these change nothing' early,0,199990 "$("${reset[@]}" --all-topics --to-current)"
check_equal 'an export has no warnings in it' early,0,200000 "$("${reset[@]}" --all-topics --to-datetime 2999-01-01T00:00:00 2> /dev/null)"

# with KEY=VALUE...: writes the file "client" as Windows saves it.
with() {
    printf '%s\r\n' ssl.truststore.location=trust.jks ssl.truststore.password=trust-secret "$@" > client
}

lists() {
    kafka-topics --bootstrap-server "$1" --command-config client --list --topic early
}

# A refusal must end it long before its timeout.
sends() {
    kafka-console-producer --bootstrap-server "$1" --producer.config client --topic early --max-block-ms 600000 <<< "$2"
}

# works WORDS ADDRESS: both kinds of client get in.
works() {
    check_equal "$1: a request" early "$(lists "$2")"
    check "$1: a record" sends "$2" "$1"
}

# refused WORDS ADDRESS TEXT
refused() {
    check_error "$1: a request" "$3" lists "$2"
    check_error "$1: a record" "$3" sends "$2" lost
}

jks=(security.protocol=SSL ssl.keystore.location=ann.jks ssl.keystore.password=store-secret)
with "${jks[@]}" ssl.key.password=key-secret
works JKS "$secure"
with security.protocol=SSL ssl.keystore.location=ann.p12 ssl.keystore.password=secret
works PKCS12 "$secure"
check_error 'a wrong name' 'hostname mismatch' lists "localhost:${secure#*:}"
echo ssl.endpoint.identification.algorithm= >> client
check_equal 'unless the check is off' early "$(lists "localhost:${secure#*:}")"
cat ann.key ann.crt middle.crt > ann.pem
with security.protocol=SSL ssl.keystore.type=PEM ssl.keystore.location=ann.pem ssl.truststore.location=root.crt
works PEM "$secure"
with security.protocol=SSL
refused 'no certificate' "$secure" 'certificate required'
with security.protocol=SSL ssl.keystore.location=ann.pem ssl.truststore.location=ann.crt
refused 'a broker that is not trusted' "$secure" 'SSL handshake failed'
with "${jks[@]}"
check_error "no key's password" 'set ssl.key.password' lists "$secure"
with "${jks[@]}" ssl.keystore.password=wrong
check_error "a wrong store's password" 'ssl.keystore.password is wrong' lists "$secure"
with "${jks[@]}" ssl.keystore.location=cut.jks
check_error 'a truncated store' 'cut.jks: this JKS store is truncated' lists "$secure"
with "${jks[@]}" ssl.keystore.location=ann.jceks
check_error 'a JCEKS store' 'JCEKS stores are not read' lists "$secure"

check 'a user gets both mechanisms at once' kafka-configs "${at[@]}" --alter --user 'a=n,n' \
    --add-config 'SCRAM-SHA-256=[password=s=cret],SCRAM-SHA-512=[password=s=cret]'
login='any.LoginModule required username="a=n,n" password="s=cret";'
for mechanism in PLAIN SCRAM-SHA-256 SCRAM-SHA-512; do
    with security.protocol=SASL_SSL "sasl.mechanism=$mechanism" "sasl.jaas.config=${login/required/required \\$'\r\n'}"
    works "$mechanism" "$users"
done
echo "bootstrap.servers=$users" >> client
check_equal 'the environment names a client file' early "$(TOPICFS_CLIENT_CONFIG=client kafka-topics --list --topic early)"
check 'also for records, and for localhost' env TOPICFS_CLIENT_CONFIG=client kafka-console-producer --bootstrap-server "localhost:${users#*:}" --topic early <<< more
check_equal 'other brokers do not get its login' early \
    "$(TOPICFS_CLIENT_CONFIG=client kafka-topics --bootstrap-server "$BOOTSTRAP" --list --topic early 2> /dev/null)"
with security.protocol=SASL_SSL sasl.mechanism=SCRAM-SHA-512 "sasl.jaas.config=${login/cret/wrong}"
refused 'a wrong password' "$users" uthentication
echo "KafkaClient { $login };" > jaas.conf
with security.protocol=SASL_SSL sasl.mechanism=PLAIN
check_equal "a JAAS file in KAFKA_OPTS" early "$(KAFKA_OPTS="-Xmx1G -Djava.security.auth.login.config=jaas.conf" lists "$users")"
with security.protocol=SASL_SSL
check_error 'a mechanism that the node lacks' 'does not take GSSAPI' lists "$users"
check_error 'Kerberos for records' 'sasl.mechanism=GSSAPI is not supported' sends "$users" lost

shows_renewed() {
    openssl s_client -connect "$users" -CAfile root.crt -verify_return_error -verify_hostname renewed < /dev/null > /dev/null 2>&1
}
mv cut.jks node.jks
check 'the node reports a truncated store' wait_for 20 grep -q 'event=certificate_refused.*truncated' "$NODE_LOG"
mv renewed.jks node.jks
check 'and takes a new one' wait_for 20 shows_renewed
stop_node
finish
