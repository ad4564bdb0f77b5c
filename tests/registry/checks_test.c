/* SPDX-License-Identifier: Apache-2.0 */
/* Checks 24 to 27 of handle/produce_checks.md, through Produce, StoreBatch and the mount's
 * producer. Schemas are appended to `_schemas` as another node would, so the registry has to read
 * them. */
#include "registry/checks/checks.h"

#include "base/byteorder.h"
#include "base/memory.h"
#include "client/producer.h"
#include "handle/records/produce_effort.h"
#include "handle/topics/config_edit.h"
#include "partition/table_fixture.h"
#include "registry/checks/scan.h"
#include "registry/checks_fixture.h"
#include "registry/registry.h"
#include "tests/test.h"
#include "wire/api_store_batch.h"

#include <stdio.h>

#define BYTES(text) ((struct slice){(const uint8_t *)(text), sizeof(text) - 1})
#define COUNT(array) (sizeof(array) / sizeof *(array))

/* Values of the schema Order, whose only field is an enum of one symbol. */
#define ORDER_1 BYTES("\0\0\0\0\1\0")
#define ORDER_2 BYTES("\0\0\0\0\2\0")
#define BROKEN_ORDER_1 BYTES("\0\0\0\0\1\x08")

static const char payloads[] = "topicfs.schema.payload.validation";
static const char value_strategy[] = "confluent.value.subject.name.strategy";

static void assert_holds(const char *text, const char *part)
{
    if (text == NULL || strstr(text, part) == NULL)
        fail_msg("\"%s\" lacks \"%s\"", text == NULL ? "" : text, part);
}

/* Each is sent twice: the second time the topic's table knows the schema. */
static void stored(struct broker_fixture *f, struct record record)
{
    for (int i = 0; i < 2; i++) {
        struct outcome outcome = produce(f, batch_with(batch_options_default(), &record, 1));
        assert_string_equal(outcome.message, "");
        assert_kafka_error(outcome.code, ERROR_NONE);
    }
}

static void refused(struct broker_fixture *f, struct record record, const char *reason)
{
    int64_t end = fixture_end_offset(f, "orders", 0);
    for (int i = 0; i < 2; i++) {
        struct outcome outcome = produce(f, batch_with(batch_options_default(), &record, 1));
        assert_kafka_error(outcome.code, ERROR_INVALID_RECORD);
        assert_holds(outcome.records, reason);
        assert_holds(outcome.message, reason);
    }
    assert_int_equal(fixture_end_offset(f, "orders", 0), end);
}

static struct record value(struct slice bytes)
{
    return (struct record){.value = bytes};
}

FIXTURE(setup, teardown);

TEST(ids_of_the_subject_and_null_pass)
{
    struct broker_fixture *f = *state;
    version_put(f, "other-value", 2, "\\\"int\\\"", false);
    stored(f, value(ORDER_1));
    stored(f, value(BROKEN_ORDER_1));
    stored(f, (struct record){.key = slice_of("any key")});
    refused(f, value(ORDER_2), "id 2 is not registered under the subject orders-value");
    refused(f, value(BYTES("\0\xff\xff\xff\xff")), "id -1 is not registered");
    refused(f, value(BYTES("\0\0\0\0\0")), "id 0 is not registered");
    refused(f, value(BYTES("\0\0\0\1")), "value: it names no schema");
    refused(f, value(BYTES("\2\0\0\0\1")), "value: it names no schema");
    refused(f, value(SLICE_EMPTY), "value: it names no schema");
    assert_int_equal(f->broker.write_checks->refused_records, 12);
    configure(f, "orders", value_ids, "false");
    stored(f, value(SLICE_EMPTY));
}

TEST(keys_have_their_own_subject)
{
    struct broker_fixture *f = *state;
    configure(f, "orders", "confluent.key.schema.validation", "TRUE");
    version_put(f, "orders-key", 2, "\\\"int\\\"", false);
    stored(f, (struct record){.key = ORDER_2, .value = ORDER_1});
    stored(f, value(ORDER_1));
    refused(f, (struct record){.key = ORDER_1, .value = ORDER_1}, "the subject orders-key");
    refused(f, (struct record){.key = ORDER_2, .value = ORDER_2}, "the subject orders-value");
}

