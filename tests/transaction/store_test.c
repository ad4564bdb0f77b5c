/* SPDX-License-Identifier: Apache-2.0 */
/* Records of __transaction_state: those of Apache Kafka are understood, and ours are the same. */
#include "transaction/state.h"
#include "transaction/transaction_fixture.h"

#include "record/walk.h"
#include "tests/test.h"

/* Version 0 as a coordinator before Kafka 4.0 writes it: "copier", producer 1000, epoch 3, timeout
 * 60000, Ongoing, orders-0 and orders-2. */
static const uint8_t key_bytes[] = {0, 0, 0, 6, 'c', 'o', 'p', 'i', 'e', 'r'};
static const uint8_t value_bytes[] = {
    0, 0,                                                   /* Version. */
    0, 0, 0,    0,    0, 0, 0x03, 0xe8, 0,   3,             /* Producer id, epoch. */
    0, 0, 0xea, 0x60, 1,                                    /* Timeout, status. */
    0, 0, 0,    1,    0, 6, 'o',  'r',  'd', 'e', 'r', 's', /* One topic, */
    0, 0, 0,    2,    0, 0, 0,    0,    0,   0,   0,   2,   /* two partitions. */
    0, 0, 0,    0,    0, 0, 0,    9,                        /* Last update, */
    0, 0, 0,    0,    0, 0, 0,    8,                        /* start. */
};

FIXTURE(node_setup, node_teardown);

TEST(a_record_of_kafka_is_understood)
{
    struct node *node = *state;
    struct slice key = slice_from(key_bytes, sizeof key_bytes);
    int32_t shard = state_log_partition_of(copier(), STATE_PARTITIONS);
    assert_error(transaction_apply(node->coordinator, shard, key,
                                   slice_from(value_bytes, sizeof value_bytes)),
                 ERROR_NONE);
    struct transaction_view view;
    assert_error(transaction_describe(node->coordinator, copier(), &view), ERROR_NONE);
    assert_int_equal(view.state, TRANSACTION_ONGOING);
    assert_int_equal(view.producer_id, 1000);
    assert_int_equal(view.producer_epoch, 3);
    assert_int_equal(view.timeout_ms, 60000);
    assert_int_equal(view.started_ms, 8);
    assert_int_equal(view.partition_count, 2);
    assert_int_equal(view.partitions[1].partition, 2);
    /* A null value removes it. */
    assert_error(transaction_apply(node->coordinator, shard, key, SLICE_NULL), ERROR_NONE);
    assert_state(node, NULL, 0, 0);
}

TEST(damaged_records_are_passed_over)
{
    struct node *node = *state;
    struct slice key = slice_from(key_bytes, sizeof key_bytes);
    for (size_t size = 0; size < sizeof value_bytes; size++)
        assert_true(transaction_apply(node->coordinator, 0, key, slice_from(value_bytes, size)) !=
                    ERROR_NONE);
    for (size_t size = 0; size < sizeof key_bytes; size++)
        assert_true(transaction_apply(node->coordinator, 0, slice_from(key_bytes, size),
                                      slice_from(value_bytes, sizeof value_bytes)) != ERROR_NONE);
    assert_state(node, NULL, 0, 0);
}

TEST(every_field_comes_back)
{
    struct node *node = *state;
    const struct transaction_partition partitions[] = {
        {slice_of("orders"), 3}, {slice_of("a"), 1}, {slice_of("orders"), 0}};
    struct transaction_record record = {.state = TRANSACTION_PREPARE_COMMIT,
                                        .version = 2,
                                        .producer_epoch = INT16_MAX,
                                        .next_epoch = -1,
                                        .timeout_ms = 17,
                                        .producer_id = 1000,
                                        .previous_producer_id = 1000,
                                        .next_producer_id = 2000,
                                        .started_ms = 11,
                                        .updated_ms = 12,
                                        .partitions = transaction_set_with(NULL, partitions, 3)};
    struct batch_builder builder;
    struct batch_options options = batch_options_default();
    batch_builder_init(&builder, &options);
    assert_error(transaction_encode(&builder, copier(), &record, 20), ERROR_NONE);
    memory_free(record.partitions);
    struct buffer *batch;
    assert_error(batch_builder_finish(&builder, NULL, &batch), ERROR_NONE);
    struct batch_header header;
    assert_error(batch_header_read(batch->data, batch->size, &header), ERROR_NONE);
    struct record_walk walk;
    struct record found;
    assert_error(record_walk_init(&walk, &header, NULL, 1 << 20), ERROR_NONE);
    assert_true(record_walk_next(&walk, &found));
    assert_error(transaction_apply(node->coordinator, 1, found.key, found.value), ERROR_NONE);
    record_walk_done(&walk);
    buffer_unref(batch);
    const struct transaction *transaction = transaction_find(node->coordinator, copier());
    assert_non_null(transaction);
    const struct transaction_record *read = &transaction->record;
    assert_int_equal(read->state, TRANSACTION_PREPARE_COMMIT);
    assert_int_equal(read->version, 2);
    assert_int_equal(read->producer_epoch, INT16_MAX);
    assert_int_equal(read->next_producer_id, 2000);
    assert_int_equal(read->previous_producer_id, 1000);
    assert_int_equal(read->timeout_ms, 17);
    assert_int_equal(read->started_ms, 11);
    assert_int_equal(read->updated_ms, 12);
    assert_int_equal(read->partitions->count, 3);
    for (int i = 0; i < 3; i++)
        assert_true(transaction_set_has(read->partitions, &partitions[i]));
}
