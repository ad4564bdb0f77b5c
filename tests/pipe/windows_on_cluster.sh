#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Windows, sessions and a join are exact on three nodes, although each node and some workers are killed. See nexmark/crash_jobs.bash.
limit_seconds=900
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/cluster/cluster.sh"
. "$source_root/tests/pipe/nexmark/crash_jobs.bash"
. "$source_root/tests/pipe/crash_cluster.bash"

cluster_open 3
trap 'workers_kill; cluster_clean_up; clean_up' EXIT
cluster_start
crash_jobs 3
finish
