/* SPDX-License-Identifier: Apache-2.0 */
/* A node's whole disk goes back to an earlier copy, taken while the node ran or after a clean stop.
 *
 * During the run the promise covers it: the node returns to a running cluster, or all nodes restart
 * together. Nothing may be lost, and all other checks hold.
 *
 * At the end of the run the other nodes come late, so the cluster may go on from the old copy. Then
 * every committed batch must still be on some disk, and health must tell of what was set aside. */
#include "sim/cluster.h"

#include "base/assertion.h"
#include "base/text.h"
#include "health/lines_text.h"
#include "log/set_aside.h"
#include "record/batch.h"
#include "sim/process_memory.h"
#include "sim/settled.h"
#include "sim/simulated_disk.h"
#include "sim/simulated_file.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { PAUSE_MS_MAX = 8000, HEAL_MS = 120000, TURN_MS = 20 };

/* ---- taking the copy, and putting it back ---- */

struct simulated_storage *cluster_disk_copy(const struct cluster_node *node)
{
    const struct cluster *cluster = node->cluster;
    return simulated_disk_copy(node->disk, cluster->seed * 1000 + 500 + (uint64_t)cluster->step);
}

static bool is_calm(const struct cluster *cluster)
{
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        const struct cluster_node *node = &cluster->nodes[i];
        if (node->disk_failed || node->sync_armed || node->disk_is_full)
            return false;
    }
    return !cluster->moment.under_way;
}

static void take_copy(struct cluster *cluster)
{
    struct cluster_old_disk *old = &cluster->old_disk;
    struct cluster_node *node =
        &cluster->nodes[random_below(&cluster->random, cluster->node_count)];
    if (node->state != NODE_SERVING || !cluster_can_go_back(node) ||
        simulated_network_is_paused(cluster->network, node->number))
        return;
    bool stopped = random_chance(&cluster->random, 1, 2);
    if (stopped)
        cluster_node_stop(node);
    cluster_say(cluster, "node %u: its disk is copied, %s", node->number,
                stopped ? "stopped" : "running");
    old->slot = node->number;
    old->node_uuid = node->founding.node_uuid;
    old->copy = cluster_disk_copy(node);
}

static void forget_copy(struct cluster *cluster)
{
    simulated_storage_free(cluster->old_disk.copy);
    cluster->old_disk.copy = NULL;
}

/* NULL: there is no copy, or its node has left. */
static struct cluster_node *copied_node(struct cluster *cluster)
{
    struct cluster_old_disk *old = &cluster->old_disk;
    struct cluster_node *node = &cluster->nodes[old->slot];
    if (node->removed ||
        (node->state == NODE_SERVING && !uuid_equals(&node->founding.node_uuid, &old->node_uuid)))
        forget_copy(cluster);
    return old->copy == NULL ? NULL : node;
}

static void take_down(struct cluster_node *node, bool cleanly)
{
    if (cleanly && node->state == NODE_SERVING)
        cluster_node_stop(node);
    else if (cluster_node_is_up(node))
        cluster_node_crash(node, !node->cluster->replicated);
}

static void take_all_down(struct cluster *cluster)
{
    bool cleanly = random_chance(&cluster->random, 1, 2);
    uint64_t first = random_below(&cluster->random, cluster->node_count);
    for (uint32_t i = 0; i < cluster->node_count; i++)
        take_down(&cluster->nodes[(first + i) % cluster->node_count], cleanly);
}

void cluster_disk_put_back(struct cluster_node *node, struct simulated_storage *copy)
{
    ASSERT(!cluster_node_is_up(node));
    cluster_say(node->cluster, "node %u: its disk goes back to the copy", node->number);
    simulated_storage_free(node->disk);
    node->disk = copy;
}

static void put_back(struct cluster_node *node)
{
    struct cluster_old_disk *old = &node->cluster->old_disk;
    cluster_disk_put_back(node, old->copy);
    old->copy = NULL;
    old->is_healing = true;
}

/* ---- waiting ---- */

bool cluster_is_whole(struct cluster *cluster)
{
    int32_t controller = cluster_controller(cluster);
    if (controller < 0)
        return false;
    const struct catalog *catalog = cluster->nodes[controller].catalog;
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        const struct cluster_node *node = &cluster->nodes[i];
        /* A node that was removed may not have been told yet. */
        if (node->state >= NODE_JOINING &&
            catalog_node_find(catalog, node->founding.node_id) == NULL)
            continue;
        if (!node->removed &&
            (node->state != NODE_SERVING ||
             catalog_applied_index(node->catalog) != catalog_applied_index(catalog) ||
             catalog_hash(node->catalog) != catalog_hash(catalog) ||
             engine_state(node->engine).is_old))
            return false;
    }
    struct catalog_partition partition;
    catalog_for_held(topic, catalog)
        for (int32_t i = 0; catalog_partition_find(catalog, topic, i, &partition); i++)
            if (partition.isr_count < partition.replica_count || partition.comparing)
                return false;
    return true;
}

