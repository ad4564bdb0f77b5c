/* SPDX-License-Identifier: Apache-2.0 */
/* Records in transactions as clients see them: produced by old and new clients, ended by a marker
 * here, read by those who want committed ones and by those who do not. */
#include "handle/copier_fixture.h"
#include "handle/fetch_fixture.h"
#include "tests/test.h"
#include "wire/api_end_txn.h"
#include "wire/api_list_offsets.h"
#include "wire/api_write_txn_markers.h"

struct view {
    int64_t last_stable_offset;
    int64_t records;
    uint32_t aborted;
    int64_t first_aborted;
};

static struct view look(struct broker_fixture *f, int64_t offset, int8_t isolation)
{
    struct fetching fetching;
    fetching_begin(f, &fetching, 12);
    fetching.body->isolation_level = isolation;
    (void)fetching_add(&fetching, "orders", 0, offset);
    (void)fetching_run(&fetching);
    const struct fetch_response_partition_data *data = fetching_find(&fetching, "orders", 0);
    struct view view = {.last_stable_offset = data->last_stable_offset,
                        .records = record_count(data),
                        .aborted = data->aborted_transactions_count,
                        .first_aborted = -1};
    if (view.aborted > 0)
        view.first_aborted = data->aborted_transactions[0].first_offset;
    fetching_done(&fetching);
    return view;
}

