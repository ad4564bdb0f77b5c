/* SPDX-License-Identifier: Apache-2.0 */
/* Makes a plan: the fork, the transactions of both logs, the head, and a fate for each record. */
#include "aside/steps.h"

#include "base/memory.h"

/* ---- going through the records ---- */

void aside_records_init(struct aside_records *records, const struct aside_plan *plan)
{
    *records = (struct aside_records){.plan = plan, .is_in_head = true};
    aside_memory_log_init(&records->head, slice_from(plan->head.bytes, plan->head.size), false);
    aside_cursor_init(&records->cursor, &records->head.log, 0);
}

static bool data_next(struct aside_cursor *cursor)
{
    while (aside_cursor_next(cursor)) {
        if (!batch_is_control(&cursor->batch))
            return true;
    }
    return false;
}

bool aside_records_next(struct aside_records *records)
{
    const struct aside_plan *plan = records->plan;
    bool has_record = plan->fate_count > 0 && data_next(&records->cursor);
    if (!has_record && plan->fate_count > 0 && records->is_in_head &&
        records->cursor.error == ERROR_NONE) {
        (void)aside_cursor_done(&records->cursor);
        aside_cursor_init(&records->cursor, plan->question.copy, plan->fork.offset);
        records->is_in_head = false;
        has_record = data_next(&records->cursor);
    }
    if (has_record && records->index == plan->fate_count) { /* The copy has changed. */
        records->cursor.error = ERROR_CORRUPT_MESSAGE;
        return false;
    }
    if (has_record)
        records->fate = &plan->fates[records->index++];
    return has_record;
}

enum error aside_records_done(struct aside_records *records)
{
    return aside_cursor_done(&records->cursor);
}

/* ---- the fates ---- */

static uint8_t fate_of(const struct aside_plan *plan, const struct aside_cursor *cursor)
{
    const struct aside_question *question = &plan->question;
    enum aside_outcome outcome = aside_survey_outcome(&plan->survey, &cursor->batch);
    if (outcome == OUTCOME_ABORTED)
        return FATE_ABORTED;
    uint8_t fate = outcome == OUTCOME_UNDECIDED ? FATE_UNDECIDED : 0;
    if (question->own == NULL)
        return fate;
    /* Earlier releases do not say where the log of a tail began. It may be inside the first batch.
     */
    if (!question->has_exact_start &&
        cursor->batch.base_offset == aside_log_start(question->copy) &&
        cursor->record.offset < question->own->start_offset &&
        question->own->start_offset < cursor->next_offset)
        return fate | FATE_UNCOMPARED;
    if (cursor->record.offset >= plan->fork.certain_offset)
        return fate;
    /* In a compacted range the keys may tell, but not after a tombstone has expired. */
    bool keys_tell = question->own_is_compacted &&
                     cursor->record.offset >= question->own->start_offset &&
                     cursor->record.timestamp >= question->tombstones_kept_ms;
    return fate | (keys_tell ? FATE_IN_GAP : FATE_UNCOMPARED);
}

/* *ret_oldest_ms is the time of the oldest record that is not aborted. */
static enum error fates_make(struct aside_plan *plan, int64_t *ret_oldest_ms)
{
    struct aside_memory_log head;
    struct aside_survey head_survey;
    aside_memory_log_init(&head, slice_from(plan->head.bytes, plan->head.size), false);
    enum error error = aside_survey_make(&head.log, 0, plan->question.origin, &head_survey);
    plan->fate_count = head_survey.record_count + plan->survey.record_count;
    aside_survey_done(&head_survey);
    plan->fates = error == ERROR_NONE ? memory_allocate(plan->fate_count) : NULL;
    if (plan->fates == NULL)
        return error == ERROR_NONE ? ERROR_OUT_OF_MEMORY : error;
    struct aside_records records;
    aside_records_init(&records, plan);
    while (aside_records_next(&records)) {
        *records.fate = records.is_in_head ? 0 : fate_of(plan, &records.cursor);
        if (*records.fate != FATE_ABORTED && records.cursor.record.timestamp < *ret_oldest_ms)
            *ret_oldest_ms = records.cursor.record.timestamp;
    }
    plan->fate_count = records.index; /* The fork may lie inside a batch. */
    return aside_records_done(&records);
}

