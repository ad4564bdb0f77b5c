/* SPDX-License-Identifier: Apache-2.0 */
/* Choosing by rack, and who may answer. */
#include "handle/records/read_replica.h"

#include "handle/cluster/node_address.h"
#include "handle/nodes/peer_door.h"
#include "wire/api_fetch.h"

enum { FETCH_VERSION_WITH_RACK = 11 };

static const char rack_aware[] = "org.apache.kafka.common.replica.RackAwareReplicaSelector";

struct choice {
    const struct request *request;
    int64_t offset;
    int32_t node_id;
    int64_t end_offset;
    int64_t caught_up_ms;
};

/* The client's rack, and a listener it can use. */
static bool is_near(const struct request *request, int32_t node_id)
{
    const struct fetch_request *body = request->body;
    const struct catalog_node *node = catalog_node_find(request->broker->catalog, node_id);
    struct node_address address;
    return node != NULL && !node->fenced && slice_equals_text(body->rack_id, node->rack) &&
           node_address_find(request, node, &address);
}

/* Of several the one that has the most, then the one that was up to date last. */
static void consider(void *context, const struct partition_replica_view *replica)
{
    struct choice *choice = context;
    if (!replica->in_isr || replica->node_id == choice->request->broker->node_id ||
        replica->end_offset < choice->offset || replica->log_start_offset > choice->offset ||
        !is_near(choice->request, replica->node_id))
        return;
    if (choice->node_id >= 0 && (replica->end_offset < choice->end_offset ||
                                 (replica->end_offset == choice->end_offset &&
                                  replica->caught_up_ms <= choice->caught_up_ms)))
        return;
    choice->node_id = replica->node_id;
    choice->end_offset = replica->end_offset;
    choice->caught_up_ms = replica->caught_up_ms;
}

int32_t read_replica_choose(const struct request *request, struct partition *partition,
                            int64_t offset)
{
    const struct fetch_request *body = request->body;
    const struct broker *broker = request->broker;
    struct choice choice = {.request = request, .offset = offset, .node_id = -1};
    if (request->version < FETCH_VERSION_WITH_RACK || body->rack_id.size == 0 ||
        partition_role(partition) != PARTITION_LEADER)
        return -1;
    const char *selector = config_node_value(broker->config, "replica.selector.class", NULL);
    if (selector != NULL && strcmp(selector, rack_aware) == 0 && !is_near(request, broker->node_id))
        partition_replica_each(partition, consider, &choice);
    return choice.node_id;
}

static bool is_in_sync(const struct broker *broker, const struct partition *partition)
{
    struct uuid id = partition_topic_id(partition);
    const struct catalog_topic *topic = catalog_topic_find_id(broker->catalog, &id);
    struct catalog_partition known;
    if (topic == NULL ||
        !catalog_partition_find(broker->catalog, topic, partition_index(partition), &known))
        return false;
    for (uint32_t i = 0; i < known.isr_count; i++) {
        if (known.isr[i] == broker->node_id)
            return true;
    }
    return false;
}

enum error read_replica_check(const struct request *request, const struct partition *partition,
                              int32_t current_leader_epoch)
{
    const struct fetch_request *body = request->body;
    enum error error = partition_check_leader(partition, current_leader_epoch);
    bool is_client =
        request->requester.listener_name != NULL && request->requester.peer_node_id == PEER_CLIENT;
    bool serves =
        error == ERROR_NOT_LEADER_OR_FOLLOWER && request->version >= FETCH_VERSION_WITH_RACK &&
        (is_client || body->rack_id.size > 0) && partition_role(partition) == PARTITION_FOLLOWER &&
        partition_table_is_leased(request->broker->partitions) &&
        is_in_sync(request->broker, partition);
    return serves ? ERROR_NONE : error;
}
