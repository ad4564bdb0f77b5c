/* SPDX-License-Identifier: Apache-2.0 */
/* From a node and the requester's listener to an address. */
#include "handle/cluster/node_address.h"

#include "catalog/ids.h"
#include "handle/cluster/verdict.h"

bool node_address_find(const struct request *request, const struct catalog_node *node,
                       struct node_address *ret_address)
{
    const struct requester *requester = &request->requester;
    if (node->id == request->broker->node_id && requester->listener_host != NULL) {
        *ret_address = (struct node_address){requester->listener_host, requester->listener_port};
        return true;
    }
    if (node->listener_count == 0 || requester->listener_name == NULL) {
        *ret_address = (struct node_address){node->host, node->port};
        return true;
    }
    const struct catalog_listener *listener = catalog_listener_find(node, requester->listener_name);
    if (listener == NULL)
        return false;
    *ret_address = (struct node_address){listener->host, listener->port};
    return true;
}

bool node_is_sick_and_stale(const struct broker *broker)
{
    struct verdict verdict = verdict_of(broker->cluster_view, broker->node_id);
    return verdict.steps_back &&
           catalog_applied_index(broker->catalog) < cluster_standing_of(broker).controller_index &&
           (verdict.cause == VERDICT_DISK_FAILS || verdict.cause == VERDICT_DIRECTORY_GONE ||
            !partition_table_is_leased(broker->partitions));
}

bool node_may_be_replaced(const struct broker *broker)
{
    return node_is_sick_and_stale(broker) ||
           (!broker->only_reads && cluster_standing_of(broker).lease_is_lost);
}

int32_t node_likely_leader(const struct broker *broker, const struct catalog_partition *known)
{
    if (known->leader != broker->node_id || !node_may_be_replaced(broker))
        return known->leader;
    for (uint32_t i = 0; i < known->replica_count; i++) {
        int32_t id = known->replicas[i];
        if (id != broker->node_id && ids_contain(known->isr, known->isr_count, id))
            return id;
    }
    return known->leader;
}

bool node_leadership_is_lost(const struct broker *broker, const struct catalog_partition *known)
{
    return node_likely_leader(broker, known) == broker->node_id &&
           !partition_table_is_leased(broker->partitions);
}

bool node_address_of_leader(const struct request *request, const struct catalog_partition *known,
                            struct node_address *ret_address)
{
    if (node_leadership_is_lost(request->broker, known))
        return false;
    const struct catalog_node *node =
        known->leader < 0 ? NULL
                          : catalog_node_find(request->broker->catalog,
                                              node_likely_leader(request->broker, known));
    return node != NULL && node_address_find(request, node, ret_address);
}
