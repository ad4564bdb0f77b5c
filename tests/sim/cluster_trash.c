/* SPDX-License-Identifier: Apache-2.0 */
/* In every eighth seed somebody deletes the clients' topic again and again, and brings it back: the
 * clients go on where they were, and every promise holds for what lies in the trash. */
#include "sim/cluster.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "sim/process_memory.h"

enum { KNOWN_MS = 30000, MADE_MS = 20000 /* No request to make the topic is on its way then. */ };

static const char topic_name[] = "t";

const struct catalog_topic *cluster_topic(const struct catalog *catalog)
{
    const struct catalog_topic *topic = catalog_topic_find(catalog, slice_of(topic_name));
    return topic != NULL ? topic : catalog_trash_former(catalog, slice_of(topic_name));
}

struct partition *cluster_replica(const struct cluster_node *node, int32_t index)
{
    const struct catalog_topic *topic = cluster_topic(node->catalog);
    return topic == NULL ? NULL
                         : partition_table_find_id(node->core.broker.partitions, &topic->id, index);
}

static void proposed(struct catalog_proposal *proposal)
{
    memory_free(proposal);
}

/* A full disk would take it out of the trash for good. */
void cluster_trash_act(struct cluster *cluster, bool finish)
{
    int32_t slot = cluster_controller(cluster);
    if (cluster->seed % 8 != 6 || cluster->faults.full_disks || slot < 0 ||
        cluster_now_ms(cluster) < cluster->trash_next_ms)
        return;
    struct cluster_node *node = &cluster->nodes[slot];
    const struct catalog_topic *topic = cluster_topic(node->catalog);
    bool deletes = topic != NULL && topic->deleted_ms == 0;
    if (topic == NULL || (deletes && finish))
        return;
    if (cluster->trash_next_ms == 0) {
        cluster->trash_next_ms = cluster_now_ms(cluster) + MADE_MS;
        return;
    }
    struct catalog_command command = {
        .kind = deletes ? CATALOG_TOPIC_TRASH : CATALOG_TOPIC_RESTORE,
        .topic_id = topic->id,
        .topic_name = slice_of(topic_name),
        .deleted_by = slice_of("steward"),
    };
    cluster_say(cluster, "steward: t is %s", deletes ? "deleted" : "brought back");
    cluster->trash_next_ms =
        cluster_now_ms(cluster) + random_between(&cluster->random, 1, deletes ? 3000 : 20000);
    cluster->trash_over_ms = deletes ? INT64_MAX : cluster_now_ms(cluster) + KNOWN_MS;
    uint32_t before = process_memory_select(node->number + 1);
    struct catalog_proposal *proposal = memory_allocate(sizeof *proposal);
    ASSERT(proposal != NULL);
    proposal->done = proposed;
    catalog_propose(node->catalog, &command, proposal);
    (void)process_memory_select(before);
}
