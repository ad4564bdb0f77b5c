/* SPDX-License-Identifier: Apache-2.0 */
/* Damage on the disks of a simulated cluster. */
#ifndef TESTS_SIM_CLUSTER_ROT_H
#define TESTS_SIM_CLUSTER_ROT_H

#include "sim/cluster.h"

enum { CLUSTER_LOST_FILE_SEEDS = 70000 };

/* In these seeds a node loses a file, where in others a bit rots. */
static inline bool cluster_loses_files(const struct cluster *cluster)
{
    return cluster->seed >= CLUSTER_LOST_FILE_SEEDS && cluster->seed < CLUSTER_FAILOVER_SEEDS;
}

/* Some of what the node has stored may rot, or get lost. */
void cluster_rot_act(struct cluster_node *node);

#endif
