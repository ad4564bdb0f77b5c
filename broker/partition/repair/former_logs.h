/* SPDX-License-Identifier: Apache-2.0 */
/* A replica that is copied anew keeps its former log until the copy is in sync, because the leader
 * may fail before that. The directory's name says all about it, so a restart needs no other state.
 */
#ifndef BROKER_PARTITION_REPAIR_FORMER_LOGS_H
#define BROKER_PARTITION_REPAIR_FORMER_LOGS_H

#include "base/procedure.h"

struct partition;
struct partition_table;

enum { FORMER_NAME_BYTES = 128 };

/* A log has records of this leader epoch up to this offset. */
struct log_reach {
    int32_t epoch; /* -1: unknown. */
    int64_t end_offset;
};

struct former_logs {
    struct timer timer;
    struct procedure review;
    bool is_due; /* Another review must follow the one under way. */
};

/* The name for the log that this replica drops now. It ends in "-delete", so that earlier releases
 * remove it. */
void former_log_name(const struct partition *partition, char ret_name[FORMER_NAME_BYTES]);

/* Removes each former log when it is no longer needed, or sets it aside if it stays needed. */
void former_logs_review(struct partition_table *table);
void former_logs_stop(struct partition_table *table);

#endif
