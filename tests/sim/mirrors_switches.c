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
        (enum mirroring_situation)(MET_WRITTEN + random_below(&all->random, 3));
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

/* The source's leader has acknowledged a record that its consumers cannot see yet. */
static void switch_below_minimum(struct mirroring *all)
{
    struct side *source = all->source;
    struct side_log *log = &source->logs[EVENTS_0];
    SIDE_AWAIT(source, side_set(log, "min.insync.replicas", "2"), "a setting is refused");
    disaster_send_away(source, disaster_replica(log, false));
    mirroring_pass(all, SWITCH_MS / 4);
    SIDE_AWAIT(source, side_write_hastily(log), "a write with acks=1 fails");
    switch_expect_refusal(all, NULL, "the source has not committed a record");
    source->absent = NULL;
    mirroring_calm(all);
    SIDE_AWAIT(source, side_set(log, "min.insync.replicas", "1"), "a setting is refused");
    mirroring_met(MET_UNCOMMITTED, true);
}

void switch_await_copies(struct mirroring *all)
{
    logs_for_each(log, all->target)
    {
        SIDE_AWAIT(all->target, side_is_closed(log), "a partition is not mirrored");
    }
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
            log->inherited[group] = POSITION_UNREAD;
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

void switch_compare_sealed(struct mirroring *all, uint32_t logs, bool is_exact)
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
        log->shared_end = twin_of(log)->shared_end = note.offset;
    }
}

void switch_exactly(struct mirroring *all, uint32_t logs, const char *topics)
{
    script_finish(all->source);
    switch_over(all, logs, (struct order){.topics = topics});
    script_work(all, 0, 4);
    switch_compare_sealed(all, logs, true);
}

/* ---- rewinds ---- */

static bool asks_for_rewind(const struct side_log *log)
{
    struct mirrored_partition note = side_note(log);
    return note.state == MIRRORED_STOPPED ||
           (note.state == MIRRORED_COPYING && note.remark[0] != '\0');
}

/* The operator rewinds whenever a partition asks for it. */
static bool is_rewound(struct side *side)
{
    bool is_asked = false;
    logs_for_each(log, side)
    {
        if (!asks_for_rewind(log))
            continue;
        if (!log->is_unchecked)
            ledger_fail(log, log->end, "the partition has stopped without a reason");
        /* A second one is due if the source has deleted a transaction's marker. */
        if (++log->rewinds > (log->index == TRIMMED ? 2 : 1))
            ledger_fail(log, log->end, "the partition stops again after a rewind");
        mirroring_met(MET_COMPACTED_FORK, log->index == TABLE);
        is_asked = true;
    }
    if (!is_asked)
        return side_reports(side, summary_is_current);
    script_storm(side->all);
    order_give(side, (struct order){.verb = "rewind", .topics = "*"});
    mirroring_calm(side->all);
    mirroring_pass(side->all, SUMMARY_MS);
    return false;
}

/* Returns the first offset at which the copy differs from its source; -1: there is none. */
static int64_t stop_wait(struct side_log *log, uint32_t may_stop)
{
    struct side *target = log->side;
    ledger_verify(twin_of(log));
    ledger_verify(log);
    int64_t parting = ledger_parting(log);
    /* A log may also stop if its source has deleted the records that would be compared. */
    log->is_unchecked = parting >= 0 || is_among(log, may_stop | 1 << TRIMMED);
    log->rewinds = 0;
    /* Newer records may have replaced all that differed. Then the keys' values are the judge. */
    if (parting < 0 || log->index == TABLE)
        return parting;
    cluster_say(target->cluster, "%s-%d has parted", log->topic, log->partition);
    SIDE_AWAIT(target, side_note(log).state == MIRRORED_STOPPED,
               "a partition goes on though its source lacks records");
    ledger_verify(log);
    SIDE_AWAIT(target, side_reports(target, summary_has_stopped),
               "stopped partitions are not reported");
    mirroring_met(MET_LOSS, true);
    mirroring_met(MET_LOSS_COVERED, twin_of(log)->end >= log->end);
    return parting;
}

