#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
# As planted.sh, with the bugs that only a cluster shows, or the metadata quorum alone. That the clusters' first 1000 seeds
# find nothing without a bug is what the test cluster_seeds_1 (1 to 100) and cluster_seeds.sh (101 to 1100) show.
sets='planted_quorum:simulate_quorum:4000:500 planted_old_disks:simulate_quorum:1000:20:100000 planted_cluster:simulate_cluster:1000:20 planted_disasters:simulate_cluster:1000:20:100000 planted_backups:simulate_cluster:200:1:5000000 planted_groups:simulate_cluster:300:5:10000000'
. "$(dirname "$0")/planted.sh"
