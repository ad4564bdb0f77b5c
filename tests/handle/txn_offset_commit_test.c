/* SPDX-License-Identifier: Apache-2.0 */
/* Offsets committed in transactions, as clients see them. */
#include "handle/memory_sweep.h"

#include "group/group.h"
#include "handle/transactions/coordination.h"
#include "tests/test.h"
#include "wire/api_add_offsets_to_txn.h"
#include "wire/api_init_producer_id.h"
#include "wire/api_offset_fetch.h"
#include "wire/api_txn_offset_commit.h"

enum { PRODUCER_ID = 5 };

static bool coordinates(void *context)
{
    struct broker_fixture *f = context;
    return group_coordinator_check(f->broker.groups, slice_of("g")) == ERROR_NONE;
}

/* This node coordinates every group; topic "orders" has two partitions. */
static void coordinator(struct broker_fixture *f)
{
    fixture_set(f, "offsets.topic.num.partitions", "1");
    fixture_topic(f, "orders", 2);
    assert_true(simulated_executor_run_until(f->executor, coordinates, f, 10000));
}

static void commit_done(struct group_commit *commit)
{
    commit->write = NULL;
}

static void commit(struct broker_fixture *f, int32_t partition, int64_t offset, bool in_transaction)
{
    struct group_offset one = {.topic = slice_of("orders"),
                               .partition = partition,
                               .offset = offset,
                               .leader_epoch = -1,
                               .metadata = SLICE_EMPTY};
    struct group_commit request = {.group_id = slice_of("g"),
                                   .generation_id = -1,
                                   .is_transactional = in_transaction,
                                   .producer_id = PRODUCER_ID,
                                   .offsets = &one,
                                   .offset_count = 1,
                                   .done = commit_done};
    group_commit_start(f->broker.groups, &request);
    simulated_executor_run_until_idle(f->executor);
    assert_int_equal(one.error, ERROR_NONE);
}

struct fetched {
    uint32_t count;
    int64_t offsets[2];
    int16_t errors[2];
};

/* Partitions 0 and 1 of orders by name, or with `all` whatever the group has. */
static struct fetched fetch(struct broker_fixture *f, int16_t version, bool stable, bool all)
{
    struct exchange exchange;
    struct offset_fetch_request *body = exchange_begin(f, &exchange, API_OFFSET_FETCH, version);
    int32_t partitions[] = {0, 1};
    struct offset_fetch_request_topic topic = {slice_of("orders"), partitions, 2};
    struct offset_fetch_request_topics topics = {slice_of("orders"), {{0}}, partitions, 2};
    struct offset_fetch_request_group group;
    offset_fetch_request_group_init(&group);
    group.group_id = slice_of("g");
    group.topics = all ? NULL : &topics;
    group.topics_count = !all;
    body->group_id = slice_of("g");
    body->topics = all ? NULL : &topic;
    body->topics_count = !all;
    body->groups = &group;
    body->groups_count = 1;
    body->require_stable = stable;
    exchange_start(f, &exchange);
    simulated_executor_run_for(f->executor, 20);
    const struct offset_fetch_response *answer = exchange_answer(&exchange);
    struct fetched fetched = {0};
    if (version >= 8) {
        const struct offset_fetch_response_topics *got = answer->groups[0].topics;
        for (; fetched.count < got->partitions_count; fetched.count++) {
            fetched.offsets[fetched.count] = got->partitions[fetched.count].committed_offset;
            fetched.errors[fetched.count] = got->partitions[fetched.count].error_code;
        }
    } else {
        const struct offset_fetch_response_topic *got = answer->topics;
        for (; fetched.count < got->partitions_count; fetched.count++) {
            fetched.offsets[fetched.count] = got->partitions[fetched.count].committed_offset;
            fetched.errors[fetched.count] = got->partitions[fetched.count].error_code;
        }
    }
    exchange_done(&exchange);
    return fetched;
}

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

