/* SPDX-License-Identifier: Apache-2.0 */
/* Fetching as an ordinary consumer does, and leaving out what was aborted. */
#include "fs/kinds/work/place.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "fs/tree/tree.h"
#include "handle/broker.h"
#include "record/walk.h"
#include "wire/api_fetch.h"
#include "wire/api_list_offsets.h"

enum {
    FETCH_VERSION = 17,
    FETCH_WAIT_MS = 5000,
    FETCH_BYTES = 256 << 10,
    ANSWER_WAIT_MS = 3000,
    RETRY_MS = 50,
    /* Decoded in one go: a small compressed batch may hold millions of records. */
    JOBS_MAX = 10000,
    JOBS_BYTES_MAX = 4 << 20,
};

typedef struct fetch_response_partition_data fetched_partition;
typedef struct fetch_response_aborted_transaction aborted_transaction;

void place_init(struct place *place, struct tree *tree)
{
    *place = (struct place){.tree = tree,
                            .next = -1,
                            .end = INT64_MAX,
                            .fetch_bytes = FETCH_BYTES,
                            .confirmed = -1,
                            .committed = -1};
    list_init(&place->link);
    list_init(&place->jobs);
    list_init(&place->decoded);
}

static void jobs_free(struct list *jobs)
{
    for (struct list *link; (link = list_take(jobs)) != NULL;)
        memory_free(container_of(link, struct job, link));
}

/* ---- decoding, outside the monitor ---- */

struct decoder {
    struct place *place;
    const fetched_partition *data;
    struct codec_context codecs;
    uint32_t aborted_next; /* The first aborted transaction of `data` that has not begun. */
    int64_t *aborting;     /* The producers of those that have begun and not ended. */
    uint32_t aborting_count;
    uint32_t count;
    size_t size;
    struct record_place at; /* For the format. */
    struct text line;
};

/* Whether an aborted transaction wrote the batch; a marker ends it. Our leaders list these
 * transactions by first offset, so a batch is compared only with those that are open there. */
static bool is_aborted(struct decoder *decoder, const struct batch_header *header)
{
    const fetched_partition *data = decoder->data;
    for (; decoder->aborted_next < data->aborted_transactions_count; decoder->aborted_next++) {
        const aborted_transaction *aborted = &data->aborted_transactions[decoder->aborted_next];
        if (aborted->first_offset > batch_last_offset(header))
            break;
        decoder->aborting[decoder->aborting_count++] = aborted->producer_id;
    }
    for (uint32_t i = 0; i < decoder->aborting_count; i++) {
        if (decoder->aborting[i] != header->producer_id)
            continue;
        if (batch_is_control(header))
            decoder->aborting[i] = decoder->aborting[--decoder->aborting_count];
        return true;
    }
    return false;
}

/* What a format makes of the record, in decoder->line. */
static struct slice line_of(struct decoder *decoder, const struct record *record)
{
    decoder->line.size = 0;
    decoder->place->format->write(&decoder->at, record, &decoder->line);
    return slice_from(decoder->line.bytes, decoder->line.size);
}

static enum error job_add(struct decoder *decoder, const struct record *record)
{
    bool is_value = decoder->place->format == NULL;
    struct slice line = is_value ? record->value : line_of(decoder, record);
    size_t size = line.size + is_value; /* A format ends its lines itself. */
    struct job *job = decoder->line.failed ? NULL : memory_allocate_raw(sizeof *job + size);
    if (job == NULL)
        return ERROR_OUT_OF_MEMORY;
    *job = (struct job){.place = decoder->place,
                        .offset = record->offset,
                        .timestamp = record->timestamp,
                        .size = size};
    if (line.size > 0)
        memcpy(job->line, line.data, line.size);
    if (is_value)
        job->line[line.size] = '\n';
    list_push(&decoder->place->decoded, &job->link);
    decoder->count++;
    decoder->size += job->size;
    return ERROR_NONE;
}

static bool is_full(const struct decoder *decoder)
{
    return decoder->count >= JOBS_MAX || decoder->size >= JOBS_BYTES_MAX;
}

static enum error batch_decode(struct decoder *decoder, const struct batch_header *header)
{
    struct place *place = decoder->place;
    struct record_walk walk;
    struct record record;
    enum error error =
        record_walk_init(&walk, header, &decoder->codecs, CODEC_DECOMPRESSED_BYTES_MAX);
    decoder->at.has_append_time = walk.has_append_timestamp;
    while (error == ERROR_NONE && !is_full(decoder) && record_walk_next(&walk, &record)) {
        if (record.offset < place->decoded_to || record.offset >= place->end)
            continue;
        error = job_add(decoder, &record);
        place->decoded_to = record.offset + 1;
    }
    if (error == ERROR_NONE)
        error = walk.error;
    record_walk_done(&walk);
    return error;
}

