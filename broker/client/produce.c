/* SPDX-License-Identifier: Apache-2.0 */
/* Builds the bodies of a Produce and of a sync, and reads their responses. */
#include "client/produce.h"

#include "base/assertion.h"
#include "catalog/mirroring.h"
#include "handle/broker.h"
#include "record/batch.h"
#include "wire/api_text_stat.h"
#include "wire/produce_batch.h"

/* Names topics by id, and the leader adds the partition to a transaction by itself (KIP-890). */
enum { PRODUCE_VERSION = 13 };

bool client_write_may_retry(const struct broker *broker, struct client_target target,
                            enum error error)
{
    if (error != ERROR_STORAGE || target.kind != CLIENT_TO_LEADER)
        return error_is_retriable(error);
    const struct catalog_topic *topic = catalog_held_find_id(broker->catalog, &target.topic_id);
    struct catalog_partition place;
    return topic != NULL &&
           catalog_partition_find(broker->catalog, topic, target.partition, &place) &&
           place.replica_count > 1;
}

bool client_retry_write(struct client_request *request, enum error error)
{
    return client_write_may_retry(request->broker, request->target, error);
}

/* A leader refuses a batch that says LogAppendTime. But a mount builds such batches for its own
 * node, and a leader on this node stamps the batch of an attempt in place. */
static void append_time_clear(struct slice batch)
{
    struct batch_header header;
    if (batch_header_read(batch.data, batch.size, &header) == ERROR_NONE &&
        batch_timestamp_type(&header) == TIMESTAMP_APPEND &&
        batch_crc_valid(batch.data, header.size))
        batch_set_max_timestamp((uint8_t *)batch.data, header.size, TIMESTAMP_CREATE,
                                header.max_timestamp);
}

static enum error produce_prepare(struct client_request *request, int32_t wait_ms)
{
    struct produce_request *body = request->body;
    body->timeout_ms = wait_ms;
    for (uint32_t i = 0; i < body->topic_data->partition_data_count; i++)
        append_time_clear(produce_batch(&body->topic_data->partition_data[i]));
    return ERROR_NONE;
}

static bool has_conditions(const struct client_request *request)
{
    const struct produce_request *body = request->body;
    return body->topic_data->partition_data->conditions.size > 0;
}

static enum error produce_error(struct client_request *request)
{
    const struct produce_response_partition_produce_response *answer =
        client_produce_answer(request);
    if (answer == NULL)
        return ERROR_NETWORK;
    enum error error = mirrored_error_from_kafka(answer->error_code, answer->error_message);
    bool found_no_batch =
        error == ERROR_NONE || error == ERROR_INVALID_RECORD || error == ERROR_CORRUPT_MESSAGE;
    if (has_conditions(request) && !answer->knows_conditions && found_no_batch)
        return ERROR_UNSUPPORTED_VERSION;
    return client_produce_is_refuted_for_now(request) ? ERROR_DUPLICATE_RESOURCE : error;
}

void client_produce_init(struct client_request *request, struct broker *broker, struct slice user,
                         const struct client_produce *produce)
{
    client_request_init(request, broker, user, API_PRODUCE, PRODUCE_VERSION);
    struct produce_request *body = request->body;
    struct produce_request_topic_produce_data *topic = arena_new(&request->arena, sizeof *topic);
    struct produce_request_partition_produce_data *partition =
        arena_new(&request->arena, sizeof *partition);
    produce_request_partition_produce_data_init(partition);
    partition->index = produce->partition;
    partition->records.data = SLICE_EMPTY;
    partition->conditions = produce->conditions;
    produce_batch_set(partition, produce->batch);
    produce_request_topic_produce_data_init(topic);
    topic->topic_id = produce->topic_id;
    topic->partition_data = partition;
    topic->partition_data_count = 1;
    body->transactional_id = produce->transactional_id;
    body->acks = produce->acks;
    if (body->acks == 0)
        body->acks = 1;
    body->topic_data = topic;
    body->topic_data_count = 1;
    request->target = client_to_leader(produce->topic_id, produce->partition);
    request->channel = CALL_PRODUCE;
    request->grace_ms = CLIENT_GRACE_MS;
    request->prepare = produce_prepare;
    request->error_of = produce_error;
}

