/* SPDX-License-Identifier: Apache-2.0 */
/* Makes the broker, the batches and the requests for the tests of checks on write. */
#include "registry/checks_fixture.h"

#include "registry/checks/checks.h"
#include "registry/registry.h"

#include <cmocka.h>
#include <stdio.h>

const char order[] =
    "{\\\"type\\\":\\\"record\\\",\\\"name\\\":\\\"shop.Order\\\",\\\"fields\\\":[{\\\"name\\\":"
    "\\\"state\\\",\\\"type\\\":{\\\"type\\\":\\\"enum\\\",\\\"name\\\":\\\"State\\\","
    "\\\"symbols\\\":[\\\"NEW\\\"]}}]}";
const char value_ids[] = "confluent.value.schema.validation";

struct buffer *batch_with(struct batch_options options, const struct record *records, size_t count)
{
    struct batch_builder builder;
    struct codec_context context;
    struct buffer *batch;
    options.level = codec_level_default(options.codec);
    batch_builder_init(&builder, &options);
    codec_context_init(&context);
    for (size_t i = 0; i < count; i++) {
        struct record record = records[i];
        record.offset = (int64_t)i;
        record.timestamp = SIMULATED_WALL_CLOCK_MS;
        assert_int_equal(batch_builder_append(&builder, &record), ERROR_NONE);
    }
    assert_int_equal(batch_builder_finish(&builder, &context, &batch), ERROR_NONE);
    codec_context_done(&context);
    batch_builder_done(&builder);
    return batch;
}

struct buffer *batch_of(struct slice value)
{
    return batch_with(batch_options_default(), &(struct record){.value = value}, 1);
}

void configure(struct broker_fixture *f, const char *topic, const char *key, const char *value)
{
    const struct catalog_pair pair = {slice_of(key), slice_of(value)};
    const struct catalog_command command = {.kind = CATALOG_CONFIG_SET,
                                            .resource = CATALOG_RESOURCE_TOPIC,
                                            .resource_name = slice_of(topic),
                                            .pairs = &pair,
                                            .pair_count = 1};
    assert_int_equal(fixture_propose(f, &command).error, ERROR_NONE);
    simulated_executor_run_until_idle(f->executor);
}

void version_put(struct broker_fixture *f, const char *subject, int id, const char *schema,
                 bool is_deleted)
{
    char key[200], value[800];
    (void)snprintf(key, sizeof key,
                   "{\"keytype\":\"SCHEMA\",\"subject\":\"%s\",\"version\":%d,\"magic\":1}",
                   subject, id);
    (void)snprintf(value, sizeof value,
                   "{\"subject\":\"%s\",\"version\":%d,\"id\":%d,\"schema\":\"%s\",\"deleted\":%s}",
                   subject, id, id, schema, is_deleted ? "true" : "false");
    const struct record record = {.key = slice_of(key), .value = slice_of(value)};
    struct buffer *batch = batch_with(batch_options_default(), &record, 1);
    struct send send = send_of(batch);
    send.topic = "_schemas";
    assert_kafka_error(fixture_send(f, &send).error_code, ERROR_NONE);
    buffer_unref(batch);
}

int setup(void **state)
{
    assert_int_equal(broker_fixture_setup(state), 0);
    struct broker_fixture *f = *state;
    fixture_raise_level(f);
    f->broker.registry = registry_new(&f->broker);
    f->broker.write_checks = schema_checks_new(&f->broker);
    fixture_topic(f, "_schemas", 1);
    fixture_topic(f, "orders", 1);
    configure(f, "orders", value_ids, "true");
    version_put(f, "orders-value", 1, order, false);
    return 0;
}

static bool is_idle(void *context)
{
    struct broker *broker = context;
    return schema_checks_idle(broker->write_checks) && registry_idle(broker->registry);
}

int teardown(void **state)
{
    struct broker_fixture *f = *state;
    schema_checks_stop(f->broker.write_checks);
    registry_stop(f->broker.registry);
    assert_true(simulated_executor_run_until(f->executor, is_idle, &f->broker, 1000));
    schema_checks_free(f->broker.write_checks);
    registry_free(f->broker.registry);
    return broker_fixture_teardown(state);
}

void produce_begin(struct broker_fixture *f, struct exchange *exchange, const char *topic,
                   const struct buffer *batch)
{
    struct produce_request *body = exchange_begin(f, exchange, API_PRODUCE, 9);
    struct produce_request_partition_produce_data *data =
        arena_allocate(&exchange->arena, sizeof *data);
    data->records.data = slice_from(batch->data, batch->size);
    body->topic_data = arena_allocate(&exchange->arena, sizeof *body->topic_data);
    *body->topic_data = (struct produce_request_topic_produce_data){
        .name = slice_of(topic), .partition_data = data, .partition_data_count = 1};
    body->topic_data_count = 1;
    body->acks = -1;
    body->timeout_ms = 1000;
    exchange->request.requester.connection_id = 7;
}

void produce_start(struct broker_fixture *f, struct exchange *exchange, struct buffer *batch)
{
    produce_begin(f, exchange, "orders", batch);
    exchange_start_prepared(f, exchange);
    buffer_unref(batch);
}

bool is_answered(void *exchange)
{
    return ((struct exchange *)exchange)->done > 0;
}

struct outcome produce_end(struct broker_fixture *f, struct exchange *exchange)
{
    assert_true(simulated_executor_run_until(f->executor, is_answered, exchange, 60000));
    const struct produce_response *response = exchange_answer(exchange);
    struct outcome outcome = {.code = error_to_kafka(ERROR_OUT_OF_MEMORY)};
    if (response != NULL) {
        const struct produce_response_partition_produce_response *answer =
            response->responses->partition_responses;
        outcome = (struct outcome){.code = answer->error_code, .offset = answer->base_offset};
        if (answer->error_message.size > 0)
            (void)snprintf(outcome.message, sizeof outcome.message, "%.*s",
                           SLICE_PRINT(answer->error_message));
        for (uint32_t i = 0; i < answer->record_errors_count; i++) {
            size_t used = strlen(outcome.records);
            (void)snprintf(outcome.records + used, sizeof outcome.records - used, "%d %.*s;",
                           answer->record_errors[i].batch_index,
                           SLICE_PRINT(answer->record_errors[i].batch_index_error_message));
        }
    }
    exchange_done(exchange);
    return outcome;
}

struct outcome produce(struct broker_fixture *f, struct buffer *batch)
{
    struct exchange exchange;
    produce_start(f, &exchange, batch);
    return produce_end(f, &exchange);
}
