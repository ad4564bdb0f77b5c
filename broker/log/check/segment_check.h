/* SPDX-License-Identifier: Apache-2.0 */
/* Compares a segment's files with what it must hold. Only broker/log includes it.
 *
 * A check that fails returns CORRUPT_MESSAGE, and makes the segment suspect. */
#ifndef BROKER_LOG_CHECK_SEGMENT_CHECK_H
#define BROKER_LOG_CHECK_SEGMENT_CHECK_H

#include "log/check/damage.h"
#include "log/epoch_cache.h"
#include "log/segment.h"

/* A passed check of so few bytes is not remembered, because repeating it costs little. */
enum { ALWAYS_CHECKED_BYTES = 16 << 10 };

/* ---- in memory ---- */

struct seal segment_seal_of(const struct segment *segment);
/* The same for all batches of a sound segment, also if it is not finished. */
struct seal segment_seal_so_far(const struct segment *segment);

/* Takes the sums of the seal. False: the seal does not fit what the opening has read. */
bool segment_seal_adopt(struct segment *segment, const struct seal *seal);

/* False for the first batch of another file, such as the same segment of another partition. */
bool seal_has_first_batch(const struct seal *seal, const struct batch_header *header);

/* Takes the sums of the segment that was written under another name. */
void segment_sums_inherit(struct segment *segment, const struct segment *written);

/* Files can change at any time, so a passed check expires. */
void segment_checks_expire(struct segment *segment, int64_t now_ms);

/* Takes the results of the checks on `copy`, which may be the segment. True: a sum became known. */
bool segment_checks_learn(struct segment *segment, const struct segment *copy, int64_t now_ms);

bool segment_index_has_failed(const struct segment *segment);

/* ---- these block ---- */

struct header_sum {
    uint32_t value;
    int64_t next_offset;
    bool has_gaps;
};

/* Sums the headers of the batches between two positions. */
enum error segment_headers_sum(struct segment *segment, uint64_t position, uint64_t limit,
                               struct header_sum *ret_sum);

/* The sum that is left after a cut at `position`. Damage behind it makes the sum unknown. */
enum error segment_headers_below(struct segment *segment, uint64_t position, struct sum *ret_sum);

/* Checks the sum of all headers, unless an earlier check still counts. */
enum error segment_headers_check(struct segment *segment);

/* A run of batches. The check moves its beginning over the sound ones. */
struct batch_range {
    uint64_t position;
    int64_t offset; /* The batch there should begin with it; -1: unknown. */
    uint64_t limit; /* A batch that reaches beyond it is checked only if it is the first. */
    struct epoch_cache epochs; /* Borrowed. Without entries the epochs are not checked. */
};

/* Checks each batch's CRC, and its offset and epoch, which the CRC leaves out. */
enum error segment_range_check(struct segment *segment, struct batch_range *range);

/* The size of the .log file under its name, which an open file may have lost. -1: it is gone. */
enum error segment_stored_size(const struct segment *segment, int64_t *ret_size);

/* Checks the four indexes. A bad one is no error: see segment_index_has_failed. */
enum error segment_indexes_check(struct segment *segment, enum log_check_depth depth);
/* The same without the file of aborted transactions, which only an opening believes. */
enum error segment_sparse_check(struct segment *segment, enum log_check_depth depth);

/* For log_segment_check. */
enum error segment_files_check(struct segment *segment, enum log_check_depth depth);

#endif
