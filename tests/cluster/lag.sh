#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Metrics of a cluster: the lag of a group whose partitions are elsewhere, and sums over all nodes count everything once.
limit_seconds=120
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"

# The values of the samples that begin with $1, over all nodes, in order.
samples() {
    local number
    for number in "${NODES[@]}"; do cat "$(mount_of "$number")/.metrics"; done |
        awk -v begin="$1" 'index($0, begin) == 1 { print $NF }' | sort -n | xargs
}

samples_are() {
    [ "$(samples "$2")" = "$1" ]
}

cluster_open 3
cluster_start num.partitions=3 default.replication.factor=1 min.insync.replicas=1
one=$(mount_of 1)
mkdir "$one/far"
check 'three partitions' wait_for 20 test -e "$one/far/2"
check_equal 'led by three nodes' 3 "$(tail -n +2 "$one/far/.info" | cut -f 3 | sort -u | wc -l)"
seq 10 >> "$one/far/0"
seq 20 >> "$one/far/1"
seq 30 >> "$one/far/2"
mkdir "$one/.groups/billing"
for partition in 0 1 2; do echo 5 > "$one/.groups/billing/far/$partition"; done
check 'its coordinator tells the lag of all three' wait_for 20 samples_are '5 15 25' 'kafka_consumergroup_lag{consumergroup="billing",topic="far"'
check_equal 'each partition is told of once' '10 20 30' "$(samples 'kafka_topic_partition_current_offset{topic="far"')"
check 'the controller counts the nodes' wait_for 20 samples_are 3 'kafka_brokers '
check 'one controller' wait_for 20 samples_are '0 0 1' kafka_controller_kafkacontroller_activecontrollercount
check_equal 'three voters' '3 3 3' "$(samples topicfs_quorum_voters)"

# The status page of every node has the lag of the whole group.
page_of() {
    nsenter --net="/run/netns/$cluster_name-$1" curl -sS --max-time 20 http://127.0.0.1:9644/ | sed 's|</td>|\||g; s/<[^>]*>//g'
}
shows() { page_of "$1" | grep -q "$2"; }
for number in "${NODES[@]}"; do
    check "the page of node $number shows the group" wait_for 20 shows "$number" '^billing|Empty|0|far||45|'
    check 'and the records of every partition' wait_for 20 shows "$number" '^far |3|.*|60|45|'
done

# A leader that is gone keeps nobody waiting for long, and the lag of the others is still told.
gone=$(leader_of far 0)
if [ "$gone" = 1 ]; then kept=2; else kept=1; fi
member_kill "$gone"
NODES=("$kept")
check 'a node that is gone is no good health' wait_for 30 samples_are 0 topicfs_healthy
finish
