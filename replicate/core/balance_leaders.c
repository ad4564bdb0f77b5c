/* SPDX-License-Identifier: Apache-2.0 */
/* The parts of balance.h that move no replica: leaders to elect, and a node's share. */
#include "replicate/core/balance.h"

#include "base/assertion.h"
#include "catalog/ids.h"
#include "catalog/unclean.h"

struct leaders {
    const struct catalog *catalog;
    struct catalog_partition_name *partitions;
    uint32_t count;
    uint32_t capacity;
};

static bool may_lead(const struct catalog *catalog, const struct catalog_partition *partition)
{
    const struct catalog_node *node = catalog_node_find(catalog, partition->replicas[0]);
    return node != NULL && !node->fenced && !node->shutting_down && !node->draining &&
           ids_contain(partition->isr, partition->isr_count, node->id);
}

static bool find_unpreferred(void *context, const struct catalog_topic *topic)
{
    struct leaders *leaders = context;
    for (uint32_t i = 0; i < topic->partition_count && leaders->count < leaders->capacity; i++) {
        struct catalog_partition partition;
        bool found = catalog_partition_find(leaders->catalog, topic, (int32_t)i, &partition);
        ASSERT(found);
        if (partition.leader != partition.replicas[0] && may_lead(leaders->catalog, &partition))
            leaders->partitions[leaders->count++] =
                (struct catalog_partition_name){topic->id, (int32_t)i};
    }
    return leaders->count < leaders->capacity;
}

uint32_t balance_plan_leaders(const struct catalog *catalog,
                              struct catalog_partition_name *ret_partitions, uint32_t capacity)
{
    struct leaders leaders = {
        .catalog = catalog, .partitions = ret_partitions, .capacity = capacity};
    catalog_topic_each(catalog, find_unpreferred, &leaders);
    return leaders.count;
}

static bool has_running_replica(const struct catalog *catalog,
                                const struct catalog_partition *partition)
{
    for (uint32_t i = 0; i < partition->replica_count; i++) {
        const struct catalog_node *node = catalog_node_find(catalog, partition->replicas[i]);
        if (node != NULL && !node->fenced && !node->shutting_down)
            return true;
    }
    return false;
}

static bool find_offline(void *context, const struct catalog_topic *topic)
{
    struct leaders *leaders = context;
    struct catalog_partition partition;
    if (config_set_get(topic->config, UNCLEAN_KEY) != NULL)
        return true;
    for (int32_t i = 0; leaders->count < leaders->capacity &&
                        catalog_partition_find(leaders->catalog, topic, i, &partition);
         i++)
        if (partition.leader < 0 && has_running_replica(leaders->catalog, &partition))
            leaders->partitions[leaders->count++] = (struct catalog_partition_name){topic->id, i};
    return leaders->count < leaders->capacity;
}

uint32_t balance_plan_unclean(const struct catalog *catalog,
                              struct catalog_partition_name *ret_partitions, uint32_t capacity)
{
    struct leaders leaders = {
        .catalog = catalog, .partitions = ret_partitions, .capacity = capacity};
    catalog_topic_each(catalog, find_offline, &leaders);
    return leaders.count;
}

struct sharing {
    const struct catalog *catalog;
    int32_t node_id;
    struct balance_share share;
};

static bool share_topic(void *context, const struct catalog_topic *topic)
{
    struct sharing *sharing = context;
    int32_t id = sharing->node_id;
    for (uint32_t i = 0; i < topic->partition_count; i++) {
        struct catalog_partition partition;
        bool found = catalog_partition_find(sharing->catalog, topic, (int32_t)i, &partition);
        ASSERT(found);
        sharing->share.leaders += partition.leader == id;
        sharing->share.replicas += ids_contain(partition.replicas, partition.replica_count, id);
        sharing->share.offline +=
            partition.leader < 0 && ids_contain(partition.replicas, partition.replica_count, id);
        sharing->share.in_sync += ids_contain(partition.isr, partition.isr_count, id);
    }
    return true;
}

void balance_share(const struct catalog *catalog, int32_t node_id, struct balance_share *ret_share)
{
    struct sharing sharing = {.catalog = catalog, .node_id = node_id};
    catalog_held_each(catalog, share_topic, &sharing);
    *ret_share = sharing.share;
}

struct search {
    const struct catalog *catalog;
    int32_t node_id;
    bool lagging, found;
};

static bool search_topic(void *context, const struct catalog_topic *topic)
{
    struct search *search = context;
    struct catalog_partition now;
    for (int32_t i = 0; !search->found && catalog_partition_find(search->catalog, topic, i, &now);
         i++)
        search->found = ids_contain(now.replicas, now.replica_count, search->node_id) &&
                        !(search->lagging && ids_contain(now.isr, now.isr_count, search->node_id));
    return !search->found;
}

bool balance_has_replica(const struct catalog *catalog, int32_t node_id, bool lagging)
{
    struct search search = {.catalog = catalog, .node_id = node_id, .lagging = lagging};
    catalog_held_each(catalog, search_topic, &search);
    return search.found;
}
