/* SPDX-License-Identifier: Apache-2.0 */
/* The enrolments of a transaction wait side by side. Node 2 coordinates, and the test answers for
 * it. */
#include "client/peer_fixture.h"
#include "handle/produce_fixture.h"
#include "tests/test.h"
#include "wire/api_add_partitions_to_txn.h"

enum { VERIFIES = 11, ADDS = 12 }; /* Versions of Produce. */
enum { PARTITIONS = 3, REQUESTS_MAX = 256 };

static struct peers peers;

static void cluster_begin(struct broker_fixture *f)
{
    fixture_raise_level(f);
    (void)fixture_topic(f, "orders", PARTITIONS);
    for (int32_t i = 0; i < PARTITIONS; i++)
        fixture_produce_one(f, "orders", i, -1);
    fixture_add_node(f, 2);
    struct catalog_assignment assignment = {.replicas = {2}, .replica_count = 1};
    struct catalog_command command = {.kind = CATALOG_TOPIC_CREATE,
                                      .topic_name = slice_of("__transaction_state"),
                                      .topic_id = uuid_random(f->broker.executor),
                                      .assignments = &assignment,
                                      .assignment_count = 1};
    assert_int_equal(fixture_propose(f, &command).error, ERROR_NONE);
    peers_begin(&peers, f);
}

/* One record for each of `count` partitions. All requests come over the same connection. */
static void produce_start_many(struct exchange *exchange, int16_t version, int32_t partition,
                               int32_t count, int32_t sequence)
{
    struct buffer *batch = batch_make_idempotent(1, 7, 0, sequence);
    store_be16(batch->data + BATCH_ATTRIBUTES_AT, BATCH_TRANSACTIONAL);
    batch_set_crc(batch->data, batch->size);
    struct produce_request *body = exchange_begin(peers.f, exchange, API_PRODUCE, version);
    struct produce_request_partition_produce_data data[PARTITIONS];
    for (int32_t i = 0; i < count; i++)
        data[i] = (struct produce_request_partition_produce_data){
            .index = partition + i, .records.data = slice_from(batch->data, batch->size)};
    struct produce_request_topic_produce_data topic = {
        .name = slice_of("orders"), .partition_data = data, .partition_data_count = count};
    *body = (struct produce_request){.transactional_id = slice_of("copier"),
                                     .acks = -1,
                                     .timeout_ms = 1000,
                                     .topic_data = &topic,
                                     .topic_data_count = 1};
    exchange->request.requester.connection_id = 1;
    exchange_start(peers.f, exchange);
    buffer_unref(batch);
    simulated_executor_run_for(peers.f->executor, 0);
}

static void produce_start(struct exchange *exchange, int16_t version, int32_t partition,
                          int32_t sequence)
{
    produce_start_many(exchange, version, partition, 1, sequence);
}

static void produce_expect(struct exchange *exchange, enum error error, int64_t offset)
{
    simulated_executor_run_for(peers.f->executor, 50);
    const struct produce_response *answer = exchange_answer(exchange);
    assert_kafka_error(answer->responses[0].partition_responses[0].error_code, error);
    assert_int_equal(answer->responses[0].partition_responses[0].base_offset, offset);
    exchange_done(exchange);
}

static const struct add_partitions_to_txn_request *oldest_request(void)
{
    return peers_call(&peers)->body;
}

static void oldest_postpone(void)
{
    list_push(&peers.calls, list_take(&peers.calls));
}

