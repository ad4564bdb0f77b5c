/* SPDX-License-Identifier: Apache-2.0 */
/* The everyday faults of a simulated cluster: crashes, pauses, cuts, failing and full disks. */
#include "sim/cluster.h"

#include "sim/cluster_clocks.h"
#include "sim/cluster_mirrors.h"
#include "sim/cluster_rot.h"
#include "sim/process_memory.h"

enum { RESET_SEEDS_END = 90000 };

static void network_choose(struct cluster *cluster, bool calm)
{
    struct random *random = &cluster->random;
    bool losses = !calm && cluster->faults.losses;
    *simulated_network_settings(cluster->network) = (struct network_settings){
        .delay_min_us = 100,
        .delay_max_us = calm ? 2000 : random_between(random, 200, 20000),
        .lost_per_1000 = losses ? (uint32_t)random_below(random, 50) : 0,
        .late_per_1000 = losses ? (uint32_t)random_below(random, 10) : 0,
    };
}

void cluster_faults_choose(struct cluster *cluster)
{
    struct random *random = &cluster->random;
    bool calm = random_chance(random, 1, 10);
    cluster->faults = (struct cluster_faults){
        .power_cuts = !calm && random_chance(random, 2, 3),
        .kills = !calm && random_chance(random, 1, 2),
        .pauses = !calm && random_chance(random, 1, 2),
        .cuts = !calm && random_chance(random, 1, 2),
        .failed_writes = !calm && random_chance(random, 1, 4),
        .failed_syncs = !calm && random_chance(random, 1, 4),
        .full_disks = !calm && random_chance(random, 1, 5),
        .slow_disks = random_chance(random, 1, 3),
        .clock_jumps = !calm && !cluster_has_wrong_clock(cluster) && random_chance(random, 1, 3),
        .losses = !calm && random_chance(random, 1, 2),
        .reassignments = random_chance(random, 1, 2),
        .joins = random_chance(random, 1, 2),
        .drains = random_chance(random, 1, 3),
        .lost_disks = (!calm && random_chance(random, 1, 3)) || cluster_has_fixed_ids(cluster),
        .rot = (!calm && random_chance(random, 1, 3)) || cluster_loses_files(cluster),
    };
    cluster->replicated = random_chance(random, 1, 5);
    cluster->faults.moments =
        cluster->faults.power_cuts && (cluster->replicated || random_chance(random, 1, 4));
    if (cluster->replicated) /* Nobody asks whether a node that they take down may go. */
        cluster->faults.failed_writes = cluster->faults.failed_syncs = cluster->faults.full_disks =
            false;
    network_choose(cluster, false);
}

static bool can_notice(struct cluster *cluster, uint32_t from, uint32_t to)
{
    return cluster->nodes[from].state == NODE_SERVING &&
           cluster_node_is_up(&cluster->nodes[from]) &&
           !simulated_network_is_paused(cluster->network, from) &&
           !simulated_network_is_cut(cluster->network, from, to);
}

/* Some partitions of the network are not silent. A proxy that the nodes have not detected closes
 * every connection at both ends. A firewall, or any other proxy, may end them at one end only, and
 * that counts as no close. All then refuse new ones. */
static void connections_reset(struct cluster *cluster, uint32_t from, uint32_t to, bool all_notice)
{
    bool is_proxy = cluster->seed % 3 == 1 && all_notice;
    bool is_firewall = cluster->seed % 3 == 2 && from < to;
    if (cluster->seed >= RESET_SEEDS_END || !(is_proxy || is_firewall) ||
        !can_notice(cluster, from, to) || !can_notice(cluster, to, from))
        return;
    uint32_t before = process_memory_select(from + 1);
    core_connection_ended(&cluster->nodes[from].core, cluster->nodes[to].founding.node_id,
                          is_proxy);
    core_node_unreachable(&cluster->nodes[from].core, cluster->nodes[to].founding.node_id);
    (void)process_memory_select(before);
}

static void cut_some(struct cluster *cluster)
{
    struct random *random = &cluster->random;
    if (random_chance(random, 1, 3)) {
        uint32_t from = (uint32_t)random_below(random, cluster->node_count);
        uint32_t to = (uint32_t)random_below(random, cluster->node_count);
        cluster_say(cluster, "cut %u -> %u", from, to);
        simulated_network_cut(cluster->network, from, to, true);
        return;
    }
    uint64_t side = random_next(random);
    cluster_say(cluster, "partition %x", (unsigned)(side & 127));
    bool all_notice = true;
    for (uint32_t from = 0; from < cluster->node_count; from++)
        for (uint32_t to = 0; to < cluster->node_count; to++)
            if ((side >> from & 1) != (side >> to & 1) && cluster_node_is_up(&cluster->nodes[from]))
                all_notice = all_notice && can_notice(cluster, from, to);
    for (uint32_t from = 0; from < cluster->node_count; from++)
        for (uint32_t to = 0; to < cluster->node_count; to++)
            if ((side >> from & 1) != (side >> to & 1))
                connections_reset(cluster, from, to, all_notice);
    for (uint32_t from = 0; from < cluster->node_count; from++)
        for (uint32_t to = 0; to < cluster->node_count; to++)
            if ((side >> from & 1) != (side >> to & 1))
                simulated_network_cut(cluster->network, from, to, true);
}

static void disk_limit(struct cluster_node *node, bool full)
{
    struct storage_space space = {0};
    simulated_storage_limit(node->disk, UINT64_MAX);
    node->disk_is_full = full;
    if (full && storage_space(simulated_storage_seam(node->disk), &space) == ERROR_NONE)
        simulated_storage_limit(node->disk, space.total_bytes - space.free_bytes +
                                                random_below(&node->cluster->random, 3000));
}