TEST(wrong_records_are_named_in_every_codec)
{
    struct broker_fixture *f = *state;
    const struct record records[] = {value(ORDER_1), value(BROKEN_ORDER_1), value(ORDER_1),
                                     value(ORDER_2)};
    configure(f, "orders", value_ids, "false");
    configure(f, "orders", payloads, "value");
    struct batch_options options = batch_options_default();
    for (options.codec = 0; options.codec < CODEC_COUNT; options.codec++) {
        struct outcome outcome = produce(f, batch_with(options, records, COUNT(records)));
        assert_kafka_error(outcome.code, ERROR_INVALID_RECORD);
        assert_holds(outcome.message, "record 1 of the batch (the first of 2) is refused: value:");
        assert_memory_equal(outcome.records, "1 value: state: ", 16);
        assert_holds(outcome.records, ";3 value: the schema with id 2");
        assert_int_equal(produce(f, batch_with(options, records, 1)).offset, options.codec);
        configure(f, "orders", "compression.type", options.codec % 2 ? "producer" : "lz4");
    }
}

TEST(a_header_wins_over_the_prefix)
{
    struct broker_fixture *f = *state;
    uint8_t guid[1 + UUID_BYTES] = {1}, header[64];
    configure(f, "orders", payloads, "value");
    stored(f, value(ORDER_1));
    const struct registry_schema *schema =
        registry_schema_find(f->broker.registry, &(struct schema_tag){.id = 1});
    memcpy(guid + 1, schema->guid.bytes, UUID_BYTES);
    struct slice name = slice_of("__value_schema_id"), named = slice_from(guid, sizeof guid);
    struct record record = {.value = BYTES("\0"),
                            .headers = slice_from(header, record_header_write(header, name, named)),
                            .header_count = 1};
    stored(f, record);
    record.value = ORDER_1;
    refused(f, record, "value: ");
    configure(f, "orders", payloads, "");
    memset(guid + 1, 0xab, UUID_BYTES);
    (void)record_header_write(header, name, named);
    stored(f, value(ORDER_1));
    const struct record both[] = {value(ORDER_1), record};
    assert_holds(produce(f, batch_with(batch_options_default(), both, 2)).records,
                 "1 value: the schema with GUID abababab-abab-abab-abab-abababababab is not");
}

TEST(strategies_choose_the_subject)
{
    struct broker_fixture *f = *state;
    stored(f, value(ORDER_1));
    configure(f, "orders", value_strategy, CONFIG_STRATEGY_RECORD);
    refused(f, value(ORDER_1), "under the subject shop.Order");
    refused(f, value(ORDER_2), "under any subject");
    version_put(f, "shop.Order", 1, order, false);
    stored(f, value(ORDER_1));
    configure(f, "orders", value_strategy, CONFIG_STRATEGY_TOPIC_RECORD);
    version_put(f, "orders.shop.Order", 1, order, false);
    refused(f, value(ORDER_1), "under the subject orders-shop.Order");
    refused(f, value(ORDER_2), "under any subject that begins with orders-");
    version_put(f, "orders-shop.Order", 1, order, false);
    stored(f, value(ORDER_1));
}

TEST(a_schema_that_cannot_be_parsed_lets_no_payload_pass)
{
    struct broker_fixture *f = *state;
    version_put(f, "orders-value", 2, "\\\"no such type\\\"", false);
    stored(f, value(ORDER_2));
    configure(f, "orders", payloads, "key,value");
    refused(f, value(ORDER_2), "its schema cannot be parsed");
}

