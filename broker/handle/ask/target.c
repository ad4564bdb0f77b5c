/* SPDX-License-Identifier: Apache-2.0 */
/* Finds leaders and coordinators in the catalog. */
#include "handle/ask/target.h"

#include "handle/ask/backend.h"
#include "handle/broker.h"
#include "handle/cluster/guesses.h"
#include "handle/cluster/node_address.h"

bool client_groups_exist(const struct broker *broker)
{
    return !client_backend(broker)->sees_internal_topics ||
           catalog_topic_find(broker->catalog, slice_of("__consumer_offsets")) != NULL;
}

static enum error leader_find(const struct broker *broker, const struct client_target *target,
                              struct client_route *ret_route)
{
    struct catalog_partition partition;
    const struct catalog_topic *topic =
        target->includes_trash ? catalog_held_find_id(broker->catalog, &target->topic_id)
                               : catalog_topic_find_id(broker->catalog, &target->topic_id);
    if (topic == NULL ||
        !catalog_partition_find(broker->catalog, topic, target->partition, &partition))
        return ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    ret_route->node_id = node_likely_leader(broker, &partition);
    ret_route->leader_epoch = partition.leader_epoch;
    guesses_apply(broker, target, ret_route);
    return partition.leader < 0 ? ERROR_LEADER_NOT_AVAILABLE : ERROR_NONE;
}

enum error client_target_find(struct broker *broker, const struct client_target *target,
                              struct client_route *ret_route)
{
    enum error refusal = ERROR_NONE;
    *ret_route = (struct client_route){.node_id = -1, .leader_epoch = -1};
    if (target->kind == CLIENT_TO_LEADER)
        return leader_find(broker, target, ret_route);
    bool is_named = target->kind == CLIENT_TO_NODE;
    ret_route->node_id =
        is_named ? target->node_id : client_backend(broker)->node_find(broker, target, &refusal);
    guesses_apply(broker, target, ret_route);
    if (ret_route->node_id >= 0 || refusal != ERROR_NONE)
        return refusal;
    return is_named || target->kind == CLIENT_TO_ANY_NODE ? ERROR_LEADER_NOT_AVAILABLE
                                                          : ERROR_COORDINATOR_NOT_AVAILABLE;
}

void client_target_provide(struct broker *broker, const struct client_target *target)
{
    client_backend(broker)->target_provide(broker, target);
}
