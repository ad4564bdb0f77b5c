#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Counts of a log are exact on three nodes, although each node and some workers are killed. See count_logs.bash.
limit_seconds=600
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/cluster/cluster.sh"
. "$source_root/tests/pipe/count_logs.bash"
. "$source_root/tests/pipe/crash_cluster.bash"

cluster_open 3
trap 'workers_kill; cluster_clean_up; clean_up' EXIT
cluster_start
count_logs 3
finish