/* A client that asks for stable offsets is sent away until the marker; others read the old one. */
TEST(stable_offsets_wait_for_the_transaction)
{
    struct broker_fixture *f = *state;
    coordinator(f);
    commit(f, 0, 7, false);
    commit(f, 0, 8, true);
    commit(f, 1, 9, true);
    for (int16_t version = 7; version <= 9; version++) {
        struct fetched plain = fetch(f, version, false, false);
        assert_int_equal(plain.offsets[0], 7);
        assert_int_equal(plain.offsets[1], -1);
        assert_kafka_error(plain.errors[0], ERROR_NONE);
        struct fetched stable = fetch(f, version, true, false);
        for (int i = 0; i < 2; i++) {
            assert_int_equal(stable.offsets[i], -1);
            assert_kafka_error(stable.errors[i], ERROR_UNSTABLE_OFFSET_COMMIT);
        }
        struct fetched all = fetch(f, version, true, true);
        assert_int_equal(all.count, 1);
        assert_kafka_error(all.errors[0], ERROR_UNSTABLE_OFFSET_COMMIT);
    }
    group_transaction_ended(f->broker.groups, 0, PRODUCER_ID, true);
    struct fetched stable = fetch(f, 9, true, false);
    assert_int_equal(stable.offsets[0], 8);
    assert_int_equal(stable.offsets[1], 9);
    assert_kafka_error(stable.errors[0], ERROR_NONE);
}

/* ---- the request ---- */

struct producer {
    int64_t id;
    int16_t epoch;
};

static bool coordinates_transactions(void *context)
{
    struct broker_fixture *f = context;
    return transaction_coordinator_check(f->broker.transactions, slice_of("copier")) == ERROR_NONE;
}

/* The producer "copier", with this node as everybody's coordinator. */
static struct producer copier(struct broker_fixture *f)
{
    struct exchange exchange;
    fixture_set(f, "transaction.state.log.num.partitions", "1");
    fixture_raise_level(f);
    assert_true(group_coordinator_change_over(f->broker.groups));
    coordinator(f);
    assert_true(simulated_executor_run_until(f->executor, coordinates_transactions, f, 10000));
    struct init_producer_id_request *body = exchange_begin(f, &exchange, API_INIT_PRODUCER_ID, 4);
    body->transactional_id = slice_of("copier");
    body->transaction_timeout_ms = 60000;
    exchange_start(f, &exchange);
    simulated_executor_run_for(f->executor, 20);
    const struct init_producer_id_response *answer = exchange_answer(&exchange);
    assert_kafka_error(answer->error_code, ERROR_NONE);
    struct producer producer = {answer->producer_id, answer->producer_epoch};
    exchange_done(&exchange);
    return producer;
}

static void add_offsets(struct broker_fixture *f, struct producer producer)
{
    struct exchange exchange;
    struct add_offsets_to_txn_request *body =
        exchange_begin(f, &exchange, API_ADD_OFFSETS_TO_TXN, 3);
    body->transactional_id = slice_of("copier");
    body->producer_id = producer.id;
    body->producer_epoch = producer.epoch;
    body->group_id = slice_of("g");
    exchange_start(f, &exchange);
    simulated_executor_run_for(f->executor, 20);
    const struct add_offsets_to_txn_response *answer = exchange_answer(&exchange);
    assert_kafka_error(answer->error_code, ERROR_NONE);
    exchange_done(&exchange);
}

/* Offset 7 of that partition of orders; its error. */
static int16_t commit_txn(struct broker_fixture *f, int16_t version, struct producer producer,
                          int32_t partition, int32_t generation)
{
    struct exchange exchange;
    struct txn_offset_commit_request_partition asked = {partition, 7, -1, SLICE_NULL};
    struct txn_offset_commit_request_topic topic = {
        .name = slice_of("orders"), .partitions = &asked, .partitions_count = 1};
    struct txn_offset_commit_request *body =
        exchange_begin(f, &exchange, API_TXN_OFFSET_COMMIT, version);
    body->transactional_id = slice_of("copier");
    body->group_id = slice_of("g");
    body->producer_id = producer.id;
    body->producer_epoch = producer.epoch;
    body->generation_id_or_member_epoch = generation;
    body->member_id = SLICE_EMPTY;
    body->topics = &topic;
    body->topics_count = 1;
    exchange_start(f, &exchange);
    simulated_executor_run_for(f->executor, 20);
    const struct txn_offset_commit_response *answer = exchange_answer(&exchange);
    assert_int_equal(answer->topics_count, 1);
    assert_slice(answer->topics[0].name, "orders");
    assert_int_equal(answer->topics[0].partitions[0].partition_index, partition);
    int16_t error = answer->topics[0].partitions[0].error_code;
    exchange_done(&exchange);
    return error;
}

