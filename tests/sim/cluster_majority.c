/* SPDX-License-Identifier: Apache-2.0 */
/* DISASTER_MAJORITY: in the middle of a run half of the voters or more are lost for good.
 *
 *   [survivors are cut off, the rest goes on] -> the rest is lost -> survivors restart, serve reads
 *     -> the product's recovery, cut off by disk faults and power cuts -> the others follow
 *     -> the everyday faults go on; old nodes return, and empty ones take their addresses
 *
 * Checked: the cluster keeps every acknowledged record that a survivor had, and loses none at all
 * where its metadata was current and the plan named no partition. Leader epochs are new, old nodes
 * stop, and the replicas return. The everyday checks rest until the survivors have leaders. */
#include "sim/cluster.h"

#include "base/assertion.h"
#include "catalog/placement.h"
#include "catalog/survivors.h"
#include "record/walk.h"
#include "replicate/recovery/changeover.h"
#include "replicate/recovery/recovery.h"
#include "sim/process_memory.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

enum {
    TURN_MS = 20,
    CALLS_END_MS = 11000, /* No client waits longer for an answer. */
    LEADERS_MS = 30000,
    TOLD_MS = 10000,
    TRASH_KNOWN_MS = 30000
};

/* One strike. Sets of nodes are bits by slot. */
struct strike {
    struct cluster *cluster;
    uint32_t survivors;
    bool is_whole;                        /* Nothing may be lost. */
    uint32_t holders[CLUSTER_PARTITIONS]; /* Survivors that have replicas by the plan. */
    int64_t kept[CLUSTER_PARTITIONS];     /* Behind the last acknowledged record that they have. */
    int32_t epochs[CLUSTER_PARTITIONS];   /* The highest before. */
};

static bool has(uint32_t set, uint32_t slot)
{
    return (set >> slot & 1) != 0;
}

static bool chance(const struct strike *strike, uint64_t times, uint64_t of)
{
    return random_chance(&strike->cluster->random, times, of);
}

void cluster_majority_init(struct cluster *cluster)
{
    if (cluster->disaster != DISASTER_MAJORITY)
        return;
    /* No promise covers unsynced records when several nodes go down together. */
    cluster->replicated = false;
    cluster->majority.step = random_between(&cluster->random, 200, 900);
    cluster_identities_init(cluster);
}

/* ---- what a disk holds ---- */

struct scan {
    struct cluster_node *node;
    int32_t index;
    char directory[16];
    struct cluster_holding holding;
};

static void segment_scan(void *context, const struct storage_entry *entry)
{
    struct scan *scan = context;
    char path[200];
    struct batch_header header;
    uint64_t size;
    size_t length = strlen(entry->name);
    if (length < 4 || strcmp(entry->name + length - 4, ".log") != 0)
        return;
    (void)snprintf(path, sizeof path, "%s/%s", scan->directory, entry->name);
    const uint8_t *bytes = simulated_storage_contents(scan->node->disk, path, &size);
    for (uint64_t at = 0;
         bytes != NULL && batch_header_read(bytes + at, size - at, &header) == ERROR_NONE &&
         batch_crc_valid(bytes + at, header.size);
         at += header.size) {
        struct record_walk walk;
        struct record record;
        (void)record_walk_init(&walk, &header, NULL, CODEC_DECOMPRESSED_BYTES_MAX);
        while (record_walk_next(&walk, &record))
            cluster_holding_add(scan->node->cluster, scan->index, &record, &scan->holding);
        record_walk_done(&walk);
    }
}

static struct cluster_holding holding_of(struct cluster_node *node, int32_t index)
{
    struct scan scan = {.node = node, .index = index, .holding = {.differs_at = INT64_MAX}};
    (void)snprintf(scan.directory, sizeof scan.directory, "t-%d", (int)index);
    (void)OUTSIDE(
        storage_list(simulated_storage_seam(node->disk), scan.directory, segment_scan, &scan));
    /* A deposed leader's tail can agree with its successor's log again by chance. */
    if (scan.holding.known_end > scan.holding.differs_at)
        scan.holding.known_end = scan.holding.differs_at;
    return scan.holding;
}

