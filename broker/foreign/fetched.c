/* SPDX-License-Identifier: Apache-2.0 */
/* Sends a Fetch by the topic's id or name, and checks the shape of what comes back. */
#include "foreign/fetched.h"

#include "base/memory.h"
#include "foreign/cluster.h"
#include "record/old_messages.h"

enum {
    FETCH_WITH_WHOLE_FIRST = 3, /* Older versions cut even the first message off (KIP-74). */
    FETCH_WITH_BATCHES = 4,
    FETCH_BY_NAME = 12,
    FETCH_BY_ID = 13,
    /* For records that exist and were not sent at once: they may lie in remote storage. */
    SECOND_WAIT_MS = 500,
    /* Kafka sends none if that storage cannot deliver all the asked bytes in time. */
    NARROWED_BYTES_MIN = 64 << 10,
    NARROWING = 8,
    /* Converted records are not compressed. The reader fetches those behind this much again. */
    CONVERTED_BYTES = 16 << 20,
    WIDENED_BYTES_MIN = 1 << 20,
    WIDENED_BYTES_MAX = 128 << 20,
};

typedef struct fetch_response_partition_data partition_data;

/* Replaces records that a translation finds damaged, so that the reader finds the damage too.
 * CORRUPT_MESSAGE in a response then always comes from the broker. */
static const uint8_t fetched_damaged_batch[BATCH_HEADER_BYTES] = {[BATCH_MAGIC_AT] = UINT8_MAX};

/* ---- old messages ---- */

static bool has_old_messages(const struct fetch_response *response)
{
    for (uint32_t i = 0; i < response->responses_count; i++) {
        for (uint32_t k = 0; k < response->responses[i].partitions_count; k++) {
            if (old_messages_found(response->responses[i].partitions[k].records.data))
                return true;
        }
    }
    return false;
}

/* Adds each partition's batches to `out`. Their slices keep only the size. */
static void partitions_convert(struct fetch_response *response, struct text *out)
{
    struct codec_context codecs;
    codec_context_init(&codecs);
    for (uint32_t i = 0; i < response->responses_count; i++) {
        for (uint32_t k = 0; k < response->responses[i].partitions_count; k++) {
            partition_data *data = &response->responses[i].partitions[k];
            size_t begin = out->size, room = begin < CONVERTED_BYTES ? CONVERTED_BYTES - begin : 0;
            enum error error = old_messages_convert(data->records.data, room, &codecs, out);
            if (error == ERROR_CORRUPT_MESSAGE)
                text_add_bytes(out, fetched_damaged_batch, sizeof fetched_damaged_batch);
            else if (error != ERROR_NONE)
                data->error_code = error_to_kafka(error);
            data->records = (struct records){.data = {.size = out->size - begin}};
        }
    }
    codec_context_done(&codecs);
}

/* Readers hold the call's frame while they use its records, so the batches become the frame. */
static bool frame_replace(struct call *call, struct slice batches)
{
    struct fetch_response *response = call->response;
    struct buffer *frame = buffer_new(batches.size);
    if (frame == NULL)
        return false;
    if (batches.size > 0)
        memcpy(frame->data, batches.data, batches.size);
    for (uint32_t i = 0; i < response->responses_count; i++) {
        struct fetch_response_fetchable_topic_response *topic = &response->responses[i];
        topic->topic =
            topic->topic.size == 0 ? SLICE_EMPTY : arena_copy(&call->arena, topic->topic);
        if (slice_is_null(topic->topic)) {
            buffer_unref(frame);
            return false;
        }
        for (uint32_t k = 0; k < topic->partitions_count; k++) {
            topic->partitions[k].records.data.data = frame->data + frame->size;
            frame->size += topic->partitions[k].records.data.size;
        }
    }
    response->node_endpoints_count = 0; /* They point into the old frame. */
    buffer_unref(call->frame);
    call->frame = frame;
    return true;
}

void fetched_convert(struct call *call)
{
    struct fetch_response *response = call->response;
    struct text out = {0};
    if (call->version >= FETCH_WITH_BATCHES && !has_old_messages(response))
        return;
    partitions_convert(response, &out);
    if (out.failed || !frame_replace(call, slice_from(out.bytes, out.size))) {
        response->error_code = error_to_kafka(ERROR_OUT_OF_MEMORY);
        response->responses_count = 0;
    }
    text_done(&out);
}

void fetched_keep(struct call *call)
{
    (void)call;
}

/* ---- requests ---- */

uint64_t fetch_view(struct broker *broker, int32_t node_id)
{
    const struct foreign_node *node = node_find(cluster_of(broker), node_id);
    return node == NULL ? 0 : node->view;
}

bool fetch_topic_is_doubted(struct broker *broker, struct slice name)
{
    const struct foreign_topic *topic = topic_find(cluster_of(broker), name);
    return topic != NULL && topic->strikes > 0;
}

int16_t fetch_version(const struct exchange *exchange)
{
    return exchange_version(exchange, API_FETCH,
                            exchange_has_topic_ids(exchange) ? FETCH_BY_ID : FETCH_BY_NAME);
}

int32_t fetch_epoch(struct broker *broker, struct client_target target, int32_t node_id)
{
    struct client_route route;
    if (client_target_find(broker, &target, &route) != ERROR_NONE || route.leader_epoch < 0)
        return -1;
    /* A broker that has lost the lead since the call began would accept the present epoch. */
    return route.node_id == node_id ? route.leader_epoch : route.leader_epoch - 1;
}

/* ---- one partition ---- */

