/* SPDX-License-Identifier: Apache-2.0 */
/* A checkpoint is one state of the whole cluster: the catalog's image, and where the records of
 * each partition lie. It is written last, so only what a checkpoint names is part of the backup.
 *
 *   start_offset      manifest.end_offset      end_offset
 *        | piece | piece | extent | extent | extent |
 */
#ifndef BROKER_BACKUP_CHECKPOINT_H
#define BROKER_BACKUP_CHECKPOINT_H

#include "backup/manifest.h"
#include "backup/tail.h"

/* "20261226-153203-123-9f3a" is the time in UTC and a random number. It ends in "-torn" unless
 * its transactions are whole. Names sort by time. */
enum { CHECKPOINT_NAME_BYTES = 32 };
struct checkpoint_name {
    struct uuid generation;
    char text[CHECKPOINT_NAME_BYTES];
    int64_t time_ms;
    bool is_whole;
    int64_t stored_ms; /* By the bucket's clock. Only a survey sets it. */
};

/* Whether the name is clearly later than the bucket's clock was. Names never go back, so that also
 * lasts for a while after the cluster's clock was corrected. */
static inline bool checkpoint_name_is_ahead(const struct checkpoint_name *name)
{
    return name->stored_ms > 0 && name->time_ms - name->stored_ms > 10000;
}

/* The time is cut to the years 1970 to 9999. */
struct checkpoint_name checkpoint_name_make(const struct uuid *generation, int64_t time_ms,
                                            uint16_t random, bool is_whole);
void checkpoint_key(const struct checkpoint_name *name, char ret_key[BUCKET_KEY_BYTES]);
bool checkpoint_key_read(const char *key, struct checkpoint_name *ret_name);

/* A partition without a row has never had a record. */
struct checkpoint_row {
    struct uuid topic_id;
    int32_t partition;
    int64_t start_offset;
    int64_t end_offset; /* The high watermark. A transaction that is open there is aborted. */
    int32_t last_epoch;
    struct manifest_head manifest; /* It ends at or below the last stable offset. */
    bool is_behind;                /* The partition had more records, or may have had. */
    uint32_t first_tail;           /* The row's extents in older tails do not count. */
    uint32_t span_count;           /* Rows have their spans one after the other. */
};

/* The tails that a row needs for some of its offsets: those from the first to the last that are in
 * the lane of the first (rounds/state.h). Only the controller reads spans, to drop tails. */
struct checkpoint_span {
    uint32_t first_tail, last_tail;
    int64_t base_offset, end_offset;
};

/* A topic that was deleted while the backup is kept, and the last checkpoint that has it. */
struct checkpoint_gone {
    char name[TOPIC_NAME_BYTES_MAX + 1];
    struct uuid topic_id;
    struct checkpoint_name last;
    int64_t gone_ms; /* When a round first missed it. */
};

/* The entry is "TOPIC-PARTITION" instead: a log has lost records that `last` has. */
static inline bool checkpoint_gone_is_partition(const struct checkpoint_gone *gone)
{
    return uuid_is_zero(&gone->topic_id);
}

struct checkpoint {
    struct checkpoint_name name;
    struct slice image;          /* For catalog_restore. It has the topic of every row. */
    struct checkpoint_row *rows; /* By topic id and partition. */
    uint32_t row_count;
    struct tail_name *tails; /* Oldest first. They belong to the checkpoint's generation. */
    uint32_t tail_count;
    struct checkpoint_gone *gone;
    uint32_t gone_count;
    /* The rest is for the next round, and may be zero. */
    struct checkpoint_gone *live; /* The topics with a name, by id. */
    uint32_t live_count;
    struct checkpoint_span *spans;
    uint32_t span_count;
    int64_t catalog_index;
    uint64_t catalog_hash;
    int32_t writer_id; /* The controller, and its process. */
    struct uuid writer_incarnation;
    void *memory; /* Holds the image. checkpoint_free gives it and each array to memory_free. */
};

enum { CHECKPOINT_BYTES_MAX = 256 << 20 }; /* Before compression. */

/* The sealed object for checkpoint_key. Any thread. TOO_LARGE, OUT_OF_MEMORY. */
enum error checkpoint_encode(const struct checkpoint *checkpoint, struct buffer **ret_object);

/* Any thread. CORRUPT_MESSAGE, OUT_OF_MEMORY. */
enum error checkpoint_decode(const struct checkpoint_name *name, struct slice payload,
                             struct checkpoint **ret_checkpoint);
/* Accepts NULL. */
void checkpoint_free(struct checkpoint *checkpoint);

/* The order of rows, as of qsort. */
int checkpoint_row_compare(const void *a, const void *b);

/* Where the row's extents begin. */
static inline int64_t checkpoint_row_floor(const struct checkpoint_row *row)
{
    return row->manifest.end_offset > row->start_offset ? row->manifest.end_offset
                                                        : row->start_offset;
}

/* NULL: there is none. */
const struct checkpoint_row *checkpoint_row_find(const struct checkpoint *checkpoint,
                                                 const struct uuid *topic_id, int32_t partition);

/* The catalog in a checkpoint. The caller frees it, also after an error. */
enum error checkpoint_image_open(struct executor *executor, const struct checkpoint *checkpoint,
                                 struct catalog **ret_image, struct failure *failure);

/* Names the partitions that were behind, of one topic or with a zero id of all. `image` is the
 * checkpoint's catalog. The code is NONE if there is none. */
struct failure checkpoint_behind(const struct checkpoint *checkpoint, const struct catalog *image,
                                 const struct uuid *topic_id);

/* The caller frees the checkpoint. It is NULL after an error. */
enum error checkpoint_load_await(struct procedure *self, struct bucket *bucket,
                                 const struct checkpoint_name *name,
                                 struct checkpoint **ret_checkpoint, struct failure *ret_failure);

/* ---- which bytes of the tails make up a row ---- */

struct checkpoint_extent {
    struct tail_extent extent;
    uint32_t tail; /* An index into checkpoint.tails. */
    /* Only its batches between these offsets count: a piece or a later tail has the others. */
    int64_t from_offset;
    int64_t to_offset;
};

enum { CHECKPOINT_EXTENTS_MAX = 1 << 24 };

/* Reads the indexes of a checkpoint's tails. Zero-initialised, then filled. */
struct checkpoint_extents {
    struct bucket *bucket;
    const struct checkpoint *checkpoint; /* Borrowed until checkpoint_extents_done. */
    struct tail_indexes *indexes;
};
/* Passing errors, or TOO_LARGE. A damaged or missing tail fails only the rows that it had. */
enum error checkpoint_extents_await(struct procedure *self, struct checkpoint_extents *extents,
                                    struct failure *ret_failure);
/* Not while it runs. Accepts a zeroed one. */
void checkpoint_extents_done(struct checkpoint_extents *extents);

/* In order, from the end of the row's pieces to its end. CORRUPT_MESSAGE: some are missing, and
 * the failure names the tail. */
enum error checkpoint_extents_of(const struct checkpoint_extents *extents,
                                 const struct checkpoint_row *row,
                                 const struct checkpoint_extent **ret_extents, uint32_t *ret_count,
                                 struct failure *failure);

#endif
