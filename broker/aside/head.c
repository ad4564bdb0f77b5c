/* SPDX-License-Identifier: Apache-2.0 */
/* A transaction may begin before the fork, and have its commit marker only in the copy. The live
 * log then aborts it. Its first batches have to go back too, or it would return in part. */
#include "aside/steps.h"

enum { FIRST_STEP = 1024, HEAD_BYTES_MAX = 1 << 30 };

static bool is_torn(const struct aside_producer *producer, const struct aside_survey *own)
{
    const struct aside_producer *live = aside_survey_producer(own, producer->id);
    return producer->first_outcome == OUTCOME_COMMITTED && live != NULL &&
           live->first_outcome == OUTCOME_ABORTED;
}

/* The producer of a batch, if its transaction is torn. */
static struct aside_producer *torn_of(const struct aside_plan *plan, const struct aside_survey *own,
                                      const struct batch_header *batch)
{
    struct aside_producer *producer = batch_is_transactional(batch)
                                          ? aside_survey_producer(&plan->survey, batch->producer_id)
                                          : NULL;
    return producer != NULL && is_torn(producer, own) ? producer : NULL;
}

/* A transaction begins behind its producer's previous marker, or with the sequence 0. */
static enum error beginnings_find(struct aside_plan *plan, const struct aside_survey *own,
                                  struct aside_log *log, int64_t from)
{
    struct aside_cursor cursor;
    aside_cursor_init(&cursor, log, from);
    while (aside_cursor_batch(&cursor) && cursor.batch.base_offset < plan->fork.offset) {
        struct aside_producer *producer = torn_of(plan, own, &cursor.batch);
        bool is_marker = batch_is_control(&cursor.batch);
        if (producer == NULL || (!is_marker && cursor.batch.base_sequence != 0))
            continue;
        producer->head_offset = is_marker ? cursor.next_offset : cursor.batch.base_offset;
        producer->is_head_found = true;
    }
    /* Damage may hide the abort marker of an earlier transaction. */
    if (cursor.damage_count > 0 && cursor.batch.base_offset <= plan->fork.offset)
        cursor.error = ERROR_CORRUPT_MESSAGE;
    return aside_cursor_done(&cursor);
}

/* The lowest offset at which a torn transaction begins. One that is not found counts as 0. */
static int64_t lowest_beginning(const struct aside_plan *plan, const struct aside_survey *own,
                                bool *ret_are_found)
{
    int64_t lowest = plan->fork.offset;
    size_t position = 0;
    *ret_are_found = true;
    for (const struct aside_producer *producer;
         (producer = aside_table_next(&plan->survey.producers, &position)) != NULL;) {
        if (!is_torn(producer, own))
            continue;
        *ret_are_found = *ret_are_found && producer->is_head_found;
        lowest = producer->head_offset < lowest ? producer->head_offset : lowest;
    }
    return lowest;
}

static enum error head_copy(struct aside_plan *plan, const struct aside_survey *own,
                            struct aside_log *log, int64_t from)
{
    struct aside_cursor cursor;
    aside_cursor_init(&cursor, log, from);
    while (aside_cursor_batch(&cursor) && cursor.batch.base_offset < plan->fork.offset) {
        const struct aside_producer *producer = torn_of(plan, own, &cursor.batch);
        if (producer == NULL || cursor.batch.base_offset < producer->head_offset)
            continue;
        text_add_bytes(&plan->head, cursor.batch.bytes, cursor.batch.size);
        if (plan->head.failed || plan->head.size > HEAD_BYTES_MAX)
            cursor.error = ERROR_OUT_OF_MEMORY;
    }
    return aside_cursor_done(&cursor);
}

enum error aside_head_find(struct aside_plan *plan, const struct aside_survey *own)
{
    const struct aside_question *question = &plan->question;
    /* The live log's compaction removes aborted records, so a whole copy knows more. */
    bool is_whole =
        plan->fork.has_common && (question->own_is_compacted ||
                                  aside_log_start(question->copy) < aside_log_start(question->own));
    struct aside_log *log = is_whole ? question->copy : question->own;
    enum error error = ERROR_NONE;
    bool are_found = false;
    int64_t lowest = lowest_beginning(plan, own, &are_found);
    for (int64_t from = plan->fork.offset, step = FIRST_STEP;
         error == ERROR_NONE && !are_found && from > aside_log_start(log);) {
        from -= step;
        step = step < INT32_MAX ? step * 16 : step;
        error = beginnings_find(plan, own, log, from);
        lowest = lowest_beginning(plan, own, &are_found);
    }
    return error == ERROR_NONE && lowest < plan->fork.offset ? head_copy(plan, own, log, lowest)
                                                             : error;
}
