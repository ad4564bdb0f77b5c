/* SPDX-License-Identifier: Apache-2.0 */
/* The disasters of a seed with two clusters: either side loses disks or records. Checked:
 *
 *   an old disk does not make in-sync replicas differ
 *   after an unclean election no aborted record is shown, and no transaction stays open
 *   a marker that compaction has removed does not let the next one decide two transactions */
#include "sim/mirrors_script.h"

enum { COMPACTION_MS = 2000 };

static void writes_make(struct side_log *log, uint64_t count)
{
    for (; count > 0; count--)
        SIDE_AWAIT(log->side, side_write(log), "a write fails");
}

static void setting_make(struct side_log *log, const char *key, const char *value)
{
    SIDE_AWAIT(log->side, side_set(log, key, value), "a setting is refused");
}

/* ---- disks ---- */

void disaster_disk_back(struct side *side, struct cluster_node *node,
                        struct simulated_storage *disk)
{
    mirroring_calm(side->all);
    cluster_node_crash(node, one_in(side->all, 2));
    cluster_disk_put_back(node, disk);
    mirroring_calm(side->all);
    ledger_look(side);
}

void disaster_old_disk(struct side *side)
{
    struct cluster_node *node = &side->cluster->nodes[random_below(&side->all->random, SIDE_NODES)];
    mirroring_calm(side->all);
    struct simulated_storage *disk = cluster_disk_copy(node);
    script_work(side->all, 1, 4);
    disaster_disk_back(side, node, disk);
}

/* The node copies every log again, and must end with the same producers and transactions. */
void disaster_lost_disk(struct side *side)
{
    struct cluster_node *node = &side->cluster->nodes[random_below(&side->all->random, SIDE_NODES)];
    mirroring_calm(side->all);
    int32_t id = node->founding.node_id;
    cluster_steward_wipe(node);
    node->fixed_id = id;
    script_work(side->all, 1, 3);
    mirroring_calm(side->all);
    mirroring_met(MET_LOST_DISK, true);
}

/* All disks of the source go back, so it may give the lost offsets and epochs again. */
void ending_source_loses(struct mirroring *all)
{
    struct side *source = all->source;
    struct simulated_storage *disks[SIDE_NODES];
    int64_t ends[MIRRORING_LOGS];
    int32_t sequences[MIRRORING_LOGS];
    /* Compaction hides a fork only if all of the choices below agree. Chance alone would take
     * hundreds of seeds for that. */
    bool hides_fork = source->cluster->seed / 10 % 2 == 1;
    bool repeats_epochs = hides_fork || one_in(all, 2);
    script_catch_up(all);
    for (int i = 0; i < SIDE_NODES; i++)
        disks[i] = cluster_disk_copy(&source->cluster->nodes[i]);
    if (repeats_epochs)
        cluster_lose(source->cluster);
    logs_for_each(log, source)
    {
        ends[log->index] = log->end;
        sequences[log->index] = log->sequence;
        writes_make(log, hides_fork ? 2 : random_below(&all->random, 4));
    }
    script_catch_up(all);
    cluster_lose(source->cluster);
    source->cluster->old_disk.may_fork = true;
    for (int i = 0; i < SIDE_NODES; i++)
        cluster_disk_put_back(&source->cluster->nodes[i], disks[i]);
    if (hides_fork || one_in(all, 2))
        links_cut(all->links);
    /* With one key, no newer record replaces a lost one. */
    all->writes_one_key = hides_fork || one_in(all, 2);
    logs_for_each(log, source)
    {
        ledger_forget(log, ends[log->index]);
        log->sequence = sequences[log->index];
        uint64_t most = log->index == TABLE ? 24 : 6;
        writes_make(log, hides_fork ? most : random_below(&all->random, most));
    }
    all->writes_one_key = false;
    if (hides_fork || one_in(all, 2)) /* Compaction removes evidence. */
        mirroring_pass(all, COMPACTION_MS);
    mirroring_calm(all);
    switch_rewind(all, 0);
    script_work(all, 1, 4);
    switch_exactly(all, ALL_LOGS, NULL);
}

/* ---- topics and markers ---- */

