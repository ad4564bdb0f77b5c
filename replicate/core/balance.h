/* SPDX-License-Identifier: Apache-2.0 */
/* Where leaders and replicas ought to be, planned from the catalog alone: the same image gives the
 * same plan. Nothing is proposed here.
 *
 * Replicas are moved, most urgent first: off nodes that drain; to topics with too few; out of a
 * rack that has two more of a partition than another; to nodes with fewer of the same topic, or as
 * many and fewer of all; and preferred leaders are spread in the same way by changing the order of
 * replicas, which moves no byte. Any first part of a plan is a good plan too.
 * What an operator placed is not spread: it leaves draining nodes only.
 */
#ifndef REPLICATE_CORE_BALANCE_H
#define REPLICATE_CORE_BALANCE_H

#include "catalog/catalog.h"

enum { BALANCE_MOVES_MAX = 1024 };

struct balance_options {
    uint32_t in_flight_max; /* Reassignments at a time, those under way included. */
    bool spread;            /* Also spread replicas over racks and nodes, and preferred leaders. */
    int16_t internal_replication_factor; /* Internal topics get so many, where nodes allow. */
    int16_t replication_factor; /* The others too, but for what an operator placed; 0: as made. */
    /* Hears of each reassignment that counts as under way. May be NULL. */
    void (*under_way)(void *context, struct catalog_partition_name partition);
    /* Such a node gets replicas only of internal topics. May be NULL. */
    bool (*is_full)(void *context, int32_t node_id);
    void *context;
};

/* One reassignment: the partition's replicas are to be these. */
struct balance_move {
    struct catalog_partition_name partition;
    struct catalog_assignment target;
    int32_t partition_epoch; /* The move was planned for this state. */
};

/* At most options->in_flight_max (and BALANCE_MOVES_MAX) moves into `ret_moves`.
 * *ret_stuck_node_id becomes a draining node with a replica that no other node can take, -1 when
 * there is none; it stays when not all could be looked at. OUT_OF_MEMORY. */
enum error balance_plan_moves(const struct catalog *catalog, const struct balance_options *options,
                              struct balance_move *ret_moves, uint32_t *ret_count,
                              int32_t *ret_stuck_node_id);

/* The partitions whose preferred leader could lead and does not, at most `capacity` of them
 * (Kafka's ReplicationControlManager.maybeBalancePartitionLeaders); how many were filled in. */
uint32_t balance_plan_leaders(const struct catalog *catalog,
                              struct catalog_partition_name *ret_partitions, uint32_t capacity);

/* The same for the offline partitions that have a running replica, and whose topic leaves unclean
 * elections to the nodes' settings. */
uint32_t balance_plan_unclean(const struct catalog *catalog,
                              struct catalog_partition_name *ret_partitions, uint32_t capacity);

/* A registered node's share of all partitions. */
struct balance_share {
    uint32_t leaders;
    uint32_t replicas; /* Those it is being given included. */
    uint32_t in_sync;  /* Of these. */
    uint32_t offline;  /* Of these, in partitions without a leader. */
};

/* Whether the node has a replica; with `lagging`, one outside the ISR. Stops at the first. */
bool balance_has_replica(const struct catalog *catalog, int32_t node_id, bool lagging);

void balance_share(const struct catalog *catalog, int32_t node_id, struct balance_share *ret_share);

#endif
