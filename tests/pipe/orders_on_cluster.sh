#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# Orders reach PostgreSQL exactly from three nodes, although workers, nodes and the database are killed. See load_orders.bash.
limit_seconds=900
TEST_LOGS=/tmp
. "$(dirname "$0")/../harness.sh"
. "$source_root/tests/cluster/cluster.sh"
. "$source_root/tests/pipe/load_orders.bash"
. "$source_root/tests/pipe/crash_cluster.bash"

cluster_open 3
trap 'processes_end; cluster_clean_up; clean_up' EXIT
cluster_start
load_orders
finish
