/* SPDX-License-Identifier: Apache-2.0 */
/* The course of a seed with two clusters: a mirror runs under faults, and comes to one of the
 * endings below. Checked:
 *
 *   without faults the mirror catches up, and every node says so */
#include "sim/mirrors_script.h"

#include "handle/cluster/mirror_service.h"

enum { ROUND_MS_MAX = 500, STORM_GAP_MS = 1000 };

/* ---- applications ---- */

static void log_use(struct side_log *log)
{
    struct mirroring *all = log->side->all;
    if (log->state == CLOSED && one_in(all, 10))
        side_intrude(log);
    if (log->state != OPEN || (log->index == IDLE && log->side == all->sides))
        return;
    if (log->index == TABLE || one_in(all, 2))
        (void)side_write(log);
    if (one_in(all, 4))
        (void)side_transact(log, (int)random_below(&all->random, SIDE_TRANSACTORS));
    if (one_in(all, 4))
        (void)side_consume(log, one_in(all, 3) ? QUEUE : READERS);
    if (log->index == TRIMMED && one_in(all, 5))
        (void)side_trim(log);
}

void script_work(struct mirroring *all, int rounds_min, int rounds_max)
{
    for (int64_t left = random_between(&all->random, rounds_min, rounds_max); left > 0; left--) {
        mirroring_pass(all, random_between(&all->random, 0, ROUND_MS_MAX));
        for (struct side *side = all->sides; side < all->sides + SIDES; side++) {
            for (int i = 0; i < SIDE_TRANSACTORS; i++)
                if (side->transactors[i].state == WRITING && one_in(all, 2))
                    (void)side_transaction_end(side, i);
            for (int i = 0; i < MIRRORING_LOGS; i++)
                log_use(&side->logs[i]);
            ledger_look(side);
        }
    }
}

/* Afterwards no write and no position is in doubt. */
void script_finish(struct side *side)
{
    logs_for_each(log, side)
    {
        if (log->state != OPEN)
            continue;
        SIDE_AWAIT(side, log->unanswered_count == 0 || side_write(log), "a write fails");
        for (enum mirroring_group group = 0; group < MIRRORING_GROUPS; group++)
            SIDE_AWAIT(side,
                       log->positions[group].min == log->positions[group].max ||
                           side_consume(log, group),
                       "a position cannot be stored");
    }
    for (int i = 0; i < SIDE_TRANSACTORS; i++)
        SIDE_AWAIT(side, side_transaction_end(side, i), "a transaction does not end");
}

void script_make(struct side_log *log)
{
    SIDE_AWAIT(log->side, side_create(log), "a topic cannot be made");
    log->state = OPEN;
    twin_of(log)->state = CLOSED;
}

void script_storm(struct mirroring *all)
{
    if (!one_in(all, 3))
        mirroring_storm(all, one_in(all, 2) ? STORM_GAP_MS : STORM_GAP_MS / 4);
}

/* ---- mirroring ---- */

/* The warning about missed records stays when the copy has caught up. Any other line may mean that
 * the source's ends are unknown, and then a lag of 0 records proves nothing. */
static bool has_only_missed_records(const char *troubles)
{
    while (*troubles != '\0') {
        const char *end = troubles + strcspn(troubles, "\n");
        const char *warning = strstr(troubles, "before they were copied");
        if (warning == NULL || warning > end)
            return false;
        troubles = *end == '\0' ? end : end + 1;
    }
    return true;
}

bool summary_is_current(const struct mirror_summary *summary)
{
    return summary->partitions == MIRRORING_LOGS && summary->lag_records == 0 &&
           summary->stopped_partitions == 0 && !summary->is_behind &&
           has_only_missed_records(summary->troubles);
}

bool summary_has_stopped(const struct mirror_summary *summary)
{
    return summary->stopped_partitions > 0;
}

static bool position_is_copied(struct side_log *log, enum mirroring_group group)
{
    int64_t offset, wanted = twin_of(log)->positions[group].min;
    return wanted < log->deleted_to ||
           (side_position_fetch(log, group, &offset) && offset == wanted);
}

void script_catch_up(struct mirroring *all)
{
    mirroring_calm(all);
    script_finish(all->source);
    logs_for_each(log, all->target)
    {
        ledger_await_copy(log);
        for (enum mirroring_group group = 0; group < MIRRORING_GROUPS; group++)
            SIDE_AWAIT(all->target, position_is_copied(log, group), "a position is not copied");
    }
    SIDE_AWAIT(all->target, side_reports(all->target, summary_is_current),
               "the mirror seems behind");
    ledger_look(all->target);
}