static bool becomes_whole(struct cluster *cluster, int64_t within_ms, bool with_clients)
{
    int64_t end_ms = cluster_now_ms(cluster) + within_ms;
    while (!cluster_is_whole(cluster) && cluster_now_ms(cluster) < end_ms) {
        cluster_restart_all(cluster);
        if (with_clients)
            cluster_clients_act(cluster, true);
        cluster_run_for(cluster, TURN_MS);
        if (with_clients)
            cluster_check(cluster);
    }
    return cluster_is_whole(cluster);
}

static void heal(struct cluster *cluster, bool with_clients)
{
    if (!becomes_whole(cluster, HEAL_MS, with_clients)) {
        if (cluster->verbose)
            cluster_tell(cluster);
        cluster_fail(cluster, "the cluster does not heal after node %u got an old disk",
                     cluster->old_disk.slot);
    }
    cluster->old_disk.is_healing = false;
}

/* ---- within the promise ---- */

static void go_back(struct cluster *cluster)
{
    cluster_faults_rest(cluster);
    if (!becomes_whole(cluster, PAUSE_MS_MAX, true))
        return;
    struct cluster_node *node = copied_node(cluster);
    if (node == NULL || !cluster_can_go_back(node))
        return;
    /* Records that are not synced do not outlive all of their replicas. */
    if (!cluster->replicated && random_chance(&cluster->random, 2, 3))
        take_all_down(cluster);
    else
        take_down(node, random_chance(&cluster->random, 1, 2));
    put_back(node);
    heal(cluster, true);
}

void cluster_old_disk_act(struct cluster *cluster)
{
    struct cluster_old_disk *old = &cluster->old_disk;
    if (cluster_now_ms(cluster) < old->next_ms || !is_calm(cluster))
        return;
    bool moments = cluster->faults.moments;
    cluster->faults.moments = false; /* Only the steps of the run end such a fault. */
    if (copied_node(cluster) == NULL)
        take_copy(cluster);
    else
        go_back(cluster);
    cluster->faults.moments = moments;
    old->next_ms = cluster_now_ms(cluster) + random_between(&cluster->random, 1, PAUSE_MS_MAX);
}

/* ---- beyond it ---- */

/* The checksums of the clients' batches on the disks, by base offset. */
struct batches {
    uint32_t *checksums[CLUSTER_PARTITIONS];
    int64_t ends[CLUSTER_PARTITIONS]; /* Of the acknowledged records. */
    bool strikes;                     /* A batch that is found is taken out, not put in. */
    bool any_set_aside;
};

static void note_batches(void *context, const char *path, const uint8_t *bytes, uint64_t size)
{
    static const char aside[] = SET_ASIDE_DIRECTORY "/";
    struct batches *batches = context;
    bool is_aside = strncmp(path, aside, sizeof aside - 1) == 0;
    batches->any_set_aside = batches->any_set_aside || is_aside;
    const char *below = strstr(path, "/t-");
    const char *name = below != NULL ? below + 1 : path;
    size_t length = strlen(path);
    if (bytes == NULL || strncmp(name, "t-", 2) != 0 || strcmp(path + length - 4, ".log") != 0 ||
        strstr(path, "-delete/") != NULL || (!batches->strikes && (name != path || name[3] != '/')))
        return;
    int index = name[2] - '0';
    struct batch_header header;
    for (uint64_t at = 0; batch_header_read(bytes + at, size - at, &header) == ERROR_NONE &&
                          header.base_offset < batches->ends[index];
         at += header.size) {
        /* A power cut tears a batch that was synced only in the journal. The replay mends it. */
        if (!batch_crc_valid(header.bytes, header.size))
            continue;
        uint32_t *known = &batches->checksums[index][header.base_offset];
        uint32_t checksum = (uint32_t)simulated_hash(1, header.bytes, header.size) | 1;
        if (!batches->strikes || *known == checksum)
            *known = batches->strikes ? 0 : checksum;
    }
}

/* `stale` has a bit for each slot whose log may end in batches that were never acknowledged. */
static void note_disks(struct cluster *cluster, struct batches *batches, bool live_only,
                       uint32_t stale)
{
    int32_t controller = cluster_controller(cluster);
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        bool removed = cluster->nodes[i].removed;
        /* A node that was removed may not have been told yet. */
        bool is_unknown =
            controller >= 0 && catalog_node_find(cluster->nodes[controller].catalog,
                                                 cluster->nodes[i].founding.node_id) == NULL;
        bool any_set_aside = batches->any_set_aside;
        if (!live_only || (!removed && i != cluster->old_disk.slot && (stale >> i & 1) == 0))
            simulated_disk_walk(cluster->nodes[i].disk, note_batches, batches);
        if (removed || is_unknown) /* Health tells only of the cluster's own nodes. */
            batches->any_set_aside = any_set_aside;
    }
}

