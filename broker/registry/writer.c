/* SPDX-License-Identifier: Apache-2.0 */
/* Appends a change's records, if the log still ends where this node has read to. One change of a
 * node writes at a time. The README explains the fence and the claim.
 *
 *   [fence --> read, decide --> NOOP in a transaction] --> append --> [commit --> plain NOOP]
 *                                                            '-- lost --> [claim] --> read, decide
 */
#include "base/assertion.h"
#include "base/byteorder.h"
#include "client/produce.h"
#include "handle/broker.h"
#include "handle/security/access.h"
#include "registry/change.h"
#include "wire/api_create_topics.h"
#include "wire/api_store_batch.h"

enum {
    CREATE_TOPICS_VERSION = 7,
    CREATION_WAIT_MS = 10000,
    CONFLICTS_BEFORE_CLAIM = 2,
    STALL_MS = 1000, /* A log that is longer than its readable part has a transaction open. */
    PAUSE_MS = 2,
    FENCED_PAUSE_MS = 50,
    FENCED_PAUSE_MS_MAX = 1000,
};

static struct executor *executor_of(const struct registry *registry)
{
    return registry->broker->executor;
}

static struct registry *registry_of_request(struct client_request *request)
{
    return container_of(request, struct registry, writer.request);
}

static int64_t time_left_ms(const struct registry *registry)
{
    int64_t left_ms =
        registry->writer.change->deadline_ms - executor_monotonic_ms(executor_of(registry));
    return registry->is_stopping || left_ms < 0 ? 0 : left_ms;
}

/* ---- records ---- */

static void record_add(struct change *change, const struct schema_record *record)
{
    struct text key = {0};
    struct text value = {0};
    if (change->records.record_count == 0) {
        const struct batch_options options = batch_options_default();
        batch_builder_done(&change->records);
        batch_builder_init(&change->records, &options);
    }
    schema_record_key(record, &key);
    schema_record_value(record, &value);
    if (key.failed || value.failed)
        change->records_error = ERROR_OUT_OF_MEMORY;
    if (change->records_error == ERROR_NONE)
        change->records_error = batch_builder_append_next(
            &change->records, executor_wall_clock_ms(executor_of(change->registry)),
            text_slice(&key), text_slice(&value));
    text_done(&key);
    text_done(&value);
}

/* Compaction compares the bytes of keys. A record takes the spelling of the one that it replaces,
 * and a tombstone is written in every spelling. */
void change_add(struct change *change, const struct schema_record *record,
                const struct heritage *heritage)
{
    struct schema_record full = *record;
    const struct text *keys = heritage == NULL ? NULL : &heritage->keys;
    if (heritage != NULL)
        full.extra = text_slice(&heritage->extra);
    for (size_t at = 0; keys != NULL && at < keys->size; at += full.key.size + 1) {
        if (record->is_tombstone)
            record_add(change, &full);
        full.key = slice_of(keys->bytes + at);
    }
    record_add(change, &full);
}

static enum error records_take(struct change *change, struct buffer **batch)
{
    enum error error = change->records_error;
    buffer_unref(*batch);
    *batch = NULL;
    if (error == ERROR_NONE && change->records.record_count > 0)
        error = batch_builder_finish(&change->records, NULL, batch);
    batch_builder_done(&change->records);
    change->records = (struct batch_builder){0};
    change->records_error = ERROR_NONE;
    return error;
}

static enum error noop_make(struct registry *registry, enum schema_record_kind kind,
                            bool is_transactional)
{
    struct change *change = registry->writer.change;
    const struct schema_record record = {.kind = kind, .id = registry->broker->node_id};
    record_add(change, &record);
    change->records.options.is_transactional = is_transactional;
    enum error error = records_take(change, &registry->writer.noop);
    ASSERT(error != ERROR_NONE || registry->writer.noop != NULL);
    return error;
}

/* ---- reading again ---- */

static void read_again(struct registry *registry)
{
    registry_refresh(registry, &registry->writer.change->wait);
}

static void pause_over(struct timer *timer)
{
    read_again(container_of(timer, struct registry, writer.pause));
}

static void pause_and_read(struct registry *registry, int64_t pause_ms)
{
    executor_timer_start(executor_of(registry), &registry->writer.pause,
                         registry->is_stopping ? 0 : pause_ms);
}

/* The change is stored, even if this node cannot read it yet. */
static void settled(struct registry_wait *wait, enum error error)
{
    (void)error;
    change_finish(container_of(wait, struct registry, writer.wait)->writer.change);
}

/* ---- a NOOP outside a transaction ---- */