void fetch_one_init(struct fetch_one *fetch, struct uuid topic_id, struct slice name,
                    int32_t partition, int32_t max_bytes, bool read_uncommitted)
{
    fetch_request_init(&fetch->body);
    fetch_request_fetch_topic_init(&fetch->topic);
    fetch_request_fetch_partition_init(&fetch->partition);
    fetch->epoch_max = -1;
    fetch->partition.partition = partition;
    fetch->partition.partition_max_bytes = max_bytes;
    fetch->topic.topic = name;
    fetch->topic.topic_id = topic_id;
    fetch->topic.partitions = &fetch->partition;
    fetch->topic.partitions_count = 1;
    fetch->body.min_bytes = 1;
    fetch->body.max_bytes = max_bytes;
    fetch->body.isolation_level = !read_uncommitted;
    fetch->body.topics = &fetch->topic;
    fetch->body.topics_count = 1;
}

/* A follower may lag, so its ends and its range prove nothing. */
static void follower_answered(struct exchange *exchange, struct call *sent)
{
    struct fetch_one *fetch = container_of(sent->body, struct fetch_one, body);
    struct fetch_response *response = sent->response;
    if (response->responses_count == 1 && response->responses->partitions_count == 1) {
        partition_data *data = response->responses->partitions;
        if (error_from_kafka(data->error_code) == ERROR_OFFSET_OUT_OF_RANGE)
            data->error_code = error_to_kafka(ERROR_OFFSET_NOT_AVAILABLE);
        if (data->high_watermark < fetch->hint->high_watermark)
            data->high_watermark = fetch->hint->high_watermark;
        if (data->last_stable_offset < fetch->hint->last_stable_offset)
            data->last_stable_offset = fetch->hint->last_stable_offset;
        data->log_start_offset = fetch->hint->log_start_offset;
    }
    fetch->answered(exchange, sent);
}

static void leader_answered(struct exchange *exchange, struct call *sent)
{
    struct fetch_one *fetch = container_of(sent->body, struct fetch_one, body);
    (void)fetch_one_data(sent, &fetch->hint); /* The owner gets an error with the response. */
    if (fetch->hint != NULL && fetch->hint->preferred_read_replica >= 0 &&
        fetch_one_lacks_records(fetch, fetch->hint))
        exchange_send_to(exchange, fetch->hint->preferred_read_replica, API_FETCH, sent->version,
                         &fetch->body, follower_answered);
    else
        fetch->answered(exchange, sent);
}

void fetch_one_send(struct exchange *exchange, struct fetch_one *fetch, int64_t offset,
                    void (*answered)(struct exchange *exchange, struct call *sent))
{
    struct client_target target =
        client_to_leader(fetch->topic.topic_id, fetch->partition.partition);
    fetch->partition.fetch_offset = offset;
    int32_t epoch = fetch_epoch(exchange->broker, target, exchange->asked->node_id);
    fetch->partition.current_leader_epoch =
        fetch->epoch_max >= 0 && fetch->epoch_max < epoch ? fetch->epoch_max : epoch;
    fetch->answered = answered;
    exchange_send(exchange, API_FETCH, fetch_version(exchange), &fetch->body, leader_answered);
}

bool fetch_one_lacks_records(const struct fetch_one *fetch, const partition_data *data)
{
    bool is_stable = fetch->body.isolation_level != 0 && data->last_stable_offset >= 0;
    int64_t end = is_stable ? data->last_stable_offset : data->high_watermark;
    return data->records.data.size == 0 && fetch->partition.fetch_offset < end;
}

bool fetch_one_insist(struct exchange *exchange, struct fetch_one *fetch,
                      void (*answered)(struct exchange *exchange, struct call *sent))
{
    int32_t *bytes = &fetch->partition.partition_max_bytes;
    bool may_cut = fetch_version(exchange) < FETCH_WITH_WHOLE_FIRST;
    if (may_cut && *bytes < WIDENED_BYTES_MAX)
        *bytes = *bytes < WIDENED_BYTES_MIN       ? WIDENED_BYTES_MIN
                 : *bytes < WIDENED_BYTES_MAX / 2 ? 2 * *bytes
                                                  : WIDENED_BYTES_MAX;
    else if (fetch->body.max_wait_ms == 0)
        fetch->body.max_wait_ms = SECOND_WAIT_MS;
    else if (!may_cut && *bytes > NARROWED_BYTES_MIN)
        *bytes /= NARROWING;
    else
        return false;
    fetch_one_send(exchange, fetch, fetch->partition.fetch_offset, answered);
    return true;
}

enum error fetched_error(int16_t code)
{
    enum error error = error_from_kafka(code);
    bool is_unknown = error == ERROR_UNKNOWN_TOPIC_OR_PARTITION ||
                      error == ERROR_UNKNOWN_TOPIC_ID || error == ERROR_INCONSISTENT_TOPIC_ID;
    return is_unknown ? ERROR_NOT_LEADER_OR_FOLLOWER : error;
}

enum error fetch_one_data(const struct call *sent, const partition_data **ret_data)
{
    const struct fetch_request *body = sent->body;
    const struct fetch_response *response = sent->response;
    *ret_data = NULL;
    if (response->error_code != 0)
        return fetched_error(response->error_code);
    if (response->responses_count == 0) /* A broker answers so while a quota is exceeded. */
        return ERROR_REQUEST_TIMED_OUT;
    if (response->responses_count != 1 || response->responses[0].partitions_count != 1)
        return ERROR_NETWORK;
    const partition_data *data = &response->responses[0].partitions[0];
    if (data->partition_index != body->topics[0].partitions[0].partition)
        return ERROR_NETWORK;
    if (data->error_code != 0)
        return fetched_error(data->error_code);
    *ret_data = data;
    return ERROR_NONE;
}
