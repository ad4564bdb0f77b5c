/* SPDX-License-Identifier: Apache-2.0 */
/* Descriptions and offsets of a group whose type is not known beforehand. */
#include "client/groups.h"

#include "base/arena.h"
#include "handle/ask/backend.h"
#include "handle/groups/group_catalog.h"
#include "wire/api_describe_share_group_offsets.h"

/* ---- descriptions ---- */

const group_description *client_group_description(const struct client_request *request)
{
    return request->result;
}

static void describe_as(struct client_request *request, enum group_type type)
{
    const struct client_describe_api *api = &client_describe_apis[type];
    client_request_switch(request, api->key, api->version);
    client_describe_name(request, &request->target.key, 1);
}

static enum error described_error(struct client_request *request)
{
    group_description *group = arena_new(&request->arena, sizeof *group);
    enum error error = client_described_at(request, 0, group);
    if (error != ERROR_NONE)
        return error;
    request->result = group;
    error = error_from_kafka(group->error_code);
    /* A node that does not serve a type has no group of it. */
    bool is_missing = error == ERROR_INVALID_GROUP_ID || error == ERROR_UNSUPPORTED_VERSION;
    return is_missing ? ERROR_GROUP_ID_NOT_FOUND : error;
}

bool client_may_serve_groups(const struct broker *broker, enum group_type type)
{
    return !client_backend(broker)->knows_config || broker_serves_groups(broker, type);
}

static enum error describe_error(struct client_request *request)
{
    enum error error = described_error(request);
    enum group_type type = client_group_type(request);
    if (error != ERROR_GROUP_ID_NOT_FOUND)
        return error;
    while (++type < GROUP_TYPE_COUNT) {
        if (client_may_serve_groups(request->broker, type)) {
            describe_as(request, type);
            return ERROR_NONE;
        }
    }
    if (client_group_type(request) == GROUP_CLASSIC)
        return error;
    /* The group may have become a classic one between two of the requests. */
    request->error_of = described_error;
    describe_as(request, GROUP_CLASSIC);
    return ERROR_NONE;
}

bool client_group_describe_fill(struct client_request *request, struct slice group_id)
{
    request->target = client_to_group(arena_copy(&request->arena, group_id));
    request->error_of = describe_error;
    describe_as(request, GROUP_CLASSIC);
    return !slice_is_null(request->target.key);
}

/* ---- committed offsets ---- */

struct share_positions {
    group_offsets offsets;
    int64_t *lags;
};

