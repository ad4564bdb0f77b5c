/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps a replica from missing a tombstone or a transaction's marker. Inside the monitor.
 *
 *   purge.c       No replica purges from the *limit* on: the lowest vote of all assigned replicas.
 *   purge_copy.c  A follower that is behind its leader's purged offset anyway is copied anew. */
#ifndef BROKER_PARTITION_PURGE_H
#define BROKER_PARTITION_PURGE_H

#include "partition/partition.h"

/* The leader's log at the time when it read some records for a follower. */
struct purge_source {
    int64_t purged_offset; /* -1: not told, because the follower is past it. */
    int64_t cleaned_offset;
    int64_t log_start_offset;
    int64_t high_watermark;
};

/* What a follower knows of its leader. Zero at the start of each leader epoch. */
struct partition_purge {
    int64_t limit;
    bool wants_limit;
    bool is_covered; /* The leader keeps every tombstone and marker that this log still needs. */
    struct purge_source source; /* Of the batches that are being appended. */
};

/* ---- the limit ---- */

/* 0 while it is not known. */
int64_t partition_purge_limit(const struct partition *partition);
void partition_purge_limit_told(struct partition *partition, int64_t limit);

/* The cleaner calls this at each look. A follower that holds tombstones then asks for the limit. */
void purge_limit_refresh(struct partition *partition);
bool partition_wants_purge_limit(const struct partition *partition);

/* The node for which this leader keeps tombstones or markers; -1: none. */
int32_t partition_purge_holder(const struct partition *partition);

/* ---- the leader's side of a copy ---- */

/* For records from `offset` on. The log is open. */
struct purge_source partition_purge_source(struct partition *partition, int64_t offset);

/* ---- the follower's side ---- */

/* Right before partition_append_replica. */
void partition_purge_source_told(struct partition *partition, struct purge_source source);

/* Whether the batches may follow the log, which is open and not busy. With PENDING, `done` comes
 * later, and without an error the caller asks again. OFFSET_OUT_OF_RANGE: they must be fetched
 * again, from where the log ends then. */
enum error purge_admit(struct partition_replica_append *append,
                       void (*done)(struct partition_replica_append *append, enum error error));

/* truncation.c: empties a follower's log, which then begins at `offset`. With `keeps_front` it
 * first tries to cut the log back to where no transaction is open. */
void truncation_retreat(struct partition *partition, int32_t leader_epoch, int64_t offset,
                        bool keeps_front, struct partition_truncation *truncation);

#endif