bool client_produce_join(struct client_request *request, int32_t partition, struct slice batch)
{
    struct produce_request *body = request->body;
    struct produce_request_partition_produce_data *all = body->topic_data->partition_data;
    size_t count = body->topic_data->partition_data_count;
    ASSERT(!has_conditions(request));
    if ((count & (count - 1)) == 0) { /* The array is full at each power of two. */
        all = arena_allocate_array(&request->arena, 2 * count, sizeof *all);
        if (all == NULL)
            return false;
        body->topic_data->partition_data =
            memcpy(all, body->topic_data->partition_data, count * sizeof *all);
    }
    produce_request_partition_produce_data_init(&all[count]);
    all[count].index = partition;
    produce_batch_set(&all[count], batch);
    body->topic_data->partition_data_count++;
    request->error_of = NULL;
    request->should_retry = client_never_retry;
    return true;
}

/* Apache Kafka answers the partitions in any order. */
const struct produce_response_partition_produce_response *
client_produce_find(const struct client_request *request, int32_t partition)
{
    const struct produce_request *body = request->body;
    const struct produce_response *response = request->response;
    uint32_t count = body->topic_data->partition_data_count;
    if (response == NULL || response->responses_count != 1 ||
        response->responses->partition_responses_count != count)
        return NULL;
    for (uint32_t i = 0; i < count; i++)
        if (response->responses->partition_responses[i].index == partition)
            return &response->responses->partition_responses[i];
    return NULL;
}

const struct produce_response_partition_produce_response *
client_produce_answer(const struct client_request *request)
{
    const struct produce_request *body = request->body;
    return client_produce_find(request, body->topic_data->partition_data->index);
}

bool client_produce_is_refuted_for_now(const struct client_request *request)
{
    const struct produce_response_partition_produce_response *answer =
        client_produce_answer(request);
    return answer != NULL && answer->knows_conditions &&
           error_from_kafka(answer->error_code) == ERROR_UNSTABLE_OFFSET_COMMIT;
}

bool client_conditions_refusal(enum error error, int64_t refuting_offset, struct text *reason)
{
    if (error == ERROR_DUPLICATE_RESOURCE)
        text_add(reason, "the condition does not hold: a record has come at offset %lld",
                 (long long)refuting_offset);
    else if (error == ERROR_OFFSET_OUT_OF_RANGE)
        text_add(reason,
                 "the condition cannot be checked: offset %lld lies beyond the partition's end, or "
                 "records from there on are gone",
                 (long long)refuting_offset);
    else if (error == ERROR_UNSUPPORTED_VERSION)
        text_add(reason, "the partition's leader cannot check conditions: that needs topicfs of a "
                         "release after 0.7.0");
    else
        return false;
    return true;
}

void client_produce_refusal(const struct client_request *request, struct text *reason)
{
    const struct produce_response_partition_produce_response *answer =
        client_produce_answer(request);
    if (answer != NULL && has_conditions(request) &&
        client_conditions_refusal(request->error, answer->refuting_offset, reason))
        return;
    if (answer == NULL || answer->error_message.size == 0)
        return;
    struct slice whole = answer->error_message;
    text_add(reason, "%.*s", SLICE_PRINT(whole));
    /* That message may only say that records were refused. */
    struct slice first = answer->record_errors_count > 0
                             ? answer->record_errors[0].batch_index_error_message
                             : SLICE_EMPTY;
    if (first.size > 0 && memmem(whole.data, whole.size, first.data, first.size) == NULL)
        text_add(reason, ": %.*s", SLICE_PRINT(first));
}

static enum error sync_prepare(struct client_request *request, int32_t wait_ms)
{
    struct text_stat_request *body = request->body;
    body->max_wait_ms = wait_ms;
    return ERROR_NONE;
}

static enum error sync_error(struct client_request *request)
{
    const struct text_stat_response *response = request->response;
    return error_from_kafka(response->error_code);
}

void client_stat_fill(struct client_request *request, struct uuid topic_id, int32_t partition)
{
    struct text_stat_request *body = request->body;
    struct text_stat_request_partition *asked = arena_new(&request->arena, sizeof *asked);
    body->topics = arena_new(&request->arena, sizeof *body->topics);
    text_stat_request_partition_init(asked);
    asked->partition_index = partition;
    text_stat_request_topic_init(body->topics);
    body->topics->topic_id = topic_id;
    body->topics->partitions = asked;
    body->topics->partitions_count = 1;
    body->topics_count = 1;
    request->target = client_to_leader(topic_id, partition);
    request->channel = CALL_READ;
}

void client_sync_fill(struct client_request *request, struct uuid topic_id, int32_t partition)
{
    client_stat_fill(request, topic_id, partition);
    ((struct text_stat_request *)request->body)->sync = true;
    request->grace_ms = CLIENT_GRACE_MS;
    request->prepare = sync_prepare;
    request->error_of = sync_error;
}
