/* SPDX-License-Identifier: Apache-2.0 */
/* Open transactions after a setback. Node 1 coordinates and leads, and node 2 is down. A batch that
 * is appended behind the coordinator's back stands for a transaction whose marker was lost. */
#include "client/settling.h"

#include "catalog/restoring.h"
#include "catalog/setback.h"
#include "catalog/survivors.h"
#include "handle/broker_fixture.h"
#include "record/build.h"
#include "sim/settled.h"
#include "tests/test.h"
#include "transaction/transaction.h"
#include "wire/api_add_partitions_to_txn.h"
#include "wire/api_end_txn.h"
#include "wire/api_init_producer_id.h"

static struct rig {
    struct broker_fixture *f;
    struct settling *settling;
    struct uuid topic_id;
    int64_t producer_id;
    int16_t epoch;
    int32_t sequence;
} rig;

static void run(void)
{
    simulated_executor_run_for(rig.f->executor, 1000);
}

static void propose(struct catalog_command command)
{
    assert_int_equal(fixture_propose(rig.f, &command).error, ERROR_NONE);
}

static bool coordinates(void *transactions)
{
    return transaction_coordinator_check(transactions, slice_of("job")) == ERROR_NONE;
}

static const void *answer_of(struct exchange *exchange)
{
    exchange_start(rig.f, exchange);
    run();
    return exchange_answer(exchange);
}

static int setup(void **state)
{
    (void)broker_fixture_setup(state);
    struct broker_fixture *f = *state;
    struct catalog_assignment nodes = {.replicas = {1, 2}, .replica_count = 2};
    struct catalog_pair alone = {slice_of("min.insync.replicas"), slice_of("1")};
    struct exchange exchange;
    rig = (struct rig){.f = f, .topic_id = uuid_random(f->broker.executor)};
    fixture_set(f, "transaction.state.log.num.partitions", "1");
    fixture_raise_level(f);
    assert_true(
        simulated_executor_run_until(f->executor, coordinates, f->broker.transactions, 10000));
    fixture_add_node(f, 2);
    propose((struct catalog_command){.kind = CATALOG_TOPIC_CREATE,
                                     .topic_name = slice_of("orders"),
                                     .topic_id = rig.topic_id,
                                     .assignments = &nodes,
                                     .assignment_count = 1,
                                     .pairs = &alone,
                                     .pair_count = 1});
    fixture_fence(f, 2, true);
    rig.settling = settling_new(&f->broker, NULL);
    struct init_producer_id_request *body = exchange_begin(f, &exchange, API_INIT_PRODUCER_ID, 4);
    body->transactional_id = slice_of("job");
    body->transaction_timeout_ms = 600000;
    const struct init_producer_id_response *answer = answer_of(&exchange);
    assert_int_equal(answer->error_code, 0);
    rig.producer_id = answer->producer_id;
    rig.epoch = answer->producer_epoch;
    exchange_done(&exchange);
    return 0;
}

static int teardown(void **state)
{
    settling_stop(rig.settling);
    run();
    assert_true(settling_idle(rig.settling));
    settling_free(rig.settling);
    return broker_fixture_teardown(state);
}

FIXTURE(setup, teardown);

static struct partition *orders(void)
{
    return partition_table_find_id(rig.f->broker.partitions, &rig.topic_id, 0);
}

static void begin(void)
{
    struct exchange exchange;
    int32_t number = 0;
    struct add_partitions_to_txn_request_add_partitions_to_txn_topic topic = {slice_of("orders"),
                                                                              &number, 1};
    struct add_partitions_to_txn_request *body =
        exchange_begin(rig.f, &exchange, API_ADD_PARTITIONS_TO_TXN, 3);
    body->v3_and_below_transactional_id = slice_of("job");
    body->v3_and_below_producer_id = rig.producer_id;
    body->v3_and_below_producer_epoch = rig.epoch;
    body->v3_and_below_topics = &topic;
    body->v3_and_below_topics_count = 1;
    const struct add_partitions_to_txn_response *answer = answer_of(&exchange);
    assert_int_equal(
        answer->results_by_topic_v3_and_below->results_by_partition->partition_error_code, 0);
    exchange_done(&exchange);
}

