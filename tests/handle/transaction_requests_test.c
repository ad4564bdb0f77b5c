/* SPDX-License-Identifier: Apache-2.0 */
/* The requests of transactions: what each version says and is told. What transactions do is
 * tests/transaction's. */
#include "base/memory.h"
#include "handle/broker_fixture.h"
#include "handle/transactions/coordination.h"
#include "handle/transactions/enrolment.h"
#include "handle/transactions/marker_delivery.h"
#include "tests/test.h"
#include "wire/api_add_offsets_to_txn.h"
#include "wire/api_add_partitions_to_txn.h"
#include "wire/api_describe_transactions.h"
#include "wire/api_end_txn.h"
#include "wire/api_find_coordinator.h"
#include "wire/api_init_producer_id.h"
#include "wire/api_list_transactions.h"

struct producer {
    int64_t id;
    int16_t epoch;
};

static struct slice copier(void)
{
    return slice_of("copier");
}

static bool coordinates(void *context)
{
    struct broker_fixture *f = context;
    return transaction_coordinator_check(f->broker.transactions, copier()) == ERROR_NONE;
}

/* This node coordinates every transactional id; topic "orders" has two partitions. */
static void coordinator(struct broker_fixture *f)
{
    fixture_set(f, "transaction.state.log.num.partitions", "1");
    fixture_set(f, "offsets.topic.num.partitions", "1");
    fixture_raise_level(f);
    fixture_topic(f, "orders", 2);
    assert_true(simulated_executor_run_until(f->executor, coordinates, f, 10000));
}

static bool is_answered(void *context)
{
    return ((const struct exchange *)context)->done > 0;
}

static const void *answer_of(struct broker_fixture *f, struct exchange *exchange)
{
    exchange_start(f, exchange);
    assert_true(simulated_executor_run_until(f->executor, is_answered, exchange, 1000));
    return exchange_answer(exchange);
}

static int16_t initialise(struct broker_fixture *f, int16_t version, struct producer *producer)
{
    struct exchange exchange;
    struct init_producer_id_request *body =
        exchange_begin(f, &exchange, API_INIT_PRODUCER_ID, version);
    body->transactional_id = copier();
    body->transaction_timeout_ms = 60000;
    body->producer_id = producer->id;
    body->producer_epoch = producer->epoch;
    const struct init_producer_id_response *answer = answer_of(f, &exchange);
    int16_t error = answer->error_code;
    if (error == 0)
        *producer = (struct producer){answer->producer_id, answer->producer_epoch};
    else
        assert_int_equal(answer->producer_id, -1);
    exchange_done(&exchange);
    return error;
}

/* orders-0 and orders-`second`; the error of the first, and of the second. */
static int16_t add(struct broker_fixture *f, int16_t version, const struct producer *producer,
                   int32_t second, int16_t *ret_second)
{
    struct exchange exchange;
    int32_t numbers[] = {0, second};
    struct add_partitions_to_txn_request_add_partitions_to_txn_topic topic = {slice_of("orders"),
                                                                              numbers, 2};
    struct add_partitions_to_txn_request_add_partitions_to_txn_transaction transaction = {
        copier(), producer->id, producer->epoch, false, &topic, 1};
    struct add_partitions_to_txn_request *body =
        exchange_begin(f, &exchange, API_ADD_PARTITIONS_TO_TXN, version);
    body->v3_and_below_transactional_id = copier();
    body->v3_and_below_producer_id = producer->id;
    body->v3_and_below_producer_epoch = producer->epoch;
    body->v3_and_below_topics = &topic;
    body->v3_and_below_topics_count = 1;
    body->transactions = &transaction;
    body->transactions_count = 1;
    body->may_wait = version == 5; /* Version 4 stands for a node that does not set it. */
    const struct add_partitions_to_txn_response *answer = answer_of(f, &exchange);
    assert_int_equal(answer->error_code, 0);
    const struct add_partitions_to_txn_response_add_partitions_to_txn_topic_result *result =
        version < 4 ? answer->results_by_topic_v3_and_below
                    : answer->results_by_transaction[0].topic_results;
    assert_slice(result->name, "orders");
    assert_int_equal(result->results_by_partition_count, 2);
    assert_int_equal(result->results_by_partition[1].partition_index, second);
    int16_t first = result->results_by_partition[0].partition_error_code;
    *ret_second = result->results_by_partition[1].partition_error_code;
    exchange_done(&exchange);
    return first;
}

