/* SPDX-License-Identifier: Apache-2.0 */
/* Inside the room: a cleaning under way. */
#ifndef BROKER_LOG_CLEANING_STATE_H
#define BROKER_LOG_CLEANING_STATE_H

#include "log/cleaning.h"
#include "log/key_map.h"
#include "log/producer_state.h"
#include "log/purges.h"
#include "log/segment.h"
#include "log/transaction_index.h"
#include "record/codec.h"

#include <stdatomic.h>

enum cleaning_phase {
    CLEANING_COUNT,   /* How many keys there may be. */
    CLEANING_MAP,     /* The newest offset of each. */
    CLEANING_FILTER,  /* A group of segments becomes one. */
    CLEANING_REPLACE, /* To be put in their place, inside the monitor. */
    CLEANING_SETTLE,  /* The next group is chosen. */
    CLEANING_UNDO,    /* What was written beside the log goes. */
    CLEANING_OVER
};

/* A segment as it was when the cleaning began. */
struct cleaning_segment {
    int64_t base_offset;
    int64_t next_offset;
    uint64_t size_bytes;
    struct sum headers;
};

/* What the log knows of a producer's last batch. */
struct cleaning_producer {
    int64_t id;
    int64_t last_offset; /* -1: the marker that began its epoch came last. */
    int16_t epoch;
};

/* Whole batches of a segment in order, read in large pieces; the thread's own view of the file. */
struct batch_source {
    struct segment *segment; /* NULL: none. */
    uint64_t position;       /* Of the next batch. */
    uint64_t limit;
    int64_t offset_min;
    struct sum headers; /* Of the batches that are still to come. */
    uint8_t *window;
    size_t window_capacity;
    uint64_t window_at;
    size_t window_size;
};

enum error batch_source_open(struct batch_source *source, const struct file_place *place,
                             uint64_t size_bytes, struct sum headers);
/* The next batch, its checksum checked; valid until the next call. NOT_FOUND at the end,
 * CORRUPT_MESSAGE. Reads `buffer_bytes` at a time. */
enum error batch_source_next(struct batch_source *source, size_t buffer_bytes,
                             struct batch_header *ret_header);
void batch_source_close(struct batch_source *source);
void batch_source_done(struct batch_source *source);

struct log_cleaning {
    enum cleaning_phase phase;
    enum error error;
    atomic_bool cancelled;
    struct log_cleaning_options options;
    struct log_config config;
    struct storage *storage;
    char *directory;
    int64_t opened_ns;                 /* The log's; */
    uint32_t cuts;                     /* and this was, when it began. */
    struct cleaning_segment *segments; /* All of the log; */
    uint32_t segment_count;
    uint32_t clean_count; /* these are gone through. */
    int64_t first_dirty_offset;
    int64_t end_offset;

    struct cleaning_producer *producers; /* Those the log knows, by id. */
    uint32_t producer_count;
    struct transaction_entry *aborted; /* By producer and first offset. */
    uint32_t aborted_count;
    bool has_sorted_aborts;
    struct producer_state open; /* Transactions that still have batches and whose marker is to come.
                                 */

    uint32_t index; /* Of the segment that is read. */
    struct batch_source source;
    struct codec_context codecs;
    uint64_t record_count; /* Of the dirty part: as many keys at most. */
    struct key_map map;
    int64_t mapped_offset; /* All keys below it are in the map. */

    struct log_purges purges_before;
    int64_t purged_offset; /* The end of the tombstones and markers that it has removed, */
    int64_t held_offset;   /* and of those that it has kept for a replica. */
    int64_t horizon_ms;    /* The others that have no horizon yet get this one. */
    int64_t tombstone_ms;  /* The earliest horizon of a tombstone that stays. 0: there is none. */

    uint32_t group_first;
    uint32_t group_count;
    bool changed;           /* The group is not what it was. */
    struct segment *output; /* The cleaned one; NULL between groups. */
    uint8_t *buffer;
    size_t buffered;
    uint64_t written;
    uint64_t written_back;

    uint64_t bytes_read;
    uint64_t bytes_before;
    uint64_t bytes_after;
};

static inline struct file_place cleaning_place(const struct log_cleaning *cleaning, uint32_t index)
{
    return (struct file_place){cleaning->storage, cleaning->directory,
                               cleaning->segments[index].base_offset};
}

/* ---- cleaning_map.c ---- */

/* Each does some work and sets the next phase when its own is over. */
enum error cleaning_count(struct log_cleaning *cleaning);
enum error cleaning_map(struct log_cleaning *cleaning);

/* ---- cleaning_transactions.c ---- */

/* Takes what the log knows of producers and aborted transactions. False when memory is refused. */
bool cleaning_transactions_copy(struct log_cleaning *cleaning, const struct log *log);
/* Before each run. There may be millions, so the monitor does not sort them. */
void cleaning_transactions_sort(struct log_cleaning *cleaning);
void cleaning_transactions_done(struct log_cleaning *cleaning);
/* Of a transaction that was aborted: nobody reads it. */
bool cleaning_is_aborted(const struct log_cleaning *cleaning, const struct batch_header *header);
/* The log knows its producer's sequence or epoch from this batch. */
bool cleaning_ends_producer(const struct log_cleaning *cleaning, const struct batch_header *header);
/* A data batch that stays. OUT_OF_MEMORY. */
enum error cleaning_batch_stays(struct log_cleaning *cleaning, const struct batch_header *header);
/* Whether a batch of the transaction that a marker ends is still there: then the marker stays, and
 * so does an aborted transaction's place in the index. OUT_OF_MEMORY. */
enum error cleaning_marker_needed(struct log_cleaning *cleaning, const struct batch_header *header,
                                  bool *ret_needed);

/* ---- cleaning_filter.c ---- */

/* Takes the next segments that fit one file; CLEANING_OVER without any. */
void cleaning_group(struct log_cleaning *cleaning);
enum error cleaning_filter(struct log_cleaning *cleaning);
/* What was written beside the log goes. What cannot is removed before the next cleaning, or when
 * the log is opened. */
enum error cleaning_output_drop(struct log_cleaning *cleaning);
/* Removes what cleanings left that failed: opening the log after a crash would take a .cleaned file
 * for one of a cleaning under way, and undo what has taken the old segments' place. */
enum error cleaning_leftovers_remove(struct log_cleaning *cleaning);

#endif
