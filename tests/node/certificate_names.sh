#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A certificate's user has Apache Kafka's name. A rule without Kafka's escapes still denies, allows nothing, and is named in .health.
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
settings=("listeners=SSL://$BOOTSTRAP" ssl.client.auth=required "ssl.keystore.location=$TEST_DIR/keystore.pem"
    "ssl.truststore.location=$TEST_DIR/authority.pem" authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer)
start() { start_node "${settings[@]}" "$@"; }
refuses_to_start() { # WORDS KEY=VALUE...
    local setting overrides=()
    for setting in "log.dirs=$TEST_DIR/data" "${settings[@]}" "${@:2}"; do overrides+=(--override "$setting"); done
    check_error "$1" 'then set this key to false' timeout 60 "$TOPICFS" -f --no-mount "${overrides[@]}"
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
RULES
echo producer_byte_rate=1000000 > "$MOUNT/.users/CN=a=b/quota"
sees 'a subject without its escapes still denies, and allows nothing' billing 'all kafka'
check '.health names each such principal once' grep -qF 'super.users: "User:CN=app=billing,OU=Team #1" "User:CN=a=b" "User:CN=role=boss"; write' "$MOUNT/.health"
is_audited() { jq -r .principal "$MOUNT/__audit/0" 2> /dev/null | grep -qxF "$1"; }
client billing -L -t ann > /dev/null
check "the audit has Kafka's spelling" wait_for 20 is_audited 'User:CN=app\=billing,OU=Team \#1'
sees 'super.users needs the escapes too' boss 'all shared'
stop_node

# shellcheck disable=SC2016 # It is the name of a group.
named='ssl.principal.mapping.rules=RULE:^CN=(?<cn>[^,]+),.*$/${cn}/'
start "$named"
sees 'a group is named by its name' ann 'all ann shared'
stop_node

# shellcheck disable=SC2016 # It is the number of a group.
start 'ssl.principal.mapping.rules=RULE:^.*CN=([^,]*).*$/$1/'
sees 'a value that holds CN= does not name the user' eve 'all shared'
stop_node

refuses_to_start 'the names of release 0.1 cannot be turned on' topicfs.principal.earlier.names=true
rm data/topicfs.origin{,.copy} # Release 0.1 did not write them.
refuses_to_start 'on the data of release 0.1 the operator must give them up'
start "$named" topicfs.principal.earlier.names=false
sees 'and then the node serves' ann 'all ann shared'
stop_node
finish
