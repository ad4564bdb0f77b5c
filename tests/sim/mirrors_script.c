/* SPDX-License-Identifier: Apache-2.0 */
/* The course of a seed with two clusters: a mirror runs under faults, and comes to one of the
 * endings below. Checked:
 *
 *   without faults the mirror catches up, and every node says so
 *   a planned switch is refused while the source is in use, and is exact otherwise
 *   a partition stops if its source lacks records, and keeps them until it is rewound */
#include "sim/mirrors.h"

#include "handle/cluster/mirror_service.h"

enum {
    ROUND_MS_MAX = 500,
    STORM_GAP_MS = 1000,
    SWITCH_MS = 20000,
    REFUSAL_MS = 4000,
    SUMMARY_MS = 2000
};

/* ---- applications ---- */

static bool is_among(const struct side_log *log, uint32_t logs)
{
    return (logs >> log->index & 1) != 0;
}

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

static void work(struct mirroring *all, int rounds_min, int rounds_max)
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
static void work_finish(struct side *side)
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

static void log_make(struct side_log *log)
{
    SIDE_AWAIT(log->side, side_create(log), "a topic cannot be made");
    log->state = OPEN;
    twin_of(log)->state = CLOSED;
}

static void storm_maybe(struct mirroring *all)
{
    if (!one_in(all, 3))
        mirroring_storm(all, one_in(all, 2) ? STORM_GAP_MS : STORM_GAP_MS / 4);
}

/* ---- mirroring ---- */

static bool is_current(const struct mirror_summary *summary)
{
    return summary->partitions == MIRRORING_LOGS && summary->lag_records == 0 &&
           summary->stopped_partitions == 0 && !summary->is_behind &&
           (summary->troubles[0] == '\0' ||
            strstr(summary->troubles, "before they were copied") != NULL);
}

static bool has_stopped(const struct mirror_summary *summary)
{
    return summary->stopped_partitions > 0;
}

static bool has_late_records(const struct mirror_summary *summary)
{
    return summary->late_records > 0;
}

static bool position_is_copied(struct side_log *log, enum mirroring_group group)
{
    int64_t offset, wanted = twin_of(log)->positions[group].min;
    return wanted < log->deleted_to ||
           (side_position_fetch(log, group, &offset) && offset == wanted);
}

static void catch_up(struct mirroring *all)
{
    mirroring_calm(all);
    work_finish(all->source);
    logs_for_each(log, all->target)
    {
        ledger_await_copy(log);
        for (enum mirroring_group group = 0; group < MIRRORING_GROUPS; group++)
            SIDE_AWAIT(all->target, position_is_copied(log, group), "a position is not copied");
    }
    SIDE_AWAIT(all->target, side_reports(all->target, is_current), "the mirror seems behind");
    ledger_look(all->target);
}

/* The source's topics must stay open, whether or not the order is taken. */
static void loop_try(struct mirroring *all)
{
    mirroring_calm(all);
    (void)order_try(all->source, &(struct order){.verb = "start"});
    work(all, 4, 8);
    logs_for_each(log, all->source)
    {
        if (side_is_closed(log))
            ledger_fail(log, log->end, "a loop has made the source read-only");
    }
    (void)order_try(all->source, &(struct order){.verb = "remove"});
    mirroring_met(MET_LOOP, true);
}

/* The node copies every log again, and must end with the same producers and transactions. */
static void disk_lose(struct side *side)
{
    struct cluster_node *node = &side->cluster->nodes[random_below(&side->all->random, SIDE_NODES)];
    mirroring_calm(side->all);
    int32_t id = node->founding.node_id;
    cluster_steward_wipe(node);
    node->fixed_id = id;
    work(side->all, 1, 3);
    mirroring_calm(side->all);
    mirroring_met(MET_LOST_DISK, true);
}

static void opening(struct mirroring *all)
{
    struct side *source = all->source, *target = all->target;
    mirroring_calm(all);
    logs_for_each(log, source)
    {
        if (log->index != EVENTS_2 && log->index != NEWCOMER)
            log_make(log);
    }
    mirroring_storm(all, STORM_GAP_MS);
    work(all, 0, 10);
    order_give(target, (struct order){.verb = "start", .rate = one_in(all, 4) ? "4096" : NULL});
    mirroring_storm(all, STORM_GAP_MS);
    work(all, 2, 10);
    if (one_in(all, 4)) {
        order_give(target, (struct order){.verb = "pause"});
        work(all, 1, 6);
        order_give(target, (struct order){.verb = "start"});
        mirroring_met(MET_PAUSE, true);
    }
    if (one_in(all, 8))
        loop_try(all);
    if (one_in(all, 10))
        disk_lose(target);
    (void)order_try(target, &(struct order){.verb = one_in(all, 2) ? "status" : "partitions"});
    mirroring_met(MET_ADDED, side_is_closed(&target->logs[EVENTS_0]));
    log_make(&source->logs[EVENTS_2]);
    log_make(&source->logs[NEWCOMER]);
    mirroring_storm(all, STORM_GAP_MS);
    work(all, 1, 10);
    if (one_in(all, 3))
        catch_up(all);
}