/* Clients up to version 4 say first that they will; newer ones leave it to the group. */
TEST(the_group_must_be_in_the_transaction)
{
    struct broker_fixture *f = *state;
    struct producer producer = copier(f);
    for (int16_t version = 0; version <= 4; version++)
        assert_kafka_error(commit_txn(f, version, producer, 0, -1),
                           version < 4 ? ERROR_INVALID_TXN_STATE : ERROR_TRANSACTION_ABORTABLE);
    assert_int_equal(fetch(f, 7, true, false).errors[0], 0);
    add_offsets(f, producer);
    for (int16_t version = 0; version <= 4; version++)
        assert_kafka_error(commit_txn(f, version, producer, 0, -1), ERROR_NONE);
    assert_kafka_error(fetch(f, 7, true, false).errors[0], ERROR_UNSTABLE_OFFSET_COMMIT);
}

TEST(new_clients_leave_it_to_the_group)
{
    struct broker_fixture *f = *state;
    struct producer producer = copier(f);
    assert_kafka_error(commit_txn(f, 5, producer, 0, -1), ERROR_NONE);
    assert_kafka_error(commit_txn(f, 5, producer, 1, -1), ERROR_NONE);
    assert_kafka_error(fetch(f, 7, true, false).errors[1], ERROR_UNSTABLE_OFFSET_COMMIT);
}

/* Its partition's log could not be opened a moment ago: offsets that no transaction knows of would
 * be pending for ever. */
TEST(no_offset_is_left_out_of_its_transaction)
{
    struct broker_fixture *f = *state;
    struct producer producer = copier(f);
    struct simulated_fault fault = {.operations = SIMULATED_OPEN,
                                    .path_part = "__consumer_offsets-0",
                                    .error = ERROR_TOO_MANY_OPEN_FILES};
    simulated_storage_fail(f->storage, &fault);
    assert_kafka_error(commit_txn(f, 5, producer, 0, -1), ERROR_COORDINATOR_NOT_AVAILABLE);
    assert_int_equal(simulated_storage_faults_met(f->storage), 1);
    assert_kafka_error(commit_txn(f, 5, producer, 0, -1), ERROR_NONE);
    struct transaction_view view;
    assert_int_equal(transaction_describe(f->broker.transactions, slice_of("copier"), &view),
                     ERROR_NONE);
    assert_int_equal(view.partition_count, 1);
}

TEST(wrong_requests_are_refused)
{
    struct broker_fixture *f = *state;
    struct producer producer = copier(f);
    add_offsets(f, producer);
    assert_kafka_error(commit_txn(f, 3, producer, 2, -1), ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    assert_kafka_error(commit_txn(f, 3, producer, -1, -1), ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    assert_kafka_error(commit_txn(f, 3, producer, 0, 4), ERROR_ILLEGAL_GENERATION);
    struct producer stranger = {producer.id + 1, 0};
    assert_kafka_error(commit_txn(f, 3, stranger, 0, -1), ERROR_INVALID_PRODUCER_ID_MAPPING);
    assert_int_equal(fetch(f, 7, true, false).errors[0], 0);
}

/* ---- without memory ---- */

static struct producer swept_producer;

static void sweep_prepare(struct broker_fixture *f)
{
    swept_producer = copier(f);
}

static void sweep_fill(struct broker_fixture *f, struct arena *arena, void *body)
{
    struct txn_offset_commit_request *commit = body;
    (void)f;
    commit->transactional_id = slice_of("copier");
    commit->group_id = slice_of("g");
    commit->producer_id = swept_producer.id;
    commit->producer_epoch = swept_producer.epoch;
    commit->generation_id_or_member_epoch = -1;
    commit->member_id = SLICE_EMPTY;
    commit->topics_count = 1;
    commit->topics = arena_allocate(arena, sizeof *commit->topics);
    commit->topics[0].name = slice_of("orders");
    commit->topics[0].partitions_count = 1;
    commit->topics[0].partitions = arena_allocate(arena, sizeof *commit->topics[0].partitions);
    commit->topics[0].partitions[0].committed_offset = 7;
    commit->topics[0].partitions[0].committed_leader_epoch = -1;
}

static int16_t sweep_error(const void *answer)
{
    const struct txn_offset_commit_response *response = answer;
    return response->topics[0].partitions[0].error_code;
}

TEST_WITH(refused_memory_is_survived, NULL, NULL)
{
    sweep_handler(&(struct swept){.key = API_TXN_OFFSET_COMMIT,
                                  .version = 5,
                                  .prepare = sweep_prepare,
                                  .fill = sweep_fill,
                                  .error = sweep_error});
}