static void fates_count(struct aside_plan *plan)
{
    struct aside_counts *counts = &plan->counts;
    bool has_forked = false;
    for (uint64_t i = 0; i < plan->fate_count; i++) {
        /* The topic never had this record, so it had none of the later ones either. */
        has_forked =
            has_forked ||
            (plan->fates[i] & (FATE_IN_GAP | FATE_UNCOMPARED | FATE_UNDECIDED)) == FATE_IN_GAP;
        if (has_forked)
            plan->fates[i] &= (uint8_t)~FATE_UNCOMPARED;
        uint8_t fate = plan->fates[i];
        uint64_t *count = fate & FATE_ABORTED      ? &counts->aborted
                          : fate & FATE_PRESENT    ? &counts->present
                          : fate & FATE_UNDECIDED  ? &counts->undecided
                          : fate & FATE_NEWER      ? &counts->newer
                          : fate & FATE_UNCOMPARED ? &counts->uncompared
                                                   : &counts->missing;
        ++*count;
    }
}

/* ---- the logs ---- */

static enum error copy_survey(struct aside_plan *plan)
{
    const struct aside_question *question = &plan->question;
    struct aside_fork *fork = &plan->fork;
    enum error error = ERROR_NONE;
    *fork = (struct aside_fork){.offset = aside_log_start(question->copy), .is_detached = true};
    if (question->own != NULL)
        error = aside_fork_find(question->copy, question->own, fork);
    /* A node cuts a log that is not compacted at the fork itself. */
    if (question->is_tail && !question->own_is_compacted && !fork->has_common)
        fork->certain_offset = fork->offset;
    if (error == ERROR_NONE)
        error = aside_survey_make(question->copy, fork->offset, question->origin, &plan->survey);
    plan->first_offset = plan->survey.first_offset;
    plan->end_offset = plan->survey.end_offset;
    plan->damage_count = plan->survey.damage_count;
    return error;
}

static bool is_unsettled(const struct aside_plan *plan, const struct aside_survey *own)
{
    size_t position = 0;
    if (plan->question.own->stable_offset >= plan->fork.offset)
        return false;
    for (const struct aside_producer *producer;
         (producer = aside_table_next(&plan->survey.producers, &position)) != NULL;) {
        const struct aside_producer *live = aside_survey_producer(own, producer->id);
        if (producer->first_outcome == OUTCOME_COMMITTED && (live == NULL || !live->has_ended))
            return true;
    }
    return false;
}

/* *ret_from is where the survey begins: low enough for the keys of all records in the plan. */
static enum error own_survey(struct aside_plan *plan, struct aside_survey *ret_survey,
                             int64_t *ret_from)
{
    const struct aside_question *question = &plan->question;
    *ret_from = plan->fork.other_offset;
    enum error error = aside_survey_make(question->own, *ret_from, question->origin, ret_survey);
    if (error != ERROR_NONE || plan->fork.is_detached)
        return error;
    /* After retention the first marker that is left may end a later transaction. */
    if (question->own->start_offset <= *ret_from)
        aside_survey_decide(&plan->survey, ret_survey);
    plan->is_unsettled = is_unsettled(plan, ret_survey);
    error = aside_head_find(plan, ret_survey);
    int64_t lowest = plan->fork.offset;
    if (plan->head.size > 0)
        lowest = (int64_t)load_be64((const uint8_t *)plan->head.bytes + BATCH_BASE_OFFSET_AT);
    if (error != ERROR_NONE || lowest >= *ret_from || !question->own_is_compacted)
        return error;
    *ret_from = lowest;
    aside_survey_done(ret_survey);
    return aside_survey_make(question->own, *ret_from, question->origin, ret_survey);
}

