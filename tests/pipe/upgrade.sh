#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The pipes of 0.6.0 stored no counts and no topics. They go on after the upgrade, and topicfs pipes says what it cannot know.
limit_seconds=600 # The release may have to be built.
. "$(dirname "$0")/../harness.sh"
release=d7456f18 . "$source_root/tests/released.sh"
. "$source_root/tests/pipe/pipes.bash"

shown() { pipes list "$1" --json | jq -c ".pipes[0] | $2"; }
event() { for seconds; do echo "{\"at\":$((1700000040 + seconds))}"; done >> "$MOUNT/events/0"; }
old_pipe() { TOPICFS=$TOPICFS_OLD pipe "$@"; }
minutes=(events minutes --by all --count --time .payload.at:s --window 1m --grace 0s --dead late)

TOPICFS=$TOPICFS_OLD pipes_begin
topic events && topic eu && topic us && topic asia
echo 1 >> "$MOUNT/eu/0" && echo 2 >> "$MOUNT/us/0" && echo 3 >> "$MOUNT/asia/0"
event 0 120 1 240
check 'the release counts in windows' old_pipe "${minutes[@]}"
check 'and merges two inputs' old_pipe eu,us orders -- cat
check 'and copies one' old_pipe asia mixed -- cat
stop_node

pipes_begin
check_equal 'the list has no counts or outputs' '[null,null,["events"],0]' "$(shown events:minutes '[.late, .outputs, .inputs, .lag]')"
event 6 360
check 'a worker goes on' pipe "${minutes[@]}"
check_equal 'and knows only its own count' '[null,1]' "$(shown events:minutes '[.late, .late_at_least]')"
check_equal 'each window is there once' '1 1 1' "$(jq .count "$MOUNT/minutes/0" | xargs)"

for inputs in eu,us,asia us,eu eu asia,us; do
    check_error "$inputs does not repeat the output" 'add --group eu,us:orders' pipe "$inputs" orders -- cat
done
check_error 'nor does another first output' 'add --group eu,us:orders' pipe eu all,orders -- cat
check_error 'a reset needs the word of the user' "reset eu,us:orders orders -b $BOOTSTRAP --accept unknown" pipes reset eu,us:orders
check 'and gets it' pipes reset eu,us:orders orders --accept unknown
printf 'id\n1\n' > rows.csv && "$TOPICFS" load rows.csv mixed -b "$BOOTSTRAP"
check_error 'loaded rows in an output are spared' 'mixed has rows of topicfs load' pipes reset asia:mixed
stop_node
finish
