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

/* These apply log/producer_budget.h to the replicas. */
bool partition_producers_are_many(void);
uint32_t partition_producers_at_limit(const struct partition *partition);
bool producer_lacks_room(const struct partition *partition, const struct partition_append *append);
void producers_shed_copied(struct partition *partition);

#endif