/* ---- the loss ---- */

static void run_with_clients(struct strike *strike, int64_t ms)
{
    struct cluster *cluster = strike->cluster;
    for (int64_t end_ms = cluster_now_ms(cluster) + ms; cluster_now_ms(cluster) < end_ms;) {
        cluster_clients_act(cluster, false);
        cluster_run_for(cluster, TURN_MS);
    }
}

/* Serving nodes that know the topic: no majority of the voters, and a founder's address among them,
 * because empty nodes know no other. 0: not now. */
static uint32_t survivors_choose(struct cluster *cluster)
{
    struct quorum_member members[CLUSTER_NODE_IDS];
    int32_t controller = cluster_controller(cluster);
    uint32_t chosen = 0, voters = 0, left = 0;
    if (controller < 0 || cluster_any_rotten(cluster))
        return 0;
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        const struct cluster_node *node = &cluster->nodes[i];
        if (node->state == NODE_SERVING && cluster_topic(node->catalog) != NULL &&
            random_chance(&cluster->random, 1, 2))
            chosen |= 1U << i;
    }
    uint32_t count =
        quorum_members(&cluster->nodes[controller].quorum.quorum, members, CLUSTER_NODE_IDS);
    for (uint32_t i = 0; i < count; i++) {
        int32_t slot = cluster->slots[members[i].node_id];
        voters += members[i].role == QUORUM_VOTER;
        left += members[i].role == QUORUM_VOTER && slot >= 0 && has(chosen, (uint32_t)slot);
    }
    bool has_founder = (chosen & ((1U << cluster->founder_count) - 1)) != 0;
    return has_founder && voters >= 3 && 2 * left < voters ? chosen : 0;
}

/* So their metadata and their records fall behind, each to another degree. */
static void survivors_cut_off(struct strike *strike)
{
    struct cluster *cluster = strike->cluster;
    for (uint32_t slot = 0; slot < cluster->node_count; slot++) {
        if (!has(strike->survivors, slot) || chance(strike, 1, 2))
            continue;
        cluster_say(cluster, "majority: slot %u is cut off", slot);
        for (uint32_t other = 0; other < cluster->node_count; other++) {
            simulated_network_cut(cluster->network, slot, other, other != slot);
            simulated_network_cut(cluster->network, other, slot, other != slot);
        }
        run_with_clients(strike, random_between(&cluster->random, 0, 7000));
    }
}

static void restart(struct cluster_node *node, bool power_cut)
{
    if (cluster_node_is_up(node))
        cluster_node_crash(node, power_cut);
    cluster_node_start(node);
}

static void majority_lose(struct strike *strike)
{
    struct cluster *cluster = strike->cluster;
    cluster_say(cluster, "majority: lost; slots %x survive", strike->survivors);
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        if (!has(strike->survivors, i) && cluster_node_is_up(&cluster->nodes[i]))
            cluster_node_crash(&cluster->nodes[i], true);
    }
    simulated_network_heal(cluster->network);
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        struct cluster_node *node = &cluster->nodes[i];
        if (has(strike->survivors, i) && (!cluster_node_is_up(node) || chance(strike, 1, 2)))
            restart(node, chance(strike, 1, 2));
    }
    run_with_clients(strike, 2000);
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        if (cluster->nodes[i].state == NODE_JOINING)
            cluster_node_serve_reads(&cluster->nodes[i]);
    }
    run_with_clients(strike, 2000);
    cluster_run_for(cluster, CALLS_END_MS);
}

/* ---- the command ---- */

static void surveyed(void *context)
{
    *(bool *)context = true;
}

