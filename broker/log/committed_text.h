/* SPDX-License-Identifier: Apache-2.0 */
/* What sets the text of committed records apart from that of all records: runs of batches whose
 * transaction is not over yet end it, and those of aborted transactions are left out.
 *
 *   all records     | c c | a a | c | a | c c | o | c o |      c committed, a aborted, o open
 *   committed ones  | c c | c | c c |                          gaps: where the aborted ones were
 *
 * A run waits in a queue until it and all runs before it are decided. So gaps are only added at
 * the end. Nothing above the first undecided run has a position among committed records yet, so a
 * gap never moves what somebody has read. Only the log's own files include this; inside the
 * monitor. */
#ifndef BROKER_LOG_COMMITTED_TEXT_H
#define BROKER_LOG_COMMITTED_TEXT_H

#include "log/gap_list.h"
#include "log/producer_state.h"

/* A run in the queue. It is undecided while its marker is missing or not visible. */
struct waiting_run {
    struct text_run run;
    int64_t producer_id;
    int64_t marker_offset; /* -1: the transaction is open. */
    bool is_aborted;
};

struct committed_text {
    struct gap_list *lists; /* By segment; none is empty. */
    uint32_t list_count;
    uint32_t list_capacity;
    int64_t left_out; /* Text of all gaps, also of those that are gone. */
    /* A search also makes gaps of runs whose marker is not visible yet. This is the first of them;
     * offset INT64_MAX: none. */
    struct text_run held;
    struct waiting_run *queue; /* By offset, from queue_first to queue_end; behind all gaps. */
    uint32_t queue_first;
    uint32_t queue_end;
    uint32_t queue_capacity;
    int64_t visible_offset; /* Of the last committed_text_settle. */
};

void committed_text_init(struct committed_text *text);

void committed_text_done(struct committed_text *text);

/* Room for so many more runs in the queue. */
enum error committed_text_reserve(struct committed_text *text, uint32_t count);
/* A run that lies behind all others; room is reserved. */
void committed_text_add(struct committed_text *text, const struct waiting_run *run);
/* The same for a whole run that a search has found, with its own room. */
enum error committed_text_add_found(struct committed_text *text, const struct waiting_run *run);
/* Takes over the gaps of a later segment, while the queue is empty. After an error it has not. */
enum error committed_text_add_list(struct committed_text *text, const struct gap_list *list);
/* The marker of a producer's open transaction is in the log. */
void committed_text_end(struct committed_text *text, const struct producer_end *end);
/* What has a marker below `visible_offset` is decided. Without memory it stays in the queue until
 * the next call. */
void committed_text_settle(struct committed_text *text, int64_t visible_offset);
/* Frees an empty queue that has grown long. Reserved room is lost. */
void committed_text_shrink(struct committed_text *text);

/* The run before which the committed text ends; NULL: none. */
const struct text_run *committed_text_limit(const struct committed_text *text);
/* All gaps below this offset are in the lists; INT64_MAX: the queue is empty. */
int64_t committed_text_listed_end(const struct committed_text *text);
/* The gaps of a segment; NULL: it has none. Valid until the gaps change. */
const struct gap_list *committed_text_list(const struct committed_text *text, int64_t segment_base);
/* The text of the aborted runs whose marker is visible, also of those that are gone. */
int64_t committed_text_decided(const struct committed_text *text);

/* Adds to the text that is left out before each gap. */
void committed_text_shift(struct committed_text *text, int64_t left_out);
/* The segments from `offset` up to `offset_end` are gone or compacted: no aborted record is left in
 * them. What is behind keeps its positions. */
void committed_text_drop(struct committed_text *text, int64_t offset, int64_t offset_end);
/* Forgets the queue and the gaps from `offset` on, which are then looked for anew. */
void committed_text_rewind(struct committed_text *text, int64_t offset);
/* Forgets all runs and gaps: the log is empty, and positions go on behind the last gap. */
void committed_text_reset(struct committed_text *text);

#endif
