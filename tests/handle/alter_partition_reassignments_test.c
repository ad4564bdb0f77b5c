/* SPDX-License-Identifier: Apache-2.0 */
/* AlterPartitionReassignments as Kafka's ReplicationControlManager answers it. */
#include "handle/broker_fixture.h"
#include "handle/cluster/reassignment.h"
#include "tests/test.h"
#include "wire/api_alter_partition_reassignments.h"

/* Moves one partition; with 0 replicas it is cancelled. */
static struct alter_partition_reassignments_request *begin(struct broker_fixture *f,
                                                           struct exchange *exchange,
                                                           const char *topic, int32_t index,
                                                           const int32_t *replicas, uint32_t count)
{
    struct alter_partition_reassignments_request *body =
        exchange_begin(f, exchange, API_ALTER_PARTITION_REASSIGNMENTS, 1);
    body->topics = arena_allocate_array(&exchange->arena, 1, sizeof *body->topics);
    body->topics_count = 1;
    body->topics[0].name = slice_of(topic);
    body->topics[0].partitions_count = 1;
    body->topics[0].partitions =
        arena_allocate_array(&exchange->arena, 1, sizeof *body->topics[0].partitions);
    struct alter_partition_reassignments_request_reassignable_partition *partition =
        &body->topics[0].partitions[0];
    alter_partition_reassignments_request_reassignable_partition_init(partition);
    partition->partition_index = index;
    if (replicas == NULL)
        return body;
    partition->replicas =
        arena_allocate_array(&exchange->arena, count, sizeof *partition->replicas);
    memcpy(partition->replicas, replicas, count * sizeof *replicas);
    partition->replicas_count = count;
    return body;
}

static void finish(struct broker_fixture *f, struct exchange *exchange, enum error expected)
{
    const struct alter_partition_reassignments_response *answer = exchange_run(f, exchange);
    assert_kafka_error(answer->error_code, ERROR_NONE);
    assert_int_equal(answer->responses_count, 1);
    assert_int_equal(answer->responses[0].partitions_count, 1);
    assert_kafka_error(answer->responses[0].partitions[0].error_code, expected);
    assert_true(slice_is_null(answer->responses[0].partitions[0].error_message) ==
                (expected == ERROR_NONE));
    exchange_done(exchange);
}

static void ask(struct broker_fixture *f, const char *topic, int32_t index, const int32_t *replicas,
                uint32_t count, enum error expected)
{
    struct exchange exchange;
    begin(f, &exchange, topic, index, replicas, count);
    finish(f, &exchange, expected);
}

#define IDS(...)                                                                                   \
    (const int32_t[])                                                                              \
    {                                                                                              \
        __VA_ARGS__                                                                                \
    }

FIXTURE(broker_fixture_setup, broker_fixture_teardown);

/* A move begins, and is cancelled. */
TEST(a_move_begins_and_is_cancelled)
{
    struct broker_fixture *f = *state;
    fixture_raise_level(f);
    (void)fixture_replicated_topic(f, "orders");
    fixture_add_node(f, 4);
    ask(f, "orders", 0, IDS(4, 2, 3), 3, ERROR_NONE);
    struct catalog_partition partition = fixture_partition(f, "orders", 0);
    assert_int_equal(partition.replica_count, 4);
    assert_int_equal(partition.adding[0], 4);
    assert_int_equal(partition.removing[0], 1);
    ask(f, "orders", 0, NULL, 0, ERROR_NONE);
    assert_int_equal(fixture_partition(f, "orders", 0).replica_count, 3);
    ask(f, "orders", 0, NULL, 0, ERROR_NO_REASSIGNMENT_IN_PROGRESS);
}

