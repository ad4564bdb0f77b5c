#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A node whose file leaves out a listener's guard keeps it. The guard still goes off by a rolling change, or on purpose.
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
. "$(dirname "$0")/access.bash"
. "$(dirname "$0")/agreed.bash"
needs openssl
cd "$TEST_DIR" || exit 1

openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 60 -subj /CN=node -keyout node.key -out node.crt 2> /dev/null
(umask 077 && cat node.key node.crt > node.pem)
guard=ssl.client.auth=required trust=ssl.truststore.location=$PWD/node.crt

# Prints for each node whether a client without a certificate gets in.
gates() {
    local number answer
    for number; do
        answer=$("$TOPICFS" files -b "$cluster_net.$number:9093" -X security.protocol=SSL -X ssl.ca.location=node.crt \
            -X ssl.endpoint.identification.algorithm=none cat .cluster/topics 2>&1)
        case $answer in
        [0-9]) echo open ;;
        *certificate*) echo closed ;;
        *) echo "$answer" ;;
        esac
    done | paste -sd ' '
}
passwords() { echo "plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_ann=\"$1\";"; }

cluster_open 3
cluster_settings=('listeners=PLAINTEXT://:9092,SSL://:9093,SASL_SSL://:9095' "ssl.keystore.location=$PWD/node.pem" "$(passwords first-secret)")
for number in 1 2 3; do member_launch $number "$cluster_list" "$guard" "$trust"; done
for number in 1 2 3; do member_await $number || finish; done
mkdir "$(mount_of 1)/log"
check 'the cluster is ok' wait_for 30 health_has 3 '^ok'

roll 3 "$trust" "$(passwords second-secret)"
check_equal 'a node that lost the key keeps the guard' 'closed closed' "$(gates 1 3)"
check 'health names it' health_has 1 \
    '^settings differ: ssl.client.auth is required on nodes 1,2 and none on node 3, so a node without the key keeps the agreed required'
check 'the status names a secret that differs' grep -q 'plain.sasl.jaas.config is one secret on nodes 1,2 and another secret on node 3$' <(status_of 1)
check_not 'no secret is stored' files_hold '(first|second)-secret' 1/data 1/node.log 3/node.log

roll 3 ssl.client.auth=none
check_equal 'another value holds at once' 'closed open' "$(gates 1 3)"

member_stop 3
member_launch 3 "$cluster_list"
check 'a node that cannot keep the guard does not start' wait_for 30 member_ended 3
check 'and says why' grep -q 'the other nodes have ssl.client.auth: .*truststore' <(tail -n 3 3/node.log)

for number in 1 2; do member_kill $number; done
member_start 3 "$trust"
check_equal 'a node keeps the guard without a majority' closed "$(gates 3)"

member_start 2 "$trust"
member_start 1 "$trust"
check 'health names a node that keeps a guard which all files lack' wait_for 60 \
    health_has 1 '^settings differ: node 2 still uses an earlier value of ssl.client.auth'
check_equal 'such nodes stay closed' 'open closed closed' "$(gates 1 2 3)"
for number in 2 3; do roll $number "$trust"; done
check_equal 'their restart opens them' 'open open open' "$(gates 1 2 3)"
check 'and ends the change' wait_for 60 health_has 1 '^ok$'
for number in 1 2 3; do member_kill $number; done
finish
