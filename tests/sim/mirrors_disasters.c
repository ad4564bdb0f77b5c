/* SPDX-License-Identifier: Apache-2.0 */
/* The disasters of a seed with two clusters: either side loses disks or records. */
#include "sim/mirrors_script.h"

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
    bool repeats_epochs = one_in(all, 2);
    script_catch_up(all);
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
    script_catch_up(all);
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
    switch_rewind(all);
    script_work(all, 1, 4);
    switch_exactly(all, ALL_LOGS, NULL);
}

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
        switch_rewind(all);
        switch_exactly(all, ALL_LOGS, NULL);
    } else {
        switch_exactly(all, ALL_LOGS & ~(1U << NEWCOMER), "*,!newcomer");
        switch_over(all, 1 << NEWCOMER, (struct order){.is_without_source = true});
    }
}