/* A sync that fails ends with a power cut: only that shows what is on the disk. */
static void fail_calls(struct cluster_node *node)
{
    const struct cluster_faults *faults = &node->cluster->faults;
    struct random *random = &node->cluster->random;
    bool sync = faults->failed_syncs && (!faults->failed_writes || random_chance(random, 1, 2));
    if (!faults->failed_syncs && !faults->failed_writes)
        return;
    struct simulated_fault fault = {.operations =
                                        sync ? SIMULATED_SYNC | SIMULATED_SYNC_DIRECTORY
                                             : SIMULATED_WRITE | SIMULATED_OPEN | SIMULATED_RENAME,
                                    .countdown = (long)random_below(random, 12),
                                    .error = ERROR_STORAGE};
    if (!sync && node->cluster->seed >= CLUSTER_BACKUP_SEEDS && random_chance(random, 1, 2))
        fault.operations = SIMULATED_READ;
    simulated_storage_fail(node->disk, &fault);
    node->sync_armed = sync;
    node->disk_failed = true;
}

/* Nodes whose disk failed a sync: their operator takes them down. */
void cluster_faults_look(struct cluster *cluster)
{
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        struct cluster_node *node = &cluster->nodes[i];
        if (!node->sync_armed || simulated_storage_faults_met(node->disk) == 0)
            continue;
        node->sync_armed = false;
        if (cluster_node_is_up(node))
            cluster_node_crash(node, true);
    }
}

/* With groups, mounts or a backup a node may also stop cleanly, while their requests wait in it. */
void cluster_fault_end_process(struct cluster_node *node)
{
    struct cluster *cluster = node->cluster;
    if (cluster->seed >= CLUSTER_BACKUP_SEEDS && node->state == NODE_SERVING && !node->sync_armed &&
        !simulated_network_is_paused(cluster->network, node->number) &&
        random_chance(&cluster->random, 1, 2))
        cluster_node_stop(node);
    else
        cluster_node_crash(node, false);
}

void cluster_fault_act(struct cluster *cluster)
{
    struct random *random = &cluster->random;
    const struct cluster_faults *faults = &cluster->faults;
    struct cluster_node *node = &cluster->nodes[random_below(random, cluster->node_count)];
    bool up = cluster_node_is_up(node);
    int64_t skew_ms = cluster->backups != NULL ? cluster_backups_skew_max_ms(cluster) : 3600000;
    uint64_t kind = random_below(random, 12);
    cluster->has_moved_a_clock |= kind == 9 && faults->clock_jumps;
    if (faults->rot && (kind == 11 || (cluster_loses_files(cluster) && cluster->rots == 0 &&
                                       random_chance(random, 2, 3))))
        cluster_rot_act(node);
    else if (kind == 10)
        fail_calls(node);
    else if (kind == 0 && faults->power_cuts && up && cluster_can_crash(node))
        cluster_node_crash(node, true);
    else if (kind == 1 && faults->kills && up && cluster_can_crash(node))
        cluster_fault_end_process(node);
    else if (kind == 2 && faults->pauses && up) {
        bool paused = simulated_network_is_paused(cluster->network, node->number);
        cluster_say(cluster, "node %u %s", node->number, paused ? "goes on" : "pauses");
        simulated_network_pause(cluster->network, node->number, !paused);
    } else if (kind == 3 && faults->cuts)
        cut_some(cluster);
    else if (kind == 4 || kind == 5)
        simulated_network_heal(cluster->network);
    else if (kind == 6)
        network_choose(cluster, false);
    else if (kind == 7 && faults->full_disks)
        disk_limit(node, !node->disk_is_full);
    else if (kind == 8 && faults->slow_disks)
        simulated_executor_work_takes(node->events, random_between(random, 0, 200));
    else if (kind == 9 && faults->clock_jumps)
        simulated_executor_skew(node->events, random_between(random, -skew_ms, skew_ms));
    else if (kind == 9 && faults->power_cuts && !cluster->replicated && random_chance(random, 1, 4))
        for (uint32_t i = 0; i < cluster->node_count; i++)
            if (cluster_node_is_up(&cluster->nodes[i]))
                cluster_node_crash(&cluster->nodes[i], true);
}

void cluster_faults_rest(struct cluster *cluster)
{
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        simulated_executor_work_takes(cluster->nodes[i].events, 2);
        simulated_executor_skew(cluster->nodes[i].events, 0);
    }
    simulated_network_heal(cluster->network);
    network_choose(cluster, true);
}

void cluster_faults_end(struct cluster *cluster)
{
    cluster_say(cluster, "calm");
    cluster_faults_look(cluster);
    bool spared = false;
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        struct cluster_node *node = &cluster->nodes[i];
        simulated_storage_fail_end(node->disk);
        /* One node whose disk failed stays as it is, if nobody else comes and goes: others lead
         * what it cannot any more. */
        if (node->disk_failed && cluster_node_is_up(node)) {
            if (!spared && cluster->mirroring == NULL && cluster->disaster != DISASTER_RACK &&
                cluster->disaster != DISASTER_MAJORITY && cluster_can_spare(node))
                spared = node->spared = true;
            else
                cluster_node_crash(node, false);
        }
        node->disk_failed = false;
        disk_limit(node, false);
    }
    cluster->spared += spared;
    cluster->faults.moments = false;
    cluster_faults_rest(cluster);
}
