#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Release 56603a3b stores rules for ranges and groups without effect. Its upgrade widens no rights unasked.
limit_seconds=600 # The release may have to be built.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
. "$(dirname "$0")/stop_all.bash"
release=56603a3b . "$(dirname "$0")/../released.sh"
needs openssl

client() { python3 -B "$source_root/tests/cluster/access_client.py" "$@"; }
rules() { client rules "$(address_of 1)" "$@"; }
# verdicts NODE: prints the topics that a member of Group:shop may read there.
verdicts() {
    local topic
    for topic in allowed denied team; do
        case $(client fetch "$cluster_net.$1:9093" $topic "$(< "$TEST_DIR/member")") in
        0 | 6) echo $topic ;; # A node checks the right before it checks whether it leads.
        29) ;;
        *) echo failed ;;
        esac
    done | paste -sd ' ' | grep . || echo none
}
transact() {
    printf '{"topic":"%s","payload":"x"}\ncommit\n' "$1" | "$TOPICFS" files -b "$cluster_net.1:9093" -X security.protocol=SASL_PLAINTEXT \
        -X sasl.mechanism=OAUTHBEARER -X "sasl.oauthbearer.token.location=$TEST_DIR/member" write .tx
}

cluster_open 3
client keys "$TEST_DIR"
client token "$TEST_DIR" '{"groups":["shop"]}' > "$TEST_DIR/member"
range=$cluster_net.77/24 claim=topicfs.oauthbearer.groups.claim=groups
TOPICFS=$TOPICFS_OLD cluster_start min.insync.replicas=1 listeners=PLAINTEXT://:9092,SASL_PLAINTEXT://:9093 super.users=User:ANONYMOUS \
    authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer allow.everyone.if.no.acl.found=true \
    sasl.enabled.mechanisms=OAUTHBEARER "sasl.oauthbearer.jwks.endpoint.url=file://$TEST_DIR/keys.json" \
    sasl.oauthbearer.expected.issuer=https://127.0.0.1/issuer sasl.oauthbearer.expected.audience=kafka
check 'the release takes rules' wait_for 60 append_line "$(mount_of 1)/.acls" 'TOPIC LITERAL closed ALLOW WRITE * User:ann'
append_line "$(mount_of 1)/.acls" "TOPIC LITERAL closed DENY WRITE $cluster_net.254 User:ann"
check_equal 'also for ranges and groups' '0 0 0 0' \
    "$(rules "allowed ALLOW $range User:ann" 'denied ALLOW * User:ann' "denied DENY $range User:*" 'team ALLOW * Group:shop')"
for topic in allowed denied team closed open; do make_placed $topic 3; done
check_equal 'and ignores those' denied "$(verdicts 3)"

cluster_stop
member_launch 2 "$cluster_list"
for node in 1 3; do member_launch $node "$cluster_list" $claim; done
for node in 1 2 3; do member_await $node || finish; done
check 'a node reports the old ALLOW range' wait_for 10 grep -q 'access_rule_dead.*allowed ALLOW.*make it again' "$TEST_DIR/1/node.log"
check 'a user with groups is served through another node' transact open
check_error "and the DENY for that user's address holds" 'Permission denied' transact closed
check_equal 'the DENY range counts, and the group only where the key asks for it' 'team none team' "$(verdicts 1) $(verdicts 2) $(verdicts 3)"
check_equal 'wrong ranges are refused, and the old one is made again' '42 42 0' \
    "$(rules 'x DENY 10.0.0.0/33 User:ann' 'x DENY ::ffff:10.0.0.0/104 User:ann' "allowed ALLOW $range User:ann")"
check_equal 'then it allows' 'allowed team' "$(verdicts 1)"
check_equal 'and is listed once, as it was written' 1 "$(grep -c "ALLOW READ $range " "$(mount_of 1)/.acls")"
finish