static void plan_note(struct strike *strike, const struct recovery *recovery)
{
    struct cluster *cluster = strike->cluster;
    bool all_in_sync = true;
    struct catalog_partition p;
    catalog_for_held(topic, recovery->catalog) {
        for (int32_t i = 0; catalog_partition_find(recovery->catalog, topic, i, &p); i++) {
            if (survivors_share_of(&p, recovery->survivors, recovery->survivor_count) !=
                SURVIVORS_IN_SYNC)
                all_in_sync = false;
        }
    }
    strike->is_whole =
        all_in_sync && catalog_applied_index(recovery->catalog) == cluster_check_index(cluster);
    strike->survivors = 0;
    for (uint32_t i = 0; i < recovery->survivor_count; i++)
        strike->survivors |= 1U << cluster->slots[recovery->survivors[i]];
    for (int32_t i = 0; i < CLUSTER_PARTITIONS; i++) {
        bool found =
            catalog_partition_find(recovery->catalog, cluster_topic(recovery->catalog), i, &p);
        ASSERT(found);
        strike->holders[i] = 0;
        strike->epochs[i] = cluster_check_epoch(cluster, i);
        for (uint32_t k = 0; k < recovery->survivor_count; k++) {
            if (survivors_share_of(&p, &recovery->survivors[k], 1) != SURVIVORS_NOTHING)
                strike->holders[i] |= 1U << cluster->slots[recovery->survivors[k]];
        }
    }
}

static enum error command_run(struct strike *strike, struct cluster_node *node, bool is_cut_off)
{
    struct cluster *cluster = strike->cluster;
    struct storage *storage = simulated_storage_seam(node->disk);
    struct recovery *recovery;
    struct failure failure = {0};
    bool answered = false;
    enum error error =
        recovery_open(storage, simulated_executor_seam(node->events), &recovery, &failure);
    if (error != ERROR_NONE)
        cluster_fail(cluster, "slot %u cannot be recovered: %s", node->number, failure.where);
    if (recovery->founding.step == FOUNDING_SWITCHING)
        return changeover_finish(storage, &recovery->founding, NULL);
    if (recovery->founding.lineage.count > 0)
        return ERROR_NONE;
    recovery_ask(recovery, &node->caller.base, NULL, 0, surveyed, &answered);
    while (!answered)
        cluster_run_for(cluster, TURN_MS);
    error = recovery_plan(recovery, &failure);
    cluster_say(cluster, "majority: plan on slot %u: %u survivors %s", node->number,
                recovery->survivor_count, failure.where);
    if (error != ERROR_NONE)
        return error;
    plan_note(strike, recovery);
    struct simulated_fault fault = {.operations = SIMULATED_CHANGE,
                                    .countdown = (long)random_below(&cluster->random, 60),
                                    .error = ERROR_STORAGE,
                                    .persistent = true};
    if (is_cut_off)
        simulated_storage_fail(node->disk, &fault);
    return recovery_carry_out(recovery, NULL);
}

/* False: it was refused. */
static bool recover(struct strike *strike)
{
    struct cluster *cluster = strike->cluster;
    struct cluster_node *node;
    do
        node = &cluster->nodes[random_below(&cluster->random, cluster->node_count)];
    while (!has(strike->survivors, node->number));
    for (;;) {
        bool is_cut_off = chance(strike, 1, 3);
        if (cluster_node_is_up(node))
            cluster_node_crash(node, false);
        uint32_t before = process_memory_select(node->number + 1);
        cluster_node_begin(node);
        enum error error = command_run(strike, node, is_cut_off);
        (void)process_memory_select(before);
        cluster_node_crash(node, true);
        if (error == ERROR_NONE || error == ERROR_INVALID_REQUEST)
            return error == ERROR_NONE;
        if (!is_cut_off)
            cluster_fail(cluster, "the recovery fails on a sound disk: %s", error_text(error));
    }
}

/* ---- afterwards ---- */