static int16_t end(bool commits)
{
    struct exchange exchange;
    struct end_txn_request *body = exchange_begin(rig.f, &exchange, API_END_TXN, 3);
    body->transactional_id = slice_of("job");
    body->producer_id = rig.producer_id;
    body->producer_epoch = rig.epoch;
    body->committed = commits;
    int16_t error = ((const struct end_txn_response *)answer_of(&exchange))->error_code;
    exchange_done(&exchange);
    return error;
}

static void appended(struct partition_append *append)
{
    (void)append;
}

static enum error append(int64_t producer_id)
{
    struct batch_options options = batch_options_default();
    struct batch_builder builder;
    struct partition_append append = {.acks = -1, .timeout_ms = 500, .done = appended};
    options.producer_id = producer_id;
    options.producer_epoch = rig.epoch;
    options.base_sequence = rig.sequence;
    options.is_transactional = true;
    batch_builder_init(&builder, &options);
    assert_int_equal(batch_builder_append_next(&builder, 1, SLICE_NULL, slice_of("x")), ERROR_NONE);
    assert_int_equal(batch_builder_finish(&builder, NULL, &append.buffer), ERROR_NONE);
    batch_builder_done(&builder);
    append.batch = append.buffer->data;
    append.size = append.buffer->size;
    assert_int_equal(batch_header_read(append.batch, append.size, &append.facts.header),
                     ERROR_NONE);
    partition_append(orders(), &append);
    run();
    buffer_unref(append.buffer);
    rig.sequence += append.error == ERROR_NONE;
    return append.error;
}

static void set_back(void)
{
    propose(catalog_setback_command(&rig.topic_id, 0, partition_leader_epoch(orders())));
}

/* How many of the log's transactions are aborted; -1: one is open. */
static int aborted_count(void)
{
    struct partition_offsets offsets;
    struct log_slice slice;
    struct log_aborted *aborted;
    struct log *log;
    struct arena arena;
    uint32_t count;
    run();
    assert_int_equal(
        settled_read(orders(), -1, 0, 10000, true, PARTITION_READ_COMMITTED, &slice, &offsets),
        ERROR_NONE);
    log_slice_release(&slice);
    assert_int_equal(settled_log(orders(), &log), ERROR_NONE);
    arena_init(&arena, 1 << 20);
    assert_int_equal(log_aborted_between(log, 0, offsets.log_end_offset, &arena, &aborted, &count),
                     ERROR_NONE);
    arena_done(&arena);
    return offsets.last_stable_offset < offsets.log_end_offset ? -1 : (int)count;
}

TEST(the_next_commit_does_not_revive_an_aborted_transaction)
{
    begin();
    assert_int_equal(end(false), 0);
    assert_int_equal(append(rig.producer_id), ERROR_NONE);
    assert_int_equal(aborted_count(), -1); /* Nothing is aborted without a sign. */
    set_back();
    assert_int_equal(append(rig.producer_id), ERROR_NOT_LEADER_OR_FOLLOWER);
    begin();
    assert_int_equal(append(rig.producer_id), ERROR_NONE);
    assert_int_equal(end(true), 0);
    assert_int_equal(aborted_count(), 1);
}

TEST(an_ongoing_transaction_goes_on)
{
    begin();
    assert_int_equal(append(rig.producer_id), ERROR_NONE);
    set_back();
    assert_int_equal(aborted_count(), -1);
    assert_int_equal(append(rig.producer_id), ERROR_NONE);
    assert_int_equal(end(true), 0);
    assert_int_equal(aborted_count(), 0);
}

TEST(a_transaction_that_may_hold_aborted_records_cannot_commit)
{
    begin();
    assert_int_equal(end(false), 0);
    assert_int_equal(append(rig.producer_id), ERROR_NONE);
    begin();
    set_back();
    assert_int_equal(aborted_count(), 1);
    assert_kafka_error(end(true), ERROR_PRODUCER_FENCED);
}

TEST(a_producer_of_another_cluster_is_aborted)
{
    assert_int_equal(append(rig.producer_id + 77), ERROR_NONE);
    set_back();
    assert_int_equal(aborted_count(), 1);
}

/* A setback of __transaction_state raises the producer ids. */
TEST(a_transaction_that_its_coordinator_has_lost_is_aborted)
{
    assert_int_equal(append(rig.producer_id), ERROR_NONE);
    propose(catalog_producer_ids_command(1, INT64_C(1) << SURVIVORS_PRODUCER_ID_BITS));
    assert_int_equal(aborted_count(), 1);
}
