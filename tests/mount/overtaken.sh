#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Readers that retention or compaction overtakes get whole lines, once and in order, in every view.
limit_seconds=120
. "$(dirname "$0")/../harness.sh"
needs python3

start_node log.retention.check.interval.ms=20 log.cleaner.backoff.ms=20
for view in . .kv .json; do
    for how in retention compaction; do
        for seed in $(seq "${SEEDS:-2}"); do
            mkdir "$MOUNT/$how$view$seed"
            check "$view/0 under $how, seed $seed" python3 "$source_root/tests/mount/overtaken.py" "$MOUNT/$how$view$seed" $view $how "$seed"
        done
    done
done
stop_node
finish
