/* SPDX-License-Identifier: Apache-2.0 */
/* A transaction is a producer's batches up to its next marker. Only those that were not committed
 * take memory. */
#include "aside/survey.h"

#include "aside/fork.h"
#include "base/array.h"

#include <stdlib.h>

int64_t aside_origin(struct slice topic, int32_t partition)
{
    uint64_t hash = key_hash_of((struct key_hash){.low = (uint32_t)partition}, topic).low;
    return ASIDE_PRODUCER_IDS | (int64_t)(hash >> (8 + ASIDE_SERIES_BITS) << ASIDE_SERIES_BITS);
}

bool aside_batch_is_from(const struct batch_header *batch, int64_t origin)
{
    return batch->producer_id >> ASIDE_SERIES_BITS == origin >> ASIDE_SERIES_BITS;
}

static struct key_hash hash_of(int64_t producer_id)
{
    return key_hash_of((struct key_hash){0}, slice_from(&producer_id, sizeof producer_id));
}

struct aside_producer *aside_survey_producer(const struct aside_survey *survey, int64_t id)
{
    return aside_table_find(&survey->producers, hash_of(id));
}

static enum error transaction_end(struct aside_survey *survey, struct aside_producer *producer,
                                  int64_t end_offset, enum aside_outcome outcome)
{
    int64_t first_offset = producer->open_offset;
    producer->open_offset = -1;
    if (first_offset < 0 || outcome == OUTCOME_COMMITTED)
        return ERROR_NONE;
    if (!array_push(&survey->ranges,
                    (struct aside_range){producer->id, first_offset, end_offset, outcome}))
        return ERROR_OUT_OF_MEMORY;
    return ERROR_NONE;
}

/* Damage may hide an abort marker, so the next marker says nothing about the batches before it. */
static enum error all_end(struct aside_survey *survey, int64_t end_offset, bool is_damaged)
{
    enum error error = ERROR_NONE;
    size_t position = 0;
    for (struct aside_producer *producer;
         error == ERROR_NONE && (producer = aside_table_next(&survey->producers, &position));) {
        producer->has_ended = producer->has_ended || is_damaged;
        error = transaction_end(survey, producer, end_offset, OUTCOME_UNDECIDED);
    }
    return error;
}

static enum error transaction_note(struct aside_survey *survey, struct aside_cursor *cursor)
{
    const struct batch_header *batch = &cursor->batch;
    struct aside_producer *producer = aside_survey_producer(survey, batch->producer_id);
    if (producer == NULL) {
        producer = aside_table_add(&survey->producers, hash_of(batch->producer_id));
        if (producer == NULL)
            return ERROR_OUT_OF_MEMORY;
        producer->id = batch->producer_id;
        producer->open_offset = -1;
        producer->has_ended = survey->damage_count > 0;
    }
    if (!batch_is_control(batch)) {
        producer->open_offset =
            producer->open_offset < 0 ? batch->base_offset : producer->open_offset;
        producer->open_epoch = batch->producer_epoch;
        producer->wrote_before_end = producer->wrote_before_end || !producer->has_ended;
        return ERROR_NONE;
    }
    /* Compaction empties a marker only when no record of its transaction is left. */
    struct control_record control = {0};
    enum aside_outcome outcome = OUTCOME_UNDECIDED;
    if (aside_cursor_record(cursor) &&
        control_record_read(&cursor->record, &control) == ERROR_NONE && control.is_transaction_end)
        outcome = control.is_commit ? OUTCOME_COMMITTED : OUTCOME_ABORTED;
    if (!producer->has_ended) {
        producer->has_ended = true;
        producer->first_outcome = outcome;
        producer->first_epoch = batch->producer_epoch;
    }
    return transaction_end(survey, producer, batch->base_offset, outcome);
}

static enum error damage_note(struct aside_survey *survey, const struct aside_cursor *cursor)
{
    if (cursor->damage_count == survey->damage_count)
        return ERROR_NONE;
    survey->damage_count = cursor->damage_count;
    return all_end(survey, survey->end_offset, true);
}

