/* SPDX-License-Identifier: Apache-2.0 */
/* The input and the result of an assignor of partitions. Assignors are pure functions. */
#ifndef BROKER_GROUP_EPOCHS_ASSIGNOR_H
#define BROKER_GROUP_EPOCHS_ASSIGNOR_H

#include "group/epochs/units.h"

struct assignor_topic {
    struct uuid id;
    uint32_t partition_count; /* At least 1. */
};

struct assignor_member {
    struct slice id;
    struct slice instance_id; /* Null: dynamic. */
    const uint32_t *topics;   /* The subscription, as ascending indexes of the input's topics. */
    uint32_t topic_count;
    /* The target so far. It may name partitions that are gone or that it does not subscribe to,
     * and after a failover another member's target may name the same. */
    const struct units *previous;
    struct units target; /* The result, in any order. Empty at first; the caller frees it. */
};

struct assignor_input {
    const struct assignor_topic *topics; /* Sorted by id, as units are. Each has a subscriber. */
    uint32_t topic_count;
    struct assignor_member *members; /* Sorted by id. There may be none. */
    uint32_t member_count;
};

/* NONE or OUT_OF_MEMORY. */
typedef enum error group_assignor(const struct assignor_input *input);

#endif