static int16_t end(struct broker_fixture *f, int16_t version, struct producer *producer,
                   bool commits)
{
    struct exchange exchange;
    struct end_txn_request *body = exchange_begin(f, &exchange, API_END_TXN, version);
    body->transactional_id = copier();
    body->producer_id = producer->id;
    body->producer_epoch = producer->epoch;
    body->committed = commits;
    const struct end_txn_response *answer = answer_of(f, &exchange);
    int16_t error = answer->error_code;
    if (error == 0 && version >= 5)
        *producer = (struct producer){answer->producer_id, answer->producer_epoch};
    exchange_done(&exchange);
    return error;
}

static int16_t add_offsets(struct broker_fixture *f, int16_t version,
                           const struct producer *producer)
{
    struct exchange exchange;
    struct add_offsets_to_txn_request *body =
        exchange_begin(f, &exchange, API_ADD_OFFSETS_TO_TXN, version);
    body->transactional_id = copier();
    body->producer_id = producer->id;
    body->producer_epoch = producer->epoch;
    body->group_id = slice_of("readers");
    int16_t error =
        ((const struct add_offsets_to_txn_response *)answer_of(f, &exchange))->error_code;
    exchange_done(&exchange);
    return error;
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

/* One after the other, with records' partitions and a group's offsets in each. */
TEST(every_version_does_transactions)
{
    struct broker_fixture *f = *state;
    struct producer producer = {-1, -1};
    int16_t second;
    coordinator(f);
    assert_kafka_error(initialise(f, 5, &producer), ERROR_NONE);
    (void)add_offsets(f, 0, &producer); /* Makes the topic. */
    for (int16_t version = 0; version <= 5; version++) {
        if (version == 4) { /* Without MayWait a node does not wait for the last markers. */
            assert_kafka_error(add(f, version, &producer, 1, &second),
                               ERROR_CONCURRENT_TRANSACTIONS);
            simulated_executor_run_for(f->executor, 200);
        }
        assert_kafka_error(add(f, version, &producer, 1, &second), ERROR_NONE);
        assert_kafka_error(second, ERROR_NONE);
        assert_kafka_error(add_offsets(f, version > 4 ? 4 : version, &producer), ERROR_NONE);
        int16_t before = producer.epoch;
        assert_kafka_error(end(f, version, &producer, version % 2 == 0), ERROR_NONE);
        assert_int_equal(producer.epoch, before + (version == 5));
    }
}

/* KIP-588: older clients know INVALID_PRODUCER_EPOCH only. */
TEST(a_fenced_producer_hears_what_its_version_knows)
{
    struct broker_fixture *f = *state;
    struct producer producer = {-1, -1};
    int16_t second;
    coordinator(f);
    assert_kafka_error(initialise(f, 4, &producer), ERROR_NONE);
    struct producer old = producer;
    (void)add_offsets(f, 0, &producer); /* Makes the topic. */
    producer = (struct producer){-1, -1};
    assert_kafka_error(initialise(f, 4, &producer), ERROR_NONE);
    producer = (struct producer){-1, -1};
    assert_kafka_error(initialise(f, 4, &producer), ERROR_NONE);
    assert_int_equal(producer.id, old.id);
    for (int16_t version = 0; version <= 4; version++) {
        enum error expected = version < 2 ? ERROR_INVALID_PRODUCER_EPOCH : ERROR_PRODUCER_FENCED;
        assert_kafka_error(add(f, version, &old, 1, &second), expected);
        assert_kafka_error(end(f, version, &old, true), expected);
        assert_kafka_error(add_offsets(f, version, &old), expected);
    }
    assert_kafka_error(initialise(f, 3, &old), ERROR_INVALID_PRODUCER_EPOCH);
    assert_kafka_error(initialise(f, 4, &old), ERROR_PRODUCER_FENCED);
}

TEST(one_bad_partition_refuses_all)
{
    struct broker_fixture *f = *state;
    struct producer producer = {-1, -1};
    coordinator(f);
    assert_kafka_error(initialise(f, 4, &producer), ERROR_NONE);
    for (int16_t version = 0; version <= 5; version++) {
        int16_t second;
        assert_kafka_error(add(f, version, &producer, 77, &second), ERROR_OPERATION_NOT_ATTEMPTED);
        assert_kafka_error(second, ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    }
    assert_kafka_error(end(f, 3, &producer, true), ERROR_INVALID_TXN_STATE);
}

TEST(half_a_producer_is_refused)
{
    struct broker_fixture *f = *state;
    coordinator(f);
    assert_kafka_error(initialise(f, 4, &(struct producer){5, -1}), ERROR_INVALID_REQUEST);
    assert_kafka_error(initialise(f, 4, &(struct producer){-1, 5}), ERROR_INVALID_REQUEST);
}

TEST(transactions_are_described)
{
    struct broker_fixture *f = *state;
    struct producer producer = {-1, -1};
    int16_t second;
    struct exchange exchange;
    struct slice ids[] = {copier(), slice_of("nobody"), SLICE_EMPTY};
    coordinator(f);
    assert_kafka_error(initialise(f, 4, &producer), ERROR_NONE);
    assert_kafka_error(add(f, 3, &producer, 1, &second), ERROR_NONE);
    struct describe_transactions_request *body =
        exchange_begin(f, &exchange, API_DESCRIBE_TRANSACTIONS, 0);
    body->transactional_ids = ids;
    body->transactional_ids_count = 3;
    const struct describe_transactions_response *answer = answer_of(f, &exchange);
    assert_int_equal(answer->transaction_states_count, 3);
    const struct describe_transactions_response_transaction_state *found =
        answer->transaction_states;
    assert_kafka_error(found[0].error_code, ERROR_NONE);
    assert_slice(found[0].transaction_state, "Ongoing");
    assert_int_equal(found[0].producer_id, producer.id);
    assert_int_equal(found[0].topics_count, 1);
    assert_int_equal(found[0].topics[0].partitions_count, 2);
    assert_kafka_error(found[1].error_code, ERROR_TRANSACTIONAL_ID_NOT_FOUND);
    assert_kafka_error(found[2].error_code, ERROR_INVALID_REQUEST);
    exchange_done(&exchange);
}

static uint32_t listed(struct broker_fixture *f, const char *state_name, int64_t producer_id,
                       int64_t duration_ms, const char *pattern, enum error expected)
{
    struct exchange exchange;
    struct slice name = slice_of(state_name);
    struct list_transactions_request *body = exchange_begin(f, &exchange, API_LIST_TRANSACTIONS, 2);
    body->state_filters = &name;
    body->state_filters_count = state_name != NULL;
    body->producer_id_filters = &producer_id;
    body->producer_id_filters_count = producer_id != -1;
    body->duration_filter = duration_ms;
    body->transactional_id_pattern = slice_of(pattern);
    const struct list_transactions_response *answer = answer_of(f, &exchange);
    assert_kafka_error(answer->error_code, expected);
    uint32_t count = answer->transaction_states_count;
    exchange_done(&exchange);
    return count;
}

TEST(transactions_are_listed_by_what_is_asked)
{
    struct broker_fixture *f = *state;
    struct producer producer = {-1, -1};
    int16_t second;
    coordinator(f);
    assert_kafka_error(initialise(f, 4, &producer), ERROR_NONE);
    assert_kafka_error(add(f, 3, &producer, 1, &second), ERROR_NONE);
    simulated_executor_run_for(f->executor, 1000);
    assert_int_equal(listed(f, NULL, -1, -1, NULL, ERROR_NONE), 1);
    assert_int_equal(listed(f, "Ongoing", producer.id, 500, "cop.*", ERROR_NONE), 1);
    assert_int_equal(listed(f, "Empty", -1, -1, NULL, ERROR_NONE), 0);
    assert_int_equal(listed(f, "Odd", -1, -1, NULL, ERROR_NONE), 0);
    assert_int_equal(listed(f, NULL, producer.id + 1, -1, NULL, ERROR_NONE), 0);
    assert_int_equal(listed(f, NULL, -1, 5000, NULL, ERROR_NONE), 0);
    assert_int_equal(listed(f, NULL, -1, -1, "opier", ERROR_NONE), 0);
    assert_int_equal(listed(f, NULL, -1, -1, "(", ERROR_INVALID_REGULAR_EXPRESSION), 0);
}

TEST(clients_find_the_coordinator)
{
    struct broker_fixture *f = *state;
    coordinator(f);
    for (int16_t version = 1; version <= 6; version++) {
        struct exchange exchange;
        struct slice id = copier();
        struct find_coordinator_request *body =
            exchange_begin(f, &exchange, API_FIND_COORDINATOR, version);
        body->key_type = 1;
        body->key = id;
        body->coordinator_keys = &id;
        body->coordinator_keys_count = 1;
        const struct find_coordinator_response *answer = answer_of(f, &exchange);
        assert_int_equal(version < 4 ? answer->node_id : answer->coordinators[0].node_id, 1);
        exchange_done(&exchange);
    }
}

static void enrolled(struct enrolment *enrolment)
{
    enrolment->producer_epoch = -1; /* Answered. */
}

static enum error enrol(struct broker_fixture *f, const struct producer *producer, int32_t number,
                        bool verify_only, bool cancel)
{
    struct transaction_partition partition = {slice_of("orders"), number};
    enum error error = ERROR_UNKNOWN_SERVER;
    struct enrolment enrolment = {.transactional_id = copier(),
                                  .producer_id = producer->id,
                                  .producer_epoch = producer->epoch,
                                  .verify_only = verify_only,
                                  .partitions = &partition,
                                  .partition_count = 1,
                                  .errors = &error,
                                  .done = enrolled};
    enrolment_start(&f->broker, &enrolment);
    if (cancel)
        enrolment_cancel(&f->broker, &enrolment);
    simulated_executor_run_for(f->executor, 100);
    assert_int_equal(enrolment.producer_epoch, -1);
    return error;
}

TEST(leaders_enrol_partitions)
{
    struct broker_fixture *f = *state;
    struct producer producer = {-1, -1};
    coordinator(f);
    assert_kafka_error(initialise(f, 5, &producer), ERROR_NONE);
    assert_int_equal(enrol(f, &producer, 0, true, false), ERROR_TRANSACTION_ABORTABLE);
    assert_int_equal(enrol(f, &producer, 0, false, false), ERROR_NONE);
    assert_int_equal(enrol(f, &producer, 0, true, false), ERROR_NONE);
    assert_int_equal(enrol(f, &producer, 1, false, true), ERROR_INTERRUPTED);
    assert_int_equal(enrol(f, &(struct producer){producer.id, 7}, 0, false, false),
                     ERROR_PRODUCER_FENCED);
}

static void delivery_ended(struct transaction_delivery *delivery)
{
    delivery->producer_id = -1;
}

/* One marker is being written and the other is to be tried again when the coordinator resigns. */
TEST(a_cancelled_delivery_is_not_taken_up_again)
{
    struct broker_fixture *f = *state;
    const struct transaction_partition partitions[] = {{slice_of("copies"), 0},
                                                       {slice_of("copies"), 1}};
    struct transaction_delivery delivery = {
        .producer_id = 7, .partitions = partitions, .partition_count = 2, .done = delivery_ended};
    fixture_replicated_topic(f, "copies");
    marker_delivery_start(&f->broker, &delivery);
    simulated_executor_run_for(f->executor, 100);
    assert_int_equal(delivery.producer_id, 7);
    marker_delivery_cancel(&f->broker, &delivery);
    simulated_executor_run_for(f->executor, 10000);
    assert_int_equal(delivery.producer_id, -1);
    assert_int_equal(delivery.error, ERROR_INTERRUPTED);
}

/* The request for another node stays empty when its memory is refused. */
TEST(a_delivery_survives_each_refused_allocation)
{
    struct broker_fixture *f = *state;
    const struct transaction_partition remote = {slice_of("copies"), 1};
    fixture_replicated_topic(f, "copies");
    for (long countdown = 0, fired = 1; fired; countdown++) {
        struct transaction_delivery delivery = {
            .producer_id = 7, .partitions = &remote, .partition_count = 1, .done = delivery_ended};
        memory_fault_arm(countdown);
        marker_delivery_start(&f->broker, &delivery);
        fired = memory_fault_fired();
        memory_fault_arm(-1);
        marker_delivery_cancel(&f->broker, &delivery);
        simulated_executor_run_for(f->executor, 10000);
        assert_int_equal(delivery.producer_id, -1);
        assert_true(batchers_idle(&f->broker));
    }
}
