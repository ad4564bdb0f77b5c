/* SPDX-License-Identifier: Apache-2.0 */
/* One line for each sick node, the same on all nodes. */
#include "health/sickness.h"

#include "catalog/ids.h"
#include "handle/broker.h"
#include "handle/cluster/verdict.h"

static enum health_kind kind_of(enum verdict_cause cause)
{
    switch (cause) {
    case VERDICT_FILE_DENIED:
    case VERDICT_DIRECTORY_DENIED:
        return HEALTH_PERMISSION_DENIED;
    case VERDICT_DISK_SLOW:
        return HEALTH_DISK_SLOW;
    case VERDICT_NO_INODES:
        return HEALTH_DISK_FULL;
    case VERDICT_DISK_FAILS:
        return HEALTH_DISK_FAILS;
    case VERDICT_DIRECTORY_GONE:
        return HEALTH_DIRECTORY_GONE;
    case VERDICT_NETWORK:
        return HEALTH_BAD_LINK;
    case VERDICT_CPU:
        return HEALTH_CPU_THROTTLED;
    default:
        return HEALTH_DEGRADED;
    }
}

static void add_verdict(struct health_lines *lines, const struct broker *broker,
                        const struct catalog_node *node)
{
    struct verdict verdict = verdict_of(broker->cluster_view, node->id);
    char name[CLUSTER_NODE_NAME_BYTES], when[TIME_TEXT_BYTES], finding[VERDICT_TEXT_BYTES];
    if (verdict.cause == VERDICT_WELL || verdict.cause == VERDICT_CLOCK) /* See clocks.c. */
        return;
    text_add(health_add(lines, kind_of(verdict.cause)), "%s%s since %s: %s",
             cluster_node_name(broker->catalog, node->id, name),
             verdict.steps_back ? " has stepped back" : "", text_time(verdict.since_ms, when),
             verdict_finding(&verdict, finding));
    /* This health line stays while the node rests, also after the link has healed. */
    text_add(health_remedy(lines, "; "), "%s%s", verdict_remedy(verdict.cause),
             verdict.cause == VERDICT_NETWORK
                 ? ". If the link works again, the node returns by itself within six minutes"
                 : "");
}

void sickness_write_health(struct health_lines *lines, const struct broker *broker)
{
    catalog_for_nodes(node, broker->catalog)
        add_verdict(lines, broker, node);
}

bool sickness_is_cpu(const struct broker *broker, int32_t node_id)
{
    return verdict_of(broker->cluster_view, node_id).cause == VERDICT_CPU;
}

bool sickness_explains(const struct broker *broker, const struct catalog_topic *topic,
                       const struct catalog_partition *partition)
{
    for (uint32_t i = 0; i < partition->replica_count; i++) {
        int32_t node_id = partition->replicas[i];
        if (!ids_contain(partition->isr, partition->isr_count, node_id) &&
            !verdict_of(broker->cluster_view, node_id).steps_back)
            return false;
    }
    return (int64_t)partition->isr_count >= broker_min_insync_replicas(broker, topic->config);
}
