/* SPDX-License-Identifier: Apache-2.0 */
/* Nodes that will not come back, and the partitions that depend on them. */
#ifndef BROKER_CATALOG_LOST_NODES_H
#define BROKER_CATALOG_LOST_NODES_H

#include "catalog/catalog.h"

/* The node that registered later at the address of this one, which is fenced and drains. -1: none.
 * The address alone does not tell, because nodes may trade addresses. */
int32_t lost_node_successor(const struct catalog *catalog, int32_t node_id);

/* Whether the node was replaced at its address, or removed. */
bool lost_node_is_gone(const struct catalog *catalog, int32_t node_id);

/* Whether the partition has no leader, and every replica that could lead is on a node that is gone.
 */
bool lost_node_had_last_copy(const struct catalog *catalog,
                             const struct catalog_partition *partition);

/* The first of its replicas whose node is down, and may return; -1: none. */
int32_t catalog_replica_down(const struct catalog *catalog,
                             const struct catalog_partition *partition);

/* Whether all its replicas are on nodes that are removed, or are fenced and drain. */
bool lost_node_had_all_replicas(const struct catalog *catalog,
                                const struct catalog_partition *partition);

/* Whether such a partition is to start empty on another node: its topic allows unclean elections,
 * or the backup refills it. */
bool lost_node_partition_is_given_up(const struct catalog *catalog,
                                     const struct catalog_topic *topic,
                                     const struct catalog_partition *partition);

#endif
