/* SPDX-License-Identifier: Apache-2.0 */
/* Closes a partition's log, changes its files, and opens it again. Inside the monitor. */
#ifndef BROKER_PARTITION_REPAIR_REOPENING_H
#define BROKER_PARTITION_REPAIR_REOPENING_H

#include "base/procedure.h"
#include "partition/partition.h"

struct partition_reopening {
    /* Runs on the pool while the log is closed; may be NULL. The log is then opened with `options`,
     * also after an error. */
    enum error (*change)(struct partition_reopening *reopening, struct log_open_options *options,
                         struct failure *failure);
    struct failure failure; /* From `change`. */
    /* Private. */
    struct procedure *waiter;
    enum error error;
    enum { REOPENING_WAITS, REOPENING_DRAINS, REOPENING_OPENS } step;
    struct log_loan loan;
    struct log_damage damage;
    int64_t end_offset; /* Of the log that was closed. */
};

/* Appends and reads wait meanwhile. Known damage is a hole when `change` runs. An offline partition
 * gets its role back if the log opens. An open log without damage stays as it is. STORAGE after a
 * failed sync. A cancel does not stop one that has begun. */
enum error reopening_await(struct procedure *self, struct partition *partition,
                           struct partition_reopening *reopening);

#endif
