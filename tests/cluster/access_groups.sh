#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Rules for a token's groups and for Unix groups hold on the Kafka port, the registry, the mount and topicfs files, through
# every node. A removed group loses its rights, and .access says why. The nodes run as the package's service.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/manual/machines.bash"
needs curl useradd gpasswd
cd "$TEST_DIR" || exit 1

client() { python3 -B "$source_root/tests/cluster/access_client.py" "$@"; }
# files NODE TOKEN-FILE ARGUMENTS...
files() {
    "$TOPICFS" files -b "node$1:9093" -X security.protocol=SASL_PLAINTEXT -X sasl.mechanism=OAUTHBEARER \
        -X "sasl.oauthbearer.token.location=$PWD/$2" "${@:3}"
}
registry_status() { curl -so /dev/null -w '%{http_code}' -H "Authorization: Bearer $(< "$2")" "http://node$1:8081/subjects/led-1-value/versions"; }
# The process has no groups, so they can only come from the name service.
as_bob() { on 1 setpriv --reuid=bob --regid=bob --clear-groups bash -c "cd /mnt/kafka && $1"; }
transaction=$'{"topic":"led-2","payload":"x"}\ncommit'

machines_open 3
client keys /run
on 1 sh -c 'groupadd shop && groupadd guests && useradd -U -G shop bob'
cluster_start min.insync.replicas=1 listeners=PLAINTEXT://:9092,SASL_PLAINTEXT://:9093 topicfs.registry.listener=SASL_PLAINTEXT://:8081 \
    authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer super.users=User:ANONYMOUS \
    sasl.enabled.mechanisms=OAUTHBEARER connections.max.reauth.ms=10000 sasl.oauthbearer.jwks.endpoint.url=file:///run/keys.json \
    sasl.oauthbearer.expected.issuer=https://127.0.0.1/issuer sasl.oauthbearer.expected.audience=kafka \
    topicfs.oauthbearer.groups.claim=groups topicfs.mount.groups.enable=true topicfs.mount.groups.prefix=unix/ topicfs.mount.groups.refresh.ms=200
one=$(mount_of 1)
check 'rules name groups' dd status=none of="$one/.acls" << 'RULES'
TOPIC PREFIXED led- ALLOW ALL * Group:/Sales, Europe
TOPIC PREFIXED led- ALLOW ALL * Group:unix/shop
TOPIC PREFIXED led- DENY WRITE * Group:guests
TOPIC PREFIXED led- DENY WRITE 127.0.0.0/8 Group:unix/guests
CLUSTER LITERAL kafka-cluster ALLOW DESCRIBE * Group:auditors
TRANSACTIONAL_ID PREFIXED topicfs.node- ALLOW WRITE * User:*
RULES
# Nodes apply metadata in order: a node that has these topics has the rules.
for node in 1 2 3; do make_placed "led-$node" "$node"; done

# ---- tokens ----
client token /run "{\"groups\":[$(seq -f '"%036g",' 199) \"/Sales, Europe\"]}" > member
client token /run '{"groups":["shop"]}' > removed
client token /run '{"groups":["/Sales, Europe","guests"]}' > guest
client token /run '{"groups":"auditors"}' > auditor
for node in 1 2 3; do
    far=led-$((node % 3 + 1))
    check "node $node passes the groups to another leader" files "$node" member append "$far/0" one
    check_equal 'also for reading' one "$(files "$node" member cat "$far/0")"
    check_error 'a login without the group has lost the topic' 'No such file' files "$node" removed cat "$far/0"
    check_equal 'also in a fetch session on the same connection' '0 29' "$(client fetch "node$node:9093" "led-$node" "$(< member)" "$(< removed)")"
    check_equal 'and at the registry' '404 404 403' "$(for token in member member removed; do registry_status "$node" "$token" && echo; done | xargs)"
done
check 'a member commits a transaction' files 1 member write .tx <<< "$transaction"
check_error "where another node holds a group's DENY" 'Permission denied' files 1 guest write .tx <<< "$transaction"

