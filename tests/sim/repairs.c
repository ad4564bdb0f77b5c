/* SPDX-License-Identifier: Apache-2.0 */
/* The scripts of absent replicas and damaged files. Checked:
 *
 *   writes go on, and every replica returns to the ISR
 *   each replica ends with exactly the acknowledged records, but for those that all have lost
 *   only a replica that was harmed reports damage */
#include "sim/repairs.h"

#include "base/assertion.h"
#include "sim/cluster_unwritten.h"
#include "sim/process_memory.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    ROUND_MS_MAX = 500,
    CHECKPOINT_MS = 4000,
    TWO_SCRUBS_MS = 10000,
    PATIENCE_MS = 60000,
    GROUP_ROUNDS = 8
};

static bool one_in(struct repairs *all, uint32_t count)
{
    return random_chance(&all->cluster->random, 1, count);
}

static uint32_t below(struct repairs *all, uint32_t count)
{
    return (uint32_t)random_below(&all->cluster->random, count);
}

static struct cluster_node *some_replica(struct repairs *all)
{
    return &all->cluster->nodes[below(all, REPAIR_REPLICAS)];
}

static void take_down(struct repairs *all, struct cluster_node *node)
{
    if (node->state == NODE_SERVING && one_in(all, 2))
        cluster_node_stop(node);
    else if (cluster_node_is_up(node))
        cluster_node_crash(node, one_in(all, 2));
}

static void become_whole(struct cluster *cluster)
{
    for (int64_t end_ms = cluster_now_ms(cluster) + PATIENCE_MS; !cluster_is_whole(cluster);) {
        if (cluster_now_ms(cluster) > end_ms)
            cluster_fail(cluster, "the cluster does not become whole");
        cluster_restart_all(cluster);
        cluster_unwritten_elect(cluster);
        cluster_run_for(cluster, 100);
    }
}

static void work(struct repairs *all, uint32_t rounds)
{
    for (uint32_t end = all->round + rounds; all->round < end; all->round++) {
        struct cluster_node *node = &all->cluster->nodes[below(all, REPAIR_NODES)];
        all->cluster->step = all->round;
        if (all->round % 3 == 0 || one_in(all, 3))
            repairs_transaction_end(all, one_in(all, 2));
        for (enum repair_log log = 0; log < REPAIR_OFFSETS; log++) {
            repairs_write(all, log, false);
            repairs_write(all, log, true);
        }
        repairs_group_commit(all, all->round + GROUP_ROUNDS);
        if (!one_in(all, 4))
            repairs_group_delete(all, all->round);
        cluster_run_for(all->cluster, below(all, ROUND_MS_MAX));
        if (all->has_crashes && cluster_node_is_up(node) && one_in(all, 12)) {
            take_down(all, node);
            cluster_node_start(node);
        }
    }
}

/* Damage above the recovery point could not be told from the traces of a power cut. */
static void fill(struct repairs *all)
{
    work(all, 30);
    become_whole(all->cluster);
    cluster_run_for(all->cluster, CHECKPOINT_MS);
}

/* Some offsets lie behind the end, and so stand for the active segment. */
static void harm_anywhere(struct repairs *all, struct cluster_node *node)
{
    for (uint32_t left = 1 + below(all, 4); left > 0; left--) {
        enum repair_log log = below(all, REPAIR_LOGS);
        enum file_harm harm = cluster_node_is_up(node) ? HARM_FLIP : below(all, HARMS);
        (void)repairs_harm(node, log, below(all, log == REPAIR_OFFSETS ? 65 : 170), harm);
    }
}

/* ---- absence ---- */

static void long_absence(struct repairs *all)
{
    struct cluster_node *node = some_replica(all);
    fill(all);
    take_down(all, node);
    if (one_in(all, 3))
        harm_anywhere(all, node);
    work(all, 30 + below(all, 30));
}

/* The others have counted on the node, and then it returns to a state from long before. */
static void old_disk(struct repairs *all)
{
    struct cluster_node *node = some_replica(all);
    fill(all);
    take_down(all, node);
    struct simulated_storage *copy = cluster_disk_copy(node);
    cluster_node_start(node);
    fill(all);
    all->has_crashes = false;
    take_down(all, node);
    cluster_disk_put_back(node, copy);
}

