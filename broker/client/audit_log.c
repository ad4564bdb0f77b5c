/* SPDX-License-Identifier: Apache-2.0 */
/* Gathers events and writes them, a batch at a time. */
#include "client/audit_log.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "base/report.h"
#include "base/table.h"
#include "base/text.h"
#include "handle/request.h"
#include "handle/topics/topic_creation.h"
#include "record/build.h"
#include "wire/api_produce.h"
#include "wire/call.h"

enum {
    EVENTS_MAX = 1024, /* Different ones that wait. */
    FIELD_BYTES_MAX = 512,
    PAUSE_MS = 1000, /* Between two batches: so long equal events are gathered. */
    BATCH_BYTES_MAX = 512 * 1024,
    ACKNOWLEDGED_MS = 2000,
    ANSWERED_MS = ACKNOWLEDGED_MS + 500,
};

static const char retention_ms[] = "7776000000"; /* 90 days, until somebody sets another. */

struct waiting_event {
    UT_hash_handle hh; /* By text. */
    int64_t wall_clock_ms;
    uint64_t count;
    char text[]; /* Its fields, but for the time and the count. */
};

/* One Produce. Outlives the log, if that ends first. */
struct flight {
    struct audit_log *log; /* NULL: it has ended. */
    struct request request;
    struct call call; /* To another node. */
    struct produce_request body;
    struct produce_request_topic_produce_data topic;
    struct produce_request_partition_produce_data partition;
};

struct audit_log {
    struct audit audit;
    struct broker *broker;
    bool is_forced;
    bool stopped;
    struct waiting_event *events;
    uint64_t dropped;
    struct timer timer;
    int64_t written_ms;   /* When the last batch was sent. */
    struct buffer *batch; /* What is being written, until it is stored. */
    struct flight *flight;
};

/* ---- an event as text ---- */

/* As reports write it, bytes that are no ASCII as \xNN. */
static void add_field(struct text *text, const char *name, struct slice value)
{
    char escaped[4 * FIELD_BYTES_MAX + 1];
    if (value.size == 0)
        return;
    size_t size = value.size < FIELD_BYTES_MAX ? value.size : FIELD_BYTES_MAX;
    (void)report_escape(value.data, size, escaped, sizeof escaped);
    text_add(text, "\"%s\":\"", name);
    bool is_principal = strcmp(name, "principal") == 0;
    for (const char *at = escaped; *at != '\0'; at++) {
        text_add_bytes(text, *at == '\\' ? "\\\\" : at, *at == '\\' ? 2 : 1);
        /* A subject such as CN=a\=b is spelled as in a rule, unless that would read as \xNN. */
        if (is_principal && strncmp(at, "\\x5c", 4) == 0 && at[4] != 'x')
            at += 3;
    }
    text_add(text, "\",");
}

static void add_event(struct text *text, const struct audit_event *event)
{
    add_field(text, "principal", event->principal);
    add_field(text, "host", event->host);
    add_field(text, "operation", slice_of(event->operation));
    add_field(text, "resource_type", slice_of(event->resource_type));
    add_field(text, "resource", event->resource);
    add_field(text, "change", event->change);
    add_field(text, "outcome",
              slice_of(event->outcome == ERROR_NONE ? "DONE" : error_name(event->outcome)));
}

/* ---- the batch ---- */

static enum error batch_add(const struct audit_log *log, struct batch_builder *builder,
                            int64_t wall_clock_ms, const char *fields, uint64_t count)
{
    struct text text = {0};
    char time[TIME_TEXT_BYTES];
    text_add(&text, "{\"time\":\"%s\",\"node\":%d,%s\"count\":%llu}",
             text_time(wall_clock_ms, time), (int)log->broker->node_id, fields,
             (unsigned long long)count);
    enum error error = text.failed ? ERROR_OUT_OF_MEMORY
                                   : batch_builder_append_next(builder, wall_clock_ms, SLICE_NULL,
                                                               slice_from(text.bytes, text.size));
    text_done(&text);
    return error;
}

/* What fits, the oldest first; the others wait for the next. */
static void batch_make(struct audit_log *log)
{
    struct waiting_event *event, *next;
    struct batch_builder builder;
    struct batch_options options = batch_options_default();
    uint32_t taken = 0;
    options.size_bytes_max = BATCH_BYTES_MAX;
    batch_builder_init(&builder, &options);
    if (log->dropped > 0 &&
        batch_add(log, &builder, executor_wall_clock_ms(log->broker->executor),
                  "\"operation\":\"audit\",\"outcome\":\"DROPPED\",", log->dropped) != ERROR_NONE) {
        batch_builder_done(&builder);
        return;
    }
    HASH_ITER(hh, log->events, event, next)
    {
        if (batch_add(log, &builder, event->wall_clock_ms, event->text, event->count) != ERROR_NONE)
            break;
        taken++;
    }
    if (builder.record_count == 0 ||
        batch_builder_finish(&builder, NULL, &log->batch) != ERROR_NONE) {
        batch_builder_done(&builder);
        return;
    }
    log->dropped = 0;
    HASH_ITER(hh, log->events, event, next)
    {
        if (taken-- == 0)
            break;
        HASH_DEL(log->events, event);
        memory_free(event);
    }
    batch_builder_done(&builder);
}