static void noop_send(struct registry *registry, enum schema_record_kind kind,
                      void (*done)(struct client_request *request))
{
    struct registry_writer *writer = &registry->writer;
    client_request_done(&writer->request);
    enum error error = noop_make(registry, kind, false);
    if (error == ERROR_NONE) {
        const struct client_produce produce = {
            .topic_id = registry->topic_id,
            .batch = slice_from(writer->noop->data, writer->noop->size),
            .acks = -1};
        error = client_produce_init(&writer->request, registry->broker, SLICE_NULL, &produce);
    }
    writer->request.done = done;
    if (error == ERROR_NONE && !registry->is_stopping)
        client_request_start(&writer->request, time_left_ms(registry));
    else
        done(&writer->request);
}

/* A claim that failed only means another race. */
static void claimed(struct client_request *request)
{
    read_again(registry_of_request(request));
}

/* ---- the outcome ---- */

static bool is_fenced(enum error error)
{
    return error == ERROR_PRODUCER_FENCED || error == ERROR_INVALID_PRODUCER_EPOCH ||
           error == ERROR_INVALID_TXN_STATE || error == ERROR_TRANSACTION_ABORTABLE ||
           error == ERROR_INVALID_PRODUCER_ID_MAPPING;
}

static void race_lost(struct registry *registry, bool was_fenced)
{
    struct registry_writer *writer = &registry->writer;
    bool has_moved = writer->conflict_end != registry->next;
    if (has_moved) {
        writer->conflict_end = registry->next;
        writer->conflict_ms = executor_monotonic_ms(executor_of(registry));
        writer->conflicts++;
    }
    if (was_fenced) { /* Nodes that fence each other at once would never finish. */
        uint64_t limit_ms = (uint64_t)FENCED_PAUSE_MS * (writer->conflicts + 1);
        if (limit_ms > FENCED_PAUSE_MS_MAX)
            limit_ms = FENCED_PAUSE_MS_MAX;
        pause_and_read(registry, (int64_t)(executor_random(executor_of(registry)) % limit_ms));
    } else if (!has_moved) { /* The winner's records are not committed yet. */
        pause_and_read(registry, PAUSE_MS);
    } else if (writer->conflicts >= CONFLICTS_BEFORE_CLAIM) {
        writer->conflicts = 0; /* Or two nodes would answer each other's claims with claims. */
        noop_send(registry, SCHEMA_RECORD_CLAIM, claimed);
    } else {
        read_again(registry);
    }
}

static void outcome_take(struct registry *registry)
{
    struct registry_writer *writer = &registry->writer;
    enum error error = writer->outcome;
    bool was_fenced = writer->is_fenced;
    writer->is_fenced = false;
    writer->change->is_written = error == ERROR_NONE;
    if (error == ERROR_NONE)
        registry_refresh(registry, &writer->wait);
    else if (error == ERROR_DUPLICATE_RESOURCE || is_fenced(error))
        race_lost(registry, was_fenced);
    else if (error == ERROR_MESSAGE_TOO_LARGE || error == ERROR_RECORD_LIST_TOO_LARGE)
        change_refuse(
            writer->change, CODE_TOO_LARGE,
            "the change has %zu bytes: raise max.message.bytes of the topic " REGISTRY_TOPIC,
            writer->batch->size);
    else
        change_fail(writer->change, error);
}

/* The NOOP is for Karapace's start. The change counts without it. */
static void marker_covered(struct client_request *request)
{
    outcome_take(registry_of_request(request));
}

/* The transaction holds only a NOOP, so it may end either way. It must end, though: readers stop
 * at an open one. */
static void transaction_ended(struct client_transaction *transaction, enum error error)
{
    struct registry *registry = container_of(transaction, struct registry, writer.transaction);
    struct registry_writer *writer = &registry->writer;
    if (error == ERROR_NONE) {
        noop_send(registry, SCHEMA_RECORD_NOOP, marker_covered);
    } else if (transaction->call != TRANSACTION_ABORT && time_left_ms(registry) > 0 &&
               writer->outcome == ERROR_NONE) {
        client_transaction_abort(transaction, time_left_ms(registry));
    } else {
        if (writer->outcome == ERROR_NONE) {
            writer->change->is_in_doubt = true;
            writer->outcome = error;
        }
        outcome_take(registry);
    }
}

static void append_end(struct registry *registry, enum error error)
{
    struct registry_writer *writer = &registry->writer;
    writer->outcome = error;
    writer->transaction.done = transaction_ended;
    if (writer->is_fenced)
        client_transaction_commit(&writer->transaction, time_left_ms(registry));
    else
        outcome_take(registry);
}

