/* SPDX-License-Identifier: Apache-2.0 */
/* The state of a log's pieces. Only broker/log includes it.
 *
 * log->start_offset and log->start_text are those of the local start, so code that works on
 * segments needs no notion of pieces. The pieces' text is counted back from there. */
#ifndef BROKER_LOG_TIER_STATE_H
#define BROKER_LOG_TIER_STATE_H

#include "log/piece_format.h"

#define TIER_FILE_NAME "topicfs.pieces"
enum { TIER_PIECES_MAX = 1 << 22 };

/* The sizes of a run of batches. */
struct tier_sums {
    int64_t bytes;
    int64_t text;
    int64_t left_out; /* The text of aborted transactions. */
};

static inline struct tier_sums tier_sums_add(struct tier_sums a, struct tier_sums b)
{
    return (struct tier_sums){a.bytes + b.bytes, a.text + b.text, a.left_out + b.left_out};
}

static inline struct tier_sums tier_sums_subtract(struct tier_sums a, struct tier_sums b)
{
    return (struct tier_sums){a.bytes - b.bytes, a.text - b.text, a.left_out - b.left_out};
}

static inline bool tier_sums_equal(struct tier_sums a, struct tier_sums b)
{
    return a.bytes == b.bytes && a.text == b.text && a.left_out == b.left_out;
}

static inline struct tier_sums tier_sums_of(const struct log_piece *piece)
{
    return (struct tier_sums){piece->batch_bytes, piece->text_bytes, piece->aborted_text_bytes};
}

static inline bool tier_piece_is_empty(const struct log_piece *piece)
{
    return piece->batch_bytes == BATCH_HEADER_BYTES;
}

/* An offset, and the sizes of what comes before it. */
struct tier_mark {
    int64_t offset;
    struct tier_sums batch;  /* Before the batch that holds it. */
    struct tier_sums record; /* Before the record. The bytes are those before its batch. */
};

/* The part of the pieces that belongs to the log. */
struct tier_range {
    struct tier_mark start; /* The log start in the first piece. */
    bool is_exact;          /* Otherwise the sizes of `start` may be too small. */
    int64_t local_start;
    struct tier_sums border; /* Of the last piece, below the local start. */
};

struct tier_place {
    struct tier_sums before;   /* Only differences between these count. */
    int64_t largest_timestamp; /* Of this piece and those before it. */
    uint32_t records[2];       /* By enum log_view, plus one; 0 until the piece was read. */
};

struct log_tier {
    struct log_piece *pieces; /* Each begins where the last ended. */
    struct tier_place *places;
    uint32_t count; /* 0: the log start is the local start, and `range` means nothing. */
    uint32_t capacity;
    uint32_t dropped_count; /* So many lie before `pieces` and `places` in their blocks. */
    size_t counted_bytes;   /* In the account. */
    struct tier_range range;
    bool is_lost;  /* The only piece stands for those that the damaged file had. */
    bool is_stale; /* The manifest has other pieces for these offsets. They are the offered ones. */

    bool is_marked;     /* partition.metadata may say that the file counts. */
    bool is_dirty;      /* The file has an older range. */
    bool is_appendable; /* The file is known to hold `pieces`, from its record `file_first` on. */
    uint32_t file_first;
    uint64_t sequence; /* Of the file's newer header. */

    struct piece_array *offered_array; /* Counted. It outlasts an empty offer. */
    int64_t agreed_offset;             /* The list's pieces up to here were found in that array. */
    const struct log_piece *offered;
    uint32_t offered_count;
    bool differs; /* log_pieces_differ, until another array is offered. */
    bool keeps;   /* log_segments_keep. */
    int64_t kept_offset;
    struct log_lookup lookup; /* Of local retention. Its questions are answered in a trim. */
};

static inline bool log_has_pieces(const struct log *log)
{
    return log->tier != NULL && log->tier->count > 0;
}

/* Whether the offered pieces are to take the place of the whole list. */
static inline bool tier_needs_mending(const struct log_tier *tier)
{
    return tier != NULL && (tier->is_lost || tier->is_stale);
}

static inline int64_t tier_largest_timestamp(const struct log_tier *tier)
{
    return tier->places[tier->count - 1].largest_timestamp;
}

static inline bool log_is_remote(const struct log *log, int64_t offset)
{
    return offset < log->start_offset && log_has_pieces(log) &&
           offset >= log->tier->range.start.offset;
}

/* ---- tier.c: the list in memory ---- */

/* Makes log->tier if there is none, with room for `more` pieces. */
enum error log_tier_reserve(struct log *log, uint32_t more);
void log_tier_free(struct log *log);

/* The first piece with a timestamp at or above this one; tier->count: none. */
uint32_t tier_piece_of_time(const struct log_tier *tier, int64_t timestamp);
/* Whether sound pieces follow each other, and whether a range lies in them. */
bool tier_pieces_follow(const struct log_piece *pieces, uint32_t count);
bool tier_range_fits(const struct tier_range *range, const struct log_piece *pieces,
                     uint32_t count);

