/* SPDX-License-Identifier: Apache-2.0 */
/* Chooses what the next attempt to repair a replica does. Pure. */
#ifndef BROKER_PARTITION_REPAIR_STEP_H
#define BROKER_PARTITION_REPAIR_STEP_H

#include "partition/repair/condition.h"

#include <stdint.h>

enum repair_step {
    REPAIR_NOTHING, /* Nothing can be done in this role. */
    REPAIR_OPEN_AGAIN,
    REPAIR_USE_AGAIN,
    REPAIR_FILL,
    REPAIR_FILL_OR_COPY,
    REPAIR_COPY,
    REPAIR_ASK_FOR_END, /* Whether any other replica has records. */
    REPAIR_STEPS
};

struct repair_facts {
    enum replica_condition condition;
    enum log_failure failure;
    uint32_t retries;
    bool has_leader, follows;
    bool is_replicated, has_sources; /* The backup is a source too. */
    bool wants_copy;                 /* It has a copy_reason. */
    bool is_offline;
    bool is_final; /* The log's files are never used again. */
    bool is_unreadable;
    bool is_damaged, is_measured, wants_measure;
    bool was_clean; /* The node had stopped in good order. */
};

enum repair_step repair_step_of(const struct repair_facts *facts);

#endif