static void slow_copy(struct repairs *all)
{
    fill(all);
    if (one_in(all, 3))
        harm_anywhere(all, some_replica(all));
    repairs_widen(all, REPAIR_TABLE);
    if (one_in(all, 2))
        repairs_widen(all, REPAIR_OFFSETS);
    work(all, 50);
}

/* ---- damage ---- */

static void damaged_files(struct repairs *all)
{
    struct cluster_node *node = some_replica(all);
    fill(all);
    if (!one_in(all, 3))
        take_down(all, node);
    harm_anywhere(all, node);
    work(all, below(all, 20));
}

static void lost_list(struct repairs *all)
{
    struct cluster_node *node = some_replica(all);
    enum repair_log log = one_in(all, 2) ? REPAIR_PLAIN : below(all, REPAIR_LOGS);
    fill(all);
    take_down(all, node);
    repairs_harm_list(node, log);
    int64_t next = repairs_harm(node, log, one_in(all, 2) ? 0 : below(all, 170), HARM_LOSE).end;
    if (one_in(all, 2))
        (void)repairs_harm(node, log, next, HARM_LOSE);
}

/* The places are so far apart that no segment or transaction reaches from one to the next. */
static void harm_own_place(struct cluster_node *node, enum file_harm harm)
{
    (void)repairs_harm(node, REPAIR_PLAIN, 45 * (int64_t)node->number, harm);
}

static void different_places(struct repairs *all)
{
    const struct cluster_node *spared = one_in(all, 2) ? some_replica(all) : NULL;
    fill(all);
    for (uint32_t i = 0; i < REPAIR_REPLICAS; i++) {
        struct cluster_node *node = &all->cluster->nodes[i];
        enum file_harm harm = below(all, HARM_LOSE_INDEX);
        if (node == spared)
            continue;
        if (harm != HARM_FLIP)
            take_down(all, node);
        harm_own_place(node, harm);
        if (spared != NULL)
            harm_anywhere(all, node);
    }
}

static bool knows_damage(const struct cluster_node *node)
{
    const struct partition *replica = partition_table_find(
        node->core.broker.partitions, slice_of(repair_topics[REPAIR_PLAIN]), 0);
    return replica != NULL && partition_damage(replica) >= 0;
}

/* If both followers are damaged, they still have every record between them. */
static void leader_lost(struct repairs *all)
{
    struct cluster *cluster = all->cluster;
    all->has_crashes = false;
    work(all, 30);
    repairs_transaction_end(all, true);
    cluster_run_for(cluster, CHECKPOINT_MS);
    int32_t id = cluster_leader_of(cluster, repair_topics[REPAIR_PLAIN], 0, &(int32_t){-1});
    ASSERT(id >= 0);
    struct cluster_node *leader = &cluster->nodes[cluster->slots[id]];
    struct cluster_node *follower = &cluster->nodes[(leader->number + 1) % REPAIR_REPLICAS];
    bool harms_both = one_in(all, 2);
    harm_own_place(follower, HARM_FLIP);
    if (harms_both)
        harm_own_place(&cluster->nodes[(leader->number + 2) % REPAIR_REPLICAS], HARM_FLIP);
    for (int64_t end_ms = cluster_now_ms(cluster) + PATIENCE_MS; !knows_damage(follower);)
        if (!cluster_step(cluster) || cluster_now_ms(cluster) > end_ms)
            cluster_fail(cluster, "node %u does not find its damage", follower->number);
    cluster_run_for(cluster, below(all, 1U << below(all, 11)));
    cluster_say(cluster, "node %u loses its disk", leader->number);
    cluster_steward_wipe(leader);
    leader->fixed_id = id;
    cluster_run_for(cluster, INT64_C(2) * CHECKPOINT_MS);
    if (harms_both)
        repairs_elect_uncleanly(all, REPAIR_PLAIN);
}

