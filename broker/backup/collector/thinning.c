/* SPDX-License-Identifier: Apache-2.0 */
/* A torn checkpoint does not replace a whole one, because a restore prefers the whole one. */
#include "backup/collector/thinning.h"

/* After a clock is set back the names stand still, and hours would share one slot. */
static bool share_slot(struct thinning thinning, const struct checkpoint_name *a,
                       const struct checkpoint_name *b)
{
    int64_t slot_ms = thinning.grace_ms / THINNING_SLOTS_PER_GRACE;
    return a->time_ms / slot_ms == b->time_ms / slot_ms &&
           (!checkpoint_name_is_ahead(a) || a->stored_ms / slot_ms == b->stored_ms / slot_ms);
}

bool thinning_is_last_of_slot(struct thinning thinning, const struct checkpoint_name *names,
                              uint32_t count, uint32_t index)
{
    for (uint32_t i = index + 1; i < count && share_slot(thinning, &names[index], &names[i]); i++)
        if (names[i].is_whole || !names[index].is_whole)
            return false;
    if (names[index].is_whole)
        return true;
    for (uint32_t i = index; i > 0 && share_slot(thinning, &names[i - 1], &names[index]); i--)
        if (names[i - 1].is_whole)
            return false;
    return true;
}

void thinning_choose(struct thinning thinning, const struct checkpoint_name *names, uint32_t count,
                     bool *ret_kept)
{
    if (count == 0)
        return;
    int64_t next_age_ms = 0, next_whole_age_ms = 0;
    for (uint32_t i = count; i-- > 0;) {
        int64_t age_ms = names[i].is_whole ? next_whole_age_ms : next_age_ms;
        ret_kept[i] =
            age_ms < thinning.grace_ms ||
            (age_ms < thinning.keep_ms && thinning_is_last_of_slot(thinning, names, count, i));
        /* A longer gap may be a jump of the clock, which must not age the whole history. */
        int64_t gap_ms = i + 1 < count ? names[i + 1].time_ms - names[i].time_ms : 0;
        next_age_ms += gap_ms < thinning.grace_ms ? gap_ms : thinning.grace_ms;
        if (names[i].is_whole)
            next_whole_age_ms = next_age_ms;
    }
}