/* The source's topics must stay open, whether or not the order is taken. */
static void loop_try(struct mirroring *all)
{
    mirroring_calm(all);
    (void)order_try(all->source, &(struct order){.verb = "start"});
    script_work(all, 4, 8);
    logs_for_each(log, all->source)
    {
        if (side_is_closed(log))
            ledger_fail(log, log->end, "a loop has made the source read-only");
    }
    (void)order_try(all->source, &(struct order){.verb = "remove"});
    mirroring_met(MET_LOOP, true);
}

static void opening(struct mirroring *all)
{
    struct side *source = all->source, *target = all->target;
    mirroring_calm(all);
    logs_for_each(log, source)
    {
        if (log->index != EVENTS_2 && log->index != NEWCOMER)
            script_make(log);
    }
    mirroring_storm(all, STORM_GAP_MS);
    script_work(all, 0, 10);
    order_give(target, (struct order){.verb = "start", .rate = one_in(all, 4) ? "4096" : NULL});
    mirroring_storm(all, STORM_GAP_MS);
    script_work(all, 2, 10);
    if (one_in(all, 4)) {
        order_give(target, (struct order){.verb = "pause"});
        script_work(all, 1, 6);
        order_give(target, (struct order){.verb = "start"});
        mirroring_met(MET_PAUSE, true);
    }
    if (one_in(all, 8))
        loop_try(all);
    if (one_in(all, 10))
        disaster_lost_disk(target);
    if (one_in(all, 6))
        disaster_old_disk(one_in(all, 2) ? source : target);
    (void)order_try(target, &(struct order){.verb = one_in(all, 2) ? "status" : "partitions"});
    mirroring_met(MET_ADDED, side_is_closed(&target->logs[EVENTS_0]));
    script_make(&source->logs[EVENTS_2]);
    script_make(&source->logs[NEWCOMER]);
    mirroring_storm(all, STORM_GAP_MS);
    script_work(all, 1, 10);
    if (one_in(all, 3))
        script_catch_up(all);
}

/* ---- the end ---- */

/* The switched topics are ordinary ones, also after a restart and without their mirror. */
static void closing(struct mirroring *all)
{
    struct side *target = all->target;
    if (one_in(all, 10))
        disaster_lost_disk(target);
    if (one_in(all, 2))
        cluster_lose(target->cluster);
    mirroring_calm(all);
    if (one_in(all, 2))
        order_give(target, (struct order){.verb = "remove", .accept = "records"});
    logs_for_each(log, target)
    {
        SIDE_AWAIT(target, side_write(log), "a write fails");
        SIDE_AWAIT(target, side_transact(log, 0), "no transaction begins");
    }
    script_finish(target);
    logs_for_each(log, target)
    {
        ledger_verify(log);
        memset(log->checked, 0, sizeof log->checked);
        for (enum mirroring_group group = 0; group < MIRRORING_GROUPS; group++)
            SIDE_AWAIT(target, side_position_check(log, group), "a position cannot be read");
    }
    ledger_look(target);
    cluster_node_stop(side_controller(target));
}

static const struct ending {
    void (*play)(struct mirroring *all);
    const char *name;
    bool needs_thin;
} endings[] = {
    {ending_planned, "a planned switch", false},
    {ending_forced, "a switch without the source", false},
    {ending_late_write, "a late write", false},
    {ending_source_loses, "the source loses records", false},
    {ending_topic_anew, "the source makes a topic anew", false},
    {ending_drill, "a drill", false},
    {ending_forced, "a switch without the source", false},
    {ending_marker_lost, "the source compacts a marker away", false},
    {ending_source_unclean, "an unclean election on the source", true},
    {ending_target_unclean, "an unclean election on the target", true},
};

static const struct ending *ending_of(uint64_t seed)
{
    return &endings[seed % (sizeof endings / sizeof *endings)];
}

bool mirroring_needs_thin(uint64_t seed)
{
    return ending_of(seed)->needs_thin;
}

const char *mirroring_play(struct mirroring *all)
{
    const struct ending *ending = ending_of(all->source->cluster->seed);
    opening(all);
    cluster_say(all->target->cluster, "the ending: %s", ending->name);
    ending->play(all);
    closing(all);
    return ending->name;
}
