#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Every node shows a share group, whichever coordinates it. An offline partition hides only its own lag.
limit_seconds=200
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"

# Whether page $2 of node $1 matches $3, with "|" between cells and without tags.
shows() {
    in_node "$1" curl -sS --max-time 20 "http://127.0.0.1:9644/$2" | sed 's|</td>|\||g; s/<[^>]*>//g; s/&nbsp;/ /g' > "$TEST_DIR/page"
    grep -q -- "$3" "$TEST_DIR/page"
}
# start_at OFFSET NODE PARTITION
start_at() {
    /bin/echo "$1" > "$(mount_of "$2")/.groups/queue/jobs/$3"
}
lags_are() {
    [ "$(timeout 20 tail -n +2 "$(mount_of "$1")/.groups/queue/.lag" | cut -f 5 | sort | xargs)" = "$2" ]
}
lag_samples_are() {
    local number
    for number in $1; do in_node "$number" curl -sS --max-time 20 http://127.0.0.1:9644/metrics; done > "$TEST_DIR/metrics"
    [ "$(grep -c '^kafka_consumergroup_lag{consumergroup="queue",.*} 3$' "$TEST_DIR/metrics")" = "$2" ]
}

needs curl
cluster_open 3
cluster_start num.partitions=3 default.replication.factor=1 min.insync.replicas=1 \
    offsets.topic.num.partitions=3 share.coordinator.state.topic.num.partitions=3
one=$(mount_of 1)
mkdir "$one/jobs" "$one/.groups/queue"
for number in "${NODES[@]}"; do check "node $number has three partitions" wait_for 20 test -e "$(mount_of "$number")/jobs/2"; done
make_plain_queue "$one/.groups/queue"
for partition in 0 1 2; do
    seq 5 >> "$one/jobs/$partition"
    check "the start offset of partition $partition is set through another node" \
        start_at 2 $((partition + 1)) "$partition"
done
for number in "${NODES[@]}"; do
    check "node $number has the lags" wait_for 20 lags_are "$number" '3 3 3'
    check 'also on its page' wait_for 20 shows "$number" groups '^queue|Empty share|0|jobs|.*|9|'
done
check 'one node has the metrics' wait_for 20 lag_samples_are '1 2 3' 3

member_kill 3
for number in 1 2; do
    check "node $number has the lags of the partitions that are online" wait_for 30 lags_are "$number" '- 3 3'
done
check 'and so have the metrics' wait_for 20 lag_samples_are '1 2' 2
check_equal 'all start offsets are still read' '2 2 2' "$(timeout 20 cat "$one"/.groups/queue/jobs/* | xargs)"
member_start 3 || finish

exec 7< "$one/.groups/queue/jobs/next"
check 'a reader gets a record' timeout 30 grep -qm 1 '^[345]$' <&7
for number in "${NODES[@]}"; do
    check "node $number shows the member" wait_for 20 shows "$number" 'group?name=queue' '^topicfs[^|]*|.*|3|[0-9]*|'
done
exec 7<&-
for number in "${NODES[@]}"; do member_stop "$number"; done
finish
