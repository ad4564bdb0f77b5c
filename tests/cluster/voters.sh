#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# controller.quorum.voters makes one cluster of three nodes with both roles, and a node that lost its volume comes back.
limit_seconds=400
. "$(dirname "$0")/kafka_keys.sh"

needs curl
both=broker,controller

# refused N TEXT ROLES [KEY=VALUE...]
refused() {
    kafka_launch "$1" "${@:3}"
    check "node $1 with ${*:4} ends" wait_for 20 member_ended "$1"
    check "and says: $2" has_reported "$1" "$2"
}

cluster_open 4
cluster_settings=("controller.quorum.voters=0@node1:9093,1@node2:9093,2@node3:9093" cluster.id=MkU3OEVBNTcwNTJENDM2Qk)
name_known 1 2 4
for number in 1 2 3; do kafka_launch $number $both; done
check 'a node whose own name does not resolve waits and says so' wait_for 10 has_reported 3 'name_waiting.*resolve node3'
member_stop 3
kafka_launch 3 $both
check 'the others name it too' wait_for 10 has_reported 1 node3
name_known 3
for number in 1 2 3; do member_await $number || finish; done
check 'clients see three brokers with their ids' wait_for 10 prints '0 1 2' brokers_seen 1
check_equal 'the cluster has the id as it was written' MkU3OEVBNTcwNTJENDM2Qk "$(cat "$(mount_of 2)/.cluster/id")"
check 'also for clients' grep -q 'ClusterId: MkU3OEVBNTcwNTJENDM2Qk,' <(kcat -L -b "$(address_of 3)" -d metadata 2>&1)
check 'and on the status page' grep -q MkU3OEVBNTcwNTJENDM2Qk <(curl -s "http://$cluster_net.1:9644/")
check_equal 'one warning says that there is no token' 1 "$(grep -c nodes_without_token "$TEST_DIR/1/node.log")"
check_not 'and none takes a node for a copy of itself' grep data_copied "$TEST_DIR"/*/node.log
check_not "a controller's listener serves no client" kcat -L -m 1 -b "$cluster_net.1:9093"
mkdir "$(mount_of 1)/orders"
check 'a topic has three replicas' wait_for 10 isr_is_full orders 0 3
seq 100 | kcat -P -b "$(address_of 1)" -t orders -p 0

refused 4 'node id 1 is taken by another node' $both node.id=1
refused 4 'cluster.id is other, but .* is in cluster MkU3OEVBNTcwNTJENDM2Qk' broker cluster.id=other
mkdir "$TEST_DIR/4/kafka" "$TEST_DIR/4/kafka/__cluster_metadata-0"
refused 4 'holds data of an Apache Kafka cluster' broker "log.dirs=$TEST_DIR/4/kafka"
member_stop 3
refused 3 'belongs to cluster MkU3OEVBNTcwNTJENDM2Qk, but cluster.id is other' $both cluster.id=other
kafka_launch 3 $both listeners=PLAINTEXT://:9092,CONTROLLER://:9093,OUTSIDE://:9094 \
    listener.security.protocol.map=PLAINTEXT:PLAINTEXT,OUTSIDE:PLAINTEXT
member_await 3 || finish
kafka_launch 4 broker controller.quorum.voters=2@node3:9094
check 'without a token, no node gets in through a listener for clients' \
    wait_for 10 has_reported 4 'node_not_reached.*node3:9094 reason="it closed'
member_kill 4

for victim in controller 'leader_of orders 0'; do
    wait_for 20 is_healthy 1
    # shellcheck disable=SC2086 # A command with its words.
    number=$(($(settled $victim) + 1))
    wipe $number
    kafka_launch $number $both
    member_await $number || finish
    check "the ${victim%%_*} comes back with an empty volume, and catches up" wait_for 30 is_healthy $number
    check 'under its id' wait_for 10 prints '0 1 2' brokers_seen $number
    check 'with every record' wait_for 10 prints "$(seq 100)" cat "$(mount_of $number)/orders/0"
    check 'the controller has reported the empty disk' grep -q "node_disk_replaced node=$((number - 1))" "$TEST_DIR"/*/node.log
done

wait_for 20 isr_is_full orders 0 3
member_pause 1 # Or it might take the first of them in before the second is gone.
wipe 2
wipe 3
member_resume 1
kafka_launch 2 $both
kafka_launch 3 $both
check 'two empty volumes of three wait, and name the way out' wait_for 20 has_reported 2 'cluster_waiting.*topicfs recover'
check_not 'and found no cluster' grep -q cluster.id "$TEST_DIR"/[23]/data/topicfs.founding
member_stop 1
recover=(in_node 1 "$TOPICFS" recover --container)
for setting in "${cluster_settings[@]}" node.id=0 "log.dirs=$TEST_DIR/1/data" controller.listener.names=CONTROLLER \
    listeners=PLAINTEXT://:9092,CONTROLLER://:9093; do recover+=(--override "$setting"); done
"${recover[@]}" > "$TEST_DIR/plan"
check 'the survivor is recovered' "${recover[@]}" "$(grep -o -- '--confirm=.*' "$TEST_DIR/plan")"
kafka_launch 1 $both
for number in 1 2 3; do member_await $number || finish; done
check 'the two join it under their ids' wait_for 20 prints '0 1 2' brokers_seen 2
check 'and get the records' wait_for 30 isr_is_full orders 0 3
check_equal 'all of them' "$(seq 100)" "$(kcat -C -b "$(address_of 3)" -t orders -p 0 -e -q)"
finish
