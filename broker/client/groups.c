/* SPDX-License-Identifier: Apache-2.0 */
/* Bodies and responses of DescribeGroups and OffsetFetch. */
#include "client/groups.h"

const group_description *client_group_description(const struct client_request *request)
{
    const struct describe_groups_response *response = request->response;
    return response->groups_count == 1 ? &response->groups[0] : NULL;
}

static enum error describe_error(struct client_request *request)
{
    const group_description *group = client_group_description(request);
    enum error error = group == NULL ? ERROR_NETWORK : error_from_kafka(group->error_code);
    return error == ERROR_INVALID_GROUP_ID ? ERROR_GROUP_ID_NOT_FOUND : error;
}

bool client_group_describe_fill(struct client_request *request, struct slice group_id)
{
    struct describe_groups_request *body = request->body;
    request->target = client_to_group(arena_copy(&request->arena, group_id));
    request->error_of = describe_error;
    body->groups = &request->target.key;
    body->groups_count = 1;
    return !slice_is_null(request->target.key);
}

const group_offsets *client_group_offsets(const struct client_request *request)
{
    const struct offset_fetch_response *response = request->response;
    return response->groups_count == 1 ? &response->groups[0] : NULL;
}

static enum error offsets_error(struct client_request *request)
{
    const struct offset_fetch_request *body = request->body;
    const group_offsets *offsets = client_group_offsets(request);
    if (offsets == NULL)
        return ERROR_NETWORK;
    if (offsets->error_code != 0 || body->groups[0].topics == NULL)
        return error_from_kafka(offsets->error_code);
    if (offsets->topics_count != 1 || offsets->topics[0].partitions_count != 1)
        return ERROR_NETWORK;
    return error_from_kafka(offsets->topics[0].partitions[0].error_code);
}

bool client_group_offsets_fill(struct client_request *request, struct slice group_id,
                               struct slice topic, int32_t partition)
{
    struct offset_fetch_request *body = request->body;
    struct {
        struct offset_fetch_request_group group;
        struct offset_fetch_request_topics topic;
        int32_t partition;
    } *parts = arena_allocate(&request->arena, sizeof *parts);
    request->target = client_to_group(arena_copy(&request->arena, group_id));
    request->error_of = offsets_error;
    if (parts == NULL || slice_is_null(request->target.key))
        return false;
    offset_fetch_request_group_init(&parts->group);
    parts->group.group_id = request->target.key;
    parts->group.topics = NULL; /* All of them. */
    body->groups = &parts->group;
    body->groups_count = 1;
    if (slice_is_null(topic))
        return true;
    offset_fetch_request_topics_init(&parts->topic);
    parts->partition = partition;
    parts->topic.name = arena_copy(&request->arena, topic);
    parts->topic.partition_indexes = &parts->partition;
    parts->topic.partition_indexes_count = 1;
    parts->group.topics = &parts->topic;
    parts->group.topics_count = 1;
    return !slice_is_null(parts->topic.name);
}
