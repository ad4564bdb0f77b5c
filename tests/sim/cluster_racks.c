/* SPDX-License-Identifier: Apache-2.0 */
/* DISASTER_RACK: the cluster is founded in one rack or two, and grows into more beside the other
 * faults. When those are over and its moves have ended, a whole rack loses its power for good.
 *
 *   grow -> moves end, health is ok -> a rack is lost -> writes go on -> the rest is cut apart,
 *   health says so -> the usual end of a run, without that rack */
#include "sim/cluster.h"

#include <string.h>

enum {
    JOIN_EVERY_STEPS = 200,
    QUIET_MS = 3000, /* Three rounds of the controller's upkeep. */
    CUT_MS = 14000,  /* Longer than cluster_health.c lets health be silent. */
    MIN_INSYNC = 2,  /* Of every topic here. */
    RACKS = 4
};

void cluster_racks_init(struct cluster *cluster)
{
    /* For three to seven founders. In "aaabc" only three voters can be spread, not five. */
    static const char *const layouts[][3] = {
        {"aaabbbccc", "aaabc", "aabbcc"},        {"aaaabcbc", "aaaabcd", "aabbc"},
        {"aaaaabbcc", "aaaaabc", "aaabbcc"},     {"aaaaaabc", "aaabbbccc", "aaaaaabcd"},
        {"aaaaaaabc", "aaaabbbcc", "aabbccddd"},
    };
    if (cluster->disaster != DISASTER_RACK)
        return;
    cluster->racks.layout = layouts[cluster->founder_count - 3][random_below(&cluster->random, 3)];
    cluster->racks.node_count = (uint32_t)strlen(cluster->racks.layout);
    cluster->faults.joins = false; /* The layout says which nodes join. */
}

char cluster_rack_of(const struct cluster *cluster, uint32_t slot)
{
    if (slot >= cluster->racks.node_count)
        return 0;
    return cluster->racks.layout[slot];
}

static void grow(struct cluster *cluster)
{
    cluster_say(cluster, "slot %u is new, in rack %c", cluster->node_count,
                cluster_rack_of(cluster, cluster->node_count));
    cluster_node_init(cluster, cluster->node_count);
    cluster_node_start(&cluster->nodes[cluster->node_count++]);
}

void cluster_racks_act(struct cluster *cluster)
{
    if (cluster->node_count < cluster->racks.node_count && cluster_controller(cluster) >= 0 &&
        random_chance(&cluster->random, 1, JOIN_EVERY_STEPS))
        grow(cluster);
}

/* ---- the end of the moves ---- */

static uint64_t voters_of(struct cluster_node *node)
{
    struct quorum_member members[CLUSTER_NODE_IDS];
    uint32_t count = quorum_members(&node->quorum.quorum, members, CLUSTER_NODE_IDS);
    uint64_t voters = 0;
    for (uint32_t i = 0; i < count; i++)
        voters |= (uint64_t)(members[i].role == QUORUM_VOTER) << members[i].node_id % 64;
    return voters;
}

static bool has_moves(const struct catalog *catalog)
{
    struct catalog_partition p;
    catalog_for_topics(topic, catalog)
        for (int32_t i = 0; catalog_partition_find(catalog, topic, i, &p); i++)
            if (p.adding_count > 0 || p.removing_count > 0 || p.isr_count < p.replica_count)
                return true;
    return false;
}

/* A node that was unregistered while it was down may never learn of it. */
static bool all_serve(const struct cluster *cluster, const struct catalog *catalog)
{
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        const struct cluster_node *node = &cluster->nodes[i];
        const struct catalog_node *known = catalog_node_find(catalog, node->founding.node_id);
        if (node->removed || (node->founding.agreed && known == NULL))
            continue;
        /* A node whose disk was full takes no replicas for some seconds more. */
        if (node->state != NODE_SERVING || known == NULL || known->fenced || known->shutting_down)
            return false;
    }
    return true;
}

/* Judged by the metadata alone: health is one of the things that are checked. */
bool cluster_racks_moves_ended(struct cluster *cluster)
{
    struct cluster_racks *racks = &cluster->racks;
    while (cluster->node_count < racks->node_count)
        grow(cluster);
    int32_t slot = cluster_controller(cluster);
    if (slot < 0)
        return false;
    struct cluster_node *controller = &cluster->nodes[slot];
    bool rests = all_serve(cluster, controller->catalog) && cluster_rot_healed(cluster) &&
                 !has_moves(controller->catalog);
    int64_t index = catalog_applied_index(controller->catalog);
    uint64_t voters = voters_of(controller);
    if (!rests || index != racks->index || voters != racks->voters)
        racks->since_ms = cluster_now_ms(cluster);
    racks->index = index;
    racks->voters = voters;
    return cluster_now_ms(cluster) - racks->since_ms >= QUIET_MS;
}