/* The inspector runs on the network's threads, whose stacks are too small for JSON Schema. */
TEST(only_the_pool_checks_json_payloads)
{
    struct broker_fixture *f = *state;
    struct write_checks *seam = f->broker.write_checks;
    const struct record records[] = {value(ORDER_1), value(BYTES("\0\0\0\0\2[]"))};
    const struct catalog_topic *topic = catalog_topic_find(f->broker.catalog, slice_of("orders"));
    struct arena arena;
    configure(f, "orders", payloads, "value");
    version_put(f, "orders-value", 2, "{\\\"maxItems\\\":0}\",\"schemaType\":\"JSON", false);
    refused(f, value(BYTES("\0\0\0\0\2[1]")), "maxItems is 0");
    arena_init(&arena, 1 << 20);
    for (size_t i = 0; i < COUNT(records); i++) {
        stored(f, records[i]);
        struct record_inspector *inspector =
            seam->begin(seam, partition_table_find_id(f->broker.partitions, &topic->id, 0), &arena);
        assert_non_null(inspector);
        inspector->inspect(inspector, &records[i]);
        assert_int_equal(seam->end(inspector), i == 0);
    }
    arena_done(&arena);
}

static struct outcome produce_copies(struct broker_fixture *f, struct slice bytes, enum codec codec)
{
    enum { COPIES = 20000 };
    struct record *records = test_calloc(COPIES, sizeof *records);
    struct batch_options options = batch_options_default();
    options.codec = codec;
    for (size_t i = 0; i < COPIES; i++)
        records[i] = value(bytes);
    struct buffer *batch = batch_with(options, records, COPIES);
    test_free(records);
    return produce(f, batch);
}

TEST(the_work_for_a_batch_is_bounded_by_its_bytes)
{
    struct broker_fixture *f = *state;
    /* An array of 65,536 nulls, and a value whose innermost array is visited 4,096 times. */
    const struct slice costly[] = {BYTES("\0\0\0\0\2\x80\x80\x08\0"),
                                   BYTES("\0\0\0\0\3[[[[[[[[[[[[[]]]]]]]]]]]]]")};
    const struct slice plain[] = {BYTES("\0\0\0\0\2\x7e\0"), BYTES("\0\0\0\0\3[[],[],[]]")};
    configure(f, "orders", payloads, "value");
    version_put(f, "orders-value", 2, "{\\\"type\\\":\\\"array\\\",\\\"items\\\":\\\"null\\\"}",
                false);
    version_put(f, "orders-value", 3,
                "{\\\"items\\\":{\\\"allOf\\\":[{\\\"$ref\\\":\\\"#\\\"},{\\\"$ref\\\":\\\"#\\\"}]}"
                "}\",\"schemaType\":\"JSON",
                false);
    for (size_t i = 0; i < COUNT(costly); i++) {
        stored(f, value(costly[i]));
        struct outcome outcome = produce_copies(f, costly[i], CODEC_ZSTD);
        assert_kafka_error(outcome.code, ERROR_INVALID_RECORD);
        assert_holds(
            outcome.message,
            "of the batch is refused: value: checking the batch takes more than 200 steps");
        assert_kafka_error(produce_copies(f, plain[i], CODEC_NONE).code, ERROR_NONE);
        assert_kafka_error(produce_copies(f, plain[i], CODEC_ZSTD).code, ERROR_NONE);
    }
}

TEST(a_deleted_version_stops_counting)
{
    struct broker_fixture *f = *state;
    stored(f, value(ORDER_1));
    version_put(f, "orders-value", 1, order, true);
    simulated_executor_run_for(f->executor, CHECKS_STALE_AFTER_MS);
    refused(f, value(ORDER_1), "id 1 is not registered");
    version_put(f, "orders-value", 1, order, false);
    stored(f, value(ORDER_1));
    version_put(f, "orders-value", 1, order, true);
    simulated_executor_run_for(f->executor, CHECKS_REFRESH_AFTER_MS);
    (void)produce(f, batch_of(ORDER_1));
    simulated_executor_run_for(f->executor, CHECKS_REFRESH_APART_MS);
    refused(f, value(ORDER_1), "id 1 is not registered");
}

TEST(a_wait_for_a_schema_keeps_the_order)
{
    struct broker_fixture *f = *state;
    struct exchange exchanges[4];
    struct batch_options options = batch_options_default();
    stored(f, value(ORDER_1));
    version_put(f, "orders-value", 2, "\\\"int\\\"", false);
    options.producer_id = 5;
    options.producer_epoch = 0;
    for (int i = 0; i < 4; i++) {
        const struct record record = value(i % 2 == 0 ? ORDER_2 : ORDER_1);
        options.base_sequence = i;
        produce_start(f, &exchanges[i], batch_with(options, &record, 1));
    }
    for (int i = 0; i < 4; i++)
        assert_int_equal(produce_end(f, &exchanges[i]).offset, 2 + i);
}

