#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Nodes that are configured as pods go from 1 to 3, 5, 3, 5, 1 and 3 with topicfs-shrink, and lose no record of a producer.
limit_seconds=240
. "$(dirname "$0")/kafka_keys.sh"
. "$(dirname "$0")/clients.sh"

mount=no
PATH=$(dirname "$TOPICFS"):$source_root/examples/container/files/usr/bin:$PATH
build_producers
cluster_open 5
name_known 1 2 3 4 5
BOOTSTRAP=$(address_of 1),$(address_of 2),$(address_of 3)
uids=()

# The functions here take node ids. The node with id N is member N+1.
restart_container() {
    local number=$(($1 + 1))
    TOPICFS_INSTANCE=${uids[$1]} KAFKA_NODE_ID=$1 KAFKA_PROCESS_ROLES=broker,controller KAFKA_CONTROLLER_QUORUM_VOTERS=$voters \
        KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER KAFKA_LISTENERS=PLAINTEXT://:9092,CONTROLLER://:9093 \
        KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://node$number:9092 KAFKA_TOPICFS_TOKEN_FILE=$TEST_DIR/token \
        KAFKA_LOG_DIRS=$TEST_DIR/$number/data KAFKA_NUM_PARTITIONS=3 KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS=3 \
        nsenter --net="/run/netns/$cluster_name-$number" -- "$TOPICFS" --container --no-mount >> "$TEST_DIR/$number/node.log" 2>&1 &
    member_pids[$number]=$!
}

new_pods() {
    local id
    for id; do
        uids[id]=$SRANDOM
        restart_container "$id"
    done
    for id; do
        wait_for 40 curl -sf --noproxy '*' -o /dev/null "http://node$((id + 1)):9644/readyz" || { fail "node $id gets ready"; finish; }
    done
}

files() { topicfs files -b "$(address_of 1)" "$@"; }
shrink() { topicfs-shrink -b "$(address_of 1)" "$@" >> "$TEST_DIR/shrink.log"; }
states() { files ls .brokers | while read -r id; do files cat ".brokers/$id/state"; done | paste -sd ' '; }
voter_ids() { files cat .cluster/quorum | awk '$2 == "leader" || $2 == "voter" { print $1 }' | sort | paste -sd ' '; }
has_replicas() { [ "$(files cat ".brokers/$1/replicas")" -gt 0 ]; }
has_factor() { files cat "$1/.info" | awk -v n="$2" 'NR > 1 && split($3, a, ",") == n && split($4, a, ",") == n { ok++ } END { exit ok != 3 }'; }

is_cluster_of() {
    wait_for 30 prints "$*" voter_ids && wait_for 30 prints ok files cat .health && let_it_work 1
}

voters=0@node1:9093
new_pods 0
cluster_id=$(files cat .cluster/id)
files mkdir orders
files mkdir __consumer_offsets
start_port_producer orders 3 p1 idempotent
check_error 'the last node is not removed' 'no node would stay' shrink --from 0
check_error 'an id is a number' 'takes a whole number' shrink --from three

voters+=,1@node2:9093,2@node3:9093
new_pods 1 2
check 'one node grows to three' is_cluster_of 0 1 2
check 'and its topic gets three replicas' wait_for 30 has_factor orders 3
check 'as does the internal one' wait_for 30 has_factor __consumer_offsets 3
wipe 1
new_pods 0
check_equal 'the only founder joins its cluster after its volume is lost' "$cluster_id" "$(files cat .cluster/id)"
check_error 'one node is refused for three replicas' 'more replicas than nodes would stay: orders' shrink --from 1
check_equal 'and all stay' 'online online online' "$(states)"

new_pods 3 4
check 'three grow to five voters' is_cluster_of 0 1 2 3 4
placing 1 create single 0=4
check 'a record has its only copy on node 4' kcat -P -b "$BOOTSTRAP" -t single <<< alone
member_stop 5
check_error 'that node is not removed while it is down' 'the time is over' shrink --from 3 --timeout 2
check_equal 'nor is the other' 'online online online online fenced' "$(states)"
for signal in TERM KILL; do
    topicfs-shrink -b "$BOOTSTRAP" --from 3 >> "$TEST_DIR/shrink.log" 2>&1 &
    job=$!
    check 'a run drains node 3' wait_for 20 prints draining files cat .brokers/3/state
    kill -$signal $job
    check_not "and fails at SIG$signal" wait $job 2> /dev/null
    [ $signal = KILL ] || check 'which undoes the drain' wait_for 5 prints online files cat .brokers/3/state
done
check 'a topic is made during the drain' files mkdir late
new_pods 4
check 'the next run finishes' shrink --from 3
check_equal 'and has left three voters' '0 1 2' "$(voter_ids)"
for id in 3 4; do check "node $id stops" wait_for 20 member_ended $((id + 1)); done
restart_container 3
check 'a restart in the same pod is refused' wait_for 20 has_reported 4 'cannot start: .*was removed.*delete its pod'
wait_for 20 member_ended 4
check 'three nodes are healthy' is_cluster_of 0 1 2
check 'a run with nothing to do succeeds' shrink --from 3

new_pods 3 4
check 'new pods join on the volumes that were left' is_cluster_of 0 1 2 3 4
check 'and get replicas' wait_for 30 has_replicas 4
member_kill 5
check 'a node that is down is removed' shrink --from 4

files append late/0 deleted
files rm -r late
files write orders/.config/replication.factor 1
check_error 'a topic in the trash counts too' 'would stay: .trash/late@' shrink --from 1
files rm -r ".trash/$(files ls .trash | grep ^late)"
check 'four nodes shrink to one' shrink --from 1
check 'which is healthy' is_cluster_of 0
check 'and makes topics' files mkdir small
for id in 1 2 3; do check "node $id stops" wait_for 20 member_ended $((id + 1)); done

new_pods 1 4
check 'it grows again, also by the node that missed its removal' is_cluster_of 0 1 4
for topic in orders small __consumer_offsets; do check "$topic gets three replicas" wait_for 30 has_factor $topic 3; done
stop_producers
check_topic orders 3
check_equal 'the record with one copy has moved' alone "$(files cat single/0)"
for number in 5 2; do member_stop $number; done
finish