static enum error batches_decode(struct decoder *decoder, struct slice bytes)
{
    struct place *place = decoder->place;
    enum error error = ERROR_NONE;
    while (error == ERROR_NONE && bytes.size >= BATCH_HEADER_BYTES && !is_full(decoder) &&
           place->decoded_to < place->end) {
        struct batch_header header;
        if (batch_header_peek(bytes.data, bytes.size, &header) != ERROR_NONE)
            return ERROR_CORRUPT_MESSAGE;
        if (header.size > bytes.size)
            break; /* Cut off where the answer ends. */
        bool aborted = batch_is_transactional(&header) && is_aborted(decoder, &header);
        if (!batch_crc_valid(bytes.data, header.size))
            error = ERROR_CORRUPT_MESSAGE;
        else if (!aborted && !batch_is_control(&header))
            error = batch_decode(decoder, &header);
        if (error == ERROR_NONE && !is_full(decoder) &&
            place->decoded_to <= batch_last_offset(&header))
            place->decoded_to = batch_last_offset(&header) + 1;
        bytes = slice_from(bytes.data + header.size, bytes.size - header.size);
    }
    return error;
}

/* What this node answers itself lies in its files. */
static enum error bytes_gather(const struct records *records, struct buffer **ret_buffer,
                               struct slice *ret_bytes)
{
    *ret_buffer = NULL;
    *ret_bytes = records->data;
    if (records->parts_count == 0)
        return ERROR_NONE;
    ASSERT(records->parts_count == 1);
    const struct records_part *part = &records->parts[0];
    struct buffer *buffer = buffer_new(part->size);
    if (buffer == NULL)
        return ERROR_OUT_OF_MEMORY;
    size_t got;
    enum error error = storage_read(part->file, part->position, buffer->data, part->size, &got);
    *ret_buffer = buffer;
    *ret_bytes = slice_from(buffer->data, got);
    return error;
}

static void decode_run(struct work *work)
{
    struct place *place = container_of(work, struct place, work);
    const struct fetch_response *response = place->ask.request.response;
    struct decoder decoder = {
        .place = place,
        .data = &response->responses[0].partitions[0],
        .at = {.topic = (const char *)place->topic.data, .partition = place->partition},
    };
    struct buffer *buffer = NULL;
    struct slice bytes;
    uint32_t aborted = decoder.data->aborted_transactions_count;
    codec_context_init(&decoder.codecs);
    decoder.aborting = memory_allocate_array(aborted + 1, sizeof *decoder.aborting);
    enum error error = decoder.aborting == NULL
                           ? ERROR_OUT_OF_MEMORY
                           : bytes_gather(&decoder.data->records, &buffer, &bytes);
    if (error == ERROR_NONE)
        error = batches_decode(&decoder, bytes);
    place->decode_error = error;
    buffer_unref(buffer);
    memory_free(decoder.aborting);
    codec_context_done(&decoder.codecs);
    text_done(&decoder.line);
}

/* ---- asking ---- */

static void retry_due(struct timer *timer);

static void fetch_later(struct place *place)
{
    place->retry.fire = retry_due;
    executor_timer_start(tree_executor(place->tree), &place->retry, RETRY_MS);
}

static bool has_ended(struct place *place)
{
    if (!place->ending)
        return false;
    jobs_free(&place->decoded);
    place->ended(place);
    return true;
}

/* Leaders move, nodes go: all of that passes. What is damaged or forbidden stays so. */
static void fetch_failed(struct place *place, enum error error)
{
    if (error == ERROR_OFFSET_OUT_OF_RANGE)
        place->next = -1; /* Retention was faster: on with the first record that is kept. */
    if (error != ERROR_TOPIC_AUTHORIZATION_FAILED && error != ERROR_CORRUPT_MESSAGE) {
        fetch_later(place);
        return;
    }
    place->error = error;
    place->arrived(place);
}

static void retry_due(struct timer *timer)
{
    struct place *place = container_of(timer, struct place, retry);
    if (catalog_topic_find_id(place->tree->broker->catalog, &place->topic_id) != NULL) {
        place_fetch(place);
        return;
    }
    place->error = ERROR_STALE;
    place->arrived(place);
}

static void decode_done(struct work *work)
{
    struct place *place = container_of(work, struct place, work);
    place->decoding = false;
    ask_done(&place->ask);
    if (has_ended(place))
        return;
    place->next = place->decoded_to;
    for (struct list *link; (link = list_take(&place->decoded)) != NULL;)
        list_push(&place->jobs, link);
    if (!list_empty(&place->jobs) || place_is_over(place))
        place->arrived(place);
    else if (place->decode_error != ERROR_NONE)
        fetch_failed(place, place->decode_error);
    else
        place_fetch(place);
}

static enum error fetch_error(const struct ask *ask)
{
    const struct fetch_response *response = ask->request.response;
    if (ask->error != ERROR_NONE)
        return ask->error;
    if (response->error_code != 0)
        return error_from_kafka(response->error_code);
    if (response->responses_count != 1 || response->responses[0].partitions_count != 1)
        return ERROR_NETWORK;
    return error_from_kafka(response->responses[0].partitions[0].error_code);
}

