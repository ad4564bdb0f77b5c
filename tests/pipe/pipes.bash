# SPDX-License-Identifier: Apache-2.0
# A node, topics and workers for the tests of a pipe.
# shellcheck shell=bash

needs jq kcat
worker_pids=()

# pipes_begin [KEY=VALUE...]: the tests start many groups, so these form without the usual delay.
pipes_begin() {
    start_node group.initial.rebalance.delay.ms=0 "$@"
    trap 'kill -KILL "${worker_pids[@]}" 2> /dev/null; clean_up' EXIT
    cd "$TEST_DIR" || finish
}

# topic NAME [PARTITIONS]
topic() {
    mkdir "$MOUNT/$1" && { [ -z "${2:-}" ] || echo "$2" > "$MOUNT/$1/.config/partitions"; }
}

# Runs until it has caught up.
pipe() {
    "$TOPICFS" pipe -b "$BOOTSTRAP" --until-end "$@"
}

pipes() {
    "$TOPICFS" pipes "$@" -b "$BOOTSTRAP"
}

# Runs in the background, and sets $WORKER.
worker_start() {
    "$TOPICFS" pipe -b "$BOOTSTRAP" "$@" 2>> "$TEST_DIR/workers.log" &
    WORKER=$!
    worker_pids+=("$WORKER")
}

worker_stop() {
    kill "$1" && wait "$1"
}

values() {
    paste -sd ' ' "$MOUNT/$1/.all"
}

has_values() {
    [ "$(values "$1" 2> /dev/null)" = "$2" ]
}

# All of each record but its place.
records() {
    jq -c 'del(.topic, .partition, .offset)' "$MOUNT/$1/.json/all"
}

# shellcheck disable=SC2016,SC2034 # It is awk's, and for the tests.
awk_sum=(awk -F '\t' '{n[$1] += $2} END {for (k in n) print k "\t" n[k]}' /dev/fd/3 -)

# The last value of each key, as KEY=VALUE.
totals() {
    awk -F '\t' '{n[$1] = $2} END {for (k in n) print k "=" n[k]}' "$MOUNT/$1/.kv/all" | sort | paste -sd ' '
}