void switch_rewind(struct mirroring *all, uint32_t may_stop)
{
    struct side *target = all->target;
    int64_t partings[MIRRORING_LOGS];
    struct put_back *put_backs[MIRRORING_LOGS];
    logs_for_each(log, target)
    {
        partings[log->index] = stop_wait(log, may_stop);
        put_backs[log->index] = put_back_begin(log);
    }
    struct cluster_node *old = &target->cluster->nodes[random_below(&all->random, SIDE_NODES)];
    struct simulated_storage *disk = one_in(all, 3) ? cluster_disk_copy(old) : NULL;
    mirroring_pass(all, SUMMARY_MS);
    SIDE_AWAIT(target, is_rewound(target), "the mirror does not go on after a rewind");
    logs_for_each(log, target)
    {
        if (partings[log->index] >= 0 && log->rewinds > 0)
            ledger_expect_set_aside(log, partings[log->index]);
        put_back_end(put_backs[log->index], partings[log->index]);
        if (log->is_unchecked)
            ledger_forget(log, 0);
        log->is_unchecked = false;
        mirroring_met(MET_OLD_DISK, disk != NULL && log->rewinds > 0);
    }
    if (disk != NULL)
        disaster_disk_back(target, old, disk);
}

/* The other side may have deleted copied records before the ledger has seen them there. */
static bool has_own_record(const struct side_log *log)
{
    int64_t first = log->deleted_to > log->shared_end ? log->deleted_to : log->shared_end;
    for (int64_t offset = first; offset < log->end; offset++) {
        uint32_t serial = log->cells[offset].serial;
        if (serial != 0 && log->side->all->records[serial].side == log->side &&
            twin_of(log)->cells[offset].serial != serial)
            return true;
    }
    return false;
}

/* The target's open topics become copies again. It may have records that its source lacks. */
static void stand_by(struct mirroring *all, const char *topics)
{
    struct side *target = all->target;
    struct side_log *trimmed = &target->logs[TRIMMED];
    bool is_forked = has_own_record(trimmed) && twin_of(trimmed)->deleted_to >= trimmed->end;
    side_producers_restart(target);
    logs_for_each(log, target)
    {
        if (log->deleted_to < twin_of(log)->deleted_to)
            log->deleted_to = twin_of(log)->deleted_to;
    }
    script_storm(all);
    /* The signs of a live side rest on the times of records, and the clocks jump. */
    order_give(target, (struct order){
                           .verb = "start", .topics = topics, .accept = "writes,switch,records"});
    logs_for_each(log, target)
    {
        SIDE_AWAIT(target, side_is_closed(log), "the mirror does not adopt a topic");
        log->state = CLOSED;
    }
    mirroring_calm(all);
    switch_rewind(all, 0);
    if (is_forked && trimmed->rewinds == 0)
        ledger_fail(trimmed, 0, "records that the source never had are deleted without a rewind");
    script_work(all, 1, 4);
    if (one_in(all, 2))
        script_catch_up(all);
    switch_exactly(all, ALL_LOGS, NULL);
}

static void go_back(struct mirroring *all)
{
    script_finish(all->target);
    all->source = all->target;
    all->target = all->source->other;
    logs_for_each(log, all->target)
    {
        log->purged_to = 0;
    }
    if (one_in(all, 2))
        order_give(all->source, (struct order){.verb = "remove", .accept = "records"});
    stand_by(all, NULL);
    mirroring_met(MET_BACK, true);
}

/* ---- endings ---- */

void ending_planned(struct mirroring *all)
{
    uint32_t first = one_in(all, 2) ? 1 << TABLE | 1 << TRIMMED : 0;
    switch_too_early(all);
    if (all->is_thin) {
        mirroring_calm(all);
        script_finish(all->source);
        switch_below_minimum(all);
    }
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
    if (one_in(all, 2)) { /* The switch has to wait for the copy. */
        order_give(all->target, (struct order){.verb = "start", .rate = "1024"});
        script_work(all, 4, 8);
    }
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
    switch_await_copies(all);
    if (one_in(all, 3)) /* The records then lag behind the positions. */
        order_give(all->target, (struct order){.verb = "start", .rate = "1024"});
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
    switch_compare_sealed(all, ALL_LOGS, false);
    side_work_judge(all->target);
    go_back(all);
    if (one_in(all, 4))
        go_back(all);
}

/* The standby opens some topics or all, while the source goes on. */
void ending_drill(struct mirroring *all)
{
    bool is_whole = one_in(all, 2);
    uint32_t logs = is_whole ? ALL_LOGS : 1 << TABLE | 1 << TRIMMED;
    switch_await_copies(all);
    script_work(all, 1, 3);
    switch_over(all, logs,
                (struct order){.is_without_source = true, .topics = is_whole ? NULL : "t*"});
    logs_for_each(log, all->source)
    {
        log->state = OPEN;
    }
    script_work(all, 0, 6);
    mirroring_calm(all);
    script_finish(all->source);
    switch_compare_sealed(all, logs, false);
    stand_by(all, is_whole ? NULL : "*");
    mirroring_met(MET_DRILL, true);
}
