#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# xargs does four jobs at a time. Only a job that was acknowledged counts as done.
# shellcheck disable=SC2016 # The inner shell expands them.
set -e && cd "${1:-/mnt/kafka}"

mkdir numbers squares .groups/squaring-demo
seq 20 >> numbers/0
queue=.groups/squaring-demo/numbers
job='square=$(jq ".payload | tonumber | . * ." <<< "$1") && echo "$square" >> squares/0 && echo "$1" > "$0/ack"'
xargs -P 4 -d '\n' -n 1 bash -c "$job" $queue < $queue/claim.json &
until [ "$(cat $queue/0 2> /dev/null)" = 20 ]; do sleep 0.1; done
kill $!
wait
echo "the sum of 20 squares: $(paste -s -d + squares/0 | bc)"
until rmdir .groups/squaring-demo 2> /dev/null; do sleep 0.1; done
rmdir numbers squares

# It prints:
# the sum of 20 squares: 2870
