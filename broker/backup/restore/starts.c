/* SPDX-License-Identifier: Apache-2.0 */
/* AlterShareGroupOffsets for one topic. It may be repeated, because the topic is still closed. */
#include "backup/restore/starts.h"

#include "wire/api_alter_share_group_offsets.h"

static enum error starts_error(struct client_request *request)
{
    const struct alter_share_group_offsets_response *response = request->response;
    if (response->error_code != 0)
        return error_from_kafka(response->error_code);
    if (response->responses_count != 1)
        return ERROR_NETWORK;
    for (uint32_t i = 0; i < response->responses->partitions_count; i++) {
        enum error error = error_from_kafka(response->responses->partitions[i].error_code);
        if (error != ERROR_NONE) /* The coordinator may not know the new topic yet. */
            return error == ERROR_UNKNOWN_TOPIC_OR_PARTITION ? ERROR_COORDINATOR_NOT_AVAILABLE
                                                             : error;
    }
    return ERROR_NONE;
}

enum error starts_request_init(struct client_request *request, struct broker *broker,
                               struct slice group_id, const char *topic, uint32_t count)
{
    client_request_init(request, broker, SLICE_NULL, API_ALTER_SHARE_GROUP_OFFSETS, 0);
    struct alter_share_group_offsets_request *body = request->body;
    struct alter_share_group_offsets_request_topic *one = arena_new(&request->arena, sizeof *one);
    one->topic_name = arena_copy(&request->arena, slice_of(topic));
    one->partitions = arena_allocate_array(&request->arena, count, sizeof *one->partitions);
    body->group_id = group_id;
    body->topics = one;
    body->topics_count = 1;
    request->target = client_to_group(group_id);
    request->error_of = starts_error;
    return slice_is_null(one->topic_name) || one->partitions == NULL ? ERROR_OUT_OF_MEMORY
                                                                     : ERROR_NONE;
}

void starts_request_add(struct client_request *request, int32_t partition, int64_t start_offset)
{
    struct alter_share_group_offsets_request *body = request->body;
    body->topics->partitions[body->topics->partitions_count++] =
        (struct alter_share_group_offsets_request_partition){.partition_index = partition,
                                                             .start_offset = start_offset};
}
