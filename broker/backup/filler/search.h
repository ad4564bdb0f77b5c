/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the saved batches that belong at an offset of a damaged log. Inside the monitor. */
#ifndef BROKER_BACKUP_FILLER_SEARCH_H
#define BROKER_BACKUP_FILLER_SEARCH_H

#include "backup/backup.h"
#include "backup/checkpoint.h"
#include "log/repair/sieve.h"

/* The downloads that the next search in the same partition is likely to need. It may be zero. */
struct search_cache {
    struct manifest *manifests[2]; /* The catalog's and the checkpoint's. */
    struct log_piece piece;
    struct buffer *payload; /* NULL: there is no piece. */
    struct sieve sieve;
};

/* The checkpoint that the searches in all partitions share. It may be zero. */
struct search_checkpoint {
    struct checkpoint *checkpoint;
    struct checkpoint_extents extents;
    int64_t loaded_ms, used_ms;
};

/* Both leave it zero. */
void search_cache_clear(struct search_cache *cache);
void search_checkpoint_clear(struct search_checkpoint *shared);

/* Zero-initialised, then filled. */
struct backup_search {
    struct backup *backup;
    struct partition *partition;
    int64_t offset;
    struct search_cache *cache;
    struct search_checkpoint *shared;
    int64_t since_ms;    /* A checkpoint that was loaded before is too old. */
    struct uuid *bad_id; /* The piece that has last stopped a sieve. It outlives the cache. */

    struct buffer *buffer; /* The caller's, also after an error. It holds the batches. */
    struct slice batches;
    int64_t end_offset;     /* Of the batches. */
    int64_t cleaned_offset; /* The log's. The batches are compacted at least so far. */
    int64_t resume_offset;  /* With NOT_FOUND: the backup may have records from here on. */
    struct failure failure; /* The bucket's, if it has a code. */
};

/* NOT_FOUND: the backup has no sound batches of this log's history there. Other errors may pass. */
enum error backup_search_await(struct procedure *self, struct backup_search *search);

#endif
