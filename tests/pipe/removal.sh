#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# topicfs pipes resets and deletes a pipe as a whole, or removes nothing. An edited command line does not repeat output.
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/pipe/pipes.bash"

pipes_begin
everything() { ls "$MOUNT" "$MOUNT/.groups" && cat "$MOUNT"/*/.all; }
refused() {
    local before
    before=$(everything)
    check_error "$1" "$2" pipes "${@:3}"
    check_equal 'and removes nothing' "$before" "$(everything)"
}

topic in 2 && topic names && topic out 3 && topic other
echo -1 > "$MOUNT/out/.config/retention.ms"
printf 'ann\t%s\n' 1 2 >> "$MOUNT/in/.kv/0"
# shellcheck disable=SC2016 # The program expands it.
job=(in out --state last --dead letters --table names=.key -- sh -c 'tee "$STATE"')
worker_start "${job[@]}"
check 'a pipe runs' wait_for 30 has_values out '1 2'
refused 'a running pipe is not reset' 'is running' reset in:out out last
refused 'nor deleted' 'is running' delete in:out --keep-rest
worker_stop "$WORKER"
refused 'a reset prints the whole command' "topicfs pipes reset in:out out last letters -b $BOOTSTRAP" reset in:out
refused 'also if only the state is missing' 'topicfs pipes reset in:out out last letters' reset in:out out
refused 'a deletion prints it too' 'topicfs pipes delete in:out out last letters' delete in:out
refused 'an input stays' 'in is an input' reset in:out out last in
refused 'a table stays' 'names is a table' delete in:out names --keep-rest
refused "a stranger's topic stays" 'did not write other' reset in:out out last other --accept unknown
mkdir "$MOUNT/.groups/ordinary" && append_line "$MOUNT/.groups/ordinary/in/0" 1
refused 'an ordinary group stays' "topicfs pipes list -b $BOOTSTRAP" delete ordinary

check 'a second pipe reads the output' pipe out next -- cat
refused 'and would count twice' "topicfs pipes reset out:next -b $BOOTSTRAP" reset in:out out last
check 'so it is reset first' pipes reset out:next next
check 'a third pipe writes to the output' pipe other out -- cat
refused 'and would lose its results' "topicfs pipes delete --keep-rest other:out -b $BOOTSTRAP" reset in:out
refused 'a deletion spares that output' "topicfs pipes delete in:out last letters -b $BOOTSTRAP --keep-rest" delete in:out
check 'so it is deleted first' pipes delete --keep-rest other:out
check_equal 'which keeps the output' '1 2' "$(values out)"
check 'a reset may keep the dead letters' grep -q 'stay: letters' <(pipes reset in:out out last)
check_equal 'the topics are empty, and have their settings' '3 -1 compact' \
    "$(cat "$MOUNT"/out/{.all,.config/{partitions,retention.ms}} "$MOUNT"/last/{.all,.config/cleanup.policy} | xargs)"
check 'the pipe begins again' pipe "${job[@]}"
check_equal 'with each record once' '1 2' "$(values out)"

# The output's pipe has room for one line, so the command stands still before the second topic.
mkfifo full && exec 7<> full
first='deleting the topic last'
head -c $((65536 - ${#first} - 1)) /dev/zero >&7
"$TOPICFS" pipes delete in:out last out letters -b "$BOOTSTRAP" >&7 &
check 'a deletion has removed the state' wait_for 30 test ! -e "$MOUNT/last"
kill -KILL $! && wait $!
check_error 'a worker refuses after the interruption' 'has not finished' pipe "${job[@]}"
check 'the list says so' grep -q 'in:out  *failed .* has not finished' <(pipes)
check_equal 'the output is as it was' '1 2' "$(values out)"
check 'the same command finishes' pipes delete in:out last out letters
check_equal 'all of the pipe is gone' 'in names next other ordinary' "$(cd "$MOUNT" && echo * "$(ls .groups)")"
echo 1 >> "$MOUNT/other/0"
check_error 'a mistyped line fails at its start' 'no topic none' pipe in other --table none=.key -- cat
refused 'its reset proposes no topic with records' 'other had records before' reset in:other
check 'its deletion asks for no topic' grep -q 'stay: other' <(pipes delete in:other)

topic eu && topic us && topic asia
echo 1 >> "$MOUNT/eu/0" && echo 2 >> "$MOUNT/us/0" && echo 3 >> "$MOUNT/asia/0"
check 'a pipe merges two inputs' pipe eu,us orders -- cat
for inputs in eu,us,asia us,eu eu asia,us; do
    check_error "$inputs does not repeat its output" 'add --group eu,us:orders' pipe "$inputs" orders -- cat
done
check_error 'nor does another first output' 'add --group eu,us:orders' pipe eu all,orders -- cat
check_equal 'the refusals leave no pipe behind' 2 "$(pipes | wc -l)"
check 'with the remedy it goes on' pipe eu,us,asia orders --group eu,us:orders -- cat
check_equal 'with each record once' '1 2 3' "$(values orders)"
check_error 'the added input is known too' 'add --group eu,us:orders' pipe asia orders -- cat
check 'pipes with other inputs share an output' pipe eu shared -- cat
check 'without a word' pipe us shared -- cat
check_error 'no group goes on for both' 'One group cannot go on for both' pipe eu,us shared -- cat
for inputs in eu,us us; do
    check_error "nor does one of theirs with $inputs" 'us:shared has already written from us' pipe "$inputs" shared --group eu:shared -- cat
done
pipes delete --keep-rest us:shared
check 'an input moves as the manual says' pipe eu,us shared --group eu:shared --from end -- cat
check_equal 'with each record once' '1 2' "$(values shared)"
check 'a pipe has two routes' pipe eu good,errors -- jq -c '.topic = "errors"'
check_error 'without the first it does not repeat the second' 'add --group eu:good' pipe eu errors -- cat
check_error 'nor with another first one' 'add --group eu:good' pipe eu fine,errors -- jq -c '.topic = "errors"'
check 'another program may share the second' pipe eu big,errors -- cat
check 'a pipe has a group' pipe us named --group job -- cat
check_error 'and does not repeat its output without it' 'add --group job' pipe us named -- cat
check 'unless the user wants that' pipe us named --group us:named -- cat
hours=(--state open --by all --window 1h --count)
check 'a pipe has windows' pipe eu "${hours[@]}"
check_error 'and gains --final' 'add --group eu:open' pipe eu closed "${hours[@]}" --from start
check_error 'or an input' "topicfs pipes reset eu:open -b $BOOTSTRAP" pipe eu,us "${hours[@]}" --from start

: > 'my login'
said=$(pipe eu none --count -F 'my login' -X client.id=secret -- jq -c empty 2>&1)
check 'a wrong filter is told the reset, without a secret' grep -qF "\"topicfs pipes reset eu:none -b $BOOTSTRAP -F \$'my login' -X ...\"" <<< "$said"
check 'and so is the mended one' grep -qF "\"topicfs pipes reset eu:none -b $BOOTSTRAP\"" <(pipe eu none --count -- cat 2>&1)

topic source && printf '%s\n' 1 x >> "$MOUNT/source/0"
copy_back=(bad source --view json -- cat)
check 'a pipe has a dead letter' pipe source good1 --dead bad --view values -- jq .
check 'which is copied back' pipe "${copy_back[@]}"
check 'by a pipe that starts twice' pipe "${copy_back[@]}"
keeping="topicfs pipes delete --keep-rest bad:source -b $BOOTSTRAP"
refused 'the advice for the first pipe is no circle' "$keeping" reset source:good1 good1 bad
refused 'nor is that for the second' "$keeping" reset bad:source
check 'the first pipe is deleted' pipes delete source:good1 good1
refused 'a reset still spares the source' "$keeping" reset bad:source
refused 'so does a deletion' "topicfs pipes delete bad:source -b $BOOTSTRAP --keep-rest" delete bad:source
refused 'also if it is named' 'source had records before' delete bad:source source
check 'unless the user accepts that' pipes reset bad:source source --accept shared
pipe "${copy_back[@]}"
refused 'a proposal says what it cannot know' 'cannot know whether other producers' reset bad:source
check 'a pipe gains an output with records' pipe bad source,asia --view json -- cat
refused 'which is spared' 'asia had records before' reset bad:source
check 'a pipe writes a topic' pipe asia mixed -- cat
printf 'id\n1\n' > rows.csv && "$TOPICFS" load rows.csv mixed -b "$BOOTSTRAP"
refused 'whose loaded rows are spared' 'mixed has rows of topicfs load' reset asia:mixed

stop_node
start_node group.initial.rebalance.delay.ms=0 delete.topic.enable=false
pipes delete --keep-rest eu:big
refused 'a cluster may refuse to delete topics' 'Nothing was removed' reset eu:good good errors
check_empty 'the pipe goes on' pipe eu good,errors -- jq -c '.topic = "errors"'
stop_node
finish