/* The partition's leader, once every survivor's replica is in sync and all is committed. */
static struct cluster_node *settled_leader(struct strike *strike, int32_t index)
{
    struct cluster *cluster = strike->cluster;
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        struct cluster_node *node = &cluster->nodes[i];
        struct catalog_partition p;
        struct partition_offsets offsets;
        if (node->state != NODE_SERVING || node->founding.lineage.count == 0 ||
            !catalog_partition_find(node->catalog, cluster_topic(node->catalog), index, &p) ||
            p.leader != node->founding.node_id || p.isr_count < p.replica_count || p.comparing)
            continue;
        if (p.leader_epoch <= strike->epochs[index])
            cluster_fail(cluster, "t-%d: leader epoch %d was used before the recovery", index,
                         p.leader_epoch);
        struct partition *replica = cluster_replica(node, index);
        uint32_t before = process_memory_select(node->number + 1);
        bool is_committed =
            !partition_has_log(replica) || (partition_offsets(replica, &offsets) == ERROR_NONE &&
                                            offsets.high_watermark == offsets.log_end_offset);
        (void)process_memory_select(before);
        return is_committed ? node : NULL;
    }
    return NULL;
}

static struct cluster_node *settled_leader_wait(struct strike *strike, int32_t index)
{
    struct cluster *cluster = strike->cluster;
    int64_t end_ms = cluster_now_ms(cluster) + LEADERS_MS;
    for (;;) {
        struct cluster_node *leader = settled_leader(strike, index);
        if (leader != NULL)
            return leader;
        if (cluster_now_ms(cluster) > end_ms && cluster->verbose)
            cluster_tell(cluster);
        if (cluster_now_ms(cluster) > end_ms)
            cluster_fail(cluster, "t-%d is not in sync on the survivors", index);
        for (uint32_t i = 0; i < cluster->node_count; i++) {
            if (has(strike->survivors, i) && !cluster_node_is_up(&cluster->nodes[i]))
                cluster_node_start(&cluster->nodes[i]);
        }
        cluster_run_for(cluster, TURN_MS);
    }
}

static void records_check(struct strike *strike)
{
    struct cluster *cluster = strike->cluster;
    for (int32_t i = 0; i < CLUSTER_PARTITIONS; i++) {
        strike->kept[i] = strike->is_whole ? cluster_acknowledged_end(cluster, i) : 0;
        for (uint32_t slot = 0; slot < cluster->node_count; slot++) {
            int64_t end =
                has(strike->holders[i], slot) ? holding_of(&cluster->nodes[slot], i).known_end : 0;
            strike->kept[i] = end > strike->kept[i] ? end : strike->kept[i];
        }
    }
    for (int32_t i = 0; i < CLUSTER_PARTITIONS; i++) {
        struct cluster_holding holding = holding_of(settled_leader_wait(strike, i), i);
        if (holding.known_end < strike->kept[i])
            cluster_fail(cluster, "t-%d: the recovery kept records to %" PRId64 " of %" PRId64, i,
                         holding.known_end, strike->kept[i]);
        cluster_say(cluster, "majority: t-%d keeps %" PRId64 " of %" PRId64, i, holding.known_end,
                    cluster_acknowledged_end(cluster, i));
        cluster_clients_rewind(cluster, i, &holding);
    }
}

static void lost_note(struct strike *strike)
{
    struct cluster *cluster = strike->cluster;
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        struct cluster_node *node = &cluster->nodes[i];
        if (has(strike->survivors, i))
            continue;
        if (cluster_node_is_up(node))
            cluster_node_crash(node, true);
        node->removed = true;
        cluster->majority.lost |= 1U << i;
    }
}

static void calm_down(struct cluster *cluster)
{
    cluster_faults_look(cluster);
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        struct cluster_node *node = &cluster->nodes[i];
        bool failed = node->disk_failed;
        simulated_storage_fail_end(node->disk);
        simulated_storage_limit(node->disk, UINT64_MAX);
        simulated_executor_work_takes(node->events, 2);
        node->sync_armed = node->disk_is_full = node->disk_failed = false;
        if (failed && cluster_node_is_up(node))
            cluster_node_crash(node, false);
    }
    *simulated_network_settings(cluster->network) =
        (struct network_settings){.delay_min_us = 100, .delay_max_us = 2000};
}

