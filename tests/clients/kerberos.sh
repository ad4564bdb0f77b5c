#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Java, kcat and a mount log in with tickets of a real KDC. A wrong keytab, realm or clock is refused, and the report says why.
limit_seconds=240
# shellcheck source=connect.sh
. "$(dirname "$0")/connect.sh"
# shellcheck source=java/prepare.sh
. "$source_root/tests/clients/java/prepare.sh"
# shellcheck source=tests/foreign/mounts.bash
. "$source_root/tests/foreign/mounts.bash"
# shellcheck source=tests/clients/kerberos/realm.bash
. "$source_root/tests/clients/kerberos/realm.bash"
needs kcat krb5kdc kdb5_util kadmin.local kinit
prepare_java
cd "$TEST_DIR" || exit 1
mount=no

exchange() { "$source_root/tests/clients/kerberos/exchange.py" "$PORT" "${service:-kafka/127.0.0.1}@EXAMPLE.COM" "$@"; }
files() { "$TOPICFS" files -b "$BOOTSTRAP" -X security.protocol=SASL_PLAINTEXT "$@"; }
become() { kinit -k -t users.keytab "$1"; }
# A refusal from one address is reported once a second, so the attempt is repeated.
refusal_says() { [ "$(exchange "${3:-}")" = "${2:-refused}" ] && grep -q "event=login_refused.*$1" "$NODE_LOG"; }
refused() { check "$1" wait_for 10 refusal_says "${@:2}"; }
jaas() { echo "listener.name.sasl_plaintext.gssapi.sasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule required $*;"; }

choose_port
reservation=$PORT_RESERVATION
check 'the KDC starts' realm_start "$PWD" "$BOOTSTRAP"
trap 'kill "$kdc_pid"; rmdir "$reservation"; clean_up' EXIT
choose_port
# Java may look up the address's name.
for principal in kafka/{127.0.0.1,localhost,bootstrap} HTTP/127.0.0.1; do realm_key node.keytab "$principal"; done
for principal in admin Billing/web nobody a/b/c; do realm_key users.keytab "$principal"; done
for principal in admin shop; do realm_key users.keytab "$principal" PARTNER.TEST; done
realm_key other.keytab kafka/other
listener=listeners=SASL_PLAINTEXT://$BOOTSTRAP rules=sasl.kerberos.principal.to.local.rules

# ---- clients ----

# Tests connections.max.reauth.ms: Java logs in again on its connection.
# shellcheck disable=SC2016 # The dollars belong to the rules.
settings=("$listener" sasl.enabled.mechanisms=GSSAPI "$(jaas 'useKeyTab=true keyTab="node.keytab" principal="kafka/127.0.0.1@EXAMPLE.COM"')"
    authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer super.users=User:admin
    "$rules="'RULE:[2:$1@$0](.*@EXAMPLE.COM)s/@.*///L, RULE:[1:$1@$0](shop@PARTNER.TEST)s/@.*/-partner/, DEFAULT')