void ending_topic_anew(struct mirroring *all)
{
    struct side_log *log = &all->source->logs[NEWCOMER], *copy = twin_of(log);
    script_catch_up(all);
    int64_t end = copy->end;
    if (one_in(all, 2))
        links_cut(all->links);
    SIDE_AWAIT(all->source, side_delete(log), "a topic cannot be deleted");
    mirroring_pass(all, random_between(&all->random, 100, 3000));
    ledger_forget(log, 0);
    log->sequence = 0;
    script_make(log);
    SIDE_AWAIT(all->source, side_write(log) && side_write(log) && log->end > end, "a write fails");
    log->state = ABSENT;
    links_heal(all->links);
    script_storm(all);
    script_work(all, 1, 4);
    script_finish(all->source);
    switch_expect_refusal(all, NULL, "a topic was made anew");
    mirroring_calm(all);
    SIDE_AWAIT(all->target, side_reports(all->target, summary_has_stopped),
               "a topic that was made anew is not reported");
    ledger_verify(copy);
    for (int64_t offset = end; offset < copy->end; offset++)
        if (copy->cells[offset].serial != 0)
            ledger_fail(copy, offset, "the mirror has a record of another topic");
    mirroring_met(MET_ANEW, true);
    if (end > 0 && one_in(all, 2)) {
        log->positions[READERS].min = log->positions[QUEUE].min = -1;
        log->state = OPEN;
        switch_rewind(all, 0);
        switch_exactly(all, ALL_LOGS, NULL);
    } else {
        switch_exactly(all, ALL_LOGS & ~(1U << NEWCOMER), "*,!newcomer");
        switch_over(all, 1 << NEWCOMER, (struct order){.is_without_source = true});
    }
}

/* The copy has the records of a transaction. Its marker is gone when the mirror asks again. */
void ending_marker_lost(struct mirroring *all)
{
    struct side *source = all->source;
    struct side_log *log = &source->logs[TABLE];
    script_catch_up(all);
    SIDE_AWAIT(source, side_transact(log, 0), "no transaction begins");
    mirroring_pass(all, COMPACTION_MS);
    if (one_in(all, 2))
        links_cut(all->links);
    else
        order_give(all->target, (struct order){.verb = "pause"});
    setting_make(log, "delete.retention.ms", "100");
    SIDE_AWAIT(source, side_transaction_decide(source, 0, one_in(all, 3)), "no transaction ends");
    /* Compaction keeps the last batch of a producer. */
    if (!one_in(all, 4))
        SIDE_AWAIT(source, side_transact(log, 0), "no transaction begins");
    SIDE_AWAIT(source, side_transaction_decide(source, 0, !one_in(all, 3)), "no transaction ends");
    for (int64_t left = random_between(&all->random, 2, 6); left > 0; left--) {
        writes_make(log, 6);
        mirroring_pass(all, COMPACTION_MS);
    }
    setting_make(log, "delete.retention.ms", "86400000");
    mirroring_calm(all);
    struct order start = {.verb = "start"};
    bool is_answered = false;
    order_begin(all->target, &start);
    /* The copy's own compaction would soon remove an aborted record that it shows. */
    for (int64_t end_ms = mirroring_now_ms(all) + COMPACTION_MS; mirroring_now_ms(all) < end_ms;) {
        is_answered = is_answered || order_is_answered(&start);
        ledger_verify(twin_of(log));
    }
    SIDE_AWAIT(all->target, is_answered || order_is_answered(&start),
               "a start has no final answer");
    mirroring_met(MET_MARKER_LOST, side_note(twin_of(log)).state == MIRRORED_STOPPED);
    switch_rewind(all, 1 << TABLE);
    script_catch_up(all);
    switch_exactly(all, ALL_LOGS, NULL);
}

/* ---- unclean elections: a partition has two replicas ---- */

static struct catalog_partition placement_of(const struct side_log *log)
{
    const struct catalog *catalog = side_controller(log->side)->catalog;
    struct catalog_partition found;
    bool is_found = catalog_partition_find(
        catalog, catalog_topic_find(catalog, slice_of(log->topic)), log->partition, &found);
    ASSERT(is_found);
    return found;
}

static struct cluster_node *node_of(const struct side *side, int32_t id)
{
    return &side->cluster->nodes[side->cluster->slots[id]];
}

struct cluster_node *disaster_replica(const struct side_log *log, bool leads)
{
    struct catalog_partition found = placement_of(log);
    return node_of(log->side, found.replicas[(found.replicas[0] == found.leader) == leads ? 0 : 1]);
}

void disaster_send_away(struct side *side, struct cluster_node *node)
{
    side->absent = node;
    if (node->state == NODE_SERVING && one_in(side->all, 2))
        cluster_node_stop(node);
    if (cluster_node_is_up(node))
        cluster_node_crash(node, one_in(side->all, 2));
}

