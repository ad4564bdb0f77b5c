#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A certificate's user has Apache Kafka's name, and rules that were written for his name in release 0.1 go on matching.
# shellcheck source=tests/harness.sh
. "$(dirname "$0")/../harness.sh"
needs jq kcat openssl

cd "$TEST_DIR" || exit 1
issue() { # NAME SUBJECT OPTION...
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 30 -keyout "$1.key" -out "$1.pem" -subj "$2" \
        "${@:3}" 2> /dev/null
}
issue authority /CN=authority
signed=(-CA authority.pem -CAkey authority.key -addext 'basicConstraints=CA:FALSE')
issue node /CN=node "${signed[@]}" -addext subjectAltName=IP:127.0.0.1
issue billing '/OU=Team #1/CN=app=billing' "${signed[@]}"
issue boss '/CN=role=boss' "${signed[@]}"
issue ann /O=shop/CN=ann "${signed[@]}"
issue eve /OU=CN=ann/CN=eve "${signed[@]}"
cat node.key node.pem > keystore.pem

choose_port
start() {
    start_node "listeners=SSL://$BOOTSTRAP" ssl.client.auth=required "ssl.keystore.location=$TEST_DIR/keystore.pem" \
        "ssl.truststore.location=$TEST_DIR/authority.pem" \
        authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer "$@"
}
client() { # NAME OPTION...
    kcat -m 30 -b "$BOOTSTRAP" -X security.protocol=SSL -X ssl.ca.location=authority.pem \
        -X "ssl.certificate.location=$1.pem" -X "ssl.key.location=$1.key" "${@:2}"
}
sees() { # WORDS CLIENT TOPICS
    check_equal "$1" "$3" "$(client "$2" -L -J | jq -r '[.topics[].topic | select(startswith("_") | not)] | sort | join(" ")')"
}

start topicfs.audit=true 'super.users=User:CN=role=boss'
mkdir "$MOUNT"/{all,ann,earlier,kafka,shared}
cat > "$MOUNT/.acls" <<'RULES'
TOPIC LITERAL all ALLOW ALL * User:*
TOPIC LITERAL shared ALLOW ALL * User:*
TOPIC LITERAL shared DENY ALL * User:CN=app=billing,OU=Team \x231
TOPIC LITERAL kafka ALLOW ALL * User:CN=app\=billing,OU=Team \#1
TOPIC LITERAL earlier ALLOW ALL * User:CN=app=billing,OU=Team \x231
TOPIC LITERAL ann ALLOW ALL * User:ann
TOPIC LITERAL shared DENY ALL * User:${cn}
TOPIC LITERAL earlier ALLOW ALL * User:${cn}
RULES
sees 'rules hold under both spellings of a subject, DENY rules too' billing 'all earlier kafka'
is_audited() { jq -r .principal "$MOUNT/__audit/0" 2> /dev/null | grep -qxF "$1"; }
client billing -L -t ann > /dev/null
check "the audit has Kafka's spelling" wait_for 20 is_audited 'User:CN=app\=billing,OU=Team \#1'
sees 'super.users holds under the earlier spelling' boss 'all ann earlier kafka shared'
stop_node

# shellcheck disable=SC2016 # It is the name of a group.
named='ssl.principal.mapping.rules=RULE:^CN=(?<cn>[^,]+),.*$/${cn}/'
start "$named"
sees 'a group is named by its name, and the earlier name only denies' ann 'all ann'
stop_node

# shellcheck disable=SC2016 # It is the number of a group.
start 'ssl.principal.mapping.rules=RULE:^.*CN=([^,]*).*$/$1/'
sees 'a value that holds CN= does not name the user' eve 'all shared'
stop_node

rm data/topicfs.origin{,.copy} # Release 0.1 did not write them.
start "$named"
sees 'with the data of release 0.1 the earlier name also allows' ann 'all ann earlier'
check 'and is reported' wait_for 10 grep -q 'event=earlier_name_used.*name="User:ann"' "$NODE_LOG"
stop_node
start "$named" topicfs.principal.earlier.names=false
sees 'until the operator turns it off' ann 'all ann'
stop_node
finish
