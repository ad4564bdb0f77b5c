#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A client that finds the port of a starting node open waits for the node, and sees no error.
# A single voter that founds its cluster at once still finds the brokers of its earlier one.
limit_seconds=120
. "$(dirname "$0")/kafka_keys.sh"

both=broker,controller

is_open() {
    (: < "/dev/tcp/$cluster_net.$1/9092") 2> /dev/null
}

# asks_early N KCAT_OPTION...: starts kcat, and returns when its first request is out.
asks_early() {
    wait_for 10 is_open "$1"
    : > "$TEST_DIR/kcat"
    kcat -b "$(address_of "$1")" -d protocol "${@:2}" <<< early > "$TEST_DIR/out" 2> "$TEST_DIR/kcat" &
    client=$!
    wait_for 10 grep -q 'Sent ApiVersionRequest' "$TEST_DIR/kcat"
}

cluster_open 3
name_known "${NODES[@]}"
cluster_settings=("controller.quorum.voters=0@node1:9093,1@node2:9093,2@node3:9093")
kafka_launch 1 $both
asks_early 1 -L -m 1
member_stop 1
check_not 'a node stops although a client waits' wait "$client"

for number in 1 2; do kafka_launch $number $both; done
wait_for 10 is_open 2
asks_early 1 -P -t orders
kafka_launch 3 $both
check 'a producer waits until the last founder has come' wait "$client"
check_equal 'its record is there' early "$(kcat -Cqe -b "$(address_of 1)" -t orders)"
for number in 1 2 3; do wipe $number && umount -l "$(mount_of $number)" 2> /dev/null; done

cluster_settings=(controller.quorum.voters=0@node1:9093 "topicfs.token.file=$TEST_DIR/token")
KAFKA_CLIENT_USERS=ann KAFKA_CLIENT_PASSWORDS=of-ann kafka_launch 1 $both listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT
asks_early 1 -P -t orders -X security.protocol=SASL_PLAINTEXT -X sasl.mechanism=PLAIN -X sasl.username=ann -X sasl.password=of-ann
check 'a login waits for a single voter' wait "$client"
check_not 'and is never disconnected' grep Disconnected "$TEST_DIR/kcat"
wipe 1 && umount -l "$(mount_of 1)" 2> /dev/null

cluster_settings=(controller.quorum.voters=0@node1:9093)
kafka_launch 1 $both
wait_for 20 has_reported 1 node_started
check 'a single voter without a token does not listen 1.5 s for brokers' \
    test "$(sed -n 's/.*node_started.*took_ms=//p' "$TEST_DIR/1/node.log")" -lt $((1500 * ${PATIENCE:-1}))
for number in 2 3; do kafka_launch $number broker; done
for number in 1 2 3; do member_await $number || finish; done
kcat -P -b "$(address_of 2)" -t orders <<< kept
check 'a topic from the first moments has three replicas' \
    grep -E 'replicas: .,.,.,' <(kcat -L -b "$(address_of 2)" -t orders)
wait_for 20 has_voters 2 3 && wait_for 20 is_healthy 1
wipe 1
kafka_launch 1 $both
check 'a single voter without a token loses its disk, and returns to its brokers' wait_for 30 prints '0 1 2' brokers_seen 1
check 'with their records' wait_for 20 prints kept kcat -Cqe -b "$(address_of 1)" -t orders
finish
