/* SPDX-License-Identifier: Apache-2.0 */
/* TextRead from Fetch. The response's records are the Fetch's own bytes, and its first batch may
 * begin before the position. Empty records mean the end of the partition and nothing else. */
#include "foreign/text.h"

#include "catalog/catalog.h"
#include "client/aborted.h"
#include "handle/broker.h"
#include "wire/api_list_offsets.h"
#include "wire/api_text_read.h"

typedef struct fetch_response_partition_data partition_data;

struct reading {
    struct fetch_one fetch;
    int64_t start; /* Where the log starts, if the position lay before it; else 0. */
    struct list_offsets_request earliest;
    struct list_offsets_request_list_offsets_topic topic;
    struct list_offsets_request_list_offsets_partition partition;
};

static void read_refuse(struct exchange *exchange, enum error error)
{
    struct text_read_response *response = exchange_answer(exchange, NULL);
    if (response != NULL)
        response->error_code = error_to_kafka(error);
    exchange_end(exchange, response == NULL ? ERROR_OUT_OF_MEMORY : ERROR_NONE);
}

/* False: the response has as many holes as it may have. */
static bool hole_add(struct text_read_response *response, size_t position, size_t size)
{
    struct text_read_response_hole *next = &response->holes[response->holes_count];
    if (response->holes_count > 0 && (size_t)next[-1].position + (size_t)next[-1].size == position)
        next[-1].size += (int32_t)size;
    else if (response->holes_count < TEXT_HOLES_MAX)
        response->holes[response->holes_count++] =
            (struct text_read_response_hole){(int32_t)position, (int32_t)size};
    else
        return false;
    return true;
}

/* Takes the batches up to one that is cut short or damaged. A first one that is cut short stays:
 * the reader then asks for its size. */
static enum error records_fill(struct text_read_response *response, const partition_data *data,
                               struct arena *arena)
{
    struct client_aborted aborted;
    struct batch_header header;
    struct slice rest = data->records.data;
    size_t size = 0;
    enum error error = client_aborted_init(&aborted, data);
    if (error == ERROR_NONE && aborted.count > 0) {
        response->holes = arena_allocate_array(arena, TEXT_HOLES_MAX, sizeof *response->holes);
        error = response->holes == NULL ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
    }
    while (error == ERROR_NONE && (error = fetched_batch_take(&rest, &header)) == ERROR_NONE) {
        if (client_aborted_has(&aborted, &header) && !hole_add(response, size, header.size))
            break;
        size += header.size;
    }
    client_aborted_done(&aborted);
    if (error == ERROR_CORRUPT_MESSAGE)
        rest = slice_from(fetched_damaged_batch, sizeof fetched_damaged_batch);
    response->records.data = size > 0 ? slice_from(data->records.data.data, size) : rest;
    return error == ERROR_OUT_OF_MEMORY ? error : ERROR_NONE;
}

static void read_answer(struct exchange *exchange, struct call *sent, const partition_data *data)
{
    const struct reading *read = exchange->state;
    struct text_read_response *response = exchange_answer(exchange, sent);
    enum error error = response == NULL ? ERROR_OUT_OF_MEMORY
                                        : records_fill(response, data, &exchange->asked->arena);
    if (error != ERROR_NONE) {
        exchange_end(exchange, error);
        return;
    }
    response->batch_position = read->fetch.partition.fetch_offset;
    response->text_start = read->start;
    exchange_end(exchange, ERROR_NONE);
}

static void fetch_answered(struct exchange *exchange, struct call *sent);

/* An offset that is out of range and not below the start lies behind the end: the log was cut. */
static void earliest_answered(struct exchange *exchange, struct call *sent)
{
    struct reading *read = exchange->state;
    const struct list_offsets_response *response = sent->response;
    if (response->topics_count != 1 || response->topics[0].partitions_count != 1) {
        read_refuse(exchange, ERROR_NETWORK);
        return;
    }
    enum error error = fetched_error(response->topics[0].partitions[0].error_code);
    int64_t start = response->topics[0].partitions[0].offset;
    if (error == ERROR_NONE && start < 0)
        error = ERROR_OFFSET_NOT_AVAILABLE;
    else if (error == ERROR_NONE && start <= read->fetch.partition.fetch_offset)
        error = ERROR_OFFSET_OUT_OF_RANGE;
    if (error != ERROR_NONE) {
        read_refuse(exchange, error);
        return;
    }
    read->start = start;
    fetch_one_send(exchange, &read->fetch, start, fetch_answered);
}

static void earliest_ask(struct exchange *exchange)
{
    struct reading *read = exchange->state;
    list_offsets_request_init(&read->earliest);
    list_offsets_request_list_offsets_topic_init(&read->topic);
    list_offsets_request_list_offsets_partition_init(&read->partition);
    read->partition.partition_index = read->fetch.partition.partition;
    read->partition.timestamp = OFFSET_EARLIEST;
    read->topic.name = read->fetch.topic.topic;
    read->topic.partitions = &read->partition;
    read->topic.partitions_count = 1;
    read->earliest.replica_id = -1;
    read->earliest.topics = &read->topic;
    read->earliest.topics_count = 1;
    exchange_send(exchange, API_LIST_OFFSETS,
                  exchange_version(exchange, API_LIST_OFFSETS, LIST_OFFSETS_NEWEST),
                  &read->earliest, earliest_answered);
}

static void fetch_answered(struct exchange *exchange, struct call *sent)
{
    struct reading *read = exchange->state;
    struct fetch_one *fetch = &read->fetch;
    const partition_data *data;
    enum error error = fetch_one_data(sent, &data);
    /* A new leader's high watermark may trail the one that the reader has seen. */
    if (error == ERROR_NONE && data->records.data.size == 0 && data->high_watermark >= 0 &&
        data->high_watermark < fetch->partition.fetch_offset)
        error = ERROR_OFFSET_NOT_AVAILABLE;
    if (error == ERROR_OFFSET_OUT_OF_RANGE)
        earliest_ask(exchange);
    else if (error != ERROR_NONE)
        read_refuse(exchange, error);
    else if (!fetch_one_lacks_records(fetch, data))
        read_answer(exchange, sent, data);
    else if (!fetch_one_insist(exchange, fetch, fetch_answered))
        read_refuse(exchange, ERROR_OFFSET_NOT_AVAILABLE);
}

void text_read_translate(struct exchange *exchange)
{
    const struct text_read_request *body = exchange->asked->body;
    const struct catalog_topic *topic =
        catalog_topic_find_id(exchange->broker->catalog, &body->topic_id);
    if (topic == NULL) {
        read_refuse(exchange, ERROR_UNKNOWN_TOPIC_OR_PARTITION);
        return;
    }
    struct reading *read = exchange->state = arena_allocate(&exchange->arena, sizeof *read);
    struct slice name = arena_copy(&exchange->arena, slice_of(topic->name));
    if (read == NULL || slice_is_null(name)) {
        exchange_end(exchange, ERROR_OUT_OF_MEMORY);
        return;
    }
    fetch_one_init(&read->fetch, body->topic_id, name, body->partition_index, body->max_bytes,
                   body->read_uncommitted);
    read->fetch.epoch_max = body->leader_epoch;
    fetch_one_send(exchange, &read->fetch, body->position, fetch_answered);
}
