/* SPDX-License-Identifier: Apache-2.0 */
/* Faults that meet a moment chance rarely finds: a leader has proposed that a replica joins the
 * in-sync ones, and what it sent does not arrive; the replica loses its power, registers anew and
 * is unfenced; then the proposal comes, of a registration that is gone (KIP-903).
 *
 *   leader --ISR_CHANGE--> | cut |     replica: power cut, start, serves
 *          '------------- again ----------------------------------------> controller
 *
 * And in seeds with a journal: a replica is killed just after a truncation. A kill loses no byte,
 * so the replay must leave its segments as they are. */
#include "sim/cluster.h"

#include "sim/node.h"
#include "sim/simulated_file.h"

#include <stdio.h>
#include <string.h>

/* Less than the session of the leader, that is cut off. */
enum { MOMENT_MS = 2400 };

struct segments_hash {
    struct simulated_storage *disk;
    char directory[sizeof "t-2147483647"];
    uint64_t hash;
};

static void segment_hash(void *context, const struct storage_entry *entry)
{
    struct segments_hash *all = context;
    char path[LOG_DIRECTORY_NAME_BYTES];
    const char *suffix = strrchr(entry->name, '.');
    uint64_t size;
    if (suffix == NULL || strcmp(suffix, ".log") != 0)
        return;
    (void)snprintf(path, sizeof path, "%s/%s", all->directory, entry->name);
    const uint8_t *bytes = simulated_storage_contents(all->disk, path, &size);
    all->hash ^= simulated_hash(0, bytes, size);
}

static uint64_t segments_hash(const struct cluster_node *node, int32_t partition)
{
    struct segments_hash all = {.disk = node->disk};
    (void)snprintf(all.directory, sizeof all.directory, "t-%d", (int)partition);
    /* A directory that is gone has no segments. */
    (void)OUTSIDE(
        storage_list(simulated_storage_seam(node->disk), all.directory, segment_hash, &all));
    return all.hash;
}

static void kill_truncated(struct cluster *cluster)
{
    struct cluster_node *node = cluster->truncated.node;
    int32_t partition = cluster->truncated.partition;
    cluster->truncated.node = NULL;
    /* A replay repairs rot, and what a failed sync has lost. */
    if (node == NULL || !cluster->faults.kills || cluster->faults.rot || node->disk_failed ||
        !cluster_node_is_up(node) || !cluster_can_crash(node))
        return;
    cluster_node_crash(node, false);
    uint64_t before = segments_hash(node, partition);
    cluster_node_start(node);
    if (segments_hash(node, partition) != before)
        cluster_fail(cluster, "t-%d: the replay on node %u has undone a truncation", (int)partition,
                     node->number);
}

void cluster_moment_reported(struct cluster_node *node, const char *event, int32_t partition)
{
    struct cluster *cluster = node->cluster;
    struct cluster_moment *moment = &cluster->moment;
    if (strcmp(event, "truncated") == 0 && seed_has_journal(cluster->seed))
        cluster->truncated = (struct cluster_truncated){node, partition};
    if (!cluster->faults.moments || moment->under_way || strcmp(event, "isr_proposed") != 0 ||
        !random_chance(&cluster->random, 1, 3))
        return;
    int32_t controller = cluster_controller(cluster);
    int32_t outsider = cluster_check_outsider(cluster, partition);
    if (controller < 0 || outsider < 0 || controller == outsider ||
        (uint32_t)controller == node->number)
        return;
    *moment = (struct cluster_moment){.under_way = true,
                                      .leader = node->number,
                                      .controller = (uint32_t)controller,
                                      .outsider = (uint32_t)outsider,
                                      .end_ms = cluster_now_ms(cluster) + MOMENT_MS};
    simulated_network_cut(cluster->network, moment->leader, moment->controller, true);
}

void cluster_moment_act(struct cluster *cluster)
{
    struct cluster_moment *moment = &cluster->moment;
    kill_truncated(cluster);
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        if (cluster->nodes[i].state == NODE_SERVING)
            journal_switch_step(cluster->nodes[i].core.broker.partitions, cluster->seed);
    }
    if (!moment->under_way)
        return;
    struct cluster_node *outsider = &cluster->nodes[moment->outsider];
    if (!moment->crashed && cluster_node_is_up(outsider) && cluster_can_crash(outsider)) {
        cluster_say(cluster, "node %u is to join a partition of node %u", outsider->number,
                    moment->leader);
        cluster_node_crash(outsider, true);
        cluster_node_start(outsider);
        moment->crashed = true;
    }
    bool back = outsider->state == NODE_SERVING && moment->crashed;
    if (!back && moment->crashed && cluster_now_ms(cluster) < moment->end_ms)
        return;
    simulated_network_cut(cluster->network, moment->leader, moment->controller, false);
    moment->under_way = false;
}
