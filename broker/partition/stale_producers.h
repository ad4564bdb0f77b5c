/* SPDX-License-Identifier: Apache-2.0 */
/* Producer state outlives deleted records, but leader epochs do not. So a follower that shares no
 * record with its leader may know sequences and open transactions that the leader never had. */
#ifndef BROKER_PARTITION_STALE_PRODUCERS_H
#define BROKER_PARTITION_STALE_PRODUCERS_H

#include "partition/partition.h"

/* Whether this follower may have such state, though its leader has found no divergence. */
bool partition_may_have_stale_producers(const struct partition *partition, int64_t leader_start);

/* Empties the log and keeps its end offset. Ends as partition_reset_replica does. */
void partition_drop_stale_producers(struct partition *partition, int32_t leader_epoch,
                                    struct partition_truncation *truncation);

#endif
