/* SPDX-License-Identifier: Apache-2.0 */
/* A leader whose log ends below its pieces catches up with them, as a follower does. Otherwise it
 * would write other records at their offsets, and the uploader would drop the pieces.
 *
 * All such leaders of the node are taken in one wave. Those that fail are in the next. */
#include "backup/tiers/state.h"
#include "base/memory.h"

enum { WAVE_PAUSE_MS = 1000 };

struct leader {
    struct partition_catch_up catch_up;
    struct tiers *tiers;
};

static void wave_due(struct timer *timer);

static void wave_plan(struct tiers *tiers, int64_t delay_ms)
{
    tiers->leaders_timer.fire = wave_due;
    if (!tiers->backup->is_stopped)
        executor_timer_start(tiers->backup->broker->executor, &tiers->leaders_timer, delay_ms);
}

static void caught_up(struct partition_catch_up *catch_up)
{
    struct leader *leader = container_of(catch_up, struct leader, catch_up);
    struct tiers *tiers = leader->tiers;
    memory_free(leader);
    if (--tiers->leaders_catching_up == 0)
        wave_plan(tiers, WAVE_PAUSE_MS);
}

static void catch_up_start(void *context, struct partition *partition)
{
    struct tiers *tiers = context;
    struct partition_catch_up catch_up;
    if (!partition_awaits_pieces(partition, &catch_up))
        return;
    /* Without the lease the catalog may be old. */
    if (!partition_table_is_leased(tiers->backup->broker->partitions)) {
        wave_plan(tiers, WAVE_PAUSE_MS);
        return;
    }
    struct leader *leader = memory_new(sizeof *leader);
    *leader = (struct leader){catch_up, tiers};
    leader->catch_up.done = caught_up;
    tiers->leaders_catching_up++;
    partition_catch_up(&leader->catch_up);
}

static void wave_due(struct timer *timer)
{
    struct tiers *tiers = container_of(timer, struct tiers, leaders_timer);
    if (tiers->leaders_catching_up == 0)
        partition_table_each(tiers->backup->broker->partitions, catch_up_start, tiers);
}

void leaders_awaited(struct partition_tiers *seam)
{
    wave_plan(container_of(seam, struct tiers, seam), 0);
}
