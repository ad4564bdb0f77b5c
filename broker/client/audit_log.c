/* SPDX-License-Identifier: Apache-2.0 */
/* Gathers events and writes them, a batch at a time. */
#include "client/audit_log.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "base/report.h"
#include "base/table.h"
#include "base/text.h"
#include "client/produce.h"
#include "handle/topics/topic_creation.h"
#include "record/build.h"
#include "record/walk.h"

enum {
    EVENTS_MAX = 1024, /* Different ones that wait. */
    FIELD_BYTES_MAX = 512,
    PAUSE_MS = 1000, /* Between two batches: so long equal events are gathered. */
    HURRIED_PAUSE_MS = 10,
    BATCH_BYTES_MAX = 512 * 1024,
    ACKNOWLEDGED_MS = 2000,
};

static const char retention_ms[] = "7776000000"; /* 90 days, until somebody sets another. */

struct waiting_event {
    UT_hash_handle hh; /* By text. */
    int64_t wall_clock_ms;
    uint64_t count;
    char text[]; /* Its fields, but for the time and the count. */
};

struct audit_log {
    struct audit audit;
    struct broker *broker;
    bool is_forced;
    bool is_hurried;
    bool stopped;
    struct waiting_event *events;
    uint64_t dropped;
    struct timer timer;
    int64_t written_ms;   /* When the last batch was sent. */
    struct buffer *batch; /* What is being written, until it is stored. */
    struct client_request produce;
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
    int64_t pause_ms = log->is_hurried ? HURRIED_PAUSE_MS : PAUSE_MS;
    int64_t left_ms = log->written_ms + pause_ms - executor_monotonic_ms(executor);
    if (!log->stopped && !log->produce.is_running && !timer_running(&log->timer))
        executor_timer_start(executor, &log->timer, left_ms);
}

static bool has_unwritten(const struct audit_log *log)
{
    return log->batch != NULL || log->events != NULL || log->dropped > 0;
}

/* A leader that answers with a time-out has the batch, and its followers will get it. A batch
 * without an answer may be stored or not, so it is written again. */
static void batch_written(struct client_request *produce)
{
    struct audit_log *log = container_of(produce, struct audit_log, produce);
    if (produce->error == ERROR_NONE ||
        (produce->error == ERROR_REQUEST_TIMED_OUT && produce->response != NULL)) {
        buffer_unref(log->batch);
        log->batch = NULL;
    }
    client_request_done(produce);
    if (has_unwritten(log))
        write_later(log);
}

static void batch_write(struct audit_log *log, struct uuid topic_id)
{
    struct client_produce produce = {
        .topic_id = topic_id, .batch = slice_from(log->batch->data, log->batch->size), .acks = -1};
    client_produce_init(&log->produce, log->broker, SLICE_NULL, &produce);
    log->produce.is_from_node = true;
    log->produce.should_retry = client_never_retry; /* The next round sends it again. */
    log->produce.done = batch_written;
    client_request_start(&log->produce, ACKNOWLEDGED_MS);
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
    if (broker->audit_topic_pending)
        return;
    struct topic_making *making = memory_new(sizeof *making);
    struct slice reason;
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
        batch_write(log, topic->id);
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
    if (!is_wanted(log))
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

struct audit *audit_log_new(struct broker *broker)
{
    const char *wanted = config_node_value(broker->static_config, "topicfs.audit", NULL);
    if (strcmp(wanted, "false") == 0)
        return NULL;
    struct audit_log *log = memory_new(sizeof *log);
    log->audit.add = log_add;
    log->broker = broker;
    log->is_forced = strcmp(wanted, "true") == 0;
    log->timer.fire = write_due;
    log->written_ms = executor_monotonic_ms(broker->executor) - PAUSE_MS;
    return &log->audit;
}

bool audit_log_drain(struct audit *audit)
{
    if (audit == NULL)
        return true;
    struct audit_log *log = container_of(audit, struct audit_log, audit);
    if (!log->is_hurried && timer_running(&log->timer))
        executor_timer_start(log->broker->executor, &log->timer, 0);
    log->is_hurried = true;
    return !has_unwritten(log);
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
    if (log->produce.route.node_id != log->broker->node_id) /* A local write may finish. */
        client_request_cancel(&log->produce);
}

void audit_log_take_rest(struct audit *audit, void (*each)(void *context, struct slice event),
                         void *context)
{
    if (audit == NULL)
        return;
    struct audit_log *log = container_of(audit, struct audit_log, audit);
    ASSERT(log->stopped && audit_log_idle(audit));
    if (log->batch == NULL)
        batch_make(log);
    while (log->batch != NULL) {
        struct batch_header header;
        struct record_walk walk;
        struct record record;
        enum error error = batch_header_read(log->batch->data, log->batch->size, &header);
        ASSERT(error == ERROR_NONE);
        (void)record_walk_init(&walk, &header, NULL, BATCH_BYTES_MAX);
        while (record_walk_next(&walk, &record))
            each(context, record.value);
        record_walk_done(&walk);
        buffer_unref(log->batch);
        log->batch = NULL;
        batch_make(log);
    }
}

bool audit_log_idle(const struct audit *audit)
{
    return audit == NULL || !container_of(audit, const struct audit_log, audit)->produce.is_running;
}

void audit_log_free(struct audit *audit)
{
    struct waiting_event *event, *next;
    if (audit == NULL)
        return;
    struct audit_log *log = container_of(audit, struct audit_log, audit);
    audit_log_stop(audit);
    ASSERT(audit_log_idle(audit));
    HASH_ITER(hh, log->events, event, next)
    {
        HASH_DEL(log->events, event);
        memory_free(event);
    }
    buffer_unref(log->batch);
    memory_free(log);
}
