/* SPDX-License-Identifier: Apache-2.0 */
/* Seeds in which one node's clock is off by up to a year, beside the everyday faults. It changes
 * while the node runs and while it is down. Records and offsets are kept for a week, so:
 *
 *   no replica's log start moves, and the clients find all their records and offsets
 *   no node's clock for expiry is ahead of the true time
 *   a node with a confirmed time stamps with the true time, within CLOCKS_APART_MS and a delay
 *
 * The functions do nothing in other seeds. */
#ifndef TESTS_SIM_CLUSTER_CLOCKS_H
#define TESTS_SIM_CLUSTER_CLOCKS_H

#include "sim/cluster.h"

enum { CLUSTER_CLOCK_SEEDS = 60000, CLUSTER_CLOCK_SEEDS_END = 70000 };

static inline bool cluster_has_wrong_clock(const struct cluster *cluster)
{
    return cluster->seed >= CLUSTER_CLOCK_SEEDS && cluster->seed < CLUSTER_CLOCK_SEEDS_END;
}

void cluster_clocks_configure(struct cluster_node *node);
/* Checks the nodes, and may set the clock. */
void cluster_clocks_act(struct cluster *cluster);

#endif
