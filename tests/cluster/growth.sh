#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A single node's topics get three replicas on three nodes: after a takeover, with a default set, and from a backup.
# shellcheck disable=SC2317 # check and wait_for call the functions.
limit_seconds=300
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
needs jq python3

cluster_open 3
one=$(mount_of 1)
small=(offsets.topic.num.partitions=1 transaction.state.log.num.partitions=1)

erase() {
    local number
    for number in 1 2 3; do
        ! member_runs "$number" || member_stop "$number"
        find "$TEST_DIR/$number/data" -mindepth 1 -delete
    done
}
# Runs a single node on $TEST_DIR/data, and gives that directory to node 1.
run_alone() {
    start_node node.id=1 "${small[@]}" "$@"
    BOOTSTRAP=127.0.0.1:$PORT
    mkdir "$MOUNT/old"
    seq 3 | kcat -P -b "$BOOTSTRAP" -t old -X transactional.id=job 2> "$TEST_DIR/kcat.log"
    [ ! -d "$TEST_DIR/bucket" ] || "$TOPICFS" backup now -b "$BOOTSTRAP" > /dev/null
    stop_node
    mv -T "$TEST_DIR/data" "$TEST_DIR/1/data"
    BOOTSTRAP=$cluster_list
}
minimum_is() { [ "$(cat "$one/$1/.config/min.insync.replicas")" = "$2" ]; }
has_three_brokers() { kcat -L -b "$(address_of 1)" | grep -q '^ 3 brokers'; }
unreplicated() { "$TOPICFS" status --json -b "$(address_of 1)" | jq -c .topics_with_one_replica; }
check_grown() {
    check "$1: the old topic gets three replicas" wait_for 30 isr_is_full old 0 3
    check 'and so does the state of transactions' wait_for 30 isr_is_full __transaction_state 0 3
    check 'which then needs two of them' wait_for 30 minimum_is __transaction_state 2
    mkdir "$one/new"
    check_equal 'a new topic has three, and needs two' '3 2' "$(cat "$one"/new/.config/{replication.factor,min.insync.replicas} | xargs)"
    check_equal 'the records are there' '1 2 3' "$(xargs < "$one/old/0")"
    check_equal 'the status names no topic' '[]' "$(unreplicated)"
    erase
}

python3 -B "$source_root/tests/takeover/kafka_directory.py" "$TEST_DIR/data" kafka_4
run_alone topicfs.takeover.accept=rules
cluster_start
check_grown 'after a takeover'

for setting in min.insync.replicas=2 default.replication.factor=3; do
    run_alone
    cluster_start "$setting"
    check_grown "with $setting"
done

mkdir "$TEST_DIR/bucket"
run_alone "topicfs.backup.url=$TEST_DIR/bucket"
erase
cluster_start "topicfs.backup.url=$TEST_DIR/bucket"
check 'three empty nodes serve' wait_for 30 has_three_brokers
check "they restore one node's backup" "$TOPICFS" backup restore -b "$BOOTSTRAP"
check 'a transaction makes its state anew' kcat -P -b "$BOOTSTRAP" -t old -X transactional.id=job < /dev/null
check_grown 'after a restore'
finish
