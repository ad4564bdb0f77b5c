/* SPDX-License-Identifier: Apache-2.0 */
/* The damaged stretches that the opening has found in a segment. Only broker/log includes it.
 *
 * A scan sees a hole as one batch that covers its offsets and cannot be read. So offsets, text
 * positions and indexes need no special case, and the batches behind it are found as usual. */
#ifndef BROKER_LOG_REPAIR_SEGMENT_HOLE_H
#define BROKER_LOG_REPAIR_SEGMENT_HOLE_H

#include "log/check/segment_list.h"
#include "record/batch.h"

enum { SEGMENT_HOLES_MAX = 32 }; /* The last one reaches to the end of the segment. */

struct segment;

struct open_transaction {
    int64_t producer_id;
    int64_t first_offset;
};

struct segment_hole {
    int64_t offset;
    int64_t end_offset;
    int64_t largest_timestamp;
    int64_t text_bytes; /* At least 1, so that readers of files meet the error too. */
    uint32_t position;
    uint32_t size; /* At least 1, so it may reach beyond the file. */
    /* Owned: the transactions whose abort marker it may have taken. */
    struct open_transaction *doubted;
    uint32_t doubted_count;
    bool is_in_transaction; /* One is open where the hole begins, doubted or not. */
};

/* Look-ups on other threads borrow it, so a hole never changes after the opening. */
struct segment_holes {
    struct seal seal; /* What the segment should hold; size 0: unknown. */
    struct segment_hole each[SEGMENT_HOLES_MAX];
};

/* Extends the segment by a hole that begins at its end. It takes over hole.doubted. */
enum error segment_hole_add(struct segment *segment, struct segment_hole hole);
/* Forgets the damage from `position` on, where the file was cut. */
void segment_holes_cut(struct segment *segment, uint64_t position);
void segment_holes_free(struct segment *segment);

/* NULL: no hole begins there. */
const struct segment_hole *segment_hole_at(const struct segment *segment, uint64_t position);
struct batch_header segment_hole_header(const struct segment_hole *hole);

/* The size without a hole at the end. */
uint64_t segment_sound_bytes(const struct segment *segment);

/* Finds where sound batches go on behind the bad one at `position`, which should begin at `offset`.
 * They lie below `end` in the file and below `end_offset`. NOT_FOUND: none does. Blocks. */
enum error segment_resumption_find(struct segment *segment, uint64_t position, int64_t offset,
                                   uint64_t end, int64_t end_offset, uint64_t *ret_position,
                                   struct batch_header *ret_header);

#endif
