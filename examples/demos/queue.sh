#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Four shells share the jobs of one partition. One is killed at its work, and another does that job.
set -e && cd "${1:-/mnt/kafka}"

mkdir chores started finished .groups/queue-demo
echo share > .groups/queue-demo/.type
echo 1s > .groups/queue-demo/.config/topicfs.share.retry.delay.ms
seq -f 'job %g' 200 >> chores/0
next=.groups/queue-demo/chores/next.json
while read -r job; do echo "$job" >> started/.json/0 || exit; kill -STOP $BASHPID; done < $next &
echo "the first shell hangs in $(head -n 1 started/.follow/0@start)"
for _ in 2 3 4; do
    while read -r job; do echo "$job" >> finished/.json/0 || exit; done < $next &
done
echo "the others do $(head -n 199 finished/.follow/0@start | sort -u | wc -l) jobs"
kill -9 %1
echo "after kill -9 they do $(head -n 1 finished/.follow/0@199)"
kill %2 %3 %4
wait
until rmdir .groups/queue-demo 2> /dev/null; do sleep 0.1; done
rmdir chores started finished dlq.queue-demo

# It prints:
# the first shell hangs in job 1
# the others do 199 jobs
# after kill -9 they do job 1
