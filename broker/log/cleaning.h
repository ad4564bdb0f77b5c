/* SPDX-License-Identifier: Apache-2.0 */
/* Compaction of one log: of every key the newest record stays (Kafka: LogCleaner, Cleaner).
 *
 *   log start          first dirty offset               end offset
 *        |  compacted before  |  segment | segment | segment |  active segment
 *                             '---- keys are read here ------'
 *        '---- what a newer record of the key replaces goes -'
 *
 *   inside the monitor      log_cleanable   log_cleaning_new       log_cleaning_step ...  _free
 *   on a pool thread                                log_cleaning_run     log_cleaning_run ...
 *
 * A run reads or writes a piece and comes back, so that syncs get their turn. Segments are read,
 * written anew beside the old ones and put in their place a group at a time, from the oldest on;
 * nobody who reads the log waits for it. What changed the log meanwhile (a truncation, retention,
 * its deletion) ends the cleaning, and nothing is lost by that.
 *
 * Offsets stay. So do: the last batch of each producer the log still knows, emptied if need be; the
 * last batch of each file, which tells how far it reaches; tombstones for delete.retention.ms;
 * markers until that time has passed since the last record of their transaction went; records
 * without a key, which replace nothing (Kafka drops them). That time begins only when every
 * replica has the tombstone or marker. */
#ifndef BROKER_LOG_CLEANING_H
#define BROKER_LOG_CLEANING_H

#include "log/log.h"

/* What there is to do in a log. */
struct log_cleanable {
    int64_t first_dirty_offset; /* Below it no two records have one key. */
    int64_t end_offset;         /* Up to here it may be compacted now. */
    int64_t clean_bytes;
    int64_t dirty_bytes;
    bool overdue;    /* max.compaction.lag.ms has passed since a record came. */
    bool is_settled; /* False: not even the compacted part may be cleaned now. */
};

/* `cleaned_offset`: how far the last cleaning came, as checkpointed; -1: never. Nothing that is
 * above the visible offset or not on stable storage, nothing of the active segment or of an open
 * transaction, nothing younger than min.compaction.lag.ms, and no segment that ends above
 * `limit`. Keys above it are not read either. */
enum error log_cleanable(struct log *log, int64_t limit, int64_t cleaned_offset, int64_t now_ms,
                         struct log_lookup *lookup, struct log_cleanable *ret_cleanable);

/* Dirty enough, by min.cleanable.dirty.ratio, or overdue. */
bool log_cleanable_due(const struct log *log, const struct log_cleanable *cleanable);

/* Tombstones or markers were kept for a replica, and now their time can begin, or is over. Such a
 * cleaning needs no dirty record. */
bool log_purging_due(const struct log *log, const struct log_cleanable *cleanable,
                     int64_t purge_limit, int64_t now_ms);

struct log_cleaning_options {
    uint64_t map_bytes;    /* For the keys, at most; what does not fit waits for the next time. */
    uint32_t buffer_bytes; /* For reading, and the same for writing. */
    uint64_t piece_bytes;  /* What one run reads before it comes back. */
    int64_t now_ms;
    int64_t expiry_lag_ms; /* The clock for expiry is so far behind now_ms. */
    int64_t purge_limit;   /* A replica may lack the tombstones and markers from here on. */
};

struct log_cleaning;

/* OUT_OF_MEMORY, or an error of the look-up. */
enum error log_cleaning_new(struct log *log, const struct log_cleanable *cleanable,
                            const struct log_cleaning_options *options,
                            struct log_cleaning **ret_cleaning);

/* Outside the monitor; uses nothing of the log but its files. It gives the disk about `bytes` to
 * write and waits for them. So the sync of a new segment finds little left. */
void log_cleaning_run(struct log_cleaning *cleaning, uint64_t bytes);

/* Whether the next step changes files: it blocks then. */
bool log_cleaning_replaces(const struct log_cleaning *cleaning);

/* Before such a step. Interrupts the cleaning if it has purged beyond the present limit. */
void log_cleaning_confirm(struct log_cleaning *cleaning, int64_t purge_limit);

/* After each run. True: to be run again. NULL: the log is gone. */
bool log_cleaning_step(struct log_cleaning *cleaning, struct log *log);

/* From any thread: the run under way comes back soon, and leaves the log as it is. */
void log_cleaning_cancel(struct log_cleaning *cleaning);

struct log_cleaning_result {
    enum error error;       /* INTERRUPTED: cancelled, or the log was changed meanwhile. */
    int64_t cleaned_offset; /* To be checkpointed: below it the log is compacted. */
    uint64_t bytes_before;  /* Of the segments that were gone through, */
    uint64_t bytes_after;   /* and of those in their place. */
    uint64_t bytes_read;    /* So far. */
};
struct log_cleaning_result log_cleaning_result(const struct log_cleaning *cleaning);

/* Accepts NULL. Only when log_cleaning_step has said that it is over. */
void log_cleaning_free(struct log_cleaning *cleaning);

#endif
