#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The state of a share group is exactly what was acknowledged, while share coordinators are killed and cut their logs.
limit_seconds=240
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
. "$(dirname "$0")/clients.sh"

ask() {
    python3 -B "$cluster_dir/share_state.py" "$BOOTSTRAP" "$@"
}
steps() {
    grep -c . "$TEST_DIR/steps"
}
has_more_steps() {
    [ "$(steps)" -gt "$1" ]
}
goes_on() {
    check "writes go on $1" wait_for 40 has_more_steps $(($(steps) + 12))
}
log_start() {
    kcat -Q -b "$BOOTSTRAP" -t "__share_group_state:$1:-2" 2> /dev/null | awk '{ print $NF }'
}
is_cut_behind() {
    [ "$(log_start "$1")" -gt "$2" ] 2> /dev/null
}
lag_is() {
    [ "$(ask lag)" = "$1" ]
}

cluster_open 3
cluster_start share.coordinator.state.topic.num.partitions=2 offsets.topic.num.partitions=2 \
    share.coordinator.state.topic.prune.interval.ms=300 share.coordinator.snapshot.update.records.per.snapshot=7
make_topic jobs 6
for partition in 0 1 2 3 4 5; do
    seq "$((partition + 1))" | kcat -P -b "$BOOTSTRAP" -t jobs -p "$partition" -X enable.idempotence=true
done
check 'the group is made by setting its offsets' ask reset
check 'the lag comes from the leaders on all nodes' wait_for 20 lag_is '1 2 3 4 5 6'
check 'the state topic has three replicas' wait_for 30 all_in_sync __share_group_state 2 3
: > "$TEST_DIR/steps"
ask write "$TEST_DIR/stop" >> "$TEST_DIR/steps" &
writer=$!
goes_on 'at first'
for partition in 0 1; do
    victim=$(settled leader_of __share_group_state "$partition")
    member_kill "$victim"
    goes_on "without node $victim"
    check 'the next coordinator cuts the log' wait_for 30 is_cut_behind "$partition" "$(settled log_start "$partition")"
    member_start "$victim" || break
    check 'the replicas come back in sync' wait_for 30 all_in_sync __share_group_state 2 3
done
touch "$TEST_DIR/stop"
check 'each read has shown all writes before it' wait "$writer"
for number in "${NODES[@]}"; do
    member_kill "$number"
done
cluster_start "${cluster_settings[@]}"
check 'the state is there after all nodes were killed' ask verify "$(steps)"
check 'deleting the group deletes its state on all nodes' ask delete
finish
