#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# The recipes for streams and queues are right for values with blanks, newlines, NUL and other bytes, and for null.
. "$(dirname "$0")/../harness.sh"
needs jq mawk

start_node group.initial.rebalance.delay.ms=0 offsets.topic.num.partitions=1
cd "$MOUNT" || exit 1
long=a-topic-whose-name-is-longer-than-the-kept-head-of-a-line
mkdir clicks counts "$long" .groups/{plain,queue}
echo share > .groups/queue/.type
echo compact > counts/.config/cleanup.policy
printf 'k\t%s\n' "it's two" '1\n0:5' '\000\377' '\N' "it's two" | tee -a clicks/.kv/0 >> "$long/.kv/0"
holds() { [ "$(cat "$1" 2> /dev/null)" = "$2" ]; }

# stop_recipe: ends all processes of the recipe that was started last.
stop_recipe() { kill -- "-$!" && wait "$!"; }

setsid bash -c "$(grep -A 1 '^sed -u' "$source_root/examples/demos/count_stream.sh") wait" &
check 'the counts come while the stream goes on' wait_for 20 holds counts/0 $'1\n1\n1\n2'
check_equal 'each under its whole value' "$(jq '.payload // .payload_b64 // empty' clicks/.json/0)" "$(jq '.key // .key_b64' counts/.json/0)"
stop_recipe

for recipe in 'plain ^timeout 2 cat .queue' 'queue ^job=|^timeout 2 xargs'; do
    export queue=.groups/${recipe%% *}/$long
    commands=$(grep -E "${recipe#* }" "$source_root/examples/manual/topicfs-files.7.md")
    setsid bash -c "${commands/timeout 2/}" > "$TEST_DIR/done" &
    check "${recipe%% *}: every record is acknowledged" wait_for 30 holds "$queue/0" 5
    check_equal 'and was one job' "$(cat "$long/.json/0")" "$(cut -d ' ' -f 2- "$TEST_DIR/done" | sort)"
    stop_recipe
done
cd / || exit 1
stop_node
finish