/* ---- switches ---- */

/* `written` may be NULL. */
static void refusal_expect(struct mirroring *all, struct side_log *written, const char *reason)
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
    work_finish(source);
    if (obstacle == MET_WRITTEN) {
        refusal_expect(all, log, "the source is written");
    } else if (obstacle == MET_OPEN) {
        source->cluster->faults.clock_jumps = false; /* A clock that is ahead would abort it. */
        for (int i = 0; i < SIDE_NODES; i++)
            simulated_executor_skew(source->cluster->nodes[i].events, 0);
        SIDE_AWAIT(source, side_transact(log, 0), "no transaction begins");
        storm_maybe(all);
        refusal_expect(all, NULL, "a transaction is open");
    } else {
        SIDE_AWAIT(source, side_consume(log, group), "a position cannot be stored");
        SIDE_AWAIT(source, side_member(source, group, true), "a member cannot join");
        storm_maybe(all);
        refusal_expect(all, NULL, "a group has a member");
        mirroring_calm(all);
        SIDE_AWAIT(source, side_member(source, group, false), "a member cannot leave");
    }
    mirroring_met(obstacle, true);
    work(all, 1, 3);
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

static void switch_over(struct mirroring *all, uint32_t logs, struct order order)
{
    struct side *target = all->target;
    uint64_t crashes = target->cluster->crashes;
    bool is_eager = one_in(all, 2);
    logs_leave(all, logs, !order.is_without_source);
    storm_maybe(all);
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
    work_finish(all->target);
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

static void switch_exactly(struct mirroring *all, uint32_t logs, const char *topics)
{
    work_finish(all->source);
    switch_over(all, logs, (struct order){.topics = topics});
    work(all, 0, 4);
    sealed_compare(all, logs, true);
}

/* ---- rewinds ---- */

/* Both sides are quiet. A partition must stop if it has records that its source lacks. */
static void rewind_parted(struct mirroring *all)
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
    SIDE_AWAIT(target, !any || side_reports(target, has_stopped),
               "stopped partitions are not reported");
    storm_maybe(all);
    order_give(target, rewind);
    mirroring_calm(all);
    mirroring_pass(all, SUMMARY_MS);
    SIDE_AWAIT(target, side_reports(target, is_current) || side_reports(target, has_stopped),
               "the mirror does not go on after a rewind");
    if (side_note(&target->logs[TRIMMED]).state == MIRRORED_STOPPED)
        order_give(target, rewind); /* The source has deleted a transaction's marker. */
    SIDE_AWAIT(target, side_reports(target, is_current), "a partition stops again after a rewind");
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
    work_finish(all->target);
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
        order_give(all->source, (struct order){.verb = "remove"});
    storm_maybe(all);
    order_give(all->target, (struct order){.verb = "start"});
    logs_for_each(log, all->target)
    {
        SIDE_AWAIT(all->target, side_is_closed(log), "the mirror does not take a topic over");
        log->state = CLOSED;
    }
    mirroring_calm(all);
    rewind_parted(all);
    work(all, 1, 4);
    if (one_in(all, 2))
        catch_up(all);
    switch_exactly(all, ALL_LOGS, NULL);
    mirroring_met(MET_BACK, true);
}

/* ---- endings ---- */

static void planned(struct mirroring *all)
{
    uint32_t first = one_in(all, 2) ? 1 << TABLE | 1 << TRIMMED : 0;
    switch_too_early(all);
    if (first != 0) {
        switch_exactly(all, first, "t*");
        work(all, 1, 4);
        mirroring_met(MET_PART, true);
    }
    switch_exactly(all, ALL_LOGS & ~first, NULL);
    if (one_in(all, 3))
        go_back(all);
}

static void late_write(struct mirroring *all)
{
    struct side_log *log = &all->source->logs[random_below(&all->random, MIRRORING_LOGS)];
    switch_exactly(all, ALL_LOGS, NULL);
    storm_maybe(all);
    SIDE_AWAIT(all->source, side_write(log), "a write fails");
    SIDE_AWAIT(all->target, side_reports(all->target, has_late_records),
               "a late write is not reported");
    mirroring_met(MET_LATE_WRITE, true);
    if (one_in(all, 2))
        go_back(all);
}

static void forced(struct mirroring *all)
{
    logs_for_each(log, all->target)
    {
        SIDE_AWAIT(all->target, side_is_closed(log), "a partition is not mirrored");
    }
    work(all, 1, 3);
    if (one_in(all, 2))
        links_cut(all->links);
    work(all, 0, 3);
    (void)side_trim(&all->source->logs[TRIMMED]);
    all->source->is_away = !one_in(all, 4);
    if (all->source->is_away)
        cluster_lose(all->source->cluster);
    side_producers_restart(all->source);
    switch_over(all, ALL_LOGS, (struct order){.is_without_source = true});
    work(all, 0, 6);
    all->source->is_away = false;
    sealed_compare(all, ALL_LOGS, false);
    go_back(all);
}

