/* SPDX-License-Identifier: Apache-2.0 */
/* OffsetForLeaderEpoch: where an epoch ended, and what is refused. */
#include "handle/broker_fixture.h"
#include "log/append_fixture.h"
#include "partition/table_fixture.h"
#include "record/build.h"
#include "tests/test.h"
#include "wire/api_offset_for_leader_epoch.h"

static struct offset_for_leader_epoch_response_epoch_end_offset
ask(struct broker_fixture *f, int16_t version, const char *topic, int32_t partition,
    int32_t current_epoch, int32_t epoch)
{
    struct exchange exchange;
    struct offset_for_leader_epoch_request *body =
        exchange_begin(f, &exchange, API_OFFSET_FOR_LEADER_EPOCH, version);
    struct offset_for_leader_epoch_request_offset_for_leader_partition asked = {
        partition, current_epoch, epoch};
    struct offset_for_leader_epoch_request_offset_for_leader_topic asked_topic = {slice_of(topic),
                                                                                  &asked, 1};
    body->topics = &asked_topic;
    body->topics_count = 1;
    const struct offset_for_leader_epoch_response *answer = exchange_run(f, &exchange);
    assert_slice(answer->topics[0].topic, topic);
    struct offset_for_leader_epoch_response_epoch_end_offset got = answer->topics[0].partitions[0];
    assert_int_equal(got.partition, partition);
    exchange_done(&exchange);
    return got;
}

static struct partition *orders(struct broker_fixture *f)
{
    return partition_table_find(f->broker.partitions, slice_of("orders"), 0);
}

/* This node leads `orders` again, in a later epoch. */
static void lead_again(struct broker_fixture *f, int32_t epoch)
{
    const struct catalog_topic *topic = catalog_topic_find(f->broker.catalog, slice_of("orders"));
    struct partition_config config = *partition_config(orders(f));
    struct partition_assignment led = partition_assigned_alone(f->broker.node_id, epoch);
    assert_int_equal(partition_table_assign(f->broker.partitions, "orders", &topic->id, 0, &config,
                                            &led, NULL, NULL),
                     ERROR_NONE);
}

static void ends(struct broker_fixture *f, int32_t epoch, int32_t expected_epoch,
                 int64_t expected_end)
{
    for (int16_t version = 2; version <= 4; version++) {
        struct offset_for_leader_epoch_response_epoch_end_offset got =
            ask(f, version, "orders", 0, -1, epoch);
        assert_kafka_error(got.error_code, ERROR_NONE);
        assert_int_equal(got.leader_epoch, expected_epoch);
        assert_int_equal(got.end_offset, expected_end);
    }
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

/* An epoch ends where the next began; one that never was gives the one before it; the present one
 * ends with the log; a later one is not known. */
TEST(an_epoch_ends_where_the_next_begins)
{
    struct broker_fixture *f = *state;
    fixture_topic(f, "orders", 1);
    int32_t first = partition_leader_epoch(orders(f));
    fixture_append(f, "orders", 0, 10, -1);
    lead_again(f, first + 4);
    fixture_append(f, "orders", 0, 5, -1);
    ends(f, first, first, 10);
    ends(f, first + 2, first, 10);
    ends(f, first + 4, first + 4, 15);
    ends(f, first + 5, -1, -1);
    ends(f, -1, -1, -1);
}

/* Before its first record the present epoch ends at the log's end already. */
TEST(the_present_epoch_needs_no_record)
{
    struct broker_fixture *f = *state;
    fixture_topic(f, "orders", 1);
    int32_t first = partition_leader_epoch(orders(f));
    ends(f, first, first, 0);
    fixture_append(f, "orders", 0, 3, -1);
    lead_again(f, first + 1);
    ends(f, first + 1, first + 1, 3);
}

/* The asker's idea of who leads is held against the leader's. */
TEST(a_wrong_current_epoch_is_refused)
{
    struct broker_fixture *f = *state;
    fixture_topic(f, "orders", 1);
    lead_again(f, 5);
    assert_kafka_error(ask(f, 4, "orders", 0, 4, 0).error_code, ERROR_FENCED_LEADER_EPOCH);
    assert_kafka_error(ask(f, 4, "orders", 0, 5, 5).error_code, ERROR_NONE);
    struct offset_for_leader_epoch_response_epoch_end_offset got = ask(f, 4, "orders", 0, 6, 5);
    assert_kafka_error(got.error_code, ERROR_UNKNOWN_LEADER_EPOCH);
    assert_int_equal(got.leader_epoch, -1);
    assert_int_equal(got.end_offset, -1);
}

/* Partitions that are not here. */
TEST(other_partitions_are_unknown)
{
    struct broker_fixture *f = *state;
    fixture_topic(f, "orders", 1);
    assert_kafka_error(ask(f, 4, "orders", 1, -1, 0).error_code, ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    assert_kafka_error(ask(f, 4, "orders", -1, -1, 0).error_code, ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    assert_kafka_error(ask(f, 4, "missing", 0, -1, 0).error_code, ERROR_UNKNOWN_TOPIC_OR_PARTITION);
}

TEST(offsets_that_compaction_removed_are_no_truncation)
{
    struct broker_fixture *f = *state;
    const struct catalog_topic *topic = fixture_topic(f, "orders", 1);
    fixture_append(f, "orders", 0, 3, -1);
    struct partition_config config = *partition_config(orders(f));
    config.compacted = config.log.compact_enabled = true;
    partition_table_configure_id(f->broker.partitions, &topic->id, &config);
    struct batch_options options = batch_options_default();
    struct batch_builder builder;
    struct buffer *batch;
    struct partition_batches copied;
    struct log *log;
    options.base_offset = 10;
    options.leader_epoch = 2;
    batch_builder_init(&builder, &options);
    assert_int_equal(batch_builder_append_next(&builder, 1, slice_of("k"), slice_of("v")),
                     ERROR_NONE);
    assert_int_equal(batch_builder_finish(&builder, NULL, &batch), ERROR_NONE);
    assert_int_equal(partition_batches_check(batch->data, batch->size, NULL, &copied), ERROR_NONE);
    assert_int_equal(partition_log(orders(f), &log), ERROR_NONE);
    assert_int_equal(OUTSIDE(log_append_replica(log, copied.facts, 1)), ERROR_NONE);
    partition_batches_done(&copied);
    buffer_unref(batch);
    batch_builder_done(&builder);
    lead_again(f, 3);
    ends(f, 0, 0, 10);
    ends(f, 2, 2, 11);
}
