/* SPDX-License-Identifier: Apache-2.0 */
/* Forgets idle producers between the rounds of retention, which forget them too. Inside the
 * monitor. */
#ifndef BROKER_PARTITION_PRODUCER_EXPIRY_H
#define BROKER_PARTITION_PRODUCER_EXPIRY_H

#include "partition/walk.h"

struct producer_expiry {
    struct partition_table *table; /* NULL while stopped. */
    int64_t interval_ms;
    struct timer timer;
    struct partition_walk walk;
};

/* Starts nothing if retention runs at least as often. */
void producer_expiry_start(struct producer_expiry *expiry, struct partition_table *table,
                           int64_t interval_ms);
/* Call it before the table is closed. Accepts a zeroed struct. */
void producer_expiry_stop(struct producer_expiry *expiry);

#endif
