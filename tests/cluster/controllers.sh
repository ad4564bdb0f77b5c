#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Controllers that are no brokers: three beside three brokers, then one. Clients see the brokers only.
limit_seconds=400
. "$(dirname "$0")/kafka_keys.sh"

nodes_with_replicas() {
    kcat -L -b "$(address_of 4)" | sed -n 's/.*replicas: \([0-9,]*\), isrs.*/\1/p' | tr , '\n' | sort -u | paste -sd ' '
}

read_by_group() {
    timeout $((30 * ${PATIENCE:-1})) kcat -b "$(address_of 6)" -G readers -X auto.offset.reset=earliest -c 100 -q orders
}

begin_anew() {
    local number
    for number in "${!member_pids[@]}"; do wipe "$number"; done
    for number in "${NODES[@]}"; do umount -l "$(mount_of "$number")" 2> /dev/null; done
    cluster_settings=("$@")
}

# The brokers are nodes 4 to 6, with ids 3 to 5.
start_brokers() {
    local number
    for number in 4 5 6; do kafka_launch $number broker "$@"; done
    for number in "${!member_pids[@]}"; do member_await "$number" || finish; done
}

cluster_open 6
name_known "${NODES[@]}"
begin_anew controller.quorum.voters=0@node1:9093,1@node2:9093,2@node3:9093
for number in 1 2 3; do kafka_launch $number controller; done
start_brokers num.partitions=6 offsets.topic.num.partitions=6 group.initial.rebalance.delay.ms=0
check 'clients see the three brokers only' wait_for 10 prints '3 4 5' brokers_seen 4
check 'and one of them as the controller' grep -q 'broker [345] .*(controller)' <(kcat -L -b "$(address_of 5)")
seq 100 | kcat -P -b "$(address_of 4)" -t orders -p 0 -X enable.idempotence=true
check 'a topic has three replicas' wait_for 20 isr_is_full orders 0 3
check_equal 'a group reads it' "$(seq 100)" "$(read_by_group)"
check_equal 'replicas and coordinators are on brokers' '3 4 5' "$(nodes_with_replicas)"
check 'the cluster is healthy' wait_for 20 is_healthy 1
check_equal 'the controllers vote, and no broker does' '0 1 2' "$(voters_seen 4)"
check_equal "a controller's mount reads the records" "$(seq 100)" "$(cat "$(mount_of 2)/orders/0")"
number=$(($(settled controller) + 1))
wipe $number
check 'writes go on without the active controller' append_line "$(mount_of 4)/orders/1" more
kafka_launch $number controller
member_await $number || finish
check_not 'clients never see it as a broker' grep -qw $((number - 1)) <(brokers_seen 5)
check 'it comes back with an empty volume' wait_for 20 is_healthy $number
check 'and is still no broker' wait_for 10 prints '3 4 5' brokers_seen 5
check_equal 'nor has it a replica' '3 4 5' "$(nodes_with_replicas)"

begin_anew controller.quorum.bootstrap.servers=node1:9093 cluster.id=shop
kafka_launch 1 controller
start_brokers default.replication.factor=2
check 'one controller and three brokers are one cluster' wait_for 10 prints '3 4 5' brokers_seen 6
seq 100 | kcat -P -b "$(address_of 4)" -t orders -p 0 -X enable.idempotence=true
check 'two brokers vote beside it' wait_for 20 has_voters 4 3
check "the brokers' own default holds" wait_for 10 isr_is_full orders 0 2
wait_for 20 is_healthy 1
wipe 1
kafka_launch 1 controller
member_await 1 || finish
check 'the only controller loses its volume and returns to its cluster' wait_for 20 prints "$(seq 100)" cat "$(mount_of 1)/orders/0"

# The token is a mounted Secret: a link to a file that everybody may read.
mkdir "$TEST_DIR/..data"
install -m 644 "$TEST_DIR/token" "$TEST_DIR/..data/token"
ln -s ..data/token "$TEST_DIR/secret"
begin_anew controller.quorum.voters=0@node1:9093 "topicfs.token.file=$TEST_DIR/secret"
kafka_launch 1 broker,controller
start_brokers
check 'brokers join a single node that is their voter' wait_for 10 prints '0 3 4 5' brokers_seen 4
check_not 'with a token there is no warning' has_reported 1 nodes_without_token
mkdir "$(mount_of 4)/orders"
wait_for 20 has_voters 4 3 && wait_for 20 is_healthy 1
wipe 1
kafka_launch 1 broker,controller
member_await 1 || finish
check 'with an empty volume that node founds no second cluster' wait_for 10 test -d "$(mount_of 1)/orders"
finish