static void lost_everywhere(struct repairs *all)
{
    struct contents_owed *owed = &all->owed[REPAIR_PLAIN];
    int64_t offset = one_in(all, 2) ? 0 : below(all, 20);
    while (owed->contents.count < 60) /* The lost segment decides no transaction. */
        repairs_write(all, REPAIR_PLAIN, false);
    fill(all);
    owed->lost_end = INT64_MAX;
    for (uint32_t i = 0; i < REPAIR_REPLICAS; i++) {
        struct cluster_node *node = &all->cluster->nodes[i];
        take_down(all, node);
        struct segment_range lost = repairs_harm(node, REPAIR_PLAIN, offset, HARM_LOSE);
        if (lost.offset > owed->lost_offset)
            owed->lost_offset = lost.offset;
        if (lost.end < owed->lost_end)
            owed->lost_end = lost.end;
    }
}

/* A partition begins with one replica in sync, and that disk is lost. */
static void first_disk_lost(struct repairs *all)
{
    struct cluster_node *last = &all->cluster->nodes[REPAIR_NODES - 1];
    int32_t id = last->founding.node_id;
    cluster_run_for(all->cluster, CHECKPOINT_MS);
    take_down(all, last - 1);
    cluster_run_for(all->cluster, INT64_C(2) * CHECKPOINT_MS);
    repairs_create_pair(all);
    cluster_steward_wipe(last);
    last->fixed_id = one_in(all, 2) ? id : -1;
    become_whole(all->cluster);
}

/* ---- a run ---- */

static const struct script {
    const char *name;
    void (*play)(struct repairs *all);
} scripts[] = {
    {"a long absence", long_absence},
    {"a disk from long before", old_disk},
    {"a slow copy", slow_copy},
    {"damaged files", damaged_files},
    {"a lost list and a lost segment", lost_list},
    {"damage in different places", different_places},
    {"the leader's disk is lost during a repair", leader_lost},
    {"a segment is lost everywhere", lost_everywhere},
};

/* Tombstones and markers expire within a run. The last node copies more slowly than that. */
void cluster_repairs_configure(struct cluster_node *node)
{
    static const char *const rows[][2] = {{"log.cleaner.delete.retention.ms", "1500"}};
    static const char *const slow_rows[][2] = {{"follower.replication.throttled.rate", "300"},
                                               {"replica.fetch.max.bytes", "1024"}};
    if (!seed_has_repairs(node->cluster->seed))
        return;
    cluster_node_configure(node, rows, sizeof rows / sizeof *rows);
    if (node->number == REPAIR_REPLICAS)
        cluster_node_configure(node, slow_rows, sizeof slow_rows / sizeof *slow_rows);
}

void cluster_repairs_run(struct cluster *cluster)
{
    const struct script *script = &scripts[cluster->seed % (sizeof scripts / sizeof *scripts)];
    struct repairs all = {.cluster = cluster};
    uint32_t before = process_memory_select(CLUSTER_CLIENT + 1);
    cluster->replicated = false;
    cluster->faults = (struct cluster_faults){0};
    all.has_crashes = one_in(&all, 2);
    cluster_faults_rest(cluster);
    become_whole(cluster);
    repairs_clients_begin(&all);
    if (cluster->seed % 5 == 0)
        first_disk_lost(&all);
    script->play(&all);
    cluster_restart_all(cluster);
    work(&all, 1 + below(&all, 10));
    repairs_transaction_end(&all, true);
    /* The comparison waits for a batch with a wrong checksum, but no checksum covers its offset. */
    if (cluster->rotten_offsets > 0)
        cluster_run_for(cluster, TWO_SCRUBS_MS);
    cluster_contents_compare(cluster, all.owed, REPAIR_OFFSETS);
    /* The scrub and the cleaner now meet the repaired logs, and other replicas lead. */
    take_down(&all, some_replica(&all));
    cluster_restart_all(cluster);
    work(&all, 5);
    repairs_transaction_end(&all, false);
    cluster_run_for(cluster, INT64_C(2) * CHECKPOINT_MS);
    cluster_contents_compare(cluster, all.owed, REPAIR_OFFSETS);
    client_call_close(&all.call);
    (void)process_memory_select(before);
    for (int log = 0; log < REPAIR_OFFSETS; log++)
        free(all.owed[log].contents.each);
    cluster->trace = simulated_executor_trace(cluster->client_events);
    printf(" trace %016" PRIx64 " records %u harms %" PRIu64 " ms %" PRId64 ": %s\n",
           cluster->trace, all.serial, cluster->rots, cluster_now_ms(cluster), script->name);
}