/* ---- writing ---- */

static void write_later(struct audit_log *log)
{
    struct executor *executor = log->broker->executor;
    int64_t left_ms = log->written_ms + PAUSE_MS - executor_monotonic_ms(executor);
    if (!log->stopped && log->flight == NULL && !timer_running(&log->timer))
        executor_timer_start(executor, &log->timer, left_ms);
}

static enum error answer_error(const struct produce_response *response)
{
    if (response == NULL || response->responses_count != 1 ||
        response->responses[0].partition_responses_count != 1)
        return ERROR_NETWORK;
    return error_from_kafka(response->responses[0].partition_responses[0].error_code);
}

/* Too few replicas in time: the leader has it, and they will. */
static void flight_end(struct flight *flight, enum error error)
{
    struct audit_log *log = flight->log;
    request_done(&flight->request);
    call_done(&flight->call);
    memory_free(flight);
    if (log == NULL)
        return;
    log->flight = NULL;
    if (error == ERROR_NONE || error == ERROR_REQUEST_TIMED_OUT) {
        buffer_unref(log->batch);
        log->batch = NULL;
    }
    if (log->batch != NULL || log->events != NULL || log->dropped > 0)
        write_later(log);
}

static void answered_here(struct request *request)
{
    flight_end(container_of(request, struct flight, request), answer_error(request->response));
}

static void answered_there(struct call *call)
{
    /* A call that was never answered in time may be stored, or not: it is written again. */
    flight_end(container_of(call, struct flight, call),
               call->error == ERROR_NONE ? answer_error(call->response) : ERROR_NETWORK);
}

static void flight_fill(struct flight *flight, struct uuid topic_id, struct buffer *batch)
{
    produce_request_init(&flight->body);
    produce_request_topic_produce_data_init(&flight->topic);
    produce_request_partition_produce_data_init(&flight->partition);
    flight->partition.records.data = slice_from(batch->data, batch->size);
    flight->topic.topic_id = topic_id;
    flight->topic.partition_data = &flight->partition;
    flight->topic.partition_data_count = 1;
    flight->body.acks = -1;
    flight->body.timeout_ms = ACKNOWLEDGED_MS;
    flight->body.topic_data = &flight->topic;
    flight->body.topic_data_count = 1;
}

static void flight_start(struct audit_log *log, struct uuid topic_id, int32_t leader)
{
    struct broker *broker = log->broker;
    const struct api *api = api_find(API_PRODUCE);
    struct flight *flight = memory_allocate(sizeof *flight);
    if (flight == NULL) {
        write_later(log);
        return;
    }
    log->flight = flight;
    flight->log = log;
    flight_fill(flight, topic_id, log->batch);
    request_init(&flight->request, broker, api, api->version_max);
    call_init(&flight->call, broker->caller, api, leader, CALL_PRODUCE, ANSWERED_MS);
    if (leader != broker->node_id) {
        flight->call.body = &flight->body;
        flight->call.done = answered_there;
        call_start(broker->executor, &flight->call);
        return;
    }
    flight->request.requester = (struct requester){
        .principal = slice_of("User:ANONYMOUS"),
        .client_id = slice_of("audit"),
        .client_host = slice_of("/127.0.0.1"),
        .listener_host = "localhost",
        .peer_node_id = broker->node_id,
    };
    flight->request.body = &flight->body;
    flight->request.frame = buffer_ref(log->batch);
    flight->request.done = answered_here;
    handle_start(&flight->request);
}

/* ---- the topic ---- */

struct topic_making {
    struct topic_creation creation;
    struct arena arena;
};

static void making_end(struct topic_making *making)
{
    arena_done(&making->arena);
    memory_free(making);
}

static void topic_made(struct topic_creation *creation)
{
    creation->broker->audit_topic_pending = false;
    making_end(container_of(creation, struct topic_making, creation));
}

static void topic_make(struct broker *broker)
{
    static const struct catalog_pair pairs[] = {
        {{(const uint8_t *)"cleanup.policy", 14}, {(const uint8_t *)"delete", 6}},
        {{(const uint8_t *)"retention.ms", 12},
         {(const uint8_t *)retention_ms, sizeof retention_ms - 1}},
    };
    struct topic_making *making =
        broker->audit_topic_pending ? NULL : memory_allocate(sizeof *making);
    struct slice reason;
    if (making == NULL)
        return;
    arena_init(&making->arena, 1 << 20);
    making->creation = (struct topic_creation){
        .name = slice_of(AUDIT_TOPIC),
        .partition_count = 1,
        .replication_factor = -1,
        .pairs = pairs,
        .pair_count = sizeof pairs / sizeof pairs[0],
        .timeout_ms = PROPOSAL_WITHOUT_DEADLINE,
        .done = topic_made,
    };
    if (topic_creation_plan(broker, &making->arena, &making->creation, &reason) != ERROR_NONE) {
        making_end(making);
        return;
    }
    broker->audit_topic_pending = true;
    topic_creation_start(broker, &making->creation);
}

