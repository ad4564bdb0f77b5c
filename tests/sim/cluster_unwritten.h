/* SPDX-License-Identifier: Apache-2.0 */
/* The operator's step for a new partition that has lost the disk of its only replica in sync. */
#ifndef TESTS_SIM_CLUSTER_UNWRITTEN_H
#define TESTS_SIM_CLUSTER_UNWRITTEN_H

#include "sim/cluster.h"

/* Orders an unclean election for each such partition. No acknowledged record may be lost by it. */
void cluster_unwritten_elect(struct cluster *cluster);

#endif
