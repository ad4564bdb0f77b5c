/* SPDX-License-Identifier: Apache-2.0 */
/* Transactions that take too long, and transactional ids that nobody uses. */
#include "tests/test.h"
#include "transaction/state.h"
#include "transaction/transaction_fixture.h"

FIXTURE(node_setup, node_teardown);

TEST(a_transaction_that_takes_too_long_is_aborted)
{
    struct node *node = *state;
    struct producer producer = nobody;
    assert_error(initialise(node, &producer), ERROR_NONE);
    assert_error(add(node, &producer, "orders", 0), ERROR_NONE);
    node_run(node, TIMEOUT_MS - TIMEOUT_CHECK_MS);
    assert_state(node, "Ongoing", 0, 1);
    node_run(node, 3 * TIMEOUT_CHECK_MS);
    assert_state(node, "CompleteAbort", 1, 0);
    assert_false(node->last.commits);
    assert_int_equal(node->last.producer_epoch, 1); /* Nothing of the old epoch comes after it. */
    assert_error(end(node, &producer, true), ERROR_PRODUCER_FENCED);
    assert_error(add(node, &producer, "orders", 0), ERROR_PRODUCER_FENCED);
    assert_error(initialise(node, &producer), ERROR_NONE);
    assert_int_equal(producer.epoch, 1);
    assert_error(add(node, &producer, "orders", 0), ERROR_NONE);
}

TEST(an_id_that_nobody_uses_is_forgotten)
{
    struct node *node = *state;
    struct producer producer = nobody;
    assert_error(initialise(node, &producer), ERROR_NONE);
    node_run(node, ID_EXPIRATION_MS - EXPIRY_CHECK_MS);
    assert_state(node, "Empty", 0, 0);
    node_run(node, 3 * EXPIRY_CHECK_MS);
    assert_state(node, NULL, 0, 0);
    assert_error(add(node, &producer, "orders", 0), ERROR_INVALID_PRODUCER_ID_MAPPING);
    node_restart(node);
    assert_state(node, NULL, 0, 0);
    struct producer again = nobody;
    assert_error(initialise(node, &again), ERROR_NONE);
    assert_true(again.id != producer.id);
}

/* The topic was there before transactions were served: nobody said that this node was elected. */
TEST(a_partition_that_nobody_took_up_is_loaded)
{
    struct node *node = *state;
    struct producer producer = nobody;
    assert_error(initialise(node, &producer), ERROR_NONE);
    for (int i = 0; i < STATE_PARTITIONS; i++)
        transaction_coordinator_resigned(node->coordinator, i);
    node_run(node, TIMEOUT_CHECK_MS);
    node_load(node);
    assert_error(add(node, &producer, "orders", 0), ERROR_NONE);
    for (int i = 0; i < STATE_PARTITIONS; i++)
        transaction_coordinator_resigned(node->coordinator, i);
    /* The first who asks need not wait for that. */
    assert_error(add(node, &producer, "orders", 1), ERROR_COORDINATOR_LOAD_IN_PROGRESS);
    node_load(node);
    assert_error(add(node, &producer, "orders", 1), ERROR_NONE);
}

TEST(ids_expire_in_turns)
{
    struct node *node = *state;
    struct transaction_coordinator *coordinator = node->coordinator;
    for (int i = 0; i < 6; i++) {
        struct transaction_request request = {.kind = TRANSACTION_INITIALISE,
                                              .transactional_id = slice_from(&"abcdef"[i], 1),
                                              .producer_id = -1,
                                              .producer_epoch = -1,
                                              .timeout_ms = TIMEOUT_MS,
                                              .fresh_producer_id = -1};
        assert_error(ask(node, &request), ERROR_NONE);
    }
    assert_int_equal(HASH_COUNT(coordinator->transactions), 6);
    coordinator->options.executor->turn_size_max = 1;
    simulated_executor_clock(node->disk.time)->now_ns += (int64_t)ID_EXPIRATION_MS * 1000000;
    transaction_timeouts_due(&coordinator->timeout_timer);
    assert_true(table_cursor_has_more(&coordinator->timeout_cursor));
    transaction_expiry_due(&coordinator->expiry_timer);
    assert_int_equal(coordinator->under_way, 1);
    node_run(node, 100);
    assert_null(coordinator->transactions);
}