static enum error batch_note(struct aside_survey *survey, struct aside_cursor *cursor,
                             int64_t origin)
{
    const struct batch_header *batch = &cursor->batch;
    enum error error = damage_note(survey, cursor);
    survey->has_gap = survey->has_gap || batch->base_offset > survey->end_offset ||
                      batch->record_count <= batch->last_offset_delta;
    if (survey->first_offset == survey->end_offset)
        survey->first_offset =
            batch->base_offset > cursor->from ? batch->base_offset : cursor->from;
    survey->end_offset = cursor->next_offset;
    if (!batch_is_control(batch) && batch->record_count > 0)
        survey->record_count += (uint64_t)batch->record_count;
    if (aside_batch_is_from(batch, origin) && batch->base_sequence >= 0) {
        survey->restored_count += batch->record_count > 0 ? (uint64_t)batch->record_count : 0;
        survey->restored_producer_id = batch->producer_id;
        survey->restored_sequence = batch_last_sequence(batch);
    }
    if (error == ERROR_NONE && batch_is_transactional(batch))
        error = transaction_note(survey, cursor);
    return error;
}

static int range_compare(const void *left, const void *right)
{
    const struct aside_range *a = left, *b = right;
    if (a->producer_id != b->producer_id)
        return a->producer_id < b->producer_id ? -1 : 1;
    return a->end_offset <= b->first_offset ? -1 : a->first_offset >= b->end_offset;
}

enum error aside_survey_make(struct aside_log *log, int64_t from, int64_t origin,
                             struct aside_survey *ret_survey)
{
    struct aside_cursor cursor;
    enum error error = ERROR_NONE;
    aside_cursor_init(&cursor, log, from);
    *ret_survey = (struct aside_survey){.producers.row_bytes = sizeof(struct aside_producer),
                                        .first_offset = cursor.from,
                                        .end_offset = cursor.from,
                                        .restored_producer_id = -1};
    while (error == ERROR_NONE && aside_cursor_batch(&cursor))
        error = batch_note(ret_survey, &cursor, origin);
    if (error == ERROR_NONE)
        error = damage_note(ret_survey, &cursor);
    if (error == ERROR_NONE)
        error = all_end(ret_survey, INT64_MAX, false);
    if (ret_survey->ranges.count > 1)
        qsort(ret_survey->ranges.items, ret_survey->ranges.count, sizeof *ret_survey->ranges.items,
              range_compare);
    enum error read_error = aside_cursor_done(&cursor);
    return error != ERROR_NONE ? error : read_error;
}

void aside_survey_done(struct aside_survey *survey)
{
    aside_table_done(&survey->producers);
    array_free(&survey->ranges);
    *survey = (struct aside_survey){.restored_producer_id = -1};
}

/* A marker may belong to another transaction of the producer. That is ruled out only if neither
 * log has another one since the fork. A coordinator raises the epoch by one when it ends one. */
void aside_survey_decide(struct aside_survey *copy, const struct aside_survey *live)
{
    for (size_t i = 0; i < copy->ranges.count; i++) {
        struct aside_range *range = &copy->ranges.items[i];
        const struct aside_producer *ours = aside_survey_producer(copy, range->producer_id);
        const struct aside_producer *theirs = aside_survey_producer(live, range->producer_id);
        if (ours->has_ended || theirs == NULL || !theirs->has_ended)
            continue;
        int raised = theirs->first_epoch - ours->open_epoch;
        if (theirs->first_outcome == OUTCOME_ABORTED
                ? raised >= 0
                : !theirs->wrote_before_end && (raised == 0 || raised == 1))
            range->outcome = theirs->first_outcome;
    }
}

enum aside_outcome aside_survey_outcome(const struct aside_survey *survey,
                                        const struct batch_header *batch)
{
    const struct aside_range key = {.producer_id = batch->producer_id,
                                    .first_offset = batch->base_offset,
                                    .end_offset = batch->base_offset + 1};
    const struct aside_range *range =
        batch_is_transactional(batch) && survey->ranges.count > 0
            ? bsearch(&key, survey->ranges.items, survey->ranges.count, sizeof key, range_compare)
            : NULL;
    return range == NULL ? OUTCOME_COMMITTED : range->outcome;
}
