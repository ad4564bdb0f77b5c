/* SPDX-License-Identifier: Apache-2.0 */
/* Takes files out of a node's cache when the log has lost their records, by retention, compaction
 * or DeleteRecords, or when the replica was copied anew. It needs no reader for that. Inside the
 * monitor, except where said. */
#ifndef FS_DERIVED_REMOVALS_H
#define FS_DERIVED_REMOVALS_H

#include "base/text.h"
#include "base/uuid.h"
#include "fs/kinds/derived/cache.h"

#include <stdatomic.h>

/* The cache embeds it, zero-initialised. Without removals_start nothing is watched. */
struct removals {
    struct derived_cache *cache;
    struct broker *broker; /* NULL: it does not run. */
    struct watched_topic *by_id;
    uint64_t last_sweep;
    atomic_uint looks_under_way;
};

/* `names` holds the names of the last run's files, each with its NUL. It enters the monitor. */
void removals_start(struct removals *removals, struct broker *broker, struct monitor *monitor,
                    const struct text *names);
void removals_done(struct removals *removals);

enum { REMOVAL_KEY_INDEX = -1 };

/* Covers work that copies records into the cache. It is zeroed before its first use. */
struct removal_guard {
    struct watched_topic *topic;
    int32_t partition;
    /* If it differs from that of earlier work, rows that this left in memory must be dropped. */
    uint64_t sweep;
    bool is_in_sweep; /* A sweep is removing the files, and changes `sweep` when it ends. */
    /* For a key index. If it differs from that of earlier work, those rows may be wrong. */
    uint64_t copies;
    bool has_wrong_files; /* They may be of a replica that was replaced since. */
};

/* Comes before the first record is read. `partition` is a Parquet file's, or REMOVAL_KEY_INDEX.
 * OUT_OF_MEMORY. */
enum error removal_guard_begin(struct removal_guard *guard, struct derived_cache *cache,
                               const struct uuid *topic_id, int32_t partition);
/* Comes after the files are published. Accepts a guard that has not begun. */
void removal_guard_end(struct removal_guard *guard, bool has_published);

#endif
