/* SPDX-License-Identifier: Apache-2.0 */
/* The switches and rewinds of a seed with two clusters, and the endings without a disaster.
 * Checked:
 *
 *   a planned switch is refused while the source is in use, and is exact otherwise
 *   a partition stops if its source lacks records, and keeps them until it is rewound */
#include "sim/mirrors_script.h"

#include "handle/cluster/mirror_service.h"

enum { SWITCH_MS = 20000, REFUSAL_MS = 4000, SUMMARY_MS = 2000 };

static bool is_among(const struct side_log *log, uint32_t logs)
{
    return (logs >> log->index & 1) != 0;
}

static bool has_late_records(const struct mirror_summary *summary)
{
    return summary->late_records > 0;
}

/* ---- switches ---- */

/* `written` may be NULL. */
void switch_expect_refusal(struct mirroring *all, struct side_log *written, const char *reason)
{
    struct order order = {.verb = "switch", .timeout_ms = REFUSAL_MS};
    order_begin(all->target, &order);
    for (int64_t since_ms = mirroring_now_ms(all); !order_is_answered(&order);) {
        if (written != NULL && side_write(written) && mirroring_now_ms(all) - since_ms < SWITCH_MS)
            mirroring_pass(all, 100);
        else
            side_wait(all->target, since_ms, "a switch has no final answer");
    }
    if (order.error == ERROR_NONE)
        cluster_fail(all->target->cluster, "a planned switch succeeds though %s", reason);
}

static void switch_too_early(struct mirroring *all)
{
    struct side *source = all->source;
    struct side_log *log = &source->logs[EVENTS_0];
    enum mirroring_group group = one_in(all, 2) ? READERS : QUEUE;
    enum mirroring_situation obstacle =
        (enum mirroring_situation)(MET_WRITTEN + source->cluster->seed % 3);
    mirroring_calm(all);
    script_finish(source);
    if (obstacle == MET_WRITTEN) {
        switch_expect_refusal(all, log, "the source is written");
    } else if (obstacle == MET_OPEN) {
        source->cluster->faults.clock_jumps = false; /* A clock that is ahead would abort it. */
        for (int i = 0; i < SIDE_NODES; i++)
            simulated_executor_skew(source->cluster->nodes[i].events, 0);
        SIDE_AWAIT(source, side_transact(log, 0), "no transaction begins");
        script_storm(all);
        switch_expect_refusal(all, NULL, "a transaction is open");
    } else {
        SIDE_AWAIT(source, side_consume(log, group), "a position cannot be stored");
        SIDE_AWAIT(source, side_member(source, group, true), "a member cannot join");
        script_storm(all);
        switch_expect_refusal(all, NULL, "a group has a member");
        mirroring_calm(all);
        SIDE_AWAIT(source, side_member(source, group, false), "a member cannot leave");
    }
    mirroring_met(obstacle, true);
    script_work(all, 1, 3);
}

/* The applications leave the source. */
static void logs_leave(struct mirroring *all, uint32_t logs, bool is_exact)
{
    logs_for_each(log, all->target)
    {
        if (!is_among(log, logs))
            continue;
        log->state = OPENING;
        twin_of(log)->state = ABSENT;
        for (int group = 0; group < MIRRORING_GROUPS; group++) {
            struct position theirs = twin_of(log)->positions[group];
            if (theirs.max >= 0)
                log->positions[group] = theirs;
            if (!is_exact || theirs.max < 0)
                log->positions[group].min = -1;
        }
    }
}

/* An eager application begins as soon as a partition takes its records. */
static bool switch_is_done(struct side *side, struct order *order, bool is_eager)
{
    logs_for_each(log, side)
    {
        if (!is_eager || log->state != OPENING || !side_write(log))
            continue;
        (void)side_consume(log, one_in(side->all, 2) ? READERS : QUEUE);
        log->state = OPEN;
        mirroring_met(MET_EAGER, true);
    }
    if (!order_is_answered(order))
        return false;
    if (order->error != ERROR_NONE)
        order_begin(side, order);
    return order->error == ERROR_NONE;
}

void switch_over(struct mirroring *all, uint32_t logs, struct order order)
{
    struct side *target = all->target;
    uint64_t crashes = target->cluster->crashes;
    bool is_eager = one_in(all, 2);
    logs_leave(all, logs, !order.is_without_source);
    script_storm(all);
    order.verb = "switch";
    order.timeout_ms = SWITCH_MS;
    order_begin(target, &order);
    SIDE_AWAIT(target, switch_is_done(target, &order, is_eager), order.text);
    mirroring_met(MET_SWITCH_CRASH, target->cluster->crashes > crashes);
    logs_for_each(log, target)
    {
        if (!is_among(log, logs) || log->state == OPEN)
            continue;
        struct mirrored_partition note = side_note(log);
        for (int group = 0; note.state == MIRRORED_SEALED && group < MIRRORING_GROUPS; group++)
            if (order.is_without_source && log->positions[group].max > note.offset)
                log->positions[group].max = note.offset; /* Or it would pass new records. */
        log->state = OPEN;
    }
}

static void sealed_compare(struct mirroring *all, uint32_t logs, bool is_exact)
{
    mirroring_calm(all);
    script_finish(all->target);
    logs_for_each(log, all->target)
    {
        if (!is_among(log, logs))
            continue;
        struct mirrored_partition note = side_note(log);
        if (note.state != MIRRORED_SEALED)
            ledger_fail(log, log->end, "the partition is not sealed after its switch");
        ledger_compare_sealed(log, note.offset, is_exact);
    }
}

