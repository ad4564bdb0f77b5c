/* SPDX-License-Identifier: Apache-2.0 */
/* See registry_fixture.h. */
#include "registry/registry_fixture.h"

#include "client/consumer.h"
#include "client/produce.h"
#include "record/build.h"
#include "schema/json_print.h"

#include <cmocka.h>
#include <stdio.h>

enum { WITHIN_MS = 60000 };

static bool is_set(void *flag)
{
    return *(bool *)flag;
}

static bool is_idle(void *registry)
{
    return registry_idle(registry);
}

int registry_setup(void **state)
{
    assert_int_equal(broker_fixture_setup(state), 0);
    struct broker_fixture *f = *state;
    fixture_raise_level(f);
    f->broker.registry = registry_new(&f->broker);
    return 0;
}

void registry_close(struct broker_fixture *f, struct registry *registry)
{
    registry_stop(registry);
    assert_true(simulated_executor_run_until(f->executor, is_idle, registry, 1000));
    registry_free(registry);
}

int registry_teardown(void **state)
{
    struct broker_fixture *f = *state;
    registry_close(f, f->broker.registry);
    return broker_fixture_teardown(state);
}

struct reading {
    struct registry_wait wait;
    bool is_done;
    enum error error;
};

static void read_done(struct registry_wait *wait, enum error error)
{
    container_of(wait, struct reading, wait)->is_done = true;
    container_of(wait, struct reading, wait)->error = error;
}

enum error registry_read(struct broker_fixture *f)
{
    struct reading reading = {.wait.done = read_done};
    registry_refresh(f->broker.registry, &reading.wait);
    assert_true(simulated_executor_run_until(f->executor, is_set, &reading.is_done, WITHIN_MS));
    return reading.error;
}

void registry_restart(struct broker_fixture *f)
{
    registry_close(f, f->broker.registry);
    f->broker.registry = registry_new(&f->broker);
    assert_int_equal(registry_read(f), ERROR_NONE);
}

static void answered(struct registry_request *request)
{
    struct registry_call *call = container_of(request, struct registry_call, request);
    assert_false(call->is_done);
    assert_int_equal(request->code == 0, request->error == ERROR_NONE);
    call->is_done = true;
    call->deleted_count = request->version_count;
    (void)snprintf(call->message, sizeof call->message, "%s",
                   request->message.size == 0 ? "" : request->message.bytes);
    registry_request_done(request);
}

void call_begin(struct registry *registry, struct registry_call *call,
                const struct registry_request *request)
{
    *call = (struct registry_call){.request = *request};
    call->request.done = answered;
    registry_request_start(registry, &call->request);
    assert_false(call->is_done);
}

void call_wait(struct broker_fixture *f, struct registry_call *call)
{
    assert_true(simulated_executor_run_until(f->executor, is_set, &call->is_done, WITHIN_MS));
}

struct registry_call ask(struct broker_fixture *f, struct registry_request request)
{
    struct registry_call call;
    call_begin(f->broker.registry, &call, &request);
    call_wait(f, &call);
    return call;
}

int32_t add(struct broker_fixture *f, const char *subject, const char *text)
{
    struct registry_call call = ASK(REGISTER, subject, .text = slice_of(text));
    return call.request.code == 0 ? call.request.id : -call.request.code;
}

void level_set(struct broker_fixture *f, const char *subject, const char *level)
{
    assert_int_equal(CODE(SET_CONFIG, subject, .settings.compatibility = slice_of(level)), 0);
}

static const struct catalog_topic *topic_of(struct broker_fixture *f)
{
    const struct catalog_topic *topic =
        catalog_topic_find(f->broker.catalog, slice_of(REGISTRY_TOPIC));
    return topic != NULL ? topic : fixture_topic(f, REGISTRY_TOPIC, 1);
}

static void produced(struct client_request *request)
{
    *(bool *)request->context = true;
}

