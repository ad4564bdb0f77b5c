#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Four shells share the jobs of a topic. One is killed; the others do its jobs, too.
set -e && cd "${1:-/mnt/kafka}"

mkdir jobs results .groups/workers-demo
echo 4 > jobs/.config/partitions
for partition in 0 1 2 3; do seq -f "job $partition-%g" 50 >> jobs/$partition; done
for worker in 1 2 3 4; do
    while read -r job; do echo "$job" >> results/.json/0 || exit; done < .groups/workers-demo/jobs/next.json &
done
head -n 20 results/.follow/0@start > /dev/null
kill -9 %4
until [ "$(sort -u results/0 | wc -l)" = 200 ]; do sleep 0.1; done
echo "200 jobs are done"
kill %1 %2 %3
wait
until rmdir .groups/workers-demo 2> /dev/null; do sleep 0.1; done
rmdir jobs results

# It prints:
# 200 jobs are done
