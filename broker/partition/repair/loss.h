/* SPDX-License-Identifier: Apache-2.0 */
/* Damage that stays, because no other replica has the records. Inside the monitor. */
#ifndef BROKER_PARTITION_REPAIR_LOSS_H
#define BROKER_PARTITION_REPAIR_LOSS_H

#include "base/procedure.h"
#include "base/text.h"
#include "partition/partition.h"

/* All known damage of a replica. Sound records may lie between its holes. */
struct loss_extent {
    uint32_t count; /* Of holes. */
    int64_t offset, end_offset;
    int64_t lost_offsets;
};

struct loss_extent loss_extent_of(const struct partition *partition);

/* Makes the extent exact. Only an opening finds the transactions that damage puts in doubt. */
enum error loss_measure_await(struct procedure *self, struct partition *partition);

/* Puts empty batches in place of the holes within `loss`. The caller holds the partition. */
enum error loss_accept_await(struct procedure *self, struct partition *partition,
                             struct loss_extent loss, struct text *why);

#endif