/* Counts in `more` pieces that were put behind the others. */
void tier_extend(struct log_tier *tier, uint32_t more);
void tier_drop(struct log_tier *tier, uint32_t count);
/* From the beginning of a piece to the local start. */
struct tier_sums tier_sums_from(const struct log_tier *tier, uint32_t index);

/* Moves the log start up; at most to the local start, where no piece is left. */
void log_tier_start_move(struct log *log, int64_t offset);

/* Where `offset` is in a log's segments. The bytes count from the first segment. */
enum error log_mark_find(struct log *log, int64_t offset, struct log_lookup *lookup,
                         struct tier_mark *ret_mark);

/* The last step of log_reset (blocks). */
enum error log_tier_clear(struct log *log);
/* Before a truncation that leaves the list's pieces alone: forgets the offered ones, and sees to it
 * that the file has no others (blocks). */
enum error log_tier_untrust(struct log *log);
/* Where a truncation to `offset` ends the log if it reaches the pieces; -1: it does not. */
int64_t log_tier_truncates_to(const struct log *log, int64_t offset);
/* Begins the log anew at that end, behind the pieces below it (blocks). */
enum error log_tier_truncate(struct log *log, int64_t end);

/* ---- tier_file.c: the list on disk ---- */

/* One change of the file, in three steps, of which the second runs outside the monitor. */
struct tier_store {
    struct file_place place; /* With the local start. */
    struct uuid topic_id;
    enum { TIER_STORE_NONE, TIER_STORE_WHOLE, TIER_STORE_APPEND, TIER_STORE_REMOVE } kind;
    uint8_t *bytes; /* Owned: the whole file, or a header and the new records. */
    size_t size;
    uint64_t header_at;
    uint64_t records_at;
    enum error error;
};

/* Whether the file lags behind the list. */
bool log_tier_store_due(const struct log *log);
/* For the list with `more` pieces that were put behind it, and that range; with a NULL range for
 * the list as it is. */
enum error log_tier_store_begin(struct log *log, const struct tier_range *range, uint32_t more,
                                struct tier_store *ret_store);
void tier_store_run(struct tier_store *store);
enum error log_tier_store_end(struct log *log, struct tier_store *store);
/* All three at once. */
enum error log_tier_store(struct log *log, const struct tier_range *range, uint32_t more);

/* For log_open, where partition.metadata has the mark. Segments below the local start are removed,
 * from the listing too. */
enum error log_tier_load(struct log *log, int64_t start_offset, bool has_list,
                         struct log_listing *listing);

/* ---- tier_retention.c ---- */

/* The local start moves up: a step of a trim. */
struct tier_move {
    bool asks; /* The tier's lookup has questions. */
    struct tier_store store;
    bool is_due; /* With the store these become true: */
    struct tier_range range;
    uint32_t more;
    enum error error; /* Of the beginning. */
};

/* Drops the pieces that retention does not keep; how many. */
uint32_t log_tier_expire(struct log *log, int64_t wall_clock_ms);
/* Up to where the pieces could take the place of segments; -1: nowhere. */
int64_t log_tier_covered(const struct log *log);
/* For a `local_start` that is the base of a segment and covered. Nothing changes for readers. */
enum error log_tier_move_begin(struct log *log, int64_t local_start, struct tier_move *move);
void log_tier_move_run(struct log_tier *tier, struct tier_move *move);
enum error log_tier_move_end(struct log *log, struct tier_move *move);

/* ---- tier_read.c: the calls of log.h below the local start ---- */

uint64_t log_tier_view_start(const struct log *log, enum log_view view);
enum error log_tier_read(struct log *log, int64_t offset, size_t max_bytes, bool at_least_one,
                         enum log_read_limit limit, struct log_lookup *lookup,
                         struct log_slice *ret_slice);
enum error log_tier_aborted(struct log *log, int64_t offset, int64_t end, struct arena *arena,
                            struct log_aborted **ret_aborted, uint32_t *ret_count);
enum error log_tier_locate(struct log *log, enum log_view view, uint64_t position,
                           struct log_lookup *lookup, struct log_text_location *ret_location);
enum error log_tier_of_offset(struct log *log, enum log_view view, int64_t offset,
                              struct log_lookup *lookup, uint64_t *ret_position);
/* These go on with what the segments gave. */
enum error log_tier_last(struct log *log, enum log_view view, int64_t count,
                         struct log_lookup *lookup, struct log_last *last);
enum error log_tier_find_max_timestamp(struct log *log, struct log_lookup *lookup,
                                       struct log_found *found);
/* Leaves *found alone if no piece has such a record. */
enum error log_tier_find_timestamp(struct log *log, int64_t timestamp, struct log_lookup *lookup,
                                   struct log_found *found);

#endif