static void check_health(struct cluster *cluster)
{
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        struct cluster_node *node = &cluster->nodes[i];
        if (node->state != NODE_SERVING)
            continue;
        uint32_t before = process_memory_select(node->number + 1);
        struct text text = {0};
        health_write(&text, &node->core.broker, 0);
        bool tells = memmem(text.bytes, text.size, "set aside: ", 11) != NULL;
        text_done(&text);
        (void)process_memory_select(before);
        if (!tells)
            cluster_fail(cluster, "the health of node %u is silent on what was set aside", i);
    }
}

static void check_kept(struct cluster *cluster, struct batches *batches)
{
    batches->strikes = true;
    batches->any_set_aside = false;
    note_disks(cluster, batches, false, 0);
    for (int32_t i = 0; i < CLUSTER_PARTITIONS; i++)
        for (int64_t offset = 0; offset < batches->ends[i]; offset++)
            if (batches->checksums[i][offset] != 0)
                cluster_fail(cluster,
                             "t-%d: the acknowledged batch at offset %" PRId64 " is on no disk", i,
                             offset);
    if (batches->any_set_aside)
        check_health(cluster);
}

static void start_some(struct cluster *cluster, uint32_t stale)
{
    for (uint32_t i = 0; i < cluster->node_count; i++)
        if (!cluster->nodes[i].removed && (i == cluster->old_disk.slot || (stale >> i & 1) != 0 ||
                                           random_chance(&cluster->random, stale != 0 ? 1 : 3, 5)))
            cluster_node_start(&cluster->nodes[i]);
}

/* Less than half of the nodes stop when a new copy is taken, and the others go on. The stopped ones
 * cannot tell that the copy is old, so the metadata can fork. Returns their slots as bits. */
static uint32_t leave_some_behind(struct cluster *cluster)
{
    uint32_t stale = 0;
    uint32_t serving = 0;
    forget_copy(cluster);
    take_copy(cluster);
    if (cluster->old_disk.copy == NULL)
        return 0;
    for (uint32_t i = 0; i < cluster->node_count; i++)
        serving += !cluster->nodes[i].removed;
    for (uint32_t i = 0, left = (serving - 1) / 2; i < cluster->node_count && left > 0; i++) {
        if (cluster->nodes[i].state != NODE_SERVING || i == cluster->old_disk.slot)
            continue;
        cluster_node_crash(&cluster->nodes[i], false);
        stale |= 1U << i;
        left--;
    }
    if (!cluster_node_is_up(&cluster->nodes[cluster->old_disk.slot]))
        cluster_node_start(&cluster->nodes[cluster->old_disk.slot]);
    /* The nodes stay the same. */
    cluster->faults.joins = cluster->faults.drains = cluster->faults.lost_disks = false;
    for (int64_t left_ms = PAUSE_MS_MAX; left_ms > 0; left_ms -= 10 * (int64_t)TURN_MS) {
        cluster_clients_act(cluster, false);
        cluster_run_for(cluster, 10 * (int64_t)TURN_MS);
        cluster_check(cluster);
    }
    return stale;
}

void cluster_old_disk_finish(struct cluster *cluster)
{
    bool whole = cluster->spared == 0 && becomes_whole(cluster, PAUSE_MS_MAX, false);
    bool forks = whole && !cluster->compacted && random_chance(&cluster->random, 1, 2);
    uint32_t stale = forks ? leave_some_behind(cluster) : 0;
    struct cluster_node *node = copied_node(cluster);
    /* Compaction rewrites batches, so they cannot be looked for. */
    if (whole && node != NULL && !cluster->compacted) {
        struct batches batches = {.strikes = false};
        cluster_checks_end(cluster);
        cluster->old_disk.may_fork = true;
        take_all_down(cluster);
        for (int32_t i = 0; i < CLUSTER_PARTITIONS; i++) {
            batches.ends[i] = cluster_acknowledged_end(cluster, i);
            batches.checksums[i] =
                simulation_allocate((size_t)(batches.ends[i] + 1) * sizeof(uint32_t));
        }
        note_disks(cluster, &batches, true, stale);
        put_back(node);
        start_some(cluster, stale);
        cluster_run_for(cluster, random_between(&cluster->random, 5000, 20000));
        heal(cluster, false);
        cluster_run_for(cluster, PAUSE_MS_MAX); /* Heartbeats carry what the health tells. */
        check_kept(cluster, &batches);
        for (int32_t i = 0; i < CLUSTER_PARTITIONS; i++)
            free(batches.checksums[i]);
    }
    forget_copy(cluster);
}
