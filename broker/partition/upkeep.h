/* SPDX-License-Identifier: Apache-2.0 */
/* The table's periodic work: checkpoints, cleaner, scrub and preallocation. For this module only.
 */
#ifndef BROKER_PARTITION_UPKEEP_H
#define BROKER_PARTITION_UPKEEP_H

#include "log/cleaning.h"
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

/* See scrub.c. While `work` is under way the pool thread owns slice, codec and results. */
struct scrub {
    struct log_lookup lookup;
    struct timer timer;
    struct work work;
    struct partition *partition; /* That is read; counted while `work` is under way. */
    struct log_slice slice;
    struct codec_context codec;
    enum error error;
    int64_t next_offset;
    int64_t end_offset;       /* The log's end when its turn began; 0: it has not begun. */
    int64_t unchecked_offset; /* The base of the next segment whose checksums are to be checked. */
    uint32_t round;           /* From 1. */
    int64_t round_ended_ms;   /* Monotonic; -1: its first pass is under way. */
    bool is_between_passes;
    bool has_missed; /* A log was opened during this pass, perhaps behind the cursor. */
    size_t spent;    /* Bytes, in the step under way. */
    struct partition_cursor cursor; /* At the partition that is read. */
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

/* ---- scrub.c ---- */

void scrub_start(struct partition_table *table);
void scrub_stop(struct partition_table *table);
void scrub_free(struct partition_table *table);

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
