/* SPDX-License-Identifier: Apache-2.0 */
/* Fetch and ListOffsets for one partition. */
#include "client/fetch.h"

#include "handle/broker.h"
#include "wire/api_fetch.h"
#include "wire/api_list_offsets.h"

enum error client_offset_error(struct client_request *request)
{
    const struct list_offsets_response *response = request->response;
    if (response->topics_count != 1 || response->topics[0].partitions_count != 1)
        return ERROR_NETWORK;
    return error_from_kafka(response->topics[0].partitions[0].error_code);
}

int64_t client_offset_found(const struct client_request *request)
{
    const struct list_offsets_response *response = request->response;
    return response->topics[0].partitions[0].offset;
}

void client_offset_request_fill(struct client_request *request, struct slice topic,
                                int32_t partition, int64_t which)
{
    struct list_offsets_request *body = request->body;
    struct {
        struct list_offsets_request_list_offsets_topic topic;
        struct list_offsets_request_list_offsets_partition partition;
    } *parts = arena_new(&request->arena, sizeof *parts);
    list_offsets_request_list_offsets_topic_init(&parts->topic);
    list_offsets_request_list_offsets_partition_init(&parts->partition);
    parts->partition.partition_index = partition;
    parts->partition.timestamp = which;
    parts->topic.name = topic;
    parts->topic.partitions = &parts->partition;
    parts->topic.partitions_count = 1;
    body->replica_id = -1;
    body->isolation_level = 1;
    body->topics = &parts->topic;
    body->topics_count = 1;
}

static enum error start_ask(struct client_fetch *fetch, struct client_request *request)
{
    const struct catalog_topic *topic =
        catalog_held_find_id(request->broker->catalog, &request->target.topic_id);
    if (topic == NULL)
        return ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    fetch->refusals++;
    fetch->refused_by.node_id = -1;
    struct slice name = arena_copy(&request->arena, slice_of(topic->name));
    if (slice_is_null(name))
        return ERROR_OUT_OF_MEMORY;
    client_request_switch(request, API_LIST_OFFSETS, CLIENT_LIST_OFFSETS_VERSION);
    client_offset_request_fill(request, name, request->target.partition, CLIENT_OFFSET_EARLIEST);
    fetch->refused_by = request->route;
    return ERROR_NONE;
}

static enum error start_take(struct client_fetch *fetch, struct client_request *request)
{
    enum error error = client_offset_error(request);
    if (error != ERROR_NONE)
        return error;
    int64_t start = client_offset_found(request), refused = client_fetch_offset(fetch);
    if (start < 0)
        return ERROR_OFFSET_NOT_AVAILABLE;
    fetch->log_start = start;
    if (start <= refused)
        return ERROR_OFFSET_OUT_OF_RANGE;
    client_request_switch(request, API_FETCH, CLIENT_FETCH_VERSION);
    return ERROR_NONE;
}

enum error client_fetch_prepare(struct client_fetch *fetch, struct client_request *request)
{
    const struct client_route *route = &request->route;
    if (request->api->key != API_FETCH) {
        /* The start explains only the refusal just before. Another leader may have the offset. */
        bool follows_refusal = route->node_id == fetch->refused_by.node_id &&
                               route->leader_epoch == fetch->refused_by.leader_epoch;
        fetch->refused_by.node_id = -1;
        if (follows_refusal)
            return ERROR_NONE;
        client_request_switch(request, API_FETCH, CLIENT_FETCH_VERSION);
    }
    struct fetch_request *body = request->body;
    struct {
        struct fetch_request_fetch_topic topic;
        struct fetch_request_fetch_partition partition;
    } *parts = (void *)body->topics; /* An earlier attempt has left them. */
    if (parts == NULL)
        parts = arena_new(&request->arena, sizeof *parts);
    fetch_request_fetch_topic_init(&parts->topic);
    fetch_request_fetch_partition_init(&parts->partition);
    parts->partition.partition = request->target.partition;
    parts->partition.fetch_offset = client_fetch_offset(fetch);
    parts->partition.partition_max_bytes = fetch->max_bytes;
    parts->partition.current_leader_epoch = fetch->leader_epoch;
    parts->topic.topic_id = request->target.topic_id;
    parts->topic.partitions = &parts->partition;
    parts->topic.partitions_count = 1;
    /* The owner learns at once that records were skipped. */
    body->max_wait_ms = fetch->offset < fetch->log_start ? 0 : fetch->wait_ms;
    body->min_bytes = 1;
    body->isolation_level = !fetch->read_uncommitted;
    body->topics = &parts->topic;
    body->topics_count = 1;
    return ERROR_NONE;
}

enum error client_fetch_answered(struct client_fetch *fetch, struct client_request *request)
{
    if (request->api->key != API_FETCH)
        return start_take(fetch, request);
    const struct fetch_response *response = request->response;
    if (response->error_code != 0)
        return error_from_kafka(response->error_code);
    if (response->responses_count != 1 || response->responses->partitions_count != 1)
        return ERROR_NETWORK;
    enum error error = error_from_kafka(response->responses->partitions->error_code);
    if (error == ERROR_NONE)
        request->result = response->responses->partitions;
    return error == ERROR_OFFSET_OUT_OF_RANGE ? start_ask(fetch, request) : error;
}