/* ---- appending ---- */

static void appended(struct client_request *request)
{
    struct registry *registry = registry_of_request(request);
    registry->writer.change->is_in_doubt |= request->maybe_applied;
    append_end(registry, request->error);
}

static enum error store_prepare(struct client_request *request, int32_t wait_ms)
{
    struct store_batch_request *body = request->body;
    body->timeout_ms = wait_ms;
    return ERROR_NONE;
}

static enum error store_error(struct client_request *request)
{
    const struct store_batch_response *response = request->response;
    return error_from_kafka(response->error_code);
}

/* A repeated attempt cannot store the batch twice, because the first has moved the end. */
static void append(struct registry *registry, int64_t end)
{
    struct registry_writer *writer = &registry->writer;
    struct client_request *request = &writer->request;
    client_request_done(request);
    enum error error = registry->is_stopping ? ERROR_CLOSING
                                             : client_request_init(request, registry->broker,
                                                                   SLICE_NULL, API_STORE_BATCH, 0);
    if (error != ERROR_NONE) {
        append_end(registry, error);
        return;
    }
    struct store_batch_request *body = request->body;
    store_be64(writer->batch->data, (uint64_t)end); /* The base offset, which no CRC covers. */
    body->topic_id = writer->topic_id;
    body->acks = -1;
    body->keeps_offsets = true;
    body->end_expected = end;
    body->records.data = slice_from(writer->batch->data, writer->batch->size);
    request->target = client_to_leader(writer->topic_id, 0);
    request->channel = CALL_PRODUCE;
    request->grace_ms = CLIENT_GRACE_MS;
    request->prepare = store_prepare;
    request->error_of = store_error;
    request->done = appended;
    client_request_start(request, time_left_ms(registry));
}

/* ---- the fence ---- */

static void transaction_opened(struct client_transaction *transaction, enum error error)
{
    struct registry *registry = container_of(transaction, struct registry, writer.transaction);
    registry->writer.outcome = error;
    transaction->done = transaction_ended;
    if (error == ERROR_NONE)
        append(registry, registry->writer.fenced_end + 1);
    else if (is_fenced(error))
        outcome_take(registry);
    else
        client_transaction_abort(transaction, time_left_ms(registry));
}

static void transaction_open(struct registry *registry)
{
    struct registry_writer *writer = &registry->writer;
    enum error error = noop_make(registry, SCHEMA_RECORD_NOOP, true);
    if (error != ERROR_NONE) {
        change_fail(writer->change, error);
        return;
    }
    const struct transaction_batch batch = {.topic_id = writer->topic_id, .batch = writer->noop};
    writer->fenced_end = registry->next;
    writer->transaction.done = transaction_opened;
    client_transaction_send(&writer->transaction, &batch, time_left_ms(registry));
}

static void fence_covered(struct client_request *request)
{
    change_finish(registry_of_request(request)->writer.change);
}

static void fenced(struct client_transaction *transaction, enum error error)
{
    struct registry *registry = container_of(transaction, struct registry, writer.transaction);
    registry->writer.is_fenced = error == ERROR_NONE;
    if (error != ERROR_NONE)
        change_fail(registry->writer.change, error);
    else if (registry->writer.change->only_fences)
        noop_send(registry, SCHEMA_RECORD_NOOP, fence_covered);
    else
        read_again(registry);
}

static bool needs_fence(const struct registry *registry)
{
    const struct registry_writer *writer = &registry->writer;
    enum catalog_level level = (enum catalog_level)catalog_level(registry->broker->catalog);
    return level < CATALOG_LEVEL_GROUP_TYPES || writer->change->only_fences ||
           (writer->conflict_end == registry->next &&
            executor_monotonic_ms(executor_of(registry)) - writer->conflict_ms >= STALL_MS);
}

/* ---- the topic ---- */

static enum error creation_error(struct client_request *request)
{
    const struct create_topics_response *response = request->response;
    return response->topics_count == 1 ? error_from_kafka(response->topics[0].error_code)
                                       : ERROR_UNKNOWN_SERVER;
}

static void topic_made(struct client_request *request)
{
    struct registry *registry = registry_of_request(request);
    if (request->error == ERROR_NONE || request->error == ERROR_TOPIC_ALREADY_EXISTS)
        pause_and_read(registry, PAUSE_MS);
    else
        change_fail(registry->writer.change, request->error);
}