/* Sends the follower of some log away, while transactions are open. Returns that log's leader. */
static struct cluster_node *follower_lag(struct side *side)
{
    enum { LAG_MAX_MS = 4000 }; /* The simulated nodes' replica.lag.time.max.ms. */
    struct mirroring *all = side->all;
    const struct side_log *chosen = &side->logs[random_below(&all->random, IDLE)];
    switch_await_copies(all);
    /* A follower may still wait for an answer that the last faults have lost. A handover would take
     * it out of the ISR, and the absent node would be the only one that can lead. */
    mirroring_calm(all);
    mirroring_pass(all, LAG_MAX_MS);
    mirroring_calm(all);
    logs_for_each(log, all->source)
    {
        if (log->index != IDLE && one_in(all, 2))
            (void)side_transact(log, 0);
    }
    mirroring_pass(all, random_between(&all->random, 0, 1000));
    struct cluster_node *leader = disaster_replica(chosen, true);
    disaster_send_away(side, disaster_replica(chosen, false));
    mirroring_pass(all, COMPACTION_MS);
    script_work(all, 1, 6);
    return leader;
}

static bool has_leader(const struct side_log *log)
{
    int32_t leader = placement_of(log).leader;
    return leader >= 0 && node_of(log->side, leader) != log->side->absent;
}

/* The log may have lost any record and marker, so the ledger and the producer begin anew. */
static void log_relearn(struct side_log *log)
{
    struct mirroring *all = log->side->all;
    for (int64_t offset = 0; offset < log->end; offset++) {
        struct mirroring_record *record = &all->records[log->cells[offset].serial];
        if (record->transaction != 0 && record->fate == WRITE_COMMITTED)
            record->fate = WRITE_UNKNOWN;
    }
    int64_t end = log->end;
    ledger_forget(log, 0);
    log->producer_epoch++;
    log->sequence = 0;
    log->unanswered_count = 0;
    log->positions[READERS].min = log->positions[QUEUE].min = -1;
    ledger_read(log, NULL, NULL);
    mirroring_met(MET_UNCLEAN_SOURCE, log->side == all->source && log->end < end);
    mirroring_met(MET_UNCLEAN_SEAL, log->side == all->target && log->end < side_note(log).offset);
}

/* The absent node returns when the leader has left, and leads with the records that it has. */
static void unclean_elect(struct side *side, struct cluster_node *leader)
{
    static const char key[] = "unclean.leader.election.enable";
    struct mirroring *all = side->all;
    const struct cluster_node *behind = side->absent;
    mirroring_calm(all);
    logs_for_each(log, side)
    {
        struct catalog_partition found = placement_of(log);
        log->is_unchecked = true;
        for (uint32_t i = 0; i < found.replica_count; i++)
            log->is_unchecked &= node_of(side, found.replicas[i]) == behind ||
                                 node_of(side, found.replicas[i]) == leader;
    }
    disaster_send_away(side, leader);
    logs_for_each(log, side)
    {
        if (!log->is_unchecked)
            continue;
        setting_make(log, key, "true");
        SIDE_AWAIT(side, has_leader(log), "an unclean election finds no leader");
        setting_make(log, key, "false");
        mirroring_met(MET_UNCLEAN_COPY, log->state == CLOSED);
    }
    logs_for_each(log, side)
    {
        if (log->is_unchecked && log->state == OPEN)
            log_relearn(log);
    }
    script_work(all, 0, 4);
    side->absent = NULL;
    mirroring_calm(all);
    logs_for_each(log, side)
    {
        log->is_unchecked = false;
    }
}

void ending_source_unclean(struct mirroring *all)
{
    struct cluster_node *leader = follower_lag(all->source);
    if (one_in(all, 2))
        mirroring_pass(all, COMPACTION_MS);
    unclean_elect(all->source, leader);
    script_finish(all->source);
    switch_rewind(all, 0);
    script_work(all, 1, 4);
    switch_exactly(all, ALL_LOGS, NULL);
}

/* The election comes before the switch, or cuts the switch off. */
void ending_target_unclean(struct mirroring *all)
{
    struct cluster_node *leader = follower_lag(all->target);
    if (one_in(all, 3)) {
        unclean_elect(all->target, leader);
        script_catch_up(all);
        switch_exactly(all, ALL_LOGS, NULL);
        return;
    }
    bool is_exact = one_in(all, 2);
    if (is_exact)
        script_finish(all->source);
    else
        side_producers_restart(all->source);
    switch_over(all, ALL_LOGS, (struct order){.is_without_source = !is_exact});
    script_work(all, 0, 2);
    switch_compare_sealed(all, ALL_LOGS, is_exact);
    unclean_elect(all->target, leader);
}