static void oldest_answer(enum error error)
{
    struct add_partitions_to_txn_response_add_partitions_to_txn_partition_result partition = {
        .partition_error_code = error_to_kafka(error)};
    struct add_partitions_to_txn_response_add_partitions_to_txn_topic_result topic = {
        .results_by_partition = &partition, .results_by_partition_count = 1};
    struct add_partitions_to_txn_response_add_partitions_to_txn_result results[2] = {
        {.topic_results = &topic, .topic_results_count = 1},
        {.topic_results = &topic, .topic_results_count = 1}};
    struct add_partitions_to_txn_response *response = peers_response(&peers);
    assert_in_range(oldest_request()->transactions_count, 1, 2);
    response->results_by_transaction = results;
    response->results_by_transaction_count = oldest_request()->transactions_count;
    peers_end(&peers, ERROR_NONE);
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

TEST(requests_enrol_at_once_and_append_in_order)
{
    struct exchange exchanges[PARTITIONS];
    cluster_begin(*state);
    for (int32_t i = 0; i < PARTITIONS; i++)
        produce_start(&exchanges[i], ADDS, i, 0);
    assert_int_equal(peers.started, PARTITIONS);
    assert_true(oldest_request()->may_wait);
    oldest_postpone();
    oldest_answer(ERROR_NONE); /* The second request's comes before its turn, */
    simulated_executor_run_for(peers.f->executor, 50);
    assert_int_equal(fixture_end_offset(peers.f, "orders", 1), 1);
    oldest_postpone();
    oldest_answer(ERROR_NONE);
    produce_expect(&exchanges[0], ERROR_NONE, 1);
    produce_expect(&exchanges[1], ERROR_NONE, 1);
    assert_int_equal(fixture_end_offset(peers.f, "orders", 2), 1);
    oldest_answer(ERROR_NONE); /* and the third one's after its turn has come. */
    produce_expect(&exchanges[2], ERROR_NONE, 1);
    assert_int_equal(peers.started, PARTITIONS);
}

TEST(a_second_batch_is_judged_at_its_turn)
{
    struct exchange first, second;
    cluster_begin(*state);
    produce_start(&first, ADDS, 0, 0);
    produce_start(&second, ADDS, 0, 1);
    oldest_answer(ERROR_NONE);
    produce_expect(&first, ERROR_NONE, 1);
    produce_expect(&second, ERROR_NONE, 2);
    assert_int_equal(peers.started, 1);

    produce_start(&first, ADDS, 1, 0);
    produce_start(&second, ADDS, 1, 1);
    oldest_answer(ERROR_PRODUCER_FENCED);
    produce_expect(&first, ERROR_INVALID_PRODUCER_EPOCH, -1);
    oldest_answer(ERROR_PRODUCER_FENCED);
    produce_expect(&second, ERROR_INVALID_PRODUCER_EPOCH, -1);
}

TEST(an_early_refusal_or_cancel_stores_nothing)
{
    struct exchange exchanges[PARTITIONS];
    cluster_begin(*state);
    for (int32_t i = 0; i < PARTITIONS; i++)
        produce_start(&exchanges[i], ADDS, i, 0);
    oldest_postpone();
    oldest_answer(ERROR_PRODUCER_FENCED);
    request_cancel(&exchanges[2].request);
    oldest_answer(ERROR_NONE);
    oldest_answer(ERROR_NONE);
    produce_expect(&exchanges[0], ERROR_NONE, 1);
    produce_expect(&exchanges[1], ERROR_INVALID_PRODUCER_EPOCH, -1);
    produce_expect(&exchanges[2], ERROR_NOT_ENOUGH_REPLICAS, -1);
}

static void marker_written(struct partition_marker *marker)
{
    assert_int_equal(marker->error, ERROR_NONE);
}

/* Nothing would end the transaction that the batch begins. */
TEST(a_marker_voids_an_early_verification)
{
    struct exchange first, second;
    cluster_begin(*state);
    produce_start(&first, ADDS, 0, 0);
    produce_start(&second, VERIFIES, 1, 0);
    oldest_postpone();
    assert_false(oldest_request()->may_wait);
    oldest_answer(ERROR_NONE);
    struct partition_marker marker = {.producer_id = 7, .done = marker_written};
    partition_marker_write(partition_table_find(peers.f->broker.partitions, slice_of("orders"), 1),
                           &marker);
    oldest_answer(ERROR_NONE);
    produce_expect(&first, ERROR_NONE, 1);
    produce_expect(&second, ERROR_NOT_ENOUGH_REPLICAS, -1);
}

TEST(a_marker_voids_a_batch_that_waits_for_another_partition)
{
    struct exchange exchange;
    cluster_begin(*state);
    produce_start(&exchange, VERIFIES, 0, 0);
    oldest_answer(ERROR_NONE);
    produce_expect(&exchange, ERROR_NONE, 1);
    produce_start_many(&exchange, VERIFIES, 0, 2, 1);
    struct partition_marker marker = {.producer_id = 7, .done = marker_written};
    partition_marker_write(partition_table_find(peers.f->broker.partitions, slice_of("orders"), 0),
                           &marker);
    oldest_answer(ERROR_NONE);
    produce_expect(&exchange, ERROR_NOT_ENOUGH_REPLICAS, -1);
}

TEST(a_coordinator_that_does_not_wait_is_polled_for_a_while)
{
    struct exchange exchange;
    cluster_begin(*state);
    produce_start(&exchange, ADDS, 0, 0);
    for (int i = 0; i < 100 && exchange.done == 0; i++) {
        oldest_answer(ERROR_CONCURRENT_TRANSACTIONS);
        simulated_executor_run_for(peers.f->executor, 10);
    }
    assert_in_range(peers.started, 50, 51);
    produce_expect(&exchange, ERROR_CONCURRENT_TRANSACTIONS, -1);
}

TEST(additions_that_share_a_request_do_not_wait)
{
    static struct exchange exchanges[REQUESTS_MAX + 2];
    cluster_begin(*state);
    for (int i = 0; i < REQUESTS_MAX + 2; i++)
        produce_start(&exchanges[i], ADDS, 0, 0);
    assert_int_equal(peers.started, REQUESTS_MAX);
    for (int i = 0; i < REQUESTS_MAX; i++)
        oldest_answer(ERROR_NONE);
    assert_int_equal(oldest_request()->transactions_count, 2);
    assert_false(oldest_request()->may_wait);
    oldest_answer(ERROR_NONE);
    for (int i = 0; i < REQUESTS_MAX + 2; i++)
        produce_expect(&exchanges[i], ERROR_NONE, 1);
}