/* Each mistake has Kafka's answer. */
TEST(mistakes_are_refused)
{
    struct broker_fixture *f = *state;
    fixture_raise_level(f);
    (void)fixture_replicated_topic(f, "orders");
    ask(f, "nothing", 0, IDS(1), 1, ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    ask(f, "orders", 3, IDS(1), 1, ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    ask(f, "orders", -1, IDS(1), 1, ERROR_UNKNOWN_TOPIC_OR_PARTITION);
    ask(f, "orders", 0, IDS(0), 0, ERROR_INVALID_REPLICA_ASSIGNMENT);
    ask(f, "orders", 0, IDS(1, 9), 2, ERROR_INVALID_REPLICA_ASSIGNMENT);
    ask(f, "orders", 0, IDS(1, 2, 1), 3, ERROR_INVALID_REPLICA_ASSIGNMENT);
    int32_t many[CATALOG_REPLICAS_MAX + 1] = {0};
    ask(f, "orders", 0, many, CATALOG_REPLICAS_MAX + 1, ERROR_INVALID_REPLICA_ASSIGNMENT);
    struct exchange exchange;
    begin(f, &exchange, "orders", 0, IDS(1, 2), 2)->allow_replication_factor_change = false;
    finish(f, &exchange, ERROR_INVALID_REPLICATION_FACTOR);
    begin(f, &exchange, "orders", 0, IDS(3, 2, 1), 3)->allow_replication_factor_change = false;
    finish(f, &exchange, ERROR_NONE);
    ask(f, "orders", 0, IDS(1, 2), 2, ERROR_NONE);
    f->proposer_error = ERROR_UNKNOWN_TOPIC_ID;
    ask(f, "orders", 0, IDS(1), 1, ERROR_UNKNOWN_TOPIC_OR_PARTITION);
}

/* No time is no time. */
TEST(a_request_without_time_is_not_tried)
{
    struct broker_fixture *f = *state;
    struct exchange exchange;
    (void)fixture_replicated_topic(f, "orders");
    uint32_t before = f->proposal_count;
    begin(f, &exchange, "orders", 0, IDS(1, 2), 2)->timeout_ms = 0;
    const struct alter_partition_reassignments_response *answer = exchange_run(f, &exchange);
    assert_kafka_error(answer->error_code, ERROR_REQUEST_TIMED_OUT);
    assert_int_equal(f->proposal_count, before);
    exchange_done(&exchange);
}

enum { MANY = 3 * REASSIGNMENT_WINDOW };

/* The request has 1,000 ms, and the quorum needs `slow_ms`. Returns the number of moves. */
static int ask_many(struct broker_fixture *f, int64_t slow_ms, enum error expected)
{
    struct exchange exchange;
    struct alter_partition_reassignments_request_reassignable_partition asked[MANY];
    struct alter_partition_reassignments_request *body =
        begin(f, &exchange, "orders", 0, IDS(2), 1);
    for (int32_t i = 0; i < MANY; i++) {
        asked[i] = body->topics[0].partitions[0];
        asked[i].partition_index = i;
    }
    body->topics[0].partitions = asked;
    body->topics[0].partitions_count = MANY;
    body->timeout_ms = 1000;
    f->proposals_wait = true;
    exchange_start(f, &exchange);
    simulated_executor_run_for(f->executor, slow_ms);
    fixture_propose_waiting(f);
    simulated_executor_run_until_idle(f->executor);
    const struct alter_partition_reassignments_response *answer = exchange_answer(&exchange);
    int moves = 0;
    assert_true(exchange.request.completed);
    for (int32_t i = 0; i < MANY; i++) {
        assert_int_equal(answer->responses[0].partitions[i].partition_index, i);
        assert_kafka_error(answer->responses[0].partitions[i].error_code, expected);
        moves += fixture_partition(f, "orders", i).adding_count > 0;
    }
    exchange_done(&exchange);
    return moves;
}

TEST(a_large_request_is_proposed_in_a_window)
{
    struct broker_fixture *f = *state;
    fixture_raise_level(f);
    (void)fixture_topic(f, "orders", MANY);
    fixture_add_node(f, 2);
    assert_int_equal(ask_many(f, 2000, ERROR_REQUEST_TIMED_OUT), REASSIGNMENT_WINDOW);
    assert_int_equal(ask_many(f, 500, ERROR_NONE), MANY);
}
