#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Six clients log in by every mechanism over both versions of TLS, write, and read it back.
#
# Each program reads the file `cases`: a name, an address and a mechanism a line. It finds ann's password, token and
# certificate beside that file. Each listener speaks one version only, and only ann has rules.
limit_seconds=300
. "$(dirname "$0")/connect.sh"
. "$suite_dir/java/prepare.sh"
. "$suite_dir/python/prepare.sh"
. "$suite_dir/kafkajs/prepare.sh"
export GOTOOLCHAIN=auto GOFLAGS=-mod=readonly

[ -z "${TOPICFS_PEER:-}" ] || skip_all 'a node of our own has the users'
in_go_module() { (cd "$suite_dir/traffic" && go "$@"); }
fetch_modules() { in_go_module mod download; }
needs go openssl
prepare_java
prepare_python
prepare_kafkajs
prepare "$(cache_for traffic "$suite_dir/traffic/go.sum")" fetch_modules
cd "$TEST_DIR" || exit 1

for name in node ann; do
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=$name \
        -addext subjectAltName=IP:127.0.0.1 -keyout $name.key -out $name.crt 2> openssl.log
    cat $name.key $name.crt > $name.pem
done
python3 "$suite_dir/oauthbearer/provider.py" keys .
python3 "$suite_dir/oauthbearer/provider.py" token . rsa | tr -d '\n' > token
openssl rand -hex 16 | tr -d '\n' > password

reservations=() settings=() listeners='' protocols=''
trap 'rmdir "${reservations[@]}" 2> /dev/null; clean_up' EXIT
listen() { # NAME PROTOCOL VERSION MECHANISM...
    local mechanism
    choose_port
    reservations+=("$PORT_RESERVATION") settings+=("listener.name.$1.ssl.enabled.protocols=$3")
    listeners+=,${1^^}://$BOOTSTRAP protocols+=,${1^^}:$2
    for mechanism in "${@:4}"; do echo "$mechanism-$3 $BOOTSTRAP $mechanism" >> cases; done
}
for minor in 2 3; do
    listen sasl$minor SASL_SSL TLSv1.$minor PLAIN SCRAM-SHA-256 SCRAM-SHA-512 OAUTHBEARER
    listen mutual$minor SSL TLSv1.$minor certificate
    settings+=("listener.name.mutual$minor.ssl.client.auth=required")
done
mount=yes
# shellcheck disable=SC2016
start_node "listeners=${listeners#,}" "listener.security.protocol.map=${protocols#,}" "${settings[@]}" \
    ssl.keystore.location=node.pem ssl.truststore.location=ann.crt 'ssl.principal.mapping.rules=RULE:^CN=(.*)$/$1/' \
    sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER "sasl.oauthbearer.jwks.endpoint.url=file://$PWD/keys.json" \
    sasl.oauthbearer.expected.issuer=https://127.0.0.1/issuer sasl.oauthbearer.expected.audience=kafka \
    authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer group.initial.rebalance.delay.ms=0
printf '%s\n' "$(cat password)" > "$MOUNT/.users/ann/password"
for resource in TOPIC GROUP; do echo "$resource LITERAL * ALLOW ALL * User:ann" > "$MOUNT/.acls"; done

java_settings() { # ADDRESS MECHANISM
    local package=org.apache.kafka.common.security user
    user="username=\"ann\" password=\"$(cat password)\""
    printf '%s\n' "bootstrap.servers=$1" ssl.truststore.type=PEM ssl.truststore.location=node.crt fetch.max.wait.ms=10
    [ "$2" = certificate ] || printf '%s\n' security.protocol=SASL_SSL "sasl.mechanism=$2"
    case $2 in
    certificate) printf '%s\n' security.protocol=SSL ssl.keystore.type=PEM ssl.keystore.location=ann.pem ;;
    PLAIN) echo "sasl.jaas.config=$package.plain.PlainLoginModule required $user;" ;;
    SCRAM*) echo "sasl.jaas.config=$package.scram.ScramLoginModule required $user;" ;;
    *) printf '%s\n' "sasl.jaas.config=$package.oauthbearer.OAuthBearerLoginModule required;" \
        "sasl.login.callback.handler.class=$package.oauthbearer.OAuthBearerLoginCallbackHandler" \
        "sasl.oauthbearer.token.endpoint.url=file://$PWD/token" ;;
    esac
}
while read -r name address mechanism; do
    mkdir "$MOUNT"/{,librdkafka-,kafka-python-,kafkajs-,franz-go-,sarama-}"$name"
    java_settings "$address" "$mechanism" > "$name.properties"
done < cases

allowed=org.apache.kafka.sasl.oauthbearer.allowed
{
    java -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Xmx256M -Dlog4j2.level=ERROR "-D$allowed.urls=file://$PWD/token" \
        "-D$allowed.files=$PWD/token" -cp "$jars/*" "$suite_dir/tls/Secure.java" ./*.properties 2> java.err
    "$environment/bin/python" "$suite_dir/tls/logins.py"
    node "$suite_dir/tls/logins.js"
    in_go_module build -o "$TEST_DIR/" ./logins && ./logins
} | tee results
check_equal 'six clients passed ten cases each' 60 "$(grep -c '^ok - ' results)"
disconnect
