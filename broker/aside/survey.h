/* SPDX-License-Identifier: Apache-2.0 */
/* One pass over the batches of a log from an offset on: its transactions, and the batches that a
 * restore has written into it. */
#ifndef BROKER_ASIDE_SURVEY_H
#define BROKER_ASIDE_SURVEY_H

#include "aside/cursor.h"
#include "aside/table.h"
#include "base/array.h"

enum aside_outcome { OUTCOME_UNDECIDED, OUTCOME_COMMITTED, OUTCOME_ABORTED };

struct aside_producer {
    struct aside_row row;
    int64_t id;
    int64_t open_offset; /* The first batch of its open transaction; -1: it has none. */
    int16_t open_epoch;
    /* Its first marker ends the transaction that was open where the pass began, if one was. */
    bool has_ended;
    enum aside_outcome first_outcome;
    int16_t first_epoch;
    bool wrote_before_end;
    int64_t head_offset; /* These two are for head.c. */
    bool is_head_found;
};

/* A transaction that is not known to be committed. */
struct aside_range {
    int64_t producer_id, first_offset, end_offset;
    enum aside_outcome outcome;
};

struct aside_survey {
    struct aside_table producers;
    ARRAY(struct aside_range) ranges;
    uint64_t record_count;            /* Without markers. */
    int64_t first_offset, end_offset; /* Of the batches. Equal: there is none. */
    uint32_t damage_count;
    bool has_gap;
    /* The batches that were restored from the origin, and the last of them. */
    uint64_t restored_count;
    int64_t restored_producer_id; /* -1: there is none. */
    int32_t restored_sequence;
};

/* `origin` is from aside_origin. Call aside_survey_done in any case. */
enum error aside_survey_make(struct aside_log *log, int64_t from, int64_t origin,
                             struct aside_survey *ret_survey);
void aside_survey_done(struct aside_survey *survey);

/* NULL: the pass met no transaction of this producer. */
struct aside_producer *aside_survey_producer(const struct aside_survey *survey, int64_t id);

/* Decides the open transactions of a copy by the markers that the live log got after the fork. */
void aside_survey_decide(struct aside_survey *copy, const struct aside_survey *live);

/* A batch outside of transactions is committed. */
enum aside_outcome aside_survey_outcome(const struct aside_survey *survey,
                                        const struct batch_header *batch);

/* The lowest producer id for records that come from this partition. */
int64_t aside_origin(struct slice topic, int32_t partition);
bool aside_batch_is_from(const struct batch_header *batch, int64_t origin);

#endif