static void strike_now(struct strike *strike)
{
    struct cluster *cluster = strike->cluster;
    cluster->faults.moments = false;
    cluster->majority.holds_steward = true;
    survivors_cut_off(strike);
    calm_down(cluster);
    majority_lose(strike);
    if (recover(strike)) {
        lost_note(strike);
        cluster->majority.is_unchecked = true;
        records_check(strike);
        cluster->majority.is_unchecked = false;
        cluster_checks_rewind(cluster);
        cluster->majority.gave_up_state = !strike->is_whole;
        if (!strike->is_whole)
            cluster_committers_rewind(cluster);
        if (cluster->trash_over_ms > 0)
            cluster->trash_over_ms = cluster_now_ms(cluster) + TRASH_KNOWN_MS;
    } else { /* The voters had changed. The machines are found again. */
        for (uint32_t i = 0; i < cluster->node_count; i++) {
            if (cluster_node_is_up(&cluster->nodes[i]))
                cluster_node_crash(&cluster->nodes[i], false);
        }
    }
    cluster->majority.holds_steward = false;
}

/* ---- the lost nodes ---- */

/* One at a time, and while a survivor on its list is up: old nodes that reach nobody may form their
 * old cluster. Clients have forgotten it. */
static void old_node_return(struct cluster *cluster, struct cluster_node *node)
{
    bool can_be_told = false;
    simulated_network_heal(cluster->network);
    calm_down(cluster);
    for (uint32_t i = 0; i < cluster->founder_count; i++)
        can_be_told = can_be_told || cluster->nodes[i].state == NODE_SERVING;
    if (!can_be_told || !node->founding.agreed)
        return;
    cluster_say(cluster, "majority: slot %u returns", node->number);
    struct uuid node_uuid = node->founding.node_uuid;
    cluster_node_start(node);
    if (!uuid_equals(&node_uuid, &node->founding.node_uuid)) /* Its disk was empty already. */
        return;
    for (int64_t ms = 0; cluster_node_is_up(node) && ms < TOLD_MS; ms += TURN_MS)
        cluster_run_for(cluster, TURN_MS);
    if (node->founding.agreed && !node->given_up)
        cluster_fail(cluster, "node %d was given up, and has returned", node->founding.node_id);
}

static void lost_node_act(struct cluster *cluster, uint32_t slot)
{
    struct cluster_node *node = &cluster->nodes[slot];
    cluster->majority.lost &= ~(1U << slot);
    if (!node->removed || node->founding.lineage.count > 0) /* The steward has replaced its disk. */
        return;
    if (random_chance(&cluster->random, 1, 2))
        old_node_return(cluster, node);
    cluster_say(cluster, "majority: slot %u gets an empty disk", slot);
    cluster_steward_wipe(node);
}

void cluster_majority_act(struct cluster *cluster)
{
    struct cluster_majority *majority = &cluster->majority;
    if (majority->step > 0 && cluster->step >= majority->step) {
        struct strike strike = {.cluster = cluster, .survivors = survivors_choose(cluster)};
        if (strike.survivors == 0)
            return;
        majority->step = 0;
        strike_now(&strike);
    }
    for (uint32_t slot = 0; slot < cluster->node_count; slot++) {
        if (has(majority->lost, slot) && random_chance(&cluster->random, 1, 200))
            lost_node_act(cluster, slot);
    }
}

bool cluster_majority_is_over(struct cluster *cluster)
{
    for (uint32_t slot = 0; slot < cluster->node_count; slot++) {
        if (has(cluster->majority.lost, slot) && cluster->nodes[slot].removed)
            cluster_steward_wipe(&cluster->nodes[slot]);
    }
    cluster->majority.lost = 0;
    int32_t controller = cluster_controller(cluster);
    if (controller < 0)
        return false;
    const struct catalog *catalog = cluster->nodes[controller].catalog;
    const struct catalog_topic *topic = cluster_topic(catalog);
    struct catalog_partition p;
    uint32_t nodes = catalog_placeable_count(catalog);
    if (nodes < 3 && !cluster_is_whole(cluster)) /* The empty nodes have not joined yet. */
        return false;
    for (int32_t i = 0; topic != NULL && catalog_partition_find(catalog, topic, i, &p); i++) {
        uint32_t owed = survivors_replicas_owed(catalog, topic);
        if (p.replica_count - p.adding_count < (owed < nodes ? owed : nodes))
            return false;
    }
    return true;
}
