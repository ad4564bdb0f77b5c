#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# On a SASL_SSL listener ssl.client.auth without a prefix still requires certificates of nodes, so the token alone
# lets no node in. The nodes have their keys in separate files.
# shellcheck source=tests/harness.sh
. "$(dirname "$0")/../harness.sh"
# shellcheck source=tests/cluster/cluster.sh
. "$(dirname "$0")/cluster.sh"
needs openssl
cd "$TEST_DIR" || exit 1

# issue NAME [ISSUER]: NAME.key and NAME.crt.
issue() {
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 60 -subj "/CN=$1" \
        ${2:+-CA "$2.crt" -CAkey "$2.key"} -keyout "$1.key" -out "$1.crt" 2> /dev/null
}

# launch NODE NAME [KEY=VALUE...]
launch() {
    member_launch "$1" "$cluster_list" "listeners=SASL_SSL://$(address_of "$1")" \
        "ssl.keystore.certificate.chain=$PWD/$2.crt" "ssl.keystore.key=$PWD/$2.key" "${@:3}"
}

cluster_open 3
issue ours && issue node ours && issue stranger
cluster_settings=(topicfs.insecure=false ssl.client.auth=required "ssl.truststore.location=$PWD/ours.crt")
for number in "${NODES[@]}"; do launch "$number" node; done
for number in "${NODES[@]}"; do member_await "$number" || finish; done
check 'a topic is made' wait_for 20 mkdir "$(mount_of 1)/orders"
check 'and written' wait_for 20 append_line "$(mount_of 1)/orders/0" first
check 'node 3 has the record' wait_for 20 grep -qs first "$(mount_of 3)/orders/0"

member_open 4
launch 4 stranger
check 'a node with a foreign certificate is refused' wait_for 30 grep -q 'event=connection_closed.*certificate' 1/node.log
member_kill 4
launch 4 stranger ssl.client.auth=none
check 'and so is one that shows none' wait_for 30 grep -q 'event=node_refused.*shows no certificate' 1/node.log
check_not 'neither has joined' test -e "$(mount_of 1)/.brokers/4"
finish
