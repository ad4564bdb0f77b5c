/* SPDX-License-Identifier: Apache-2.0 */
/* StoreBatch: batches copied from a log, with their offsets or without, from nodes alone. */
#include "handle/produce_fixture.h"
#include "tests/test.h"
#include "wire/api_store_batch.h"

struct asked {
    struct buffer *batch;
    bool keeps_offsets;
    int64_t end_expected;
    int32_t peer;
};

/* Sends the batch to orders 0; returns its Kafka error code. */
static int16_t store(struct broker_fixture *f, const struct asked *asked, int64_t *ret_base_offset)
{
    struct exchange exchange;
    struct store_batch_request *body = exchange_begin(f, &exchange, API_STORE_BATCH, 0);
    const struct catalog_topic *topic = catalog_topic_find(f->broker.catalog, slice_of("orders"));
    body->topic_id = topic == NULL ? (struct uuid){0} : topic->id;
    body->acks = -1;
    body->timeout_ms = 1000;
    body->keeps_offsets = asked->keeps_offsets;
    body->end_expected = asked->end_expected;
    body->records.data = slice_from(asked->batch->data, asked->batch->size);
    exchange.request.requester.peer_node_id = asked->peer;
    const struct store_batch_response *answer = exchange_run(f, &exchange);
    int16_t code = answer->error_code;
    *ret_base_offset = answer->base_offset;
    exchange_done(&exchange);
    return code;
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

/* The first into an empty partition, each one behind the other; anybody else's record ends that. */
TEST(a_copy_keeps_its_offsets_while_nobody_else_writes)
{
    int64_t base_offset;
    struct asked asked = {.batch = batch_make(3, 1000), .keeps_offsets = true, .peer = 2};
    fixture_topic(*state, "orders", 1);
    batch_set_base_offset(asked.batch->data, 100);
    assert_kafka_error(store(*state, &asked, &base_offset), ERROR_NONE);
    assert_int_equal(base_offset, 100);
    assert_kafka_error(store(*state, &asked, &base_offset), ERROR_DUPLICATE_RESOURCE);
    asked.end_expected = 103;
    assert_kafka_error(store(*state, &asked, &base_offset), ERROR_DUPLICATE_RESOURCE);
    batch_set_base_offset(asked.batch->data, 200);
    assert_kafka_error(store(*state, &asked, &base_offset), ERROR_NONE);
    assert_int_equal(base_offset, 200);
    fixture_append(*state, "orders", 0, 1, -1);
    asked.end_expected = 203;
    batch_set_base_offset(asked.batch->data, 300);
    assert_kafka_error(store(*state, &asked, &base_offset), ERROR_DUPLICATE_RESOURCE);
    asked.keeps_offsets = false;
    assert_kafka_error(store(*state, &asked, &base_offset), ERROR_NONE);
    assert_int_equal(base_offset, 204);
    buffer_unref(asked.batch);
}

TEST(what_no_log_may_hold_is_refused)
{
    int64_t base_offset;
    struct asked asked = {.batch = batch_make(3, 1000), .peer = 2};
    assert_kafka_error(store(*state, &asked, &base_offset), ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    fixture_topic(*state, "orders", 1);
    asked.peer = PEER_CLIENT;
    assert_kafka_error(store(*state, &asked, &base_offset), ERROR_CLUSTER_AUTHORIZATION_FAILED);
    asked.peer = 2;
    asked.batch->data[asked.batch->size - 1] ^= 1;
    assert_kafka_error(store(*state, &asked, &base_offset), ERROR_CORRUPT_MESSAGE);
    asked.batch->data[asked.batch->size - 1] ^= 1;
    asked.batch->data[BATCH_ATTRIBUTES_AT + 1] |= BATCH_TRANSACTIONAL;
    batch_set_crc(asked.batch->data, asked.batch->size);
    assert_kafka_error(store(*state, &asked, &base_offset), ERROR_INVALID_RECORD);
    buffer_unref(asked.batch);
}
