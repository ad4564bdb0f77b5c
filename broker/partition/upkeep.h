/* SPDX-License-Identifier: Apache-2.0 */
/* The table's periodic work: checkpoints, cleaner, scrub and preallocation. For this module only.
 */
#ifndef BROKER_PARTITION_UPKEEP_H
#define BROKER_PARTITION_UPKEEP_H

#include "log/cleaning.h"
#include "partition/check/scrub_state.h"
#include "partition/pacer.h"
#include "partition/partition.h"
#include "partition/walk.h"

/* The cleaning under way: see cleaner.c. While a piece runs the pool thread owns `cleaning`. */
struct cleaner {
    struct log_lookup lookup;
    struct log_loan step;
    bool goes_on, is_reported; /* Results of `step`. */
    struct timer timer;
    struct work work;
    struct log_cleaning *cleaning; /* NULL: none. */
    struct partition *partition;   /* Counted. */
    uint64_t bytes_read;
    struct paced_job job;
    uint32_t turn_bytes;
    bool is_hurried;
    struct log_cleanable cleanable;
    int64_t begun_ms;
    uint64_t appended_bytes;        /* All compacted logs have grown by so much since then. */
    struct partition_cursor window; /* The next look begins here. */
    uint32_t window_cleanings;
    bool is_behind;            /* This pass has left a window in which logs may be due. */
    struct cleaner_gate *gate; /* cleaner.h; NULL: none. */
    bool is_barred;            /* No cleaning begins any more. */
};

/* See preallocation.c. */
struct preallocation {
    struct list grants;
    uint32_t count;
    struct timer timer; /* Runs while there are grants. */
    int64_t paused_until_ms;
};

/* ---- preallocation.c ---- */

void preallocation_start(struct partition_table *table);
void preallocation_stop(struct partition_table *table);
/* New records of the partition have become durable. */
void preallocation_note_sync(struct partition *partition, bool is_journaled);

/* ---- cleaner.c ---- */

void cleaner_start(struct partition_table *table);
/* The cleaning under way ends soon, without a trace: the table is not idle until then. */
void cleaner_stop(struct partition_table *table);

/* ---- upkeep.c ---- */

void upkeep_start(struct partition_table *table);
void upkeep_stop(struct partition_table *table);

/* Notes and reports that the storage has parked files (base/file_cache.h). */
void upkeep_files_check(struct partition *partition);

/* Tells the directory this partition's offsets for the next checkpoint. */
enum error partition_note_checkpoint(struct partition *partition);

#endif