/* All disks of the source go back, so it may give the lost offsets and epochs again. */
static void source_loses(struct mirroring *all)
{
    struct side *source = all->source;
    struct simulated_storage *disks[SIDE_NODES];
    int64_t ends[MIRRORING_LOGS];
    int32_t sequences[MIRRORING_LOGS];
    bool repeats_epochs = one_in(all, 2);
    catch_up(all);
    for (int i = 0; i < SIDE_NODES; i++)
        disks[i] = cluster_disk_copy(&source->cluster->nodes[i]);
    if (repeats_epochs)
        cluster_lose(source->cluster);
    logs_for_each(log, source)
    {
        ends[log->index] = log->end;
        sequences[log->index] = log->sequence;
        for (uint64_t left = random_below(&all->random, 4); left > 0; left--)
            SIDE_AWAIT(source, side_write(log), "a write fails");
    }
    catch_up(all);
    cluster_lose(source->cluster);
    source->cluster->old_disk.may_fork = true;
    for (int i = 0; i < SIDE_NODES; i++)
        cluster_disk_put_back(&source->cluster->nodes[i], disks[i]);
    if (one_in(all, 2))
        links_cut(all->links);
    logs_for_each(log, source)
    {
        ledger_forget(log, ends[log->index]);
        log->sequence = sequences[log->index];
        if (repeats_epochs && log->index == TABLE)
            continue; /* Compaction could remove the only evidence. */
        for (uint64_t left = random_below(&all->random, 6); left > 0; left--)
            SIDE_AWAIT(source, side_write(log), "a write fails");
    }
    mirroring_calm(all);
    rewind_parted(all);
    work(all, 1, 4);
    switch_exactly(all, ALL_LOGS, NULL);
}

static void topic_anew(struct mirroring *all)
{
    struct side_log *log = &all->source->logs[NEWCOMER], *copy = twin_of(log);
    catch_up(all);
    int64_t end = copy->end;
    if (one_in(all, 2))
        links_cut(all->links);
    SIDE_AWAIT(all->source, side_delete(log), "a topic cannot be deleted");
    mirroring_pass(all, random_between(&all->random, 100, 3000));
    ledger_forget(log, 0);
    log->sequence = 0;
    log_make(log);
    SIDE_AWAIT(all->source, side_write(log) && side_write(log) && log->end > end, "a write fails");
    log->state = ABSENT;
    links_heal(all->links);
    storm_maybe(all);
    work(all, 1, 4);
    work_finish(all->source);
    refusal_expect(all, NULL, "a topic was made anew");
    mirroring_calm(all);
    SIDE_AWAIT(all->target, side_reports(all->target, has_stopped),
               "a topic that was made anew is not reported");
    ledger_verify(copy);
    for (int64_t offset = end; offset < copy->end; offset++)
        if (copy->cells[offset].serial != 0)
            ledger_fail(copy, offset, "the mirror has a record of another topic");
    mirroring_met(MET_ANEW, true);
    if (end > 0 && one_in(all, 2)) {
        log->positions[READERS].min = log->positions[QUEUE].min = -1;
        log->state = OPEN;
        rewind_parted(all);
        switch_exactly(all, ALL_LOGS, NULL);
    } else {
        switch_exactly(all, ALL_LOGS & ~(1U << NEWCOMER), "*,!newcomer");
        switch_over(all, 1 << NEWCOMER, (struct order){.is_without_source = true});
    }
}

/* The switched topics are ordinary ones, also after a restart and without their mirror. */
static void closing(struct mirroring *all)
{
    struct side *target = all->target;
    if (one_in(all, 10))
        disk_lose(target);
    if (one_in(all, 2))
        cluster_lose(target->cluster);
    mirroring_calm(all);
    if (one_in(all, 2))
        order_give(target, (struct order){.verb = "remove"});
    logs_for_each(log, target)
    {
        SIDE_AWAIT(target, side_write(log), "a write fails");
        SIDE_AWAIT(target, side_transact(log, 0), "no transaction begins");
    }
    work_finish(target);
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

const char *mirroring_play(struct mirroring *all)
{
    static const struct {
        void (*play)(struct mirroring *all);
        const char *name;
    } endings[] = {{planned, "a planned switch"},
                   {forced, "a switch without the source"},
                   {late_write, "a late write"},
                   {source_loses, "the source loses records"},
                   {topic_anew, "the source makes a topic anew"}};
    size_t chosen = all->source->cluster->seed % (sizeof endings / sizeof *endings);
    opening(all);
    cluster_say(all->target->cluster, "the ending: %s", endings[chosen].name);
    endings[chosen].play(all);
    closing(all);
    return endings[chosen].name;
}