# refused NODE WORDS CLAIMS REASON. A node reports one refusal a second, so each has its own node.
refused() {
    check_equal "a token $2 is refused" 58 "$(client fetch "node$1:9093" led-1 "$(client token /run "$3")")"
    check 'and the report says why' wait_for 10 grep -q "login_refused.*$4" "$1/node.log"
}
refused 1 'without the claim' '{}' 'lacks the claim'
refused 2 'with too many groups' "{\"groups\":\"$(seq -s , 1001)\"}" 'limits are 1000 groups'
refused 3 'with an address for its groups' '{"_claim_names":{"groups":"src1"}}' 'a DENY rule names a group'
client token /run '{"iss":"https://127.0.0.1/other","groups":"auditors"}' > foreign
check_equal 'a token of another issuer is refused' 401 "$(registry_status 1 foreign)"
check 'and the report says why' wait_for 10 grep -q 'registry_login_refused.*expected.issuer' 1/node.log
check_empty 'no report has a token' grep eyJ {1,2,3}/node.log

client token /run '{"groups":["/Sales, Europe"]}' > renewed
{ files 1 renewed cat led-2/.follow/0@start || echo failed; } > followed 2>&1 &
check 'a member follows a partition' wait_for 30 grep -q one followed
cp removed renewed.new && mv renewed.new renewed
check 'until the renewed login lacks the group' wait_for 60 grep -qx failed followed

# ---- verdicts ----
writing() { "$@" | sed -n 's/^WRITE *//p'; }
check_equal 'callers learn their own verdict' 'denied   a DENY rule applies' "$(writing files 2 guest cat .access/topic/led-1)"
check_equal 'but nothing about a hidden topic' "$(files 2 removed cat .access/topic/none)" "$(files 2 removed cat .access/topic/led-1)"
check_error 'or about others' 'Permission denied' files 2 member cat .access/User:bob/topic/led-1
check_equal 'DESCRIBE on the cluster shows the rule' 'denied   TOPIC PREFIXED led- DENY WRITE 127.0.0.0/8 Group:unix/guests' \
    "$(writing files 2 auditor cat .access/User:bob/Group:unix%2Fshop/Group:unix%2Fguests/topic/led-1)"
check_equal 'for any address' 'allowed  TOPIC PREFIXED led- ALLOW ALL * Group:/Sales, Europe' \
    "$(writing cat "$one/.access/Group:%2FSales, Europe/Group:unix%2Fguests/Host:10.0.0.7/topic/led-1")"

# ---- Unix groups ----
has_groups() { [ "$(as_bob 'cat .access/cluster' | sed -n 's|^# Group:unix/||p' | xargs)" = "$1" ]; }
check 'the node finds the groups of a user' wait_for 20 has_groups 'bob shop'
check 'they hold at another leader' as_bob 'echo two >> led-3/0'
mkfifo orders
as_bob "exec 4< led-3/0 5> .tx && echo '$transaction' >&5 && echo open; read -r; head -n 1 <&4; echo '$transaction' >&5; read -r; cat <&4" \
    < orders > said 2>&1 &
holder=$!
exec 7> orders
check 'and in a transaction' wait_for 30 grep -q open said
on 1 gpasswd -a bob guests > /dev/null
check 'the node learns of a new group' wait_for 20 has_groups 'bob guests shop'
check_error 'whose DENY holds' 'Permission denied' as_bob 'echo three >> led-3/0'
check "the user's .errors says so" as_bob 'grep -q "a DENY rule forbids WRITE to User:bob" .errors'
echo >&7
check 'also in a .tx that was open' wait_for 30 grep -q 'write error: Permission denied' said
check 'while the open partition is still read' grep -qx one said
on 1 gpasswd -d bob shop > /dev/null
check 'the node learns of a removed group' wait_for 20 has_groups 'bob guests'
echo >&7
wait "$holder"
check 'which ends the rights of an open file' grep -qE '^cat: .*(Permission denied|No such file)' said
finish