void switch_exactly(struct mirroring *all, uint32_t logs, const char *topics)
{
    script_finish(all->source);
    switch_over(all, logs, (struct order){.topics = topics});
    script_work(all, 0, 4);
    sealed_compare(all, logs, true);
}

/* ---- rewinds ---- */

/* Both sides are quiet. A partition must stop if it has records that its source lacks. */
void switch_rewind(struct mirroring *all)
{
    struct side *target = all->target;
    int64_t partings[MIRRORING_LOGS];
    const struct order rewind = {.verb = "rewind", .topics = "*"};
    bool any = false;
    logs_for_each(log, target)
    {
        ledger_verify(twin_of(log));
        ledger_verify(log);
        partings[log->index] = ledger_parting(log);
        /* A log may also stop if its source has deleted the records that would be compared. */
        log->is_unchecked = partings[log->index] >= 0 || log->index == TRIMMED;
        if (!log->is_unchecked && side_note(log).state != MIRRORED_COPYING)
            ledger_fail(log, log->end, "the partition has stopped without a reason");
        if (partings[log->index] < 0)
            continue;
        cluster_say(target->cluster, "%s-%d has parted", log->topic, log->partition);
        SIDE_AWAIT(target, side_note(log).state == MIRRORED_STOPPED,
                   "a partition goes on though its source lacks records");
        ledger_verify(log);
        mirroring_met(MET_LOSS, true);
        mirroring_met(MET_LOSS_COVERED, twin_of(log)->end >= log->end);
        any = true;
    }
    SIDE_AWAIT(target, !any || side_reports(target, summary_has_stopped),
               "stopped partitions are not reported");
    script_storm(all);
    order_give(target, rewind);
    mirroring_calm(all);
    mirroring_pass(all, SUMMARY_MS);
    SIDE_AWAIT(target,
               side_reports(target, summary_is_current) ||
                   side_reports(target, summary_has_stopped),
               "the mirror does not go on after a rewind");
    if (side_note(&target->logs[TRIMMED]).state == MIRRORED_STOPPED)
        order_give(target, rewind); /* The source has deleted a transaction's marker. */
    SIDE_AWAIT(target, side_reports(target, summary_is_current),
               "a partition stops again after a rewind");
    logs_for_each(log, target)
    {
        if (!log->is_unchecked)
            continue;
        if (partings[log->index] >= 0)
            ledger_expect_set_aside(log, partings[log->index]);
        ledger_forget(log, 0);
        log->is_unchecked = false;
    }
}

static void go_back(struct mirroring *all)
{
    script_finish(all->target);
    all->source = all->target;
    all->target = all->source->other;
    side_producers_restart(all->target);
    logs_for_each(log, all->target)
    {
        log->purged_to = 0;
        if (log->deleted_to < twin_of(log)->deleted_to)
            log->deleted_to = twin_of(log)->deleted_to;
    }
    if (one_in(all, 2))
        order_give(all->source, (struct order){.verb = "remove", .accept = "records"});
    script_storm(all);
    order_give(all->target, (struct order){.verb = "start", .accept = "writes"});
    logs_for_each(log, all->target)
    {
        SIDE_AWAIT(all->target, side_is_closed(log), "the mirror does not take a topic over");
        log->state = CLOSED;
    }
    mirroring_calm(all);
    switch_rewind(all);
    script_work(all, 1, 4);
    if (one_in(all, 2))
        script_catch_up(all);
    switch_exactly(all, ALL_LOGS, NULL);
    mirroring_met(MET_BACK, true);
}

/* ---- endings ---- */

void ending_planned(struct mirroring *all)
{
    uint32_t first = one_in(all, 2) ? 1 << TABLE | 1 << TRIMMED : 0;
    switch_too_early(all);
    if (first != 0) {
        switch_exactly(all, first, "t*");
        script_work(all, 1, 4);
        mirroring_met(MET_PART, true);
    }
    switch_exactly(all, ALL_LOGS & ~first, NULL);
    if (one_in(all, 3))
        go_back(all);
}

void ending_late_write(struct mirroring *all)
{
    struct side_log *log = &all->source->logs[random_below(&all->random, MIRRORING_LOGS)];
    switch_exactly(all, ALL_LOGS, NULL);
    script_storm(all);
    SIDE_AWAIT(all->source, side_write(log), "a write fails");
    SIDE_AWAIT(all->target, side_reports(all->target, has_late_records),
               "a late write is not reported");
    mirroring_met(MET_LATE_WRITE, true);
    if (one_in(all, 2))
        go_back(all);
}

void ending_forced(struct mirroring *all)
{
    logs_for_each(log, all->target)
    {
        SIDE_AWAIT(all->target, side_is_closed(log), "a partition is not mirrored");
    }
    script_work(all, 1, 3);
    if (one_in(all, 2))
        links_cut(all->links);
    script_work(all, 0, 3);
    (void)side_trim(&all->source->logs[TRIMMED]);
    all->source->is_away = !one_in(all, 4);
    if (all->source->is_away)
        cluster_lose(all->source->cluster);
    side_producers_restart(all->source);
    switch_over(all, ALL_LOGS, (struct order){.is_without_source = true});
    script_work(all, 0, 6);
    all->source->is_away = false;
    sealed_compare(all, ALL_LOGS, false);
    go_back(all);
}
