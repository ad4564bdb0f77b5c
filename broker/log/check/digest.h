/* SPDX-License-Identifier: Apache-2.0 */
/* Sums up the committed records of a log, whatever its batches and segments are. One thread at a
 * time. Nodes compare these sums, so the hashes must never change.
 *
 * By offset, every committed record counts. By key, only the latest one of each key does, and a
 * tombstone counts as absent. So compaction below `to` does not change the sums by key. */
#ifndef BROKER_LOG_CHECK_DIGEST_H
#define BROKER_LOG_CHECK_DIGEST_H

#include "log/log.h"

enum { DIGEST_PARTS = 16 };

/* A hash gives each key a place below this number. */
#define DIGEST_KEY_PLACES (INT64_C(1) << 32)

/* No range includes its end. */
struct digest_range {
    int64_t from, to;         /* These offsets are read. */
    int64_t counted_to;       /* Records from here on only replace earlier ones. */
    int64_t key_from, key_to; /* The places of the keys that count. Both 0: by offset. */
};

struct digest {
    struct digest_range range;
    uint64_t sums[DIGEST_PARTS]; /* Each covers digest_part_size offsets. 0: no record. */
    int64_t next_offset;
    int64_t records; /* With markers and aborted records. */
    /* By key. Compaction works from the start on, so it leaves no gap behind a repeated key. */
    bool has_repeated_key, has_stray_gap;
    struct digest_key *keys;
    size_t key_count, key_capacity;
    uint64_t bytes_max;
    uint64_t seed;
    struct codec_context codec;
};

/* The batches from `next_offset` on. The last one may be cut short. */
struct digest_input {
    struct slice bytes;
    bool is_dense;               /* log_slice_is_dense */
    struct log_aborted *aborted; /* digest_add reorders them. */
    uint32_t aborted_count;
};

bool digest_range_is_valid(const struct digest_range *range);
int64_t digest_part_size(const struct digest_range *range);

/* The keys take at most `bytes_max`. `seed` is random, and does not change the sums. */
void digest_init(struct digest *digest, struct digest_range range, uint64_t bytes_max,
                 uint64_t seed);
/* TOO_LARGE: the keys do not fit, so ask for fewer places. CORRUPT_MESSAGE, OUT_OF_MEMORY. */
enum error digest_add(struct digest *digest, const struct digest_input *input);
void digest_done(struct digest *digest);

/* Changes when the log is cut, compacted or opened again. Appends and retention leave it alone.
 * Inside the monitor. */
uint32_t log_rewrite_stamp(const struct log *log);

#endif
