/* SPDX-License-Identifier: Apache-2.0 */
/* The gaps that aborted transactions leave in one segment's text, packed. Only broker/log includes
 * this. */
#ifndef BROKER_LOG_GAP_LIST_H
#define BROKER_LOG_GAP_LIST_H

#include "log/packed_table.h"

/* Batches of one transaction that lie side by side in a segment's file. */
struct text_run {
    int64_t offset; /* Of its first batch. */
    int64_t segment_base;
    uint64_t position;
    uint64_t position_end;
    int64_t text; /* In the segment's text. */
    int64_t text_end;
};

struct text_gap {
    struct text_run run;
    int64_t marker_offset;
    int64_t left_out; /* Text of all gaps of the log before it, also of those that are gone. */
};

/* Zero-initialised but for the first two. */
struct gap_list {
    int64_t segment_base;
    int64_t left_out;   /* Before its first gap. */
    int64_t text_bytes; /* Of its gaps. */
    int64_t marker_end; /* No marker of its gaps is at or above it. */
    uint32_t sum;       /* Of its gaps: see sum.h. */
    struct packed_table gaps;
};

/* A gap's part of the sum. */
uint32_t gap_term(const struct text_run *run, int64_t marker_offset);

void gap_list_done(struct gap_list *list);

/* The run lies behind all others. OUT_OF_MEMORY. */
enum error gap_list_add(struct gap_list *list, const struct text_run *run, int64_t marker_offset);
/* Keeps the first `count` gaps. */
void gap_list_truncate(struct gap_list *list, uint32_t count);

/* NULL has none. */
static inline uint32_t gap_list_count(const struct gap_list *list)
{
    return list == NULL ? 0 : list->gaps.count;
}

struct text_gap gap_list_at(const struct gap_list *list, uint32_t index);
/* Only where it lies in the file, which costs less. Returns its position. */
uint32_t gap_list_place(const struct gap_list *list, uint32_t index, uint32_t *ret_size);

/* The first gap that begins at `offset` or above, or at `position` or behind it; the count: none.
 * Both accept NULL. */
uint32_t gap_list_from(const struct gap_list *list, int64_t offset);
uint32_t gap_list_from_position(const struct gap_list *list, uint64_t position);

/* The first gap from `first` on whose marker is at `offset` or above; the count: none. */
uint32_t gap_list_marked_from(const struct gap_list *list, uint32_t first, int64_t offset);

#endif
