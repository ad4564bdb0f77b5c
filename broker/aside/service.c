/* SPDX-License-Identifier: Apache-2.0 */
/* Answers from the catalog, and passes the other actions on to a node or a leader. */
#include "aside/service.h"

#include "catalog/mirroring.h"
#include "client/produce.h"
#include "handle/cluster/cluster_view.h"
#include "handle/cluster/set_aside_request.h"
#include "wire/api_fetch.h"
#include "wire/api_list_offsets.h"
#include "wire/api_set_aside.h"

enum {
    FETCH_VERSION = 17,
    LIST_OFFSETS_VERSION = 9,
    EARLIEST = -2,
    FETCH_BYTES = 1 << 20,
    FETCH_WAIT_MS = 2000, /* For records that come from the bucket. */
    RELAY_MS = 15000,
    FENCED_MS = 1000,
};

/* ---- the catalog ---- */

static enum error nodes_tell(struct request *request)
{
    struct set_aside_response *response = request->response;
    const struct catalog *catalog = request->broker->catalog;
    response->node_ids = arena_allocate_array(&request->arena, catalog_node_count(catalog) + 1,
                                              sizeof *response->node_ids);
    if (response->node_ids == NULL)
        return ERROR_OUT_OF_MEMORY;
    catalog_for_nodes(node, catalog)
        response->node_ids[response->node_ids_count++] = node->id;
    if (catalog_node_find(catalog, request->broker->node_id) == NULL)
        response->node_ids[response->node_ids_count++] = request->broker->node_id;
    return ERROR_NONE;
}

static enum error topic_tell(struct request *request, const struct catalog_topic *topic)
{
    const struct broker *broker = request->broker;
    struct set_aside_response *response = request->response;
    struct partition_config config = broker_partition_config(broker, topic->config);
    response->topic = (struct set_aside_response_topic){
        .name = arena_copy(&request->arena, slice_of(topic->name)),
        .id = topic->id,
        .partition_count = (int32_t)topic->partition_count,
        .is_compacted = config.compacted,
        .batch_bytes_max = config.log.segment_bytes < config.max_message_bytes
                               ? (int32_t)config.log.segment_bytes
                               : config.max_message_bytes,
        .retention_ms = config.log.delete_enabled ? config.log.retention_ms : -1,
        .delete_retention_ms =
            config_topic_number(broker->config, topic->config, "delete.retention.ms")};
    for (int32_t i = 0; i < (int32_t)topic->partition_count; i++)
        response->topic.is_mirrored |= mirrored_is_closed(broker->catalog, &topic->id, i);
    return slice_is_null(response->topic.name) ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
}

/* ---- passing on ---- */

/* It lives in the arena of the request that it answers. */
struct relay {
    struct client_request sent;
    struct request *request;
    struct work work;
    enum error error;
    bool is_probe; /* Only the partition's offsets are asked for. */
};

static struct relay *relay_of(struct client_request *sent)
{
    return container_of(sent, struct relay, sent);
}

static void relay_cancel(struct request *request)
{
    client_request_cancel(&((struct relay *)request->handler_state)->sent);
}

static void relay_end(struct relay *relay, enum error error, struct slice reason)
{
    reason = arena_copy(&relay->request->arena, reason);
    client_request_done(&relay->sent);
    set_aside_request_answer(relay->request, error, reason);
}

static bool slice_keep(struct request *request, struct slice *slice)
{
    *slice = slice->size == 0 ? SLICE_EMPTY : arena_copy(&request->arena, *slice);
    return !slice_is_null(*slice);
}

static bool answer_keep(struct request *request, const struct set_aside_response *answer)
{
    struct set_aside_response *response = request->response;
    response->bytes = answer->bytes;
    response->entries =
        arena_allocate_array(&request->arena, answer->entries_count + 1, sizeof *answer->entries);
    bool is_kept = response->entries != NULL && slice_keep(request, &response->bytes);
    for (uint32_t i = 0; is_kept && i < answer->entries_count; i++) {
        struct set_aside_response_entry *entry = &response->entries[response->entries_count++];
        *entry = answer->entries[i];
        entry->segments =
            arena_allocate_array(&request->arena, entry->segments_count + 1, sizeof(int64_t));
        is_kept = entry->segments != NULL && slice_keep(request, &entry->name) &&
                  slice_keep(request, &entry->topic) && slice_keep(request, &entry->note);
        for (uint32_t j = 0; is_kept && j < entry->segments_count; j++)
            entry->segments[j] = answer->entries[i].segments[j];
    }
    if (is_kept)
        aside_cuts_tell(request);
    return is_kept;
}

