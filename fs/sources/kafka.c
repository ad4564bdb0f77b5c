/* SPDX-License-Identifier: Apache-2.0 */
/* The source for a partition on any Kafka broker. A text position is an offset there.
 *
 *   Fetch --> out of range --> ListOffsets --> below the log's start: Fetch from the start
 *                                   '-- otherwise it lies behind the end: the log was cut */
#include "fs/sources/leader.h"

#include "base/memory.h"
#include "client/aborted.h"
#include "client/consumer.h"
#include "wire/api_fetch.h"

enum { FETCH_VERSION = 17, LIST_OFFSETS_VERSION = 7 };

static int64_t offset_of(const struct fetch *fetch)
{
    return (int64_t)(fetch->at.text < fetch->text_start ? fetch->text_start : fetch->at.text);
}

static enum error start_ask(struct fetch *fetch)
{
    struct client_request *request = &fetch->request;
    const struct catalog_topic *topic = inode_topic(fetch->source->tree, fetch->source->inode);
    if (topic == NULL)
        return ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    struct slice name = arena_copy(&request->arena, slice_of(topic->name));
    if (slice_is_null(name) ||
        client_request_switch(request, API_LIST_OFFSETS, LIST_OFFSETS_VERSION) != ERROR_NONE)
        return ERROR_OUT_OF_MEMORY;
    fetch->refused_by = request->route;
    return client_offset_request_fill(request, name, fetch->source->index, CLIENT_OFFSET_EARLIEST);
}

static enum error start_take(struct fetch *fetch)
{
    enum error error = client_offset_error(&fetch->request);
    if (error != ERROR_NONE)
        return error;
    int64_t start = client_offset_found(&fetch->request);
    if (start <= offset_of(fetch))
        return start < 0 ? ERROR_OFFSET_NOT_AVAILABLE : ERROR_OFFSET_OUT_OF_RANGE;
    fetch->text_start = (uint64_t)start;
    return client_request_switch(&fetch->request, API_FETCH, FETCH_VERSION);
}

static enum error kafka_fill(struct fetch *fetch)
{
    const struct client_route *route = &fetch->request.route;
    if (fetch->request.api->key != API_FETCH) {
        /* The start explains only the refusal just before. Another leader may have the offset. */
        bool follows_refusal = route->node_id == fetch->refused_by.node_id &&
                               route->leader_epoch == fetch->refused_by.leader_epoch;
        fetch->refused_by.node_id = -1;
        if (follows_refusal)
            return ERROR_NONE;
        if (client_request_switch(&fetch->request, API_FETCH, FETCH_VERSION) != ERROR_NONE)
            return ERROR_OUT_OF_MEMORY;
    }
    struct fetch_request *body = fetch->request.body;
    struct {
        struct fetch_request_fetch_topic topic;
        struct fetch_request_fetch_partition partition;
    } *parts = (void *)body->topics; /* An earlier attempt has left them. */
    if (parts == NULL && (parts = arena_allocate(&fetch->request.arena, sizeof *parts)) == NULL)
        return ERROR_OUT_OF_MEMORY;
    fetch_request_fetch_topic_init(&parts->topic);
    fetch_request_fetch_partition_init(&parts->partition);
    parts->partition.partition = fetch->source->index;
    parts->partition.fetch_offset = offset_of(fetch);
    parts->partition.partition_max_bytes = fetch->max_bytes;
    parts->partition.current_leader_epoch = fetch->known.epoch;
    parts->topic.topic_id = fetch->source->topic_id;
    parts->topic.partitions = &parts->partition;
    parts->topic.partitions_count = 1;
    body->isolation_level = !fetch->source->tree->options.read_uncommitted;
    body->topics = &parts->topic;
    body->topics_count = 1;
    return ERROR_NONE;
}

/* broker/foreign has checked the shape of the response. */
static const struct fetch_response_partition_data *data_of(const struct fetch *fetch)
{
    return ((const struct fetch_response *)fetch->request.response)->responses->partitions;
}

/* No records mean the end of the partition and nothing else. A broker may withhold some, and the
 * high watermark of a new leader may trail the one that the reader has seen. */
static bool is_the_end(const struct fetch *fetch)
{
    const struct fetch_response_partition_data *data = data_of(fetch);
    int64_t high = data->high_watermark, offset = offset_of(fetch);
    int64_t stable = data->last_stable_offset >= 0 ? data->last_stable_offset : high;
    return offset >= tree_end_offset(fetch->source->tree, high, stable) &&
           (high < 0 || offset <= high);
}

static enum error kafka_error_of(struct client_request *request)
{
    struct fetch *fetch = fetch_of(request);
    if (request->api->key != API_FETCH)
        return start_take(fetch);
    enum error error = error_from_kafka(data_of(fetch)->error_code);
    if (error != ERROR_NONE)
        return error == ERROR_OFFSET_OUT_OF_RANGE ? start_ask(fetch) : error;
    fetch->records = data_of(fetch)->records.data;
    fetch->first_text = (uint64_t)offset_of(fetch);
    return fetch->records.size > 0 || is_the_end(fetch) ? ERROR_NONE : ERROR_OFFSET_NOT_AVAILABLE;
}

/* False: the window has as many holes as it may have. */
static bool hole_add(struct batch_window *window, size_t position, size_t size)
{
    struct log_hole *next = &window->holes[window->hole_count];
    if (window->hole_count > 0 && next[-1].position + next[-1].size == position)
        next[-1].size += (uint32_t)size;
    else if (window->hole_count < LOG_HOLES_MAX)
        window->holes[window->hole_count++] = (struct log_hole){(uint32_t)position, (uint32_t)size};
    else
        return false;
    return true;
}

/* Keeps the batches up to one that is cut short or damaged. A first one that is cut short stays:
 * the read then asks for its size. */
static enum error kafka_holes_find(struct fetch *fetch, struct batch_window *window)
{
    struct client_aborted aborted;
    struct batch_header header;
    struct slice rest = fetch->records;
    size_t size = 0;
    enum error error = client_aborted_init(&aborted, data_of(fetch));
    if (error == ERROR_NONE && aborted.count > 0) {
        size_t most = rest.size / BATCH_HEADER_BYTES + 1;
        window->holes = memory_allocate_array(most < LOG_HOLES_MAX ? most : LOG_HOLES_MAX,
                                              sizeof *window->holes);
        error = window->holes == NULL ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
    }
    while (error == ERROR_NONE && (error = fetched_batch_take(&rest, &header)) == ERROR_NONE) {
        if (client_aborted_has(&aborted, &header) && !hole_add(window, size, header.size))
            break;
        size += header.size;
    }
    client_aborted_done(&aborted);
    if (size > 0)
        fetch->records.size = size;
    return size > 0 || error == ERROR_NOT_FOUND ? ERROR_NONE : error;
}

static const struct fetch_protocol kafka_fetch = {API_FETCH, FETCH_VERSION, kafka_fill,
                                                  kafka_error_of, kafka_holes_find};

const struct source_ops kafka_source = {LEADER_OPS, .protocol = &kafka_fetch};