/* ---- the loss ---- */

struct choice {
    const struct catalog *catalog;
    bool stays[RACKS];  /* It has a node that does not drain. */
    bool needed[RACKS]; /* By a partition as the steward placed it. */
};

static void note_placed(struct choice *choice, const struct catalog_topic *topic)
{
    struct catalog_partition p;
    for (int32_t i = 0; catalog_partition_find(choice->catalog, topic, i, &p); i++) {
        uint32_t shares[RACKS] = {0};
        /* A reassignment before CATALOG_LEVEL_PLACED leaves no mark, and may leave two replicas. */
        bool stewards = p.placed || p.replica_count <= MIN_INSYNC;
        for (uint32_t k = 0; stewards && k < p.replica_count; k++) {
            int rack = catalog_node_find(choice->catalog, p.replicas[k])->rack[0] - 'a';
            if (p.replica_count - ++shares[rack] < MIN_INSYNC)
                choice->needed[rack] = true;
        }
    }
}

/* The promise needs three racks, and does not cover what an operator placed. 0: none may go. */
static char rack_choose(struct cluster *cluster, const struct catalog *catalog)
{
    struct choice choice = {.catalog = catalog};
    catalog_for_nodes(node, catalog)
        if (!node->draining)
            choice.stays[node->rack[0] - 'a'] = true;
    catalog_for_topics(topic, catalog)
        note_placed(&choice, topic);
    uint32_t staying = 0;
    for (int rack = 0; rack < RACKS; rack++)
        staying += choice.stays[rack];
    /* Most often the first rack, which had everything. */
    uint64_t first =
        random_chance(&cluster->random, 1, 2) ? 0 : random_below(&cluster->random, RACKS);
    for (uint64_t i = 0; staying >= 3 && i < RACKS; i++) {
        uint64_t rack = (first + i) % RACKS;
        if (choice.stays[rack] && !choice.needed[rack])
            return (char)('a' + rack);
    }
    return 0;
}

void cluster_racks_lose_one(struct cluster *cluster)
{
    static const char *const about_racks[] = {"rack ", NULL};
    struct cluster_racks *racks = &cluster->racks;
    struct cluster_node *controller = &cluster->nodes[cluster_controller(cluster)];
    if (cluster_health_says(controller, about_racks)) {
        if (cluster->verbose)
            cluster_tell(cluster);
        cluster_fail(cluster, "the moves have ended, and health says that a rack cannot be lost");
    }
    cluster->faults = (struct cluster_faults){0}; /* The steward does nothing more. */
    racks->lost = rack_choose(cluster, controller->catalog);
    if (racks->lost == 0)
        return;
    cluster_say(cluster, "rack %c is lost", racks->lost);
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        struct cluster_node *node = &cluster->nodes[i];
        if (cluster_rack_of(cluster, i) != racks->lost)
            continue;
        if (cluster_node_is_up(node))
            cluster_node_crash(node, true);
        node->removed = true; /* It is not started again. */
    }
    for (int32_t i = 0; i < CLUSTER_PARTITIONS; i++)
        racks->acknowledged_ends[i] = cluster_acknowledged_end(cluster, i);
}

bool cluster_racks_writes_go_on(struct cluster *cluster)
{
    bool written = true;
    for (int32_t i = 0; cluster->racks.lost != 0 && i < CLUSTER_PARTITIONS; i++)
        if (cluster_is_written_to(cluster, i) &&
            cluster_acknowledged_end(cluster, i) == cluster->racks.acknowledged_ends[i])
            written = false;
    if (!written)
        cluster_clients_act(cluster, false);
    return written;
}

void cluster_racks_cut_apart(struct cluster *cluster)
{
    cluster->racks.since_ms = cluster_now_ms(cluster);
    if (cluster->racks.lost == 0 || !random_chance(&cluster->random, 1, 4)) {
        cluster->racks.since_ms -= CUT_MS;
        return;
    }
    cluster_say(cluster, "the racks are cut off from each other");
    for (uint32_t from = 0; from < cluster->node_count; from++)
        for (uint32_t to = 0; to < cluster->node_count; to++)
            if (cluster_rack_of(cluster, from) != cluster_rack_of(cluster, to))
                simulated_network_cut(cluster->network, from, to, true);
}

bool cluster_racks_cut_is_over(struct cluster *cluster)
{
    if (cluster_now_ms(cluster) - cluster->racks.since_ms < CUT_MS)
        return false;
    simulated_network_heal(cluster->network);
    return true;
}
