# SPDX-License-Identifier: Apache-2.0
# shellcheck shell=bash disable=SC2154 # cluster.sh sets the variables.
# For the upgrade from a release before 0.7.0, which needs a stop of all nodes. Source it after cluster.sh.

cluster_stop() {
    local number
    kill -TERM "${member_pids[@]}"
    for number in "${!member_pids[@]}"; do
        wait_for 30 member_ended "$number" || { fail "node $number stopped within 30 s of SIGTERM"; finish; }
        wait "${member_pids[$number]}" || fail "node $number stopped cleanly"
        unset "member_pids[$number]"
    done
}