static void fetched(struct ask *ask)
{
    struct place *place = container_of(ask, struct place, ask);
    enum error error = fetch_error(ask);
    if (error == ERROR_NONE && !place->ending) {
        place->decoding = true;
        place->decoded_to = place->next;
        place->work = (struct work){.run = decode_run, .done = decode_done};
        executor_work(tree_executor(place->tree), &place->work);
        return;
    }
    ask_done(ask);
    if (!has_ended(place))
        fetch_failed(place, error);
}

static bool fetch_fill(const struct place *place, struct fetch_request *body, struct arena *arena)
{
    struct fetch_request_fetch_topic *topic = arena_allocate(arena, sizeof *topic);
    struct fetch_request_fetch_partition *partition = arena_allocate(arena, sizeof *partition);
    if (topic == NULL || partition == NULL)
        return false;
    fetch_request_fetch_topic_init(topic);
    fetch_request_fetch_partition_init(partition);
    partition->partition = place->partition;
    partition->fetch_offset = place->next;
    partition->partition_max_bytes = place->fetch_bytes;
    topic->topic_id = place->topic_id;
    topic->partitions = partition;
    topic->partitions_count = 1;
    body->max_wait_ms = FETCH_WAIT_MS;
    body->min_bytes = 1;
    body->isolation_level = !place->tree->options.read_uncommitted;
    body->topics = topic;
    body->topics_count = 1;
    return true;
}

static void first_found(struct ask *ask)
{
    struct place *place = container_of(ask, struct place, ask);
    const struct list_offsets_response *response = ask->request.response;
    enum error error = ask->error;
    if (error == ERROR_NONE &&
        (response->topics_count != 1 || response->topics[0].partitions_count != 1))
        error = ERROR_NETWORK;
    if (error == ERROR_NONE)
        error = error_from_kafka(response->topics[0].partitions[0].error_code);
    if (error == ERROR_NONE)
        place->next = response->topics[0].partitions[0].offset;
    ask_done(ask);
    if (has_ended(place))
        return;
    if (error == ERROR_NONE && place_is_over(place))
        place->arrived(place); /* Retention removed all that was wanted. */
    else if (error == ERROR_NONE)
        place_fetch(place);
    else
        fetch_failed(place, error);
}

bool place_offset_fill(struct ask *ask, struct slice topic, int32_t partition_index,
                       int64_t timestamp)
{
    struct arena *arena = &ask->request.arena;
    struct list_offsets_request *body = ask->request.body;
    struct list_offsets_request_list_offsets_topic *asked = arena_allocate(arena, sizeof *asked);
    struct list_offsets_request_list_offsets_partition *partition =
        arena_allocate(arena, sizeof *partition);
    if (asked == NULL || partition == NULL)
        return false;
    list_offsets_request_list_offsets_topic_init(asked);
    list_offsets_request_list_offsets_partition_init(partition);
    partition->partition_index = partition_index;
    partition->timestamp = timestamp;
    asked->name = topic;
    asked->partitions = partition;
    asked->partitions_count = 1;
    body->replica_id = -1;
    body->isolation_level = 1;
    body->topics = asked;
    body->topics_count = 1;
    return true;
}

static int32_t leader_of(const struct place *place)
{
    struct catalog_partition partition;
    const struct catalog *catalog = place->tree->broker->catalog;
    const struct catalog_topic *topic = catalog_topic_find_id(catalog, &place->topic_id);
    return topic != NULL && catalog_partition_find(catalog, topic, place->partition, &partition)
               ? partition.leader
               : -1;
}

void place_fetch(struct place *place)
{
    struct ask *ask = &place->ask;
    if (!place->is_known || ask->running || place->decoding || place->ending ||
        place->error != ERROR_NONE || !list_empty(&place->jobs) || place_is_over(place))
        return;
    int32_t leader = leader_of(place);
    executor_timer_stop(tree_executor(place->tree), &place->retry);
    if (leader < 0) {
        fetch_later(place);
        return;
    }
    bool seeks = place->next < 0;
    enum error error =
        ask_init(ask, place->tree, place->caller, seeks ? API_LIST_OFFSETS : API_FETCH,
                 seeks ? PLACE_OFFSET_VERSION : FETCH_VERSION);
    if (error != ERROR_NONE ||
        !(seeks ? place_offset_fill(ask, place->topic, place->partition, TIMESTAMP_EARLIEST)
                : fetch_fill(place, ask->request.body, &ask->request.arena))) {
        ask_done(ask);
        fetch_later(place);
        return;
    }
    ask->call.channel = CALL_READ;
    ask->done = seeks ? first_found : fetched;
    ask_start(ask, leader, seeks ? ANSWER_WAIT_MS : FETCH_WAIT_MS + ANSWER_WAIT_MS);
}

void place_end(struct place *place)
{
    place->ending = true;
    jobs_free(&place->jobs);
    executor_timer_stop(tree_executor(place->tree), &place->retry);
    if (place->ask.running)
        ask_cancel(&place->ask);
    else if (!place->decoding)
        place->ended(place);
}
