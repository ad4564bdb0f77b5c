#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# No change of an internal topic, by a file, a client or a default of the cluster, makes its contents unreachable.
. "$(dirname "$0")/../harness.sh"

settings=(offsets.topic.num.partitions=2 transaction.state.log.num.partitions=2 share.coordinator.state.topic.num.partitions=2
    topicfs.audit=true log.retention.check.interval.ms=100)
start_node "${settings[@]}"
cd "$MOUNT" || exit 1
tool() { "${TOPICFS%/*}/topicfs-tools" "$1" --bootstrap-server "$BOOTSTRAP" "${@:2}" >&2; }
configure() { tool kafka-configs --alter "$@"; }
has_records() { awk 'NR > 1 { sum += $8 } END { exit sum == 0 }' "$1/.info"; }
starts() { for topic in "${coordinated[@]}" _schemas __audit; do awk 'NR > 1 { print $5 }' "$topic/.info"; done | sort -u; }
coordinated=(__consumer_offsets __transaction_state __share_group_state)
mkdir orders .groups/{billing,queue}
seq 9 >> orders/0
echo share > .groups/queue/.type
echo 4 > .groups/billing/orders/0
echo 6 > .groups/queue/orders/0
echo '{"topic":"orders","payload":"10"}' > .tx
echo '"int"' > .schemas/numbers-value/new
check 'the audit has records' wait_for 10 has_records __audit

for topic in "${coordinated[@]}"; do
    check_error "$topic gets no more partitions" 'would not be found again' tool kafka-topics --alter --topic "$topic" --partitions 5
    check_not 'nor by its file' dd of="$topic/.config/partitions" status=none <<< 5
    check_error 'and is not deleted' 'the trash cannot keep it' tool kafka-topics --delete --topic "$topic"
done
for topic in __consumer_offsets __transaction_state; do
    check_error "$topic stays compacted" 'must be compact' configure --topic "$topic" --add-config 'cleanup.policy=[compact,delete]'
    check_not 'also by its file' dd of="$topic/.config/cleanup.policy" status=none <<< delete
    check "the cluster's default may replace its policy" configure --topic "$topic" --delete-config cleanup.policy
done
for topic in __share_group_state __audit; do
    check_error "$topic is not compacted" 'must be delete' configure --topic "$topic" --add-config cleanup.policy=compact
done
echo delete > _schemas/.config/cleanup.policy
check_not 'the records of _schemas are not deleted' dd of=_schemas/.ctl status=none <<< 'delete-before 0:1'
check 'and .errors says why' grep -q 'records of an internal topic' .errors

configure --entity-type brokers --entity-default --add-config log.retention.ms=1,log.retention.bytes=0,log.roll.ms=1
for topic in "${coordinated[@]}" _schemas; do echo 1ms > "$topic/.config/retention.ms"; done
is_empty() { ! grep -q '' orders/0; }
check 'a retention empties an ordinary topic' wait_for 20 is_empty
echo 11 >> orders/0
check 'twice' wait_for 20 is_empty
check_equal 'but no internal one' 0 "$(starts)"
cd / && stop_node && start_node "${settings[@]}" && cd "$MOUNT" || exit 1
check_equal 'the offset is there after a restart' 4 "$(cat .groups/billing/orders/0)"

configure --entity-type brokers --entity-default --add-config "topicfs.deletions.accepted.ms=$(date -d '5 minutes' +%s000)"
check 'a loss that was accepted beforehand is allowed' tool kafka-topics --delete --topic __transaction_state
cd / || exit 1
stop_node
finish
