#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A second host mounts a cluster of three nodes with TLS, a password and access rules, over a slow link. The manual's
# tour and the test of all kinds of file pass there while nodes are killed.
# shellcheck disable=SC2034 # far.bash reads the variables.
limit_seconds=600
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/far.bash"

export RESTARTS=${RESTARTS:-2}
needs openssl
cluster_open 3
brokers=(1 2 3) far_bootstrap=$cluster_net.1:9094,$cluster_net.2:9094,$cluster_net.3:9094
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -days 2 -subj /CN=nodes \
    -addext "subjectAltName=IP:$cluster_net.1,IP:$cluster_net.2,IP:$cluster_net.3" \
    -keyout "$TEST_DIR/node.key" -out "$TEST_DIR/authority.pem" 2> "$TEST_DIR/openssl.log"
(umask 077 && cat "$TEST_DIR/node.key" "$TEST_DIR/authority.pem" > "$TEST_DIR/node.pem")

broker_kill() {
    member_kill "$1"
}

broker_launch() {
    member_launch "$1" "$cluster_list" "listeners=PLAINTEXT://$(address_of "$1"),SASL_SSL://$cluster_net.$1:9094"
}

broker_start() {
    broker_launch "$1"
    member_await "$1" && wait_for 30 is_whole
}

is_whole() {
    [ "$(cat "$(mount_of 1)"/.brokers/*/state | grep -c online)" -eq 3 ] &&
        ! grep -qi 'in.sync\|under.replicated\|no leader' "$(mount_of 1)/.health"
}

cluster_settings=("ssl.keystore.location=$TEST_DIR/node.pem"
    authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer super.users=User:ANONYMOUS
    topicfs.registry.listener=SASL_SSL://:8081 topicfs.http.listener=none group.initial.rebalance.delay.ms=0
    {offsets.topic,transaction.state.log,share.coordinator.state.topic}.num.partitions=3)
for number in "${brokers[@]}"; do broker_launch "$number"; done
for number in "${brokers[@]}"; do member_await "$number" || finish; done
owner=$(mount_of 1)
check 'the owner makes a user' append_line "$owner/.users/ann/password" secret
printf '%s ALLOW ALL * User:ann\n' 'TOPIC LITERAL *' 'GROUP LITERAL *' 'TRANSACTIONAL_ID PREFIXED topicfs-mount' > "$owner/.acls"
# Subjects that are not named after a topic need these.
printf 'CLUSTER LITERAL kafka-cluster ALLOW %s * User:ann\n' DESCRIBE ALTER > "$owner/.acls"
# A node that lags would refuse the login, which ends the mount's start.
for number in "${brokers[@]}"; do
    wait_for 10 grep -q 'ALTER .*User:ann' "$(mount_of "$number")/.acls" || fail "node $number has the rules"
done

printf '%s\n' "bootstrap.servers=$far_bootstrap" security.protocol=SASL_SSL sasl.mechanisms=SCRAM-SHA-512 sasl.username=ann \
    sasl.password=secret "ssl.ca.location=$TEST_DIR/authority.pem" > "$TEST_DIR/kcat"
cat > "$TEST_DIR/client" << CLIENT
security.protocol=SASL_SSL
sasl.mechanism=SCRAM-SHA-512
sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required \\
    username="ann" password="secret";
ssl.truststore.type=PEM
ssl.truststore.location=$TEST_DIR/authority.pem
schema.registry.url=https://$cluster_net.1:8081,https://$cluster_net.2:8081,https://$cluster_net.3:8081
schema.registry.ssl.truststore.type=PEM
schema.registry.ssl.truststore.location=$TEST_DIR/authority.pem
basic.auth.credentials.source=USER_INFO
basic.auth.user.info=ann:secret
CLIENT

far_open
! is_part tour || far_tour
! is_part kinds || far_kinds "$@"
finish