const group_offsets *client_group_offsets(const struct client_request *request)
{
    const struct offset_fetch_response *response = request->response;
    const struct share_positions *positions = request->result;
    if (client_group_type(request) == GROUP_SHARE)
        return &positions->offsets;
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
    client_request_switch(request, API_OFFSET_FETCH, OFFSET_FETCH_VERSION);
    struct offset_fetch_request *body = request->body;
    struct {
        struct offset_fetch_request_group group;
        struct offset_fetch_request_topics topic;
        int32_t partition;
    } *parts = arena_new(&request->arena, sizeof *parts);
    request->target = client_to_group(arena_copy(&request->arena, group_id));
    request->error_of = offsets_error;
    if (slice_is_null(request->target.key))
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

/* ---- start offsets of share groups ---- */

/* Until a share group has had state, it is not worth asking for start offsets. */
static bool share_state_exists(const struct broker *broker)
{
    return !client_backend(broker)->sees_internal_topics ||
           catalog_topic_find(broker->catalog, slice_of("__share_group_state")) != NULL;
}

const int64_t *client_group_share_lags(const struct client_request *request)
{
    const struct share_positions *positions = request->result;
    return client_group_type(request) == GROUP_SHARE ? positions->lags : NULL;
}

/* A listing leaves out the partitions without a start offset, as OffsetFetch does. */
static enum error topic_convert(const struct describe_share_group_offsets_response_topic *told,
                                bool is_listing, struct offset_fetch_response_topics *topic,
                                int64_t *lags)
{
    topic->name = told->topic_name;
    for (uint32_t i = 0; i < told->partitions_count; i++) {
        const struct describe_share_group_offsets_response_partition *from = &told->partitions[i];
        enum error error = error_from_kafka(from->error_code);
        if (is_listing && error == ERROR_UNKNOWN_TOPIC_OR_PARTITION)
            continue;
        if (error != ERROR_NONE)
            return error;
        if (is_listing && from->start_offset < 0)
            continue;
        lags[topic->partitions_count] = from->lag;
        topic->partitions[topic->partitions_count++] =
            (struct offset_fetch_response_partitions){.partition_index = from->partition_index,
                                                      .committed_offset = from->start_offset,
                                                      .commit_timestamp = from->commit_timestamp};
    }
    return ERROR_NONE;
}

static enum error start_offsets_error(struct client_request *request)
{
    const struct describe_share_group_offsets_request *body = request->body;
    const struct describe_share_group_offsets_response *response = request->response;
    if (response->groups_count != 1)
        return ERROR_NETWORK;
    const struct describe_share_group_offsets_response_group *told = response->groups;
    bool is_listing = body->groups[0].topics == NULL;
    uint32_t count = 0;
    for (uint32_t i = 0; i < told->topics_count; i++)
        count += told->topics[i].partitions_count;
    if (told->error_code != 0)
        return error_from_kafka(told->error_code);
    if (!is_listing && (told->topics_count != 1 || count != 1))
        return ERROR_NETWORK;
    struct arena *arena = &request->arena;
    struct share_positions *positions = arena_new(arena, sizeof *positions);
    struct offset_fetch_response_topics *topics =
        arena_allocate_array(arena, told->topics_count, sizeof *topics);
    struct offset_fetch_response_partitions *partitions =
        arena_allocate_array(arena, count, sizeof *partitions);
    int64_t *lags = arena_allocate_array(arena, count, sizeof *lags);
    if (topics == NULL || partitions == NULL || lags == NULL)
        return ERROR_OUT_OF_MEMORY;
    *positions = (struct share_positions){.offsets.topics = topics, .lags = lags};
    request->result = positions;
    for (uint32_t i = 0, used = 0; i < told->topics_count; i++) {
        struct offset_fetch_response_topics *topic = &topics[positions->offsets.topics_count];
        topic->partitions = partitions + used;
        enum error error = topic_convert(&told->topics[i], is_listing, topic, lags + used);
        if (error != ERROR_NONE)
            return error;
        used += topic->partitions_count;
        positions->offsets.topics_count += topic->partitions_count > 0;
    }
    return ERROR_NONE;
}

static void start_offsets_ask(struct client_request *request,
                              const struct offset_fetch_request_topics *asked, bool with_times)
{
    struct {
        struct describe_share_group_offsets_request_group group;
        struct describe_share_group_offsets_request_topic topic;
    } *parts = arena_new(&request->arena, sizeof *parts);
    client_request_switch(request, API_DESCRIBE_SHARE_GROUP_OFFSETS,
                          DESCRIBE_SHARE_OFFSETS_VERSION);
    struct describe_share_group_offsets_request *body = request->body;
    body->groups = &parts->group;
    body->groups_count = 1;
    body->with_counts = with_times;
    parts->group.group_id = request->target.key;
    request->error_of = start_offsets_error;
    if (asked == NULL)
        return;
    parts->topic.topic_name = asked->name;
    parts->topic.partitions = asked->partition_indexes;
    parts->topic.partitions_count = 1;
    parts->group.topics = &parts->topic;
    parts->group.topics_count = 1;
}

/* OffsetFetch answers for a share group as for one that has committed nothing. The request for
 * start offsets does the same for the other types. */
static enum error positions_error(struct client_request *request)
{
    const struct offset_fetch_request *body = request->body;
    const struct offset_fetch_request_topics *asked = body->groups[0].topics;
    enum error error = offsets_error(request);
    bool has_none = error == ERROR_GROUP_ID_NOT_FOUND;
    if (error == ERROR_NONE) {
        const group_offsets *offsets = client_group_offsets(request);
        has_none = asked == NULL ? offsets->topics_count == 0
                                 : offsets->topics[0].partitions[0].committed_offset < 0;
    }
    /* Only a classic group can have the empty id. */
    has_none = has_none && request->target.key.size > 0;
    if (!has_none || !share_state_exists(request->broker))
        return error;
    start_offsets_ask(request, asked, body->with_times);
    return ERROR_NONE;
}

bool client_group_positions_fill(struct client_request *request, struct slice group_id,
                                 struct slice topic, int32_t partition)
{
    bool is_filled = client_group_offsets_fill(request, group_id, topic, partition);
    request->error_of = positions_error;
    return is_filled;
}
