#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# A pipe goes on after a pause in which other groups' offsets, its transactional id and its producer id have expired.
# A load is remembered too.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/pipe/pipes.bash"

# A minute is the shortest retention.
pipes_begin offsets.retention.minutes=1 offsets.retention.check.interval.ms=500 \
    transactional.id.expiration.ms=40000 transaction.remove.expired.transaction.cleanup.interval.ms=500 \
    producer.id.expiration.ms=40000 producer.id.expiration.check.interval.ms=500 \
    offsets.topic.num.partitions=1 transaction.state.log.num.partitions=1
groups=$MOUNT/.groups
run_all() {
    pipe sales copy -- cat && pipe sales fresh --from end -- cat && pipe grown rest -- cat && pipe trashed saved -- cat
}
sum() { pipe sales --group "$1" --state "$1" --view kv -- "${awk_sum[@]}"; }
add() { for name in sales grown trashed; do append_line "$MOUNT/$name/.kv/0" "ann"$'\t'"$1"; done; }
lacks_group() { local names; names=$(ls "$groups") && ! grep -qx "$1" <<< "$names"; }

topic sales && topic grown && topic trashed
add 1
add 2
check 'the pipes run' run_all
for name in total rewound; do check "and so does the sum $name" sum "$name"; done
worker_start sales idle -- cat
check 'one worker stays' wait_for 60 has_values idle '1 2'
touch "$MOUNT/grown/1" && append_line "$MOUNT/grown/1" unwanted
check 'a reset skips the record of a new partition' append_line "$groups/grown:rest/grown/all" end
check 'another rewinds a sum' append_line "$groups/rewound/sales/all" start
check 'an input goes to the trash' rmdir "$MOUNT/trashed"
echo '[1, 2]' > rows.json
check 'a file is loaded' "$TOPICFS" load -b "$BOOTSTRAP" rows.json loaded
mkdir "$groups/ordinary"
check 'an ordinary group commits last' append_line "$groups/ordinary/sales/0" 1
check 'and expires' wait_for 180 lacks_group ordinary

check 'the file is loaded again' "$TOPICFS" load -b "$BOOTSTRAP" rows.json loaded
check_equal 'and has its rows once' '1 2' "$(values loaded)"
check 'the input comes back' mv "$MOUNT"/.trash/trashed@* "$MOUNT/trashed"
add 4
check 'the pipes run again' run_all
for name in copy rest saved; do check_equal "$name has each record once" '1 2 4' "$(values "$name")"; done
check_equal '--from end skips nothing' 4 "$(values fresh)"
check 'the sum goes on' sum total
check_equal 'and is right' ann=7 "$(totals total)"
check_error 'the rewound sum still notices its reset' 'from offsets' sum rewound
check 'the idle worker goes on' wait_for 60 has_values idle '1 2 4'
check 'and ends well' worker_stop "$WORKER"
stop_node
finish