static int64_t now_ms(const struct broker_fixture *f)
{
    return executor_monotonic_ms(f->broker.executor);
}

/* Each waits for a refresh of its own, or all share one. */
TEST(unknown_ids_force_few_refreshes)
{
    struct broker_fixture *f = *state;
    struct exchange exchanges[20];
    int64_t began_ms = now_ms(f);
    for (int i = 0; i < 11; i++)
        assert_kafka_error(produce(f, batch_of(ORDER_2)).code, ERROR_INVALID_RECORD);
    assert_true(now_ms(f) - began_ms >= 10 * CHECKS_REFRESH_APART_MS);
    began_ms = now_ms(f);
    for (size_t i = 0; i < COUNT(exchanges); i++)
        produce_start(f, &exchanges[i], batch_of(ORDER_2));
    for (size_t i = 0; i < COUNT(exchanges); i++)
        assert_kafka_error(produce_end(f, &exchanges[i]).code, ERROR_INVALID_RECORD);
    assert_true(now_ms(f) - began_ms < 3 * CHECKS_REFRESH_APART_MS);
}

TEST(a_batch_names_a_limited_number_of_schemas)
{
    static uint8_t prefixes[CHECK_SCHEMAS_MAX + 1][SCHEMA_PREFIX_BYTES];
    static struct record records[CHECK_SCHEMAS_MAX + 1];
    for (uint32_t i = 0; i < COUNT(records); i++) {
        store_be32(prefixes[i] + 1, 9 + i);
        records[i] = value(slice_from(prefixes[i], SCHEMA_PREFIX_BYTES));
    }
    const struct batch_options options = batch_options_default();
    assert_holds(produce(*state, batch_with(options, records, CHECK_SCHEMAS_MAX)).message,
                 "(the first of 1000)");
    assert_holds(produce(*state, batch_with(options, records, COUNT(records))).message,
                 "at most 1000 different schemas");
}

/* The replica no longer leads, and no other node takes over. */
static void registry_assign(struct broker_fixture *f, int32_t leader, int32_t epoch)
{
    const struct catalog_topic *topic = catalog_topic_find(f->broker.catalog, slice_of("_schemas"));
    const struct partition_config config = broker_partition_config(&f->broker, topic->config);
    struct partition_assignment assignment = partition_assigned_alone(1, epoch);
    struct partition *partition;
    struct failure failure;
    assignment.leader = leader;
    assignment.partition_epoch = epoch;
    assert_int_equal(partition_table_assign(f->broker.partitions, "_schemas", &topic->id, 0,
                                            &config, &assignment, &partition, &failure),
                     ERROR_NONE);
}

static void registry_cut_off(struct broker_fixture *f)
{
    registry_assign(f, -1, 9);
}

static void patient_start(struct broker_fixture *f, struct exchange *exchange, struct buffer *batch)
{
    produce_begin(f, exchange, "orders", batch);
    exchange->request.requester.is_patient = true;
    exchange_start_prepared(f, exchange);
    buffer_unref(batch);
}

TEST(a_batch_with_a_known_id_does_not_pass_one_that_waits_for_the_registry)
{
    struct broker_fixture *f = *state;
    struct exchange first, second;
    stored(f, value(ORDER_1));
    version_put(f, "orders-value", 2, "\\\"int\\\"", false);
    registry_cut_off(f);
    patient_start(f, &first, batch_of(ORDER_2));
    patient_start(f, &second, batch_of(ORDER_1));
    simulated_executor_run_for(f->executor, 20000);
    assert_false(is_answered(&first) || is_answered(&second));

    registry_assign(f, f->broker.node_id, 10);

    assert_int_equal(produce_end(f, &first).offset, 2);
    assert_int_equal(produce_end(f, &second).offset, 3);
}