static void write_due(struct timer *timer)
{
    struct audit_log *log = container_of(timer, struct audit_log, timer);
    struct broker *broker = log->broker;
    const struct catalog_topic *topic = catalog_topic_find(broker->catalog, slice_of(AUDIT_TOPIC));
    struct catalog_partition known;
    log->written_ms = executor_monotonic_ms(broker->executor);
    if (topic == NULL)
        topic_make(broker);
    if (topic == NULL || !catalog_partition_find(broker->catalog, topic, 0, &known) ||
        known.leader < 0) {
        write_later(log);
        return;
    }
    if (log->batch == NULL)
        batch_make(log);
    if (log->batch == NULL)
        write_later(log);
    else
        flight_start(log, topic->id, known.leader);
}

/* ---- events ---- */

static bool is_loopback(const char *host)
{
    return strncmp(host, "127.", 4) == 0 || strcmp(host, "localhost") == 0 ||
           strcmp(host, "::1") == 0;
}

static void note_user(void *context, struct slice name, const struct config_set *kept)
{
    (void)name;
    (void)kept;
    *(bool *)context = true;
}

static bool is_reached_by_others(const struct catalog_node *node)
{
    bool others = !is_loopback(node->host);
    for (uint32_t i = 0; i < node->listener_count; i++)
        others = others || !is_loopback(node->listeners[i].host);
    return others;
}

/* Whether others than the users of this machine come here, or are told apart. */
static bool is_wanted(const struct audit_log *log)
{
    const struct broker *broker = log->broker;
    const struct catalog_node *node = catalog_node_find(broker->catalog, broker->node_id);
    bool has_users = false;
    if (log->is_forced || broker->access != NULL || (node != NULL && is_reached_by_others(node)))
        return true;
    catalog_resource_first(broker->catalog, CATALOG_RESOURCE_USER, 1, note_user, &has_users);
    return has_users;
}

/* NULL without room or memory. */
static struct waiting_event *event_new(struct audit_log *log, const struct text *text)
{
    struct waiting_event *event = HASH_COUNT(log->events) < EVENTS_MAX
                                      ? memory_allocate(sizeof *event + text->size + 1)
                                      : NULL;
    if (event == NULL)
        return NULL;
    event->wall_clock_ms = executor_wall_clock_ms(log->broker->executor);
    memcpy(event->text, text->bytes, text->size);
    HASH_ADD_STR(log->events, text, event);
    if (event->hh.tbl != NULL)
        return event;
    memory_free(event);
    return NULL;
}

static void log_add(struct audit *audit, const struct audit_event *told)
{
    struct audit_log *log = container_of(audit, struct audit_log, audit);
    struct text text = {0};
    struct waiting_event *event = NULL;
    if (log->stopped || !is_wanted(log))
        return;
    add_event(&text, told);
    if (!text.failed)
        HASH_FIND_STR(log->events, text.bytes, event);
    if (event == NULL && !text.failed)
        event = event_new(log, &text);
    text_done(&text);
    if (event == NULL)
        log->dropped++;
    else
        event->count++;
    write_later(log);
}

/* ---- life ---- */

enum error audit_log_new(struct broker *broker, struct audit **ret_audit)
{
    const char *wanted = config_node_value(broker->static_config, "topicfs.audit", NULL);
    *ret_audit = NULL;
    if (strcmp(wanted, "false") == 0)
        return ERROR_NONE;
    struct audit_log *log = memory_allocate(sizeof *log);
    if (log == NULL)
        return ERROR_OUT_OF_MEMORY;
    log->audit.add = log_add;
    log->broker = broker;
    log->is_forced = strcmp(wanted, "true") == 0;
    log->timer.fire = write_due;
    log->written_ms = executor_monotonic_ms(broker->executor) - PAUSE_MS;
    *ret_audit = &log->audit;
    return ERROR_NONE;
}

void audit_log_stop(struct audit *audit)
{
    if (audit == NULL)
        return;
    struct audit_log *log = container_of(audit, struct audit_log, audit);
    if (log->stopped)
        return;
    log->stopped = true;
    executor_timer_stop(log->broker->executor, &log->timer);
    if (log->flight != NULL && log->flight->call.done != NULL)
        call_cancel(&log->flight->call);
}

bool audit_log_idle(const struct audit *audit)
{
    return audit == NULL || container_of(audit, const struct audit_log, audit)->flight == NULL;
}

void audit_log_free(struct audit *audit)
{
    struct waiting_event *event, *next;
    if (audit == NULL)
        return;
    struct audit_log *log = container_of(audit, struct audit_log, audit);
    audit_log_stop(audit);
    if (log->flight != NULL)
        log->flight->log = NULL;
    HASH_ITER(hh, log->events, event, next)
    {
        HASH_DEL(log->events, event);
        memory_free(event);
    }
    buffer_unref(log->batch);
    memory_free(log);
}
