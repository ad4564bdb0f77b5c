/* SPDX-License-Identifier: Apache-2.0 */
/* Answers the requests of a pass as its source. */
#include "mirror/state/pass_rig.h"

#include "base/memory.h"
#include "handle/security/acls.h"
#include "wire/api_list_groups.h"
#include "wire/api_list_offsets.h"
#include "wire/api_metadata.h"
#include "wire/api_offset_fetch.h"

struct rig rig;

static void groups_list(struct arena *arena, struct list_groups_response *response)
{
    rig.offsets_topic->leader_epoch += rig.moves_coordinator;
    response->error_code = error_to_kafka(rig.list_error);
    response->groups = arena_allocate_array(arena, rig.group_count, sizeof *response->groups);
    for (uint32_t i = 0; i < rig.group_count; i++)
        response->groups[response->groups_count++] = (struct list_groups_response_listed_group){
            arena_format(arena, "g%u", i), SLICE_EMPTY, slice_of("Empty"), slice_of("classic")};
}

static void offsets_give(struct arena *arena, const struct offset_fetch_request *request,
                         struct offset_fetch_response *response)
{
    static struct offset_fetch_response_partitions partition;
    static struct offset_fetch_response_topics topic = {.partitions = &partition,
                                                        .partitions_count = 1};
    partition.committed_offset = rig.offset;
    partition.committed_leader_epoch = 70000;
    topic.name = slice_of("orders");
    response->groups = arena_allocate_array(arena, request->groups_count, sizeof *response->groups);
    for (uint32_t i = 0; i < request->groups_count; i++)
        response->groups[response->groups_count++] = (struct offset_fetch_response_group){
            .group_id = request->groups[i].group_id, .topics = &topic, .topics_count = 1};
}

static void ends_give(struct arena *arena, const struct list_offsets_request *request,
                      struct list_offsets_response *response)
{
    long countdown = memory_fault_pause();
    response->topics = arena_allocate_array(arena, request->topics_count, sizeof *response->topics);
    for (uint32_t i = 0; i < request->topics_count; i++) {
        struct list_offsets_response_list_offsets_topic_response *topic =
            &response->topics[response->topics_count++];
        topic->name = request->topics[i].name;
        topic->partitions = arena_allocate(arena, sizeof *topic->partitions);
        topic->partitions_count = 1;
        topic->partitions->offset = rig.end;
        topic->partitions->leader_epoch = rig.orders->leader_epoch;
    }
    memory_fault_resume(countdown);
}

static void rules_give(struct describe_acls_response *response)
{
    static struct describe_acls_response_describe_acls_resource cluster = {
        .resource_type = ACL_CLUSTER, .pattern_type = ACL_LITERAL, .acls = rig.rules};
    cluster.resource_name = slice_of(ACL_CLUSTER_NAME);
    cluster.acls_count = rig.rules[1].operation == 0 ? 1 : 2;
    response->resources = &cluster;
    response->resources_count = 1;
}

enum error rig_serve(struct cluster_fixture *far, struct fake_broker *broker, struct call *call,
                     const void *request, void *response)
{
    (void)far;
    if (call->api->key == API_METADATA)
        ((struct metadata_response *)response)->cluster_authorized_operations = rig.rights;
    else if (call->api->key == API_LIST_GROUPS && broker->id == 1)
        groups_list(&call->arena, response);
    else if (call->api->key == API_OFFSET_FETCH)
        offsets_give(&call->arena, request, response);
    else if (call->api->key == API_LIST_OFFSETS)
        ends_give(&call->arena, request, response);
    else if (call->api->key == API_DESCRIBE_ACLS)
        rules_give(response);
    return ERROR_NONE;
}
