/* SPDX-License-Identifier: Apache-2.0 */
/* The steps of aside_plan_make that have files of their own. */
#ifndef BROKER_ASIDE_STEPS_H
#define BROKER_ASIDE_STEPS_H

#include "aside/plan.h"

/* Fills plan->head. `own` is the survey of that log from the fork on. */
enum error aside_head_find(struct aside_plan *plan, const struct aside_survey *own);

/* Sets FATE_PRESENT by the batches that were restored into the target from `from` on. */
enum error aside_match_restored(struct aside_plan *plan, const struct aside_survey *target,
                                int64_t from);

/* Sets FATE_PRESENT for batches that their producer has sent again after the fork. */
enum error aside_match_retried(struct aside_plan *plan, const struct aside_survey *own,
                               int64_t from);

/* Compares the keys with those that a compacted log has from `from` on. In the target that sets
 * FATE_NEWER, and in the copy's own partition FATE_UNCOMPARED. */
enum error aside_match_keys(struct aside_plan *plan, struct aside_log *log,
                            const struct aside_survey *survey, int64_t from);

/* The record with the time that its producer gave it, also in a topic with LogAppendTime. */
static inline bool aside_cursor_record_as_sent(struct aside_cursor *cursor)
{
    cursor->batch.attributes &= (uint16_t)~BATCH_APPEND_TIME;
    return aside_cursor_record(cursor);
}

#endif