static void node_answered(struct client_request *sent)
{
    struct relay *relay = relay_of(sent);
    const struct set_aside_response *answer = sent->response;
    if (sent->error != ERROR_NONE)
        relay_end(relay, sent->error, slice_of("it is down, or does not answer"));
    else if (answer->error_code != 0)
        relay_end(relay, error_from_kafka(answer->error_code), answer->error_message);
    else
        relay_end(relay, answer_keep(relay->request, answer) ? ERROR_NONE : ERROR_OUT_OF_MEMORY,
                  SLICE_NULL);
}

static bool is_up(const struct broker *broker, int32_t node_id)
{
    const struct catalog_node *node = catalog_node_find(broker->catalog, node_id);
    return node != NULL && !node->fenced;
}

static bool node_retry(struct client_request *sent, enum error error)
{
    return error_is_retriable(error) && is_up(sent->broker, sent->target.node_id);
}

static enum error node_ask(struct relay *relay)
{
    const struct set_aside_request *body = relay->request->body;
    struct client_request *sent = &relay->sent;
    client_request_init(sent, relay->request->broker, SLICE_NULL, API_SET_ASIDE, 0);
    *(struct set_aside_request *)sent->body = *body;
    sent->target = client_to_node(body->node_id);
    sent->channel = CALL_READ;
    sent->should_retry = node_retry;
    sent->done = node_answered;
    return ERROR_NONE;
}

/* ---- APPEND ---- */

static void appended(struct client_request *sent)
{
    struct relay *relay = relay_of(sent);
    const struct produce_response_partition_produce_response *answer = client_produce_answer(sent);
    if (sent->error == ERROR_NONE)
        ((struct set_aside_response *)relay->request->response)->offset = answer->base_offset;
    relay_end(relay, sent->error, answer == NULL ? SLICE_NULL : answer->error_message);
}

static enum error append_ask(struct relay *relay)
{
    const struct set_aside_request *body = relay->request->body;
    const struct client_produce produce = {
        .topic_id = body->topic_id, .partition = body->partition, .batch = body->bytes, .acks = -1};
    client_produce_init(&relay->sent, relay->request->broker, SLICE_NULL, &produce);
    relay->sent.done = appended;
    return ERROR_NONE;
}

/* ---- FETCH ---- */

static const struct fetch_response_partition_data *fetched_of(const struct client_request *sent)
{
    return ((const struct fetch_response *)sent->response)->responses[0].partitions;
}

static void fetch_fill(struct relay *relay, int64_t offset)
{
    struct client_request *sent = &relay->sent;
    struct fetch_request *body = sent->body;
    struct fetch_request_fetch_topic *topic = arena_new(&sent->arena, sizeof *topic);
    struct fetch_request_fetch_partition *partition = arena_new(&sent->arena, sizeof *partition);
    fetch_request_fetch_topic_init(topic);
    fetch_request_fetch_partition_init(partition);
    partition->partition = sent->target.partition;
    partition->fetch_offset = offset;
    partition->partition_max_bytes = relay->is_probe ? 1 : FETCH_BYTES;
    topic->topic_id = sent->target.topic_id;
    topic->partitions = partition;
    topic->partitions_count = 1;
    body->min_bytes = 1;
    body->max_wait_ms = relay->is_probe ? 0 : FETCH_WAIT_MS;
    body->topics = topic;
    body->topics_count = 1;
}

/* A probe learns the log start first: a Fetch outside of the log tells no offsets. */
static enum error fetch_error(struct client_request *sent)
{
    if (sent->api->key == API_FETCH) {
        const struct fetch_response *response = sent->response;
        if (response->error_code != 0)
            return error_from_kafka(response->error_code);
        return response->responses_count == 1 && response->responses[0].partitions_count == 1
                   ? error_from_kafka(fetched_of(sent)->error_code)
                   : ERROR_NETWORK;
    }
    const struct list_offsets_response *response = sent->response;
    if (response->topics_count != 1 || response->topics[0].partitions_count != 1)
        return ERROR_NETWORK;
    int64_t start_offset = response->topics[0].partitions[0].offset;
    enum error error = error_from_kafka(response->topics[0].partitions[0].error_code);
    if (error == ERROR_NONE) {
        client_request_switch(sent, API_FETCH, FETCH_VERSION);
        fetch_fill(relay_of(sent), start_offset);
    }
    return error;
}

/* The records of a leader on this node lie in a file. */
static void parts_read(struct work *work)
{
    struct relay *relay = container_of(work, struct relay, work);
    struct set_aside_response *response = relay->request->response;
    const struct records *records = &fetched_of(&relay->sent)->records;
    size_t size = records->data.size, at = size;
    for (uint32_t i = 0; i < records->parts_count; i++)
        size += records->parts[i].size;
    uint8_t *bytes = arena_allocate(&relay->request->arena, size + 1);
    relay->error = bytes == NULL ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
    if (bytes != NULL && at > 0)
        memcpy(bytes, records->data.data, at);
    for (uint32_t i = 0; relay->error == ERROR_NONE && i < records->parts_count; i++) {
        const struct records_part *part = &records->parts[i];
        size_t read = 0;
        relay->error = storage_read(part->file, part->position, bytes + at, part->size, &read);
        if (relay->error == ERROR_NONE && read < part->size)
            relay->error = ERROR_STORAGE;
        at += read;
    }
    if (relay->error == ERROR_NONE)
        response->bytes = slice_from(bytes, at);
}