static bool topic_fill(struct create_topics_request *body, struct arena *arena)
{
    static const char *const settings[][2] = {{"cleanup.policy", "compact"},
                                              {"max.message.bytes", "16777216"}};
    enum { COUNT = sizeof settings / sizeof settings[0] };
    struct create_topics_request_creatable_topic *topic = arena_allocate(arena, sizeof *topic);
    struct create_topics_request_creatable_topic_config *configs =
        arena_allocate_array(arena, COUNT, sizeof *configs);
    if (topic == NULL || configs == NULL)
        return false;
    for (size_t i = 0; i < COUNT; i++) {
        create_topics_request_creatable_topic_config_init(&configs[i]);
        configs[i].name = slice_of(settings[i][0]);
        configs[i].value = slice_of(settings[i][1]);
    }
    create_topics_request_creatable_topic_init(topic);
    topic->name = slice_of(REGISTRY_TOPIC);
    topic->num_partitions = 1;
    topic->replication_factor = -1;
    topic->assignments = WIRE_EMPTY;
    topic->configs = configs;
    topic->configs_count = COUNT;
    body->topics = topic;
    body->topics_count = 1;
    body->timeout_ms = CREATION_WAIT_MS;
    return true;
}

static void topic_make(struct registry *registry)
{
    struct client_request *request = &registry->writer.request;
    client_request_done(request);
    enum error error = client_request_init(request, registry->broker, SLICE_NULL, API_CREATE_TOPICS,
                                           CREATE_TOPICS_VERSION);
    if (error == ERROR_NONE && !topic_fill(request->body, &request->arena))
        error = ERROR_OUT_OF_MEMORY;
    if (error != ERROR_NONE) {
        change_fail(registry->writer.change, error);
        return;
    }
    request->waits_for_handler = true;
    request->error_of = creation_error;
    request->done = topic_made;
    client_request_start(request, 0);
}

/* ---- turns ---- */

static void turn_give(struct registry_writer *writer, struct change *change)
{
    writer->change = change;
    writer->is_fenced = false;
    writer->conflicts = 0;
    writer->conflict_end = INT64_MIN;
}

static bool is_claimed_by_another(const struct registry *registry)
{
    return registry->claimant != registry->broker->node_id &&
           executor_monotonic_ms(executor_of(registry)) < registry->claim_until_ms;
}

void change_write(struct change *change)
{
    struct registry *registry = change->registry;
    struct registry_writer *writer = &registry->writer;
    struct buffer *batch = NULL;
    if (change_refuse_if_mirrored(change))
        return;
    enum error error = records_take(change, &batch);
    if (writer->change == NULL)
        turn_give(writer, change);
    if (error != ERROR_NONE || (change->only_fences && uuid_is_zero(&registry->topic_id))) {
        change_fail(change, error);
        return;
    }
    if (writer->change != change) { /* It decides again when it has the turn. */
        buffer_unref(batch);
        list_push(&writer->queue, &change->link);
        return;
    }
    buffer_unref(writer->batch);
    writer->batch = batch;
    writer->topic_id = registry->topic_id;
    writer->transaction.done = fenced;
    if (uuid_is_zero(&registry->topic_id))
        topic_make(registry);
    else if (writer->is_fenced)
        transaction_open(registry);
    else if (needs_fence(registry))
        client_transaction_abort(&writer->transaction, time_left_ms(registry));
    else if (is_claimed_by_another(registry))
        pause_and_read(registry, PAUSE_MS);
    else
        append(registry, registry->next);
}

static void turn_begin(struct task *task)
{
    change_step(container_of(task, struct registry, writer.task)->writer.change);
}

void registry_writer_leave(struct change *change)
{
    struct registry_writer *writer = &change->registry->writer;
    if (writer->change != change)
        return;
    client_request_done(&writer->request);
    buffer_unref(writer->batch);
    buffer_unref(writer->noop);
    writer->batch = writer->noop = NULL;
    struct list *next = list_take(&writer->queue);
    turn_give(writer, next == NULL ? NULL : container_of(next, struct change, link));
    if (next != NULL)
        executor_post(executor_of(change->registry), &writer->task);
}

void registry_writer_init(struct registry *registry)
{
    struct registry_writer *writer = &registry->writer;
    list_init(&writer->queue);
    writer->task.run = turn_begin;
    writer->wait.done = settled;
    writer->pause.fire = pause_over;
    writer->transaction = (struct client_transaction){
        .broker = registry->broker, .id = ACCESS_SCHEMAS_ID, .is_stopping = &registry->is_stopping};
}

void registry_writer_stop(struct registry *registry)
{
    struct registry_writer *writer = &registry->writer;
    client_request_cancel(&writer->request);
    client_transaction_cancel(&writer->transaction);
    if (timer_running(&writer->pause))
        pause_and_read(registry, 0);
}
