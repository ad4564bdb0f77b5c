/* SPDX-License-Identifier: Apache-2.0 */
/* The catalog does not record that a partition has committed nothing, so only an order elects. */
#include "sim/cluster_unwritten.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "catalog/lost_nodes.h"
#include "sim/process_memory.h"

/* The first change has fenced the leader. A second one has registered its empty disk, unless the
 * node came back under another id. */
static bool has_lost_its_only_member(const struct catalog *catalog,
                                     const struct catalog_partition *partition)
{
    if (partition->leader >= 0 || partition->leader_epoch != 1)
        return false;
    if (partition->elr_count == 0)
        return partition->partition_epoch <= 2;
    return partition->partition_epoch == 1 && lost_node_successor(catalog, partition->elr[0]) >= 0;
}

static void proposed(struct catalog_proposal *proposal)
{
    memory_free(proposal);
}

static void topic_elect(struct catalog *catalog, const struct catalog_topic *topic)
{
    struct catalog_partition partition;
    for (int32_t i = 0; catalog_partition_find(catalog, topic, i, &partition); i++) {
        if (!has_lost_its_only_member(catalog, &partition))
            continue;
        struct catalog_partition_name name = {topic->id, i};
        struct catalog_command command = {.kind = CATALOG_ELECT_LEADERS,
                                          .unclean = true,
                                          .partitions = &name,
                                          .partition_count = 1};
        struct catalog_proposal *proposal = memory_allocate(sizeof *proposal);
        ASSERT(proposal != NULL);
        proposal->done = proposed;
        catalog_propose(catalog, &command, proposal);
    }
}

void cluster_unwritten_elect(struct cluster *cluster)
{
    int32_t slot = cluster_controller(cluster);
    if (slot < 0 || cluster->nodes[slot].state != NODE_SERVING)
        return;
    struct cluster_node *node = &cluster->nodes[slot];
    uint32_t before = process_memory_select(cluster_node_process(node));
    catalog_for_held(topic, node->catalog)
        topic_elect(node->catalog, topic);
    (void)process_memory_select(before);
}
