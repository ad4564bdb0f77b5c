/* SPDX-License-Identifier: Apache-2.0 */
/* What sets the text of committed records apart from that of all records: runs of batches whose
 * transaction is not over yet end it, and those of aborted transactions are left out.
 *
 *   all records     | c c | a a | c | a | c c | o | c o |      c committed, a aborted, o open
 *   committed ones  | c c | c | c c |                          gaps: where the aborted ones were
 *
 * Nothing above the first undecided run has a position among committed records yet, so a gap never
 * moves what somebody has read. Only the log's own files include this; inside the monitor. */
#ifndef BROKER_LOG_COMMITTED_TEXT_H
#define BROKER_LOG_COMMITTED_TEXT_H

#include "log/producer_state.h"

/* Batches of one transaction that lie side by side in a segment's file. */
struct text_run {
    int64_t offset; /* Of its first batch. */
    int64_t segment_base;
    uint64_t position;
    uint64_t position_end;
    int64_t text; /* In the segment's text. */
    int64_t text_end;
};

/* Its transaction is open, or its marker not visible yet. */
struct undecided_run {
    struct text_run run;
    int64_t producer_id;
    int64_t marker_offset; /* -1: the transaction is open. */
    bool is_aborted;
};

struct text_gap {
    struct text_run run;
    int64_t left_out; /* Text of all gaps before it, also of those that are gone. */
};

struct committed_text {
    struct text_gap *gaps; /* By offset. */
    uint32_t gap_count;
    uint32_t gap_capacity;
    int64_t left_out;                /* Text of all gaps, also of those that are gone. */
    struct undecided_run *undecided; /* By offset. */
    uint32_t undecided_count;
    uint32_t undecided_capacity;
    int64_t marker_next; /* The lowest marker of an undecided run; INT64_MAX: none has one. */
};

void committed_text_init(struct committed_text *text);

void committed_text_done(struct committed_text *text);

/* Room for so many more undecided runs. */
enum error committed_text_reserve(struct committed_text *text, uint32_t count);
/* A run that lies behind all others; room is reserved. */
void committed_text_add(struct committed_text *text, const struct undecided_run *run);
/* The marker of a producer's open transaction is in the log. */
void committed_text_end(struct committed_text *text, const struct producer_end *end);
/* The index of the first gap that begins at `offset` or above; gap_count: none. */
uint32_t committed_text_gap_from(const struct committed_text *text, int64_t offset);
/* What has a marker below `visible_offset` is decided. Without memory it stays undecided until the
 * next call. */
void committed_text_settle(struct committed_text *text, int64_t visible_offset);
/* The segments from `offset` up to `offset_end` are gone or compacted: no aborted record is left in
 * them. What is behind keeps its positions. */
void committed_text_drop(struct committed_text *text, int64_t offset, int64_t offset_end);
/* Forgets all runs and gaps: the log is empty, and positions go on behind the last gap; or they are
 * looked for anew, and count from the first gap. */
void committed_text_reset(struct committed_text *text);
void committed_text_rewind(struct committed_text *text);

#endif
