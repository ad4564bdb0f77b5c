/* SPDX-License-Identifier: Apache-2.0 */
/* The choice of a repair's next step:
 *
 *   damaged --------------------------------> fill the holes --. (if no patch fits)
 *   an opening, read or write has failed ---> retry -----------+ (if that keeps failing)
 *   a sync has failed, or the log is lost or distrusted -------+--> check the leader, and copy it
 */
#include "partition/repair/step.h"

enum { RETRIES_BEFORE_COPY = 3 };

static enum repair_step failure_step(const struct repair_facts *facts, bool may_copy)
{
    bool has_retried = facts->retries % (RETRIES_BEFORE_COPY + 1) == RETRIES_BEFORE_COPY;
    if (facts->failure == LOG_WORKS && !facts->is_unreadable)
        return REPAIR_NOTHING;
    if (may_copy && (facts->is_final || has_retried))
        return REPAIR_COPY;
    if (facts->is_final)
        return REPAIR_NOTHING;
    return facts->is_offline ? REPAIR_OPEN_AGAIN : REPAIR_USE_AGAIN;
}

static enum repair_step damage_step(const struct repair_facts *facts)
{
    if (facts->is_final || (facts->is_offline && facts->follows))
        return facts->follows ? REPAIR_COPY : REPAIR_NOTHING;
    /* An opening finds all lost segments, and closes deleted files so that their space is freed. */
    bool may_last = !facts->is_replicated || facts->condition == REPLICA_INCOMPLETE;
    if (!facts->is_offline && !facts->is_measured &&
        (facts->wants_measure || (may_last && facts->failure == LOG_WORKS)))
        return REPAIR_OPEN_AGAIN;
    if (!facts->has_sources)
        return failure_step(facts, false);
    if (!facts->has_leader)
        return REPAIR_NOTHING;
    /* Only after a clean stop does the checkpoint say where the log ended. */
    if (facts->is_offline)
        return facts->was_clean ? REPAIR_OPEN_AGAIN : REPAIR_ASK_FOR_END;
    return facts->follows && facts->condition == REPLICA_UNFIT ? REPAIR_FILL_OR_COPY : REPAIR_FILL;
}

enum repair_step repair_step_of(const struct repair_facts *facts)
{
    if (facts->wants_copy && facts->follows)
        return REPAIR_COPY;
    return facts->is_damaged ? damage_step(facts) : failure_step(facts, facts->follows);
}
