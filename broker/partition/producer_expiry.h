/* SPDX-License-Identifier: Apache-2.0 */
/* Forgets idle producers between the rounds of retention, which forget them too. Inside the
 * monitor. */
#ifndef BROKER_PARTITION_PRODUCER_EXPIRY_H
#define BROKER_PARTITION_PRODUCER_EXPIRY_H

#include "partition/walk.h"

struct producer_expiry {
    struct partition_table *table; /* NULL while stopped. */
    int64_t interval_ms;
    int64_t waited_ms; /* Since the last walk. */
    struct timer timer;
    struct partition_walk walk;
};

void producer_expiry_start(struct producer_expiry *expiry, struct partition_table *table,
                           int64_t interval_ms);
/* Call it before the table is closed. Accepts a zeroed struct. */
void producer_expiry_stop(struct producer_expiry *expiry);

struct partition_append;

/* ---- These apply log/producer_budget.h to the replicas. ---- */

/* A replica on this node with so many producers has no room for another. 0: all have room. */
uint32_t partition_producers_max(void);
/* Tells the leader that figure of a follower. */
void partition_follower_producers_max(struct partition *partition, int32_t node_id, uint32_t most);
uint32_t partition_producer_count(const struct partition *partition);
/* By this node's clock, the producer has sent nothing since then. 0: it may be active. */
int64_t partition_producer_idle_since_ms(const struct partition *partition, int64_t producer_id);
/* Returns this node or a follower in sync if it has no room for a new producer, or else -1. */
int32_t partition_node_without_room(const struct partition *partition);
bool producer_lacks_room(const struct partition *partition, const struct partition_append *append);

/* The leader sends its expired offset with its batches, and the follower applies it after them. */
int64_t partition_expired_offset(const struct partition *partition);
void partition_producers_expire_below(struct partition *partition, int64_t offset);
/* Call it before batches of another log are appended. */
void producers_shed_copied(struct partition *partition);

#endif
