/* SPDX-License-Identifier: Apache-2.0 */
/* The parts of balance.h that move no replica: leaders to elect, and a node's share. */
#include "replicate/core/balance.h"

#include "base/assertion.h"
#include "catalog/ids.h"
#include "catalog/unclean.h"

static bool may_lead(const struct catalog *catalog, const struct catalog_partition *partition)
{
    const struct catalog_node *node = catalog_node_find(catalog, partition->replicas[0]);
    return node != NULL && !node->fenced && !node->shutting_down && !node->draining &&
           ids_contain(partition->isr, partition->isr_count, node->id);
}

uint32_t balance_plan_leaders(const struct catalog *catalog,
                              struct catalog_partition_name *ret_partitions, uint32_t capacity)
{
    uint32_t count = 0;
    catalog_for_topics(topic, catalog) {
        for (uint32_t i = 0; i < topic->partition_count && count < capacity; i++) {
            struct catalog_partition partition;
            bool found = catalog_partition_find(catalog, topic, (int32_t)i, &partition);
            ASSERT(found);
            if (partition.leader != partition.replicas[0] && may_lead(catalog, &partition))
                ret_partitions[count++] = (struct catalog_partition_name){topic->id, (int32_t)i};
        }
        if (count >= capacity)
            break;
    }
    return count;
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

uint32_t balance_plan_unclean(const struct catalog *catalog,
                              struct catalog_partition_name *ret_partitions, uint32_t capacity)
{
    uint32_t count = 0;
    catalog_for_topics(topic, catalog) {
        struct catalog_partition partition;
        if (config_set_get(topic->config, UNCLEAN_KEY) != NULL)
            continue;
        for (int32_t i = 0;
             count < capacity && catalog_partition_find(catalog, topic, i, &partition); i++)
            if (partition.leader < 0 && has_running_replica(catalog, &partition))
                ret_partitions[count++] = (struct catalog_partition_name){topic->id, i};
        if (count >= capacity)
            break;
    }
    return count;
}

void balance_share(const struct catalog *catalog, int32_t node_id, struct balance_share *ret_share)
{
    *ret_share = (struct balance_share){0};
    catalog_for_held(topic, catalog) {
        for (uint32_t i = 0; i < topic->partition_count; i++) {
            struct catalog_partition partition;
            bool found = catalog_partition_find(catalog, topic, (int32_t)i, &partition);
            ASSERT(found);
            ret_share->leaders += partition.leader == node_id;
            ret_share->replicas +=
                ids_contain(partition.replicas, partition.replica_count, node_id);
            ret_share->offline += partition.leader < 0 &&
                                  ids_contain(partition.replicas, partition.replica_count, node_id);
            ret_share->in_sync += ids_contain(partition.isr, partition.isr_count, node_id);
        }
    }
}

bool balance_has_replica(const struct catalog *catalog, int32_t node_id, bool lagging)
{
    struct catalog_partition now;
    catalog_for_held(topic, catalog)
        for (int32_t i = 0; catalog_partition_find(catalog, topic, i, &now); i++)
            if (ids_contain(now.replicas, now.replica_count, node_id) &&
                !(lagging && ids_contain(now.isr, now.isr_count, node_id)))
                return true;
    return false;
}