TEST(that_wait_ends_with_the_connection_or_after_five_minutes)
{
    struct broker_fixture *f = *state;
    struct exchange exchange;
    registry_cut_off(f);
    patient_start(f, &exchange, batch_of(ORDER_2));
    simulated_executor_run_for(f->executor, 20000);
    request_cancel(&exchange.request);
    assert_kafka_error(produce_end(f, &exchange).code, WRITE_CHECK_UNAVAILABLE);

    patient_start(f, &exchange, batch_of(ORDER_2));
    simulated_executor_run_for(f->executor, 290000);
    assert_false(is_answered(&exchange));
    assert_kafka_error(produce_end(f, &exchange).code, WRITE_CHECK_UNAVAILABLE);
}

TEST(without_the_registry_only_known_ids_pass)
{
    struct broker_fixture *f = *state;
    struct exchange exchange;
    stored(f, value(ORDER_1));
    registry_cut_off(f);
    simulated_executor_run_for(f->executor, CHECKS_STALE_AFTER_MS);
    stored(f, value(ORDER_1));
    struct outcome outcome = produce(f, batch_of(ORDER_2));
    assert_kafka_error(outcome.code, WRITE_CHECK_UNAVAILABLE);
    assert_holds(outcome.message, "_schemas cannot be read");
    assert_int_equal(f->broker.write_checks->unavailable_batches, 1);
    refused(f, value(SLICE_EMPTY), "it names no schema");

    int64_t began_ms = now_ms(f);
    produce_start(f, &exchange, batch_of(ORDER_2));
    request_cancel(&exchange.request);
    assert_kafka_error(produce_end(f, &exchange).code, WRITE_CHECK_UNAVAILABLE);
    assert_true(now_ms(f) - began_ms < CHECKS_REFRESH_APART_MS);
}

TEST(the_registry_s_topic_is_never_checked)
{
    configure(*state, "_schemas", payloads, "key,value");
    version_put(*state, "orders-value", 2, "\\\"int\\\"", false);
    stored(*state, value(ORDER_2));
}

/* ---- the mount's ways ---- */

TEST(copied_batches_are_checked)
{
    struct broker_fixture *f = *state;
    for (int i = 0; i < 2; i++) {
        struct exchange exchange;
        struct buffer *batch = batch_of(i == 0 ? ORDER_2 : ORDER_1);
        struct store_batch_request *body = exchange_begin(f, &exchange, API_STORE_BATCH, 0);
        exchange.request.requester.peer_node_id = 2;
        body->topic_id = catalog_topic_find(f->broker.catalog, slice_of("orders"))->id;
        body->acks = 1;
        body->timeout_ms = 1000;
        body->records.data = slice_from(batch->data, batch->size);
        exchange_start(f, &exchange);
        assert_true(simulated_executor_run_until(f->executor, is_answered, &exchange, 60000));
        const struct store_batch_response *answer = exchange_answer(&exchange);
        assert_kafka_error(answer->error_code, i == 0 ? ERROR_INVALID_RECORD : ERROR_NONE);
        assert_int_equal(answer->error_message.size > 0, i == 0);
        assert_int_equal(fixture_end_offset(f, "orders", 0), i);
        exchange_done(&exchange);
        buffer_unref(batch);
    }
}

static struct client_batch appends[4];
static size_t appends_done;

static void append_done(struct client_batch *batch)
{
    appends_done++;
    for (struct client_batch *later = batch + 1;
         batch->error != ERROR_NONE && later < appends + COUNT(appends); later++)
        client_producer_withdraw(later);
}

static bool are_appended(void *context)
{
    (void)context;
    return appends_done == COUNT(appends);
}

