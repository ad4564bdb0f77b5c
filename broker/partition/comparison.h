/* SPDX-License-Identifier: Apache-2.0 */
/* The comparison of logs after an election from outside the ISR. For this module only. */
#ifndef BROKER_PARTITION_COMPARISON_H
#define BROKER_PARTITION_COMPARISON_H

#include "partition/partition.h"

/* Whether the leader still waits for a replica to compare its log. */
bool comparison_waits(const struct partition *partition);

/* For a leader that compares. True: its log has holes, the follower's log goes further, and this
 * answer lets it claim the leadership. */
bool comparison_invites(const struct partition *partition, int32_t last_epoch, int64_t offset,
                        struct partition_divergence *ret_divergence);

/* Called before a follower truncates at `offset`. True: it must not, since its log is the better
 * one; it claims the leadership now, or at a later call. */
bool comparison_claims(struct partition *partition, struct partition_divergence divergence,
                       int64_t offset);

/* Whether a follower's records from `offset` on have to be set aside before they are cut. */
bool comparison_keeps(const struct partition *partition, int64_t offset);

/* Whether a leader from outside the ISR has taken over since the open log was last written. */
bool comparison_is_doubted(const struct partition *partition);

#endif
