#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A node that has run alone gets the list of a cluster, by topicfs.nodes and by Kafka's keys. It joins if it holds nothing
# of a user, and otherwise takes no writes. A cluster that has grown from one node goes on whatever its list names.
# shellcheck disable=SC2317 # check and wait_for call the functions.
limit_seconds=240
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
needs curl

cluster_open 3
one=$(mount_of 1) two=$(mount_of 2)

# ran_alone N [TOPIC]: node N gets the directory of a single node, which has a record in that topic.
ran_alone() {
    ! member_runs "$1" || member_stop "$1"
    start_node "${alone_settings[@]}"
    [ $# = 1 ] || { mkdir "$MOUNT/$2" && echo own >> "$MOUNT/$2/0"; }
    stop_node
    rm -r "${TEST_DIR:?}/$1/data"
    mv "$TEST_DIR/data" "$TEST_DIR/$1/data"
    : > "$TEST_DIR/$1/node.log"
}
alone_settings=()
health_has() { timeout 5 grep -qs "$2" "$(mount_of "$1")/.health"; }
shows() { [ "$(timeout 5 cat "$2" 2> /dev/null | xargs)" = "$1" ]; }
kafka_writes() { echo "$3" | timeout 30 kcat -P -b "$(address_of "$1")" -t "$2" -p 0 -X "message.timeout.ms=${4:-20000}" 2> /dev/null; }
http_status() { in_node 1 curl -s -o /dev/null -m "${wait_s:-10}" -w '%{http_code}' "$@"; }
file_writes() { timeout --foreground -s KILL "${wait_s:-20}" tee -a "$1" <<< file > /dev/null; }
http_writes() { [[ $(http_status --data-binary $'http\n' "localhost:8082/files/$1") == 2* ]]; }
starts() { grep -c event=node_started "$TEST_DIR/$1/node.log"; }

for number in 1 2 3; do member_launch "$number" "$cluster_list" "node.id=$number"; done
for number in 1 2 3; do member_await "$number" || finish; done
mkdir "$two/orders" && echo first >> "$two/orders/0"

ran_alone 1
echo kept > "$TEST_DIR/1/data/notes.txt"
member_start 1 node.id=1
check 'an unused node takes a record at once' kafka_writes 1 orders second
check 'for the cluster' wait_for 10 shows 'first second' "$two/orders/0"
check 'its earlier files are kept, and those of the operator stay' test -s "$TEST_DIR/1/data/topicfs.unused.1/meta.properties" -a -s "$TEST_DIR/1/data/notes.txt"
check 'the cluster is healthy' wait_for 30 health_has 1 ^ok

ran_alone 1 own
member_launch 1 "$cluster_list" node.id=4
check 'a node with data and another id ends' wait_for 20 member_ended 1
check 'and says why, with both ways out' grep -q 'belongs to node 1, but node.id is 4.* move that data away .* to let them join this node' "$TEST_DIR/1/node.log"
web=(node.id=1 topicfs.files.listener=127.0.0.1:8082 topicfs.files.anonymous=true)
member_start 1 "${web[@]}"
check 'with its own id it names the cause and the way out' health_has 1 "^other cluster: .* $cluster_net.[23]:9092 .* To join that cluster, stop this node"
check_not 'it does not advise a recovery' grep -q recover "$one/.health"
check_equal 'it has never served otherwise' 1 "$(starts 1)"
check_not 'it takes no record from Kafka' kafka_writes 1 own refused 1000
wait_s=1 check_not 'nor through a file' file_writes "$one/own/0"
wait_s=1 check_not 'nor by HTTP' http_writes own/0
check_equal 'it serves reads, and is not ready' '200 503' "$(http_status localhost:8082/files/own/0) $(http_status localhost:9644/readyz)"
check 'and has only its own record' shows own "$one/own/0"

member_kill 1
umount -l "$one" 2> /dev/null
cut_between 1 2
cut_between 1 3
member_start 1 "${web[@]}"
check 'while the others are silent it is a node that may grow' kafka_writes 1 own kafka
check 'and takes a record through a file' file_writes "$one/own/0"
check 'and by HTTP' http_writes own/0
heal 1
check 'it notices when they answer' wait_for 20 health_has 1 '^other cluster'
check_not 'and refuses from then on' kafka_writes 1 own refused 1000
check 'it has kept what it took, and nothing else' shows 'own kafka file http' "$one/own/0"
member_stop 1
mv "$TEST_DIR/1/data" "$TEST_DIR/moved" && mkdir "$TEST_DIR/1/data"
member_start 1 node.id=1
check 'the way out makes it a member' wait_for 20 shows 'first second' "$one/orders/0"

ran_alone 1
cut_between 1 2
cut_between 1 3
member_launch 1 "$cluster_list" node.id=1
check 'an unused node waits for silent peers, like a new one' wait_for 30 grep -q "$cluster_net.2:9092 (it does not answer" "$TEST_DIR/1/node.log"
check_not 'and takes no record alone' kafka_writes 1 orders refused 1000
check_equal 'because it has not started' 0 "$(starts 1)"
heal 1
member_await 1
check 'it joins when the others answer late' wait_for 30 shows 'first second' "$one/orders/0"

# Node 4 grows by a node with a lower id, which leaves no trace in the metadata when it is removed.
member_open 4
member_open 5
four=$(mount_of 4)
alone_settings=(node.id=7)
ran_alone 4 own
alone_settings=()
ran_alone 5
pair=$(address_of 4),$(address_of 5)
member_launch 4 "$pair" && member_await 4
member_launch 5 "$pair" node.id=1 && member_await 5
check 'an unused node joins one with data' wait_for 20 shows own "$(mount_of 5)/own/0"
check_equal 'which has not stopped for it' 1 "$(starts 4)"
echo drain > "$four/.brokers/1/.ctl"
check 'the second node is drained' wait_for 20 grep -qx 0 "$four/.brokers/1/replicas"
echo remove > "$four/.brokers/1/.ctl"
check 'and removed' wait_for 20 member_ended 5
member_stop 4
member_launch 4 "$(address_of 4),$cluster_list" && member_await 4
check 'a stale list does not stop a cluster that has had two nodes' append_line "$four/own/0" later

# Kafka's keys: node 1 is the only controller.
for number in 1 2 3 4; do member_stop "$number"; done
by_kafkas_keys() {
    local setting overrides=() listeners=PLAINTEXT://$cluster_net.$1:9092
    [[ $2 != *controller* ]] || listeners+=,CONTROLLER://$cluster_net.$1:9093
    for setting in $(registry_setting) "process.roles=$2" "listeners=$listeners" controller.listener.names=CONTROLLER topicfs.insecure=true \
        "topicfs.token.file=$TEST_DIR/token" "log.dirs=$TEST_DIR/$1/data" "${@:3}"; do overrides+=(--override "$setting"); done
    nsenter --net="/run/netns/$cluster_name-$1" -- "$TOPICFS" -f "${overrides[@]}" "$(mount_of "$1")" >> "$TEST_DIR/$1/node.log" 2>&1 &
    member_pids[$1]=$!
}
find "$TEST_DIR/1/data" -mindepth 1 -delete
by_kafkas_keys 1 broker,controller node.id=5 "controller.quorum.voters=5@$cluster_net.1:9093"
member_await 1
mkdir "$one/orders" && echo third >> "$one/orders/0"
ran_alone 2
by_kafkas_keys 2 broker node.id=1 "controller.quorum.voters=5@$cluster_net.1:9093"
check "an unused broker joins by Kafka's keys" wait_for 20 shows third "$two/orders/0"
ran_alone 3 own
by_kafkas_keys 3 broker,controller node.id=1 "controller.quorum.voters=5@$cluster_net.1:9093,1@$cluster_net.3:9093"
check 'a controller with data says why it takes no writes' wait_for 20 health_has 3 "^other cluster: .* $cluster_net.1:9093 "
check_not 'and takes none' kafka_writes 3 own refused 1000
finish
