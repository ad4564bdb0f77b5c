#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# topicfs pipes and the metrics show each pipe's topics, counts and failure.
# shellcheck disable=SC2016 # The programs expand them.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/pipe/pipes.bash"

pipes_begin
shown() { pipes list "$1" --json | jq -c ".pipes[0] | $2"; }
is_shown() { [ "$(shown "$1" "$2")" = "$3" ]; }
metric() { grep -F "topicfs_pipe_$1{consumergroup=\"$2\"}" "$MOUNT/.metrics" | awk '{print $NF}'; }
check_equal 'a new cluster has no pipe' '{"pipes":[]}' "$(pipes --json)"
mkdir "$MOUNT/.groups/ordinary"

topic in 2 && topic names
printf '%s\n' 1 2 secret 4 >> "$MOUNT/in/1"
append_line "$MOUNT/.groups/ordinary/in/1" 1
picky=(--view json --table names=.key -- sh -c 'lines=$(cat); case $lines in *secret*) echo secret >&2; exit 5;; esac; echo "$lines"')
check_error 'a record stops a pipe' 'offset 2' pipe in a,b "${picky[@]}"
check_equal 'the list has its topics' '["failed",["in"],["names"],["a","b"],2]' "$(shown in:a '[.state, .inputs, .tables, .outputs, .lag]')"
check_equal 'and the place of the failure' '["record","in",1,2,5]' "$(shown in:a '.error | [.cause, .topic, .partition, .offset, .status]')"
check 'so has the table' grep -Eq '^in:a +failed +in +a,b +2 +- +0 +0 +a record fails at in/1, offset 2, exit status 5 ' <(pipes)
check_equal 'an ordinary group is no pipe' 2 "$(pipes | wc -l)"
check_equal 'the metric shows the failure' 1 "$(metric failed in:a)"
check_empty 'nothing of the record or the program is stored' grep -ral secret "$TEST_DIR"/data/__consumer_offsets-*
worker_start in a,b --retry 5 "${picky[@]}"
check 'a worker that has not passed the record runs' wait_for 30 is_shown in:a .state '"running"'
check_equal 'and the failure stands' 1 "$(metric failed in:a)"
worker_stop "$WORKER"
check 'with --dead it goes on' pipe in a,b --dead letters "${picky[@]}"
check_equal 'and has no error' '["stopped",null,0,1,"letters"]' "$(shown in:a '[.state, .error, .lag, .dead, .dead_topic]')"
check_equal 'nor has the metric' '0 1' "$(metric failed in:a) $(metric dead_records_total in:a)"
check_error 'a job fails' 'offset 0' pipe in jobs --each -- sh -c 'kill -9 $$'
check_equal 'by a signal' '["record",9]' "$(shown in:jobs '.error | [.cause, .signal]')"

rmdir "$MOUNT/names"
check_error 'a pipe fails at its start' 'no topic names' pipe in a,b "${picky[@]}"
check_equal 'which moves no offset' '["failed","topic",0,1]' "$(shown in:a '[.state, .error.cause, .lag, .dead]')"
check_error 'a new one fails before its first commit' 'no topic names' pipe in fresh "${picky[@]}"
check_equal 'and is listed' '["failed","topic",["fresh"],4]' "$(shown in:fresh '[.state, .error.cause, .outputs, .lag]')"
check_equal 'with a metric' 1 "$(metric failed in:fresh)"
topic names
check 'it is still a new pipe' pipe in fresh --view values -- cat
check_equal 'and reads all' '1 2 secret 4' "$(values fresh)"
check 'a start without new records' pipe in a,b "${picky[@]}"
check_equal 'ends the failure' '"stopped"' "$(shown in:a .state)"

topic events
event() { for seconds; do echo "{\"at\":$((1700000040 + seconds))}"; done >> "$MOUNT/events/0"; }
minutes=(events minutes --by all --count --time .payload.at:s --window 1m --grace 0s)
event 0 120 1
check_error 'a late record stops a pipe' 'is late' pipe "${minutes[@]}"
check_equal 'and is its cause' '["late",2,"minutes","minutes.open"]' "$(shown events:minutes '[.error.cause, .error.offset, .final_topic, .state_topic]')"
worker_start "${minutes[@]}" --dead late
event 2 3
check 'a worker counts late records' wait_for 30 is_shown events:minutes .late 3
kill -KILL "$WORKER"
event 4
check 'its successor goes on' pipe "${minutes[@]}" --dead late
check_equal 'the counts are exact' '[4,4,"2023-11-14T22:16:00Z",null]' "$(shown events:minutes '[.late, .dead, .watermark, .error]' | sed 's/\.000Z/Z/')"
check_equal 'also in the metric' 4 "$(metric late_records_total events:minutes)"

odd=$'it\'s \e[31m"red"'
check 'a group may have any name' pipe in --group "$odd" --view values -- cat
check_empty 'the table has no control character' grep $'\e' <(pipes)
check_equal 'JSON has the name' "$odd" "$(pipes list "$odd" --json | jq -r '.pipes[0].group')"

# The released form has 61 bytes, and the counts take 17 more.
for limit in 80 64; do
    stop_node
    start_node group.initial.rebalance.delay.ms=0 offset.metadata.max.bytes=$limit
    check_equal "a pipe runs with $limit bytes of metadata" $((limit == 80 ? 1 : 2)) "$(pipe in "small$limit" --view values -- cat 2>&1 | grep -c 'cannot show')"
    check_equal 'and writes each record once' '1 2 secret 4' "$(values "small$limit")"
done
check_equal 'the list has what did fit' '[null,0] [null,null]' "$(for limit in 80 64; do shown "in:small$limit" '[.outputs, .dead]'; done | xargs)"
stop_node
finish
