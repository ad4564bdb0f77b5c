/* SPDX-License-Identifier: Apache-2.0 */
/* Finds leaders and coordinators in the catalog. */
#include "client/target.h"

#include "client/foreign.h"
#include "handle/broker.h"
#include "handle/groups/group_moves.h"
#include "handle/share/share_state.h"
#include "handle/topics/topic_creation.h"
#include "handle/transactions/coordination.h"

static const struct catalog_topic *offsets_topic(const struct broker *broker)
{
    return catalog_topic_find(broker->catalog, slice_of("__consumer_offsets"));
}

bool client_groups_exist(const struct broker *broker)
{
    return broker->foreign != NULL || offsets_topic(broker) != NULL;
}

static int32_t group_coordinator(const struct broker *broker, struct slice group_id)
{
    struct catalog_partition partition;
    const struct catalog_topic *topic = offsets_topic(broker);
    if (topic == NULL)
        return -1;
    int32_t index = group_partition_of(group_id, topic->partition_count, group_rule_of(broker));
    return catalog_partition_find(broker->catalog, topic, index, &partition) ? partition.leader
                                                                             : -1;
}

static int32_t share_coordinator(struct broker *broker, const struct client_target *target)
{
    struct catalog_partition partition;
    struct state_key key = {target->key, target->topic_id, target->partition};
    return share_state_place(broker, &key, &partition) ? partition.leader : -1;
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
    *ret_route = (struct client_route){partition.leader, partition.leader_epoch};
    return partition.leader < 0 ? ERROR_LEADER_NOT_AVAILABLE : ERROR_NONE;
}

static enum error foreign_find(struct foreign *foreign, const struct client_target *target,
                               struct client_route *ret_route)
{
    enum error refusal;
    ret_route->node_id = foreign->ops->node_find(foreign, target, &refusal);
    if (ret_route->node_id >= 0 || refusal != ERROR_NONE)
        return refusal;
    return target->kind == CLIENT_TO_ANY_NODE ? ERROR_LEADER_NOT_AVAILABLE
                                              : ERROR_COORDINATOR_NOT_AVAILABLE;
}

enum error client_target_find(struct broker *broker, const struct client_target *target,
                              struct client_route *ret_route)
{
    *ret_route = (struct client_route){.node_id = -1, .leader_epoch = -1};
    if (broker->foreign != NULL && target->kind != CLIENT_TO_NODE &&
        target->kind != CLIENT_TO_LEADER)
        return foreign_find(broker->foreign, target, ret_route);
    switch (target->kind) {
    case CLIENT_TO_ANY_NODE:
        ret_route->node_id = broker->node_id;
        return ERROR_NONE;
    case CLIENT_TO_NODE:
        ret_route->node_id = target->node_id;
        return target->node_id < 0 ? ERROR_LEADER_NOT_AVAILABLE : ERROR_NONE;
    case CLIENT_TO_LEADER:
        return leader_find(broker, target, ret_route);
    case CLIENT_TO_GROUP:
        ret_route->node_id = group_coordinator(broker, target->key);
        break;
    case CLIENT_TO_TRANSACTION:
        if (transactions_topic_partitions(broker, false) > 0)
            ret_route->node_id = transaction_coordinator_node(broker, target->key);
        break;
    case CLIENT_TO_SHARE_STATE:
        ret_route->node_id = share_coordinator(broker, target);
        break;
    }
    return ret_route->node_id < 0 ? ERROR_COORDINATOR_NOT_AVAILABLE : ERROR_NONE;
}

void client_target_provide(struct broker *broker, const struct client_target *target)
{
    if (broker->foreign != NULL)
        broker->foreign->ops->target_provide(broker->foreign, target);
    else if (target->kind == CLIENT_TO_GROUP)
        (void)offsets_topic_partitions(broker, true);
    else if (target->kind == CLIENT_TO_TRANSACTION)
        (void)transactions_topic_partitions(broker, true);
    else if (target->kind == CLIENT_TO_SHARE_STATE)
        (void)share_topic_partitions(broker, true);
}