start_node "${settings[@]}" connections.max.reauth.ms=3000
check_equal 'Java writes and logs in again; a user without rights and a principal without a name are refused' \
    'written TopicAuthorizationException SaslAuthenticationException' \
    "$(java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Dlog4j2.level=OFF -Djava.security.krb5.conf="$KRB5_CONFIG" -cp "$jars/*" \
        "$source_root/tests/clients/kerberos/LogIn.java" "$BOOTSTRAP" users.keytab admin nobody a/b/c | xargs)"
stop_node

start_node "${settings[@]}"
become admin
files mkdir orders
printf 'TOPIC LITERAL orders ALLOW ALL * User:%s\n' billing shop-partner | files write .acls
become Billing/web
kcat=(kcat -b "$BOOTSTRAP" -X security.protocol=SASL_PLAINTEXT -X sasl.kerberos.min.time.before.relogin=0)
check "kcat writes with the rights of the rule's name" "${kcat[@]}" -P -t orders -p 0 <<< first
check_error 'and gains nothing by naming another user' 'authorization failed' "${kcat[@]}" -X sasl.kerberos.principal=admin -C -t java -e
mount_remote far "$BOOTSTRAP" -X security.protocol=SASL_PLAINTEXT -X sasl.kerberos.keytab=users.keytab -X sasl.kerberos.principal=Billing/web
check_equal 'a mount reads' first "$(cat far/orders/0)"
unmount_remote far

for case in one_way bare again; do check_equal "the exchange $case is accepted" accepted "$(exchange $case)"; done
for case in empty cut huge disorder layer short unwrapped; do check_equal "the exchange $case is refused" refused "$(exchange $case)"; done
check_equal 'a ticket alone is no login' closed "$(exchange unfinished)"
check_equal '200 logins of one principal pass at once' accepted "$(echo | exchange crowd 200)"
check_equal 'a second name of the node works' accepted "$(service=kafka/bootstrap exchange)"

# ---- wrong tickets ----

refused 'a replay gets no final refusal' 'replay; the client may try again' closed replay
service=kafka/other refused 'a host that the keytab lacks is named' 'kafka/other@EXAMPLE.COM.* not found in keytab'
service=HTTP/127.0.0.1 refused 'a ticket for another service of the keytab is no login' HTTP/127.0.0.1
faketime=(/usr/lib/*/faketime/libfaketime.so.1)
skewed() { LD_PRELOAD=${faketime[0]} FAKETIME=+10m refusal_says 'Clock skew too great: compare the clocks'; }
check 'a wrong clock is named' wait_for 10 skewed
become admin@PARTNER.TEST
refused "another realm's admin is not ours" 'principal admin@PARTNER.TEST: no rule.*default realm is EXAMPLE.COM'
become shop@PARTNER.TEST
check_equal 'a rule lets a user of that realm in' accepted "$(exchange)"
realm_key next.keytab kafka/127.0.0.1
become admin
refused "an old keytab is named by the key's version" 'kvno 3 not found in keytab'
mv next.keytab node.keytab
check_equal 'a new keytab needs no restart' accepted "$(exchange)"
stop_node
check_not 'right settings get no warning' grep -E 'kerberos_off|keytab_lacks_host|without_effect' "$NODE_LOG"

# shellcheck disable=SC2016 # The dollars belong to the rules.
for rule in 'RULE:[1:$1]' 'RULE:[1:$1@$0](.*)s/@.*//'; do
    start_node "${settings[@]}" "$rules=$rule"
    become admin
    check_equal "$rule lets our admin in" accepted "$(exchange)"
    become admin@PARTNER.TEST
    : > "$NODE_LOG"
    refused "but not another realm's" 'principal admin@PARTNER.TEST: a rule fits every realm'
    stop_node
done
become admin

# ---- wrong settings ----

does_not_start() {
    local all=("log.dirs=$TEST_DIR/data" "$listener" sasl.enabled.mechanisms=GSSAPI topicfs.{http,registry}.listener=none "${@:3}")
    check_error "$1 stops the start" "$2" "$TOPICFS" -f --no-mount "${all[@]/#/--override=}"
}
does_not_start 'GSSAPI alone without a keytab' 'GSSAPI needs gssapi.sasl.jaas.config'
does_not_start 'a missing keytab' 'cannot read missing' "$(jaas keyTab=missing)"
does_not_start 'a file that is no keytab' 'cannot read krb5.conf' "$(jaas 'keyTab="krb5.conf"')"
does_not_start 'a keytab of another service' 'no key for broker/127.0.0.1, but one for kafka/' "$(jaas 'keyTab="node.keytab"')" sasl.kerberos.service.name=broker
does_not_start 'a wrong rule' "$rules at \"RULE:x\"" "$(jaas 'keyTab="node.keytab"')" $rules=RULE:x

warns() {
    start_node "$listener" authorizer.class.name= "${@:4}"
    check "$1 gets a warning" wait_for 5 grep -q "$2" "$NODE_LOG"
    check_error 'and lets no ticket in' "$3" files ls
    stop_node
}
warns "another host's keytab" 'keytab_lacks_host.*kafka/127.0.0.1' 'invalid credentials' sasl.enabled.mechanisms=GSSAPI "$(jaas 'keyTab="other.keytab"')"
warns 'GSSAPI beside SCRAM without a keytab' 'kerberos_off.*set keyTab' 'does not take GSSAPI' sasl.enabled.mechanisms=GSSAPI,SCRAM-SHA-512
warns 'a keytab without GSSAPI, which release 0.3.0 took too,' 'kerberos_off.*add GSSAPI' 'does not take GSSAPI' "$(jaas 'keyTab="node.keytab"')" $rules=wrong,wrong
finish
