#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A caller of topicfs files has the rights, quotas and audit of its login and its address, also at other nodes.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"

cluster_open 3
cluster_start topicfs.audit=true min.insync.replicas=1 "listeners=PLAINTEXT://:$cluster_port,SASL_PLAINTEXT://:9093" \
    ssl.key.password=of-the-key super.users=User:admin authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
one=$(mount_of 1) here=$cluster_net.254

nobody() { "$TOPICFS" files -b "$(address_of 1)" "$@"; }
as() {
    "$TOPICFS" files -b "$cluster_net.1:9093" -X security.protocol=SASL_PLAINTEXT -X sasl.mechanism=SCRAM-SHA-256 \
        -X "sasl.username=$1" -X sasl.password=secret "${@:2}"
}
transact() { printf '{"topic":"%s","payload":"in a transaction"}\ncommit\n' "$1" | as ann write .tx; }
audit_has() { grep "$1" "$one/__audit/0" | grep "$2" | grep -qF "$here"; }

check 'the owner makes the first user' wait_for 60 append_line "$one/.users/admin/password" secret
check 'who makes the next' as admin write .users/ann/password secret
check 'and the rules' as admin write .acls << RULES
TOPIC LITERAL orders ALLOW READ $here User:ann
TOPIC LITERAL orders ALLOW WRITE $here User:ann
TOPIC LITERAL local ALLOW ALL 127.0.0.1 User:*
TOPIC LITERAL denied ALLOW ALL * User:ann
TOPIC LITERAL denied DENY WRITE $here User:ann
TOPIC LITERAL denied DENY DELETE $here User:ann
TOPIC PREFIXED own- ALLOW ALL * User:ann
TRANSACTIONAL_ID PREFIXED topicfs.node- ALLOW WRITE * User:ann
RULES
# Nodes apply metadata in order: a node that has these topics has the rules.
placing_rule='TOPIC LITERAL * ALLOW ALL * User:ANONYMOUS'
as admin write .acls "$placing_rule"
for topic in orders local denied; do make_placed $topic 2; done
as admin write .acls "remove $placing_rule"

check_error 'a wrong password is refused' 'login was refused' as ann -X sasl.password=wrong ls
check_error 'and no login where one is needed' 'a login' "$TOPICFS" files -b "$cluster_net.1:9093" ls
check_empty 'without a login no topic is listed' eval "nobody ls | grep -v '^[.]'"
check_equal 'a hidden topic looks like a missing one' "$(nobody cat nothing/0 2>&1 | sed s/nothing/local/)" "$(nobody cat local/0 2>&1)"
for path in .acls .config .metrics .health .trash/.list .brokers/1/disk .cluster/{events,quorum,token,backup}; do
    check_error "$path needs a right" 'Permission denied' nobody cat "$path"
done
for path in .users .trash; do check_error "$path is not listed" 'Permission denied' nobody ls $path; done
check_error 'no node is drained' 'Permission denied' nobody write .brokers/3/.ctl drain
check_error 'no rule is added' 'Permission denied' nobody write .acls 'CLUSTER LITERAL kafka-cluster ALLOW ALL * User:*'
check_error 'no password is set' 'No such file' nobody write .users/admin/password mine
check_error 'no schema is registered' 'Permission denied' nobody write .schemas/orders-value/new '"long"'
check_error 'no topic is made' 'Permission denied' nobody mkdir mine
check_empty 'other users do not see these failures' as ann cat .errors
check_equal 'not even an administrator reads secrets' 'ssl.key.password=[hidden]' \
    "$(as admin cat .config | grep ^ssl.key.password=; as admin cat .users/ann/password)"

check_equal 'rules see the address of the client' 'denied orders' "$(as ann ls | grep -v '^\.' | xargs)"
check 'also at a leader on another node' as ann append orders/0 one
check 'and in a transaction' transact orders
check_equal 'and for reading' $'one\nin a transaction' "$(as ann cat orders/0)"
check_error 'a denial by address holds for appends' 'DENY rule' as ann append denied/0 x
check_error 'for transactions' 'Permission denied' transact denied
check_error 'and for deleting' 'Permission denied' as ann rm -r denied

as ann cat orders/.follow/0@start > "$TEST_DIR/followed" 2> "$TEST_DIR/follower.err" &
wait_for 10 grep -q one "$TEST_DIR/followed"
as admin write .acls "remove TOPIC LITERAL orders ALLOW READ $here User:ann"
check 'a follower ends with its rule' wait_for 10 grep -q 'Permission denied' "$TEST_DIR/follower.err"

as admin write .users/ann/quota controller_mutation_rate=0.005,producer_byte_rate=1000
as admin write .acls 'CLUSTER LITERAL kafka-cluster ALLOW DESCRIBE * User:ann'
check 'DESCRIBE on the cluster shows its health' as ann cat .health
check_error 'but no quota' DESCRIBE_CONFIGS as ann cat .users/ann/quota
check 'the first topic is within the quota' as ann mkdir own-1
check_error 'the next is not' 'quota' as ann mkdir own-2
began=$SECONDS
check 'bytes beyond the quota are stored' as ann append orders/0 "$(printf '%12500s' x)"
check 'and make the writer wait' test $((SECONDS - began)) -ge 2

as admin write .brokers/3/.ctl undrain
check 'the audit has the user and address of a change' wait_for 20 audit_has User:ann own-1
check 'of a command to a node' wait_for 20 audit_has User:admin undrain
check 'and of a refusal' wait_for 20 audit_has User:ANONYMOUS .acls
finish
