/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the image only. */
#include "catalog/lost_nodes.h"

#include "catalog/restoring.h"
#include "catalog/state.h"
#include "catalog/unclean.h"

#include <string.h>

int32_t lost_node_successor(const struct catalog *catalog, int32_t node_id)
{
    const struct catalog_node *old = catalog_node_find(catalog, node_id);
    int32_t successor = -1;
    if (old == NULL || !old->fenced || !old->draining)
        return -1;
    for (uint32_t i = 0; i < catalog->image->nodes.count; i++) {
        const struct catalog_node *node = image_node_at(catalog->image, i);
        if (node->epoch > old->epoch && node->port == old->port &&
            strcmp(node->host, old->host) == 0)
            successor = node->id;
    }
    return successor;
}

bool lost_node_is_gone(const struct catalog *catalog, int32_t node_id)
{
    return catalog_node_find(catalog, node_id) == NULL ||
           lost_node_successor(catalog, node_id) >= 0;
}

bool lost_node_had_last_copy(const struct catalog *catalog,
                             const struct catalog_partition *partition)
{
    if (partition->leader >= 0)
        return false;
    const int32_t *ids = partition->elr_count > 0 ? partition->elr : partition->replicas;
    uint32_t count = partition->elr_count > 0 ? partition->elr_count : partition->replica_count;
    for (uint32_t i = 0; i < count; i++)
        if (!lost_node_is_gone(catalog, ids[i]))
            return false;
    return true;
}

int32_t catalog_replica_down(const struct catalog *catalog,
                             const struct catalog_partition *partition)
{
    for (uint32_t i = 0; i < partition->replica_count; i++) {
        const struct catalog_node *node = catalog_node_find(catalog, partition->replicas[i]);
        if (node != NULL && node->fenced)
            return node->id;
    }
    return -1;
}

bool lost_node_had_all_replicas(const struct catalog *catalog,
                                const struct catalog_partition *partition)
{
    for (uint32_t i = 0; i < partition->replica_count; i++) {
        const struct catalog_node *node = catalog_node_find(catalog, partition->replicas[i]);
        if (node != NULL && !(node->fenced && node->draining))
            return false;
    }
    return true;
}

bool lost_node_partition_is_given_up(const struct catalog *catalog,
                                     const struct catalog_topic *topic,
                                     const struct catalog_partition *partition)
{
    return lost_node_had_all_replicas(catalog, partition) &&
           (unclean_is_allowed(catalog, topic) ||
            (catalog_restore_refills(catalog) &&
             catalog_is_restoring(catalog, &topic->id, partition->index)));
}
