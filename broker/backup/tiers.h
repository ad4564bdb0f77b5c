/* SPDX-License-Identifier: Apache-2.0 */
/* Tiered storage: the oldest records of a log are pieces in the bucket. Inside the monitor. */
#ifndef BROKER_BACKUP_TIERS_H
#define BROKER_BACKUP_TIERS_H

#include "backup/backup.h"
#include "backup/manifest.h"
#include "handle/topics/tier_keys.h"

extern const struct backup_part tiers_part;

/* Replicas of such a topic may have no copy of the pieces that its manifests list. So a piece
 * leaves a manifest only when it is below the log start, was cut off by an election, or is lost. */
static inline bool tiers_topic_is_tiered(const struct catalog_topic *topic)
{
    return tier_keys_enabled(topic->config);
}

/* This node soon takes its turns at the noted losses (backup/losses.h). */
void tiers_mend(struct backup *backup);

/* Makes a replica begin behind pieces, which it then serves from the bucket. Only the last piece is
 * read.
 *
 * The topic need not be tiered, nor the bucket writable. The caller first puts a manifest of the
 * pieces into the catalog, by which the followers begin behind them too. */
struct tiers_adoption {
    struct backup *backup;
    struct partition *partition; /* One that partition_restores in `leader_epoch`. */
    int32_t leader_epoch;
    const struct log_piece *pieces; /* Borrowed; at least one, without a gap. */
    uint32_t piece_count;
    int64_t start_offset; /* The log start, below the end of the last piece. */
};

/* NONE: the log ends where the pieces do, on stable storage, and so do those of the in-sync
 * replicas. Whatever it held before is gone, so after an error or a crash the call is simply
 * made again. FENCED_LEADER_EPOCH; the errors of the bucket, of object_open and of the disk.
 * The caller must be cancelled when the node stops. */
enum error tiers_adoption_await(struct procedure *self, const struct tiers_adoption *adoption,
                                struct failure *ret_failure);

#endif
