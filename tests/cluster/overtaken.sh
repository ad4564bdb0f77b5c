#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# tests/mount/overtaken.sh on a follower, and on a node without a replica.
limit_seconds=240
. "$(dirname "$0")/../harness.sh"
. "$(dirname "$0")/cluster.sh"
needs python3

cluster_open 3
cluster_start default.replication.factor=2 min.insync.replicas=1 log.retention.check.interval.ms=20 log.cleaner.backoff.ms=20
for view in . .kv; do
    for how in retention compaction; do
        for seed in $(seq "${SEEDS:-1}"); do
            for role in follower elsewhere; do
                topic=$role-$how$view$seed
                mkdir "$(mount_of 1)/$topic"
                for number in "${NODES[@]}"; do wait_for 20 test -e "$(mount_of "$number")/$topic/0"; done
                replicas=$(info_column "$topic" 0 3)
                if [ $role = follower ]; then number=${replicas#*,}; else number=$((6 - ${replicas/,/-})); fi
                check "$role: $view/0 under $how, seed $seed" \
                    python3 "$source_root/tests/mount/overtaken.py" "$(mount_of "$number")/$topic" $view $how "$seed"
            done
        done
    done
done
finish