void record_put(struct broker_fixture *f, const char *key, const char *value)
{
    struct batch_builder builder;
    struct buffer *batch;
    struct client_request request;
    bool is_done = false;
    const struct batch_options options = batch_options_default();
    batch_builder_init(&builder, &options);
    assert_int_equal(batch_builder_append_next(&builder, 1, slice_of(key), slice_of(value)), 0);
    assert_int_equal(batch_builder_finish(&builder, NULL, &batch), ERROR_NONE);
    batch_builder_done(&builder);
    const struct client_produce produce = {
        .topic_id = topic_of(f)->id, .batch = slice_from(batch->data, batch->size), .acks = -1};
    client_produce_init(&request, &f->broker, SLICE_NULL, &produce);
    request.context = &is_done;
    request.done = produced;
    client_request_start(&request, WITHIN_MS);
    assert_true(simulated_executor_run_until(f->executor, is_set, &is_done, WITHIN_MS));
    assert_int_equal(request.error, ERROR_NONE);
    client_request_done(&request);
    buffer_unref(batch);
}

void foreign_put(struct broker_fixture *f, const char *subject, int version, int id,
                 const char *text, const char *more)
{
    struct text key = {0};
    struct text value = {0};
    text_add(&key, "{\"keytype\":\"SCHEMA\",\"subject\":\"%s\",\"version\":%d,\"magic\":1}",
             subject, version);
    text_add(&value, "{\"subject\":\"%s\",\"version\":%d,\"id\":%d,%s\"schema\":", subject, version,
             id, more);
    json_print_string(&value, slice_of(text));
    text_add(&value, ",\"deleted\":false}");
    record_put(f, key.bytes, value.bytes);
    text_done(&key);
    text_done(&value);
}

static char dump[1 << 20];

static void dump_line(const struct record_place *place, const struct record *record,
                      struct text *line)
{
    (void)place;
    text_add(line, "%.*s|%.*s\n", SLICE_PRINT(record->key), SLICE_PRINT(record->value));
}

static void dump_arrived(struct client_consumer *consumer)
{
    assert_int_equal(consumer->error, ERROR_NONE);
    for (struct client_record *line; (line = client_consumer_take(consumer)) != NULL;) {
        size_t size = strlen(dump);
        (void)snprintf(dump + size, sizeof dump - size, "%.*s", (int)line->size, line->line);
        memory_free(line);
    }
    *(bool *)consumer->owner = client_consumer_is_over(consumer);
    client_consumer_fetch(consumer);
}

const char *topic_dump(struct broker_fixture *f)
{
    struct client_consumer consumer;
    struct partition_glance glance;
    bool is_done = false;
    partition_glance(partition_table_find_id(f->broker.partitions, &topic_of(f)->id, 0), &glance);
    dump[0] = '\0';
    client_consumer_init(&consumer, &f->broker, SLICE_NULL);
    consumer.owner = &is_done;
    consumer.topic_id = topic_of(f)->id;
    consumer.topic = slice_of(REGISTRY_TOPIC);
    consumer.read_uncommitted = true;
    consumer.end = glance.high_watermark;
    consumer.write_line = dump_line;
    consumer.arrived = dump_arrived;
    client_consumer_fetch(&consumer);
    assert_true(simulated_executor_run_until(f->executor, is_set, &is_done, WITHIN_MS));
    return dump;
}

void topic_compact(struct broker_fixture *f)
{
    (void)topic_dump(f);
    const struct catalog_command command = {.kind = CATALOG_TOPIC_DELETE,
                                            .topic_id = topic_of(f)->id};
    assert_int_equal(fixture_propose(f, &command).error, ERROR_NONE);
    for (char *line = dump, *end; (end = strchr(line, '\n')) != NULL; line = end + 1) {
        char key[300];
        char *value = strchr(line, '|') + 1;
        (void)snprintf(key, sizeof key, "\n%.*s", (int)(value - line), line);
        if (value == end || strstr(end, key) != NULL)
            continue;
        value[-1] = *end = '\0';
        record_put(f, line, value);
    }
}