/* Runs that have seen the same batches go on with the same producer and sequence, so the leader
 * takes the next batch of only one of them. A new series needs an id that the leader does not know
 * from batches below the scanned part. */
static enum error target_match(struct aside_plan *plan, const struct aside_survey *survey,
                               int64_t from)
{
    const struct aside_question *question = &plan->question;
    struct aside_log *target = question->target;
    struct key_hash seed = {.low = (uint64_t)target->start_offset,
                            .high = target == question->own ? (uint64_t)plan->fork.offset + 1 : 0};
    plan->producer_id = survey->restored_producer_id;
    if (plan->producer_id >= 0)
        plan->sequence = sequence_add(survey->restored_sequence, 1);
    else
        plan->producer_id = question->origin | (int64_t)(key_hash_of(seed, SLICE_EMPTY).low >>
                                                         (64 - ASIDE_SERIES_BITS));
    enum error error = aside_match_restored(plan, survey, from);
    if (error == ERROR_NONE && question->target_is_compacted)
        error = aside_match_keys(plan, target, survey, from);
    return error;
}

static enum error other_target_match(struct aside_plan *plan)
{
    struct aside_survey survey;
    enum error error = aside_survey_make(plan->question.target, 0, plan->question.origin, &survey);
    if (error == ERROR_NONE)
        error = target_match(plan, &survey, 0);
    aside_survey_done(&survey);
    return error;
}

enum error aside_plan_make(const struct aside_question *question, struct aside_plan *ret_plan)
{
    struct aside_plan *plan = ret_plan;
    struct aside_survey own = {0};
    int64_t from = 0, oldest_ms = INT64_MAX;
    *plan = (struct aside_plan){.question = *question};
    enum error error = copy_survey(plan);
    if (error != ERROR_NONE || plan->first_offset == plan->end_offset)
        return error;
    if (question->own != NULL)
        error = own_survey(plan, &own, &from);
    if (error == ERROR_NONE)
        error = fates_make(plan, &oldest_ms);
    bool is_in_place = question->own != NULL && question->target == question->own;
    if (error == ERROR_NONE && is_in_place)
        error = aside_match_retried(plan, &own, plan->fork.other_offset);
    if (error == ERROR_NONE && is_in_place)
        error = target_match(plan, &own, from);
    if (error == ERROR_NONE && !is_in_place && question->own != NULL &&
        question->own_is_compacted && plan->fork.certain_offset > plan->first_offset)
        error = aside_match_keys(plan, question->own, &own, from);
    if (error == ERROR_NONE && !is_in_place && question->target != NULL)
        error = other_target_match(plan);
    if (error == ERROR_NONE)
        fates_count(plan);
    plan->may_miss_tombstones = is_in_place && question->own_is_compacted &&
                                plan->counts.missing > 0 &&
                                ((own.has_gap && oldest_ms < question->tombstones_kept_ms) ||
                                 question->own->start_offset > plan->first_offset);
    aside_survey_done(&own);
    return error;
}

void aside_plan_done(struct aside_plan *plan)
{
    text_done(&plan->head);
    aside_survey_done(&plan->survey);
    memory_free(plan->fates);
    plan->fates = NULL;
    plan->fate_count = 0;
}

enum error aside_plan_covers(const struct aside_plan *longer, const struct aside_plan *other,
                             bool *ret_covers)
{
    struct aside_fork fork = {0};
    /* The damage may be at the end of the other copy, and hide records behind the longer one. */
    *ret_covers = other->first_offset < other->end_offset && longer->damage_count == 0 &&
                  longer->end_offset >= other->end_offset + (other->damage_count > 0) &&
                  aside_log_start(longer->question.copy) <= other->first_offset;
    if (!*ret_covers)
        return ERROR_NONE;
    enum error error = aside_fork_find(other->question.copy, longer->question.copy, &fork);
    *ret_covers = error == ERROR_NONE && fork.offset > other->first_offset &&
                  fork.certain_offset == INT64_MAX;
    return error;
}
