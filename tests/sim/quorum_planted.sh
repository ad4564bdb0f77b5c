#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# What Raft stands on, broken one at a time: the simulated quorum shows each within a few seeds, and nothing without.
limit_seconds=300
. "$(dirname "$0")/../harness.sh"
causes damage 'a planted bug loses a vote'

simulate=${TOPICFS%/broker/daemon/topicfs}/tests/sim/simulate_quorum

# A seed whose damaged node never starts again takes minutes. Running out of time shows nothing: the next seed is tried.
catches() {
    local seed
    for seed in {1..100}; do
        timeout 5 "$simulate" --seed "$seed" --plant "$1" > "$TEST_DIR/$1.log" 2>&1
        ! grep -q 'BROKEN\|belief' "$TEST_DIR/$1.log" || return 0
    done
    return 1
}

for bug in vote_not_synced append_not_synced; do
    check "$bug is caught" catches $bug
    echo "  $(grep -h 'BROKEN\|belief' "$TEST_DIR/$bug.log" | head -n 1)"
done
finish