static int64_t offset_of(struct broker_fixture *f, int64_t timestamp, int8_t isolation)
{
    struct exchange exchange;
    struct list_offsets_request_list_offsets_partition partition = {.current_leader_epoch = -1,
                                                                    .timestamp = timestamp};
    struct list_offsets_request_list_offsets_topic topic = {slice_of("orders"), &partition, 1};
    struct list_offsets_request *body = exchange_begin(f, &exchange, API_LIST_OFFSETS, 7);
    body->isolation_level = isolation;
    body->topics = &topic;
    body->topics_count = 1;
    const struct list_offsets_response *answer = exchange_run(f, &exchange);
    assert_kafka_error(answer->topics[0].partitions[0].error_code, ERROR_NONE);
    int64_t offset = answer->topics[0].partitions[0].offset;
    exchange_done(&exchange);
    return offset;
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

/* The whole way, for clients that add partitions themselves and for those that do not. */
TEST(committed_readers_see_whole_transactions)
{
    struct broker_fixture *f = *state;
    copiers_begin(f);
    for (int round = 0; round < 2; round++) {
        int16_t version = round == 0 ? 9 : 12;
        int64_t start = fixture_end_offset(f, "orders", 0);
        struct copier copier = copier_new(f, round == 0 ? "old" : "new");
        if (round == 0)
            copier_add_orders(f, &copier);
        assert_int_equal(copier_produce(f, &copier, version), ERROR_NONE);
        assert_int_equal(copier_produce(f, &copier, version), ERROR_NONE);
        struct view view = look(f, start, 1);
        assert_int_equal(view.last_stable_offset, start);
        assert_int_equal(view.records, 0);
        assert_int_equal(look(f, start, 0).records, 4);
        assert_int_equal(offset_of(f, -1, 1), start);
        assert_int_equal(offset_of(f, -1, 0), start + 4);
        assert_int_equal(offset_of(f, SIMULATED_WALL_CLOCK_MS, 0), 0);
        assert_int_equal(offset_of(f, -3, 1), round == 0 ? -1 : offset_of(f, -3, 0));

        assert_int_equal(copier_end(f, &copier, round == 0 ? 3 : 5, true), ERROR_NONE);
        view = look(f, start, 1);
        assert_int_equal(view.last_stable_offset, start + 5);
        assert_int_equal(view.records, 5); /* The marker is one. */
        assert_int_equal(view.aborted, 0);

        int64_t second = start + 5;
        if (round == 0)
            copier_add_orders(f, &copier);
        assert_int_equal(copier_produce(f, &copier, version), ERROR_NONE);
        assert_int_equal(copier_end(f, &copier, round == 0 ? 3 : 5, false), ERROR_NONE);
        view = look(f, start, 1);
        assert_int_equal(view.records, 8);
        assert_int_equal(view.aborted, 1);
        assert_int_equal(view.first_aborted, second);
        assert_int_equal(look(f, second + 3, 1).aborted, 0);
    }
}

/* A batch that comes after the end would be nobody's. */
TEST(late_records_are_refused)
{
    struct broker_fixture *f = *state;
    copiers_begin(f);
    struct copier copier = copier_new(f, "old");
    assert_int_equal(copier_produce(f, &copier, 9), ERROR_INVALID_TXN_STATE); /* Not added. */
    assert_int_equal(copier_produce(f, &copier, 11), ERROR_TRANSACTION_ABORTABLE);
    struct copier modern = copier_new(f, "new");
    assert_int_equal(copier_produce(f, &modern, 12), ERROR_NONE);
    struct copier late = modern;
    assert_int_equal(copier_end(f, &modern, 5, true), ERROR_NONE);
    assert_int_equal(copier_produce(f, &late, 12), ERROR_INVALID_PRODUCER_EPOCH);
    struct copier gap = copier_new(f, "gap"); /* Its first records never came. */
    gap.sequence = 4;
    assert_int_equal(copier_produce(f, &gap, 12), ERROR_OUT_OF_ORDER_SEQUENCE_NUMBER);
    assert_int_equal(fixture_end_offset(f, "orders", 0), 3);
}

/* The last transaction's marker comes while the coordinator is asked for the next one's records.
 * A refusal would cost the producer its back-off. */
TEST(a_marker_crosses_the_next_records)
{
    struct broker_fixture *f = *state;
    copiers_begin(f);
    struct copier copier = copier_new(f, "a");
    assert_int_equal(copier_produce(f, &copier, 12), ERROR_NONE);
    struct exchange exchange;
    struct end_txn_request *body = exchange_begin(f, &exchange, API_END_TXN, 5);
    body->transactional_id = slice_of(copier.id);
    body->producer_id = copier.producer_id;
    body->producer_epoch = copier.epoch;
    body->committed = true;
    exchange_start(f, &exchange);
    copier.epoch++;
    copier.sequence = 0;
    assert_int_equal(copier_produce(f, &copier, 12), ERROR_NONE);
    const struct end_txn_response *answer = exchange_answer(&exchange);
    assert_int_equal(answer->producer_epoch, copier.epoch);
    exchange_done(&exchange);
    assert_int_equal(copier_end(f, &copier, 5, true), ERROR_NONE);
}

/* A log that could not be opened a moment ago takes no records that no transaction knows of: nobody
 * would ever end them. */
TEST(no_record_is_left_out_of_its_transaction)
{
    struct broker_fixture *f = *state;
    copiers_begin(f);
    struct copier copier = copier_new(f, "a");
    struct simulated_fault fault = {
        .operations = SIMULATED_OPEN, .path_part = "orders-0", .error = ERROR_TOO_MANY_OPEN_FILES};
    simulated_storage_fail(f->storage, &fault);
    enum error error = copier_produce(f, &copier, 12);
    assert_int_equal(simulated_storage_faults_met(f->storage), 1);
    if (error != ERROR_NONE)
        assert_int_equal(copier_produce(f, &copier, 12), ERROR_NONE);
    assert_int_equal(copier_end(f, &copier, 5, true), ERROR_NONE);
    struct view view = look(f, 0, 1);
    assert_int_equal(view.last_stable_offset, 3);
    assert_int_equal(view.records, 3);
}

/* kafka-transactions.sh --abort: a marker from a client, by what DescribeProducers said. */
TEST(an_operator_ends_a_transaction)
{
    struct broker_fixture *f = *state;
    copiers_begin(f);
    struct copier copier = copier_new(f, "hangs");
    assert_int_equal(copier_produce(f, &copier, 12), ERROR_NONE);
    int32_t numbers[] = {0, 7};
    struct write_txn_markers_request_writable_txn_marker_topic topics[] = {
        {slice_of("orders"), numbers, 2}, {slice_of("nothing"), numbers, 1}};
    struct write_txn_markers_request_writable_txn_marker marker = {
        .producer_id = copier.producer_id,
        .producer_epoch = copier.epoch,
        .topics = topics,
        .topics_count = 2,
    };
    struct exchange exchange;
    struct write_txn_markers_request *body = exchange_begin(f, &exchange, API_WRITE_TXN_MARKERS, 1);
    body->markers = &marker;
    body->markers_count = 1;
    const struct write_txn_markers_response *answer = exchange_run(f, &exchange);
    const struct write_txn_markers_response_writable_txn_marker_result *result = answer->markers;
    assert_int_equal(result->producer_id, copier.producer_id);
    assert_kafka_error(result->topics[0].partitions[0].error_code, ERROR_NONE);
    assert_int_equal(result->topics[0].partitions[1].partition_index, 7);
    assert_kafka_error(result->topics[0].partitions[1].error_code,
                       ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    assert_kafka_error(result->topics[1].partitions[0].error_code,
                       ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    exchange_done(&exchange);
    struct view view = look(f, 0, 1);
    assert_int_equal(view.last_stable_offset, 3);
    assert_int_equal(view.aborted, 1);
}