static void parts_were_read(struct work *work)
{
    struct relay *relay = container_of(work, struct relay, work);
    relay_end(relay, relay->error, SLICE_NULL);
}

static void fetched(struct client_request *sent)
{
    struct relay *relay = relay_of(sent);
    struct set_aside_response *response = relay->request->response;
    if (sent->error == ERROR_NONE) {
        response->start_offset = fetched_of(sent)->log_start_offset;
        response->stable_offset = fetched_of(sent)->last_stable_offset;
        response->end_offset = fetched_of(sent)->high_watermark;
    }
    if (sent->error != ERROR_NONE || relay->is_probe) {
        relay_end(relay, sent->error, SLICE_NULL);
        return;
    }
    relay->work = (struct work){.run = parts_read, .done = parts_were_read};
    executor_work_as(sent->broker->executor, WORK_COLD, &relay->work);
}

static enum error start_fill(struct client_request *sent, const char *name)
{
    struct list_offsets_request *body = sent->body;
    struct list_offsets_request_list_offsets_topic *topic = arena_new(&sent->arena, sizeof *topic);
    struct list_offsets_request_list_offsets_partition *partition =
        arena_new(&sent->arena, sizeof *partition);
    list_offsets_request_list_offsets_partition_init(partition);
    partition->partition_index = sent->target.partition;
    partition->timestamp = EARLIEST;
    topic->name = arena_copy(&sent->arena, slice_of(name));
    topic->partitions = partition;
    topic->partitions_count = 1;
    body->replica_id = -1;
    body->topics = topic;
    body->topics_count = 1;
    return slice_is_null(topic->name) ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
}

static enum error fetch_ask(struct relay *relay, const struct catalog_topic *topic)
{
    const struct set_aside_request *body = relay->request->body;
    struct client_request *sent = &relay->sent;
    relay->is_probe = body->offset < 0;
    client_request_init(sent, relay->request->broker, SLICE_NULL,
                        relay->is_probe ? API_LIST_OFFSETS : API_FETCH,
                        relay->is_probe ? LIST_OFFSETS_VERSION : FETCH_VERSION);
    sent->target = client_to_leader(topic->id, body->partition);
    sent->channel = CALL_READ;
    sent->error_of = fetch_error;
    sent->done = fetched;
    if (relay->is_probe)
        return start_fill(sent, topic->name);
    fetch_fill(relay, body->offset);
    return ERROR_NONE;
}

/* ---- the request ---- */

/* `topic` is NULL for an action on entries. */
static void relay_start(struct request *request, const struct catalog_topic *topic)
{
    const struct set_aside_request *body = request->body;
    struct relay *relay = arena_new(&request->arena, sizeof *relay);
    relay->request = request;
    enum error error = topic == NULL                     ? node_ask(relay)
                       : body->action == SET_ASIDE_FETCH ? fetch_ask(relay, topic)
                                                         : append_ask(relay);
    if (error != ERROR_NONE) {
        relay_end(relay, error, SLICE_NULL);
        return;
    }
    request->handler_state = relay;
    request->cancel = relay_cancel;
    client_request_start(&relay->sent, topic != NULL || is_up(request->broker, body->node_id)
                                           ? RELAY_MS
                                           : FENCED_MS);
}

static void topic_serve(struct request *request)
{
    const struct set_aside_request *body = request->body;
    const struct catalog *catalog = request->broker->catalog;
    const struct catalog_topic *topic =
        body->action == SET_ASIDE_TOPIC && uuid_is_zero(&body->topic_id)
            ? catalog_topic_find(catalog, body->name)
            : catalog_topic_find_id(catalog, &body->topic_id);
    if (topic == NULL)
        set_aside_request_answer(request, ERROR_UNKNOWN_TOPIC_ID, SLICE_NULL);
    else if (body->action == SET_ASIDE_TOPIC)
        set_aside_request_answer(request, topic_tell(request, topic), SLICE_NULL);
    else
        relay_start(request, topic);
}

void aside_serve(struct request *request)
{
    const struct set_aside_request *body = request->body;
    if (body->action == SET_ASIDE_NODES)
        set_aside_request_answer(request, nodes_tell(request), SLICE_NULL);
    else if (body->action == SET_ASIDE_SCHEMA)
        aside_serve_schema(request);
    else if (body->action >= SET_ASIDE_TOPIC)
        topic_serve(request);
    else if (body->node_id == request->broker->node_id)
        aside_serve_entries(request);
    else
        relay_start(request, NULL);
}