/* The first is cancelled after `cancel_after` events, unless that is negative. */
static void append_all(struct broker_fixture *f, const struct slice values[4], int cancel_after)
{
    struct client_producer *producer = client_producer_new(&f->broker);
    appends_done = 0;
    for (size_t i = 0; i < COUNT(appends); i++) {
        struct buffer *batch = batch_of(values[i]);
        text_done(&appends[i].refusal);
        appends[i] = (struct client_batch){
            .topic_id = catalog_topic_find(f->broker.catalog, slice_of("orders"))->id,
            .append = {.buffer = batch, .batch = batch->data, .size = batch->size, .acks = -1},
            .deadline_ms = now_ms(f) + 10000,
            .done = append_done};
        assert_int_equal(
            batch_validate_log(batch->data, batch->size, 1000, NULL, &appends[i].append.facts),
            ERROR_NONE);
        assert_int_equal(client_producer_send(producer, &appends[i]), ERROR_NONE);
    }
    for (int i = 0; i < cancel_after; i++)
        (void)simulated_executor_step(f->executor);
    if (cancel_after >= 0)
        client_producer_cancel(&appends[0]);
    assert_true(simulated_executor_run_until(f->executor, are_appended, NULL, 60000));
    simulated_executor_run_until_idle(f->executor);
    for (size_t i = 0; i < COUNT(appends); i++)
        buffer_unref(appends[i].append.buffer);
    client_producer_free(producer);
}

TEST(direct_appends_keep_their_order_and_leave_no_gap)
{
    struct broker_fixture *f = *state;
    append_all(f, (struct slice[]){ORDER_1, SLICE_NULL, ORDER_2, ORDER_1}, -1);
    assert_int_equal(appends[1].append.base_offset, 1);
    assert_int_equal(appends[2].error, ERROR_INVALID_RECORD);
    assert_false(appends[2].may_be_stored);
    assert_holds(appends[2].refusal.bytes, "id 2 is not registered");
    assert_int_equal(fixture_end_offset(f, "orders", 0), 2);
    for (int events = 0; events < 25; events++) {
        int64_t end = fixture_end_offset(f, "orders", 0);
        version_put(f, "other-value", 9, "\\\"int\\\"", events % 2 == 0);
        simulated_executor_run_for(f->executor, CHECKS_STALE_AFTER_MS);
        append_all(f, (struct slice[]){ORDER_1, ORDER_1, ORDER_1, ORDER_1}, events);
        if (appends[0].error != ERROR_NONE && !appends[0].may_be_stored)
            assert_int_equal(fixture_end_offset(f, "orders", 0), end);
    }
}

/* ---- memory ---- */

static void sweep(struct slice last, enum error expected)
{
    const struct record records[] = {value(ORDER_1), value(last)};
    struct batch_options options = batch_options_default();
    options.codec = CODEC_GZIP;
    bool has_fired = true;
    for (long countdown = 0; has_fired; countdown++) {
        void *state;
        struct exchange exchange;
        struct codec_context context;
        setup(&state);
        struct broker_fixture *f = state;
        version_put(f, "shop.Order", 1, order, false);
        configure(f, "orders", payloads, "value");
        configure(f, "orders", value_strategy, CONFIG_STRATEGY_RECORD);
        struct buffer *batch = batch_with(options, records, COUNT(records));
        for (int round = 0; round < 2; round++) { /* Without the topic's table, and with it. */
            int64_t end = fixture_end_offset(f, "orders", 0);
            produce_begin(f, &exchange, "orders", batch);
            exchange_encode(&exchange);
            codec_context_init(&context);
            memory_fault_arm(countdown);
            if (handle_admit(&exchange.request))
                assert_true(produce_prepare_within(&exchange.request, &context, NULL));
            handle_start(&exchange.request);
            assert_true(simulated_executor_run_until(f->executor, is_answered, &exchange, 60000));
            has_fired = memory_fault_fired() || (round == 1 && has_fired);
            memory_fault_arm(-1);
            codec_context_done(&context);
            int16_t code = produce_end(f, &exchange).code;
            if (code != error_to_kafka(ERROR_OUT_OF_MEMORY) &&
                code != error_to_kafka(WRITE_CHECK_UNAVAILABLE))
                assert_kafka_error(code, expected);
            assert_int_equal(fixture_end_offset(f, "orders", 0), end + (code == 0 ? 2 : 0));
            assert_kafka_error(produce(f, buffer_ref(batch)).code, expected);
        }
        buffer_unref(batch);
        teardown(&state);
    }
}

TEST_WITH(each_allocation_may_fail, NULL, NULL)
{
    sweep(ORDER_1, ERROR_NONE);
    sweep(BROKEN_ORDER_1, ERROR_INVALID_RECORD);
}
