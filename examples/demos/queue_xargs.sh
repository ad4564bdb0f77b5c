#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# xargs does four jobs of a queue at a time. A job is killed, then xargs with all its jobs, and none is lost.
# shellcheck disable=SC2016 # The inner shells expand them.
set -e && cd "${1:-/mnt/kafka}"

mkdir edges cubes .groups/cubing-demo
echo share > .groups/cubing-demo/.type
echo 1s > .groups/cubing-demo/.config/topicfs.share.retry.delay.ms
seq 100 >> edges/0
export queue=.groups/cubing-demo/edges
export job='set -e; edge=$(jq ".payload | tonumber" <<< "$1")
    [ $edge = 7 ] && mkdir .groups/killed-demo 2> /dev/null && kill -9 $$; echo $((edge ** 3)) >> cubes/0'
work() {
    exec setsid xargs -P 4 -d '\n' -n 1 bash -c \
        'if bash -c "$job" job "$0"; then echo "ack $0"; else echo "release $0"; fi > $queue/ack' < $queue/claim.json
}
work &
head -n 30 cubes/.follow/0@start > /dev/null
kill -9 -- -$!
work &
until [ "$(cat $queue/0 2> /dev/null)" = 100 ]; do sleep 0.1; done
kill $!
wait
echo "the sum of 100 cubes: $(sort -u cubes/0 | paste -s -d + | bc)"
until rmdir .groups/cubing-demo 2> /dev/null; do sleep 0.1; done
rmdir edges cubes dlq.cubing-demo .groups/killed-demo

# It prints:
# the sum of 100 cubes: 25502500
