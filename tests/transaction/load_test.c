/* SPDX-License-Identifier: Apache-2.0 */
/* Taking transactions up from __transaction_state after a stop and a crash. */
#include "tests/test.h"
#include "transaction/transaction_fixture.h"

static void survives(struct node *node, void (*again)(struct node *node))
{
    struct producer producer = {-1, -1, 2};
    assert_error(initialise(node, &producer), ERROR_NONE);
    again(node);
    assert_state(node, "Empty", 0, 0);
    assert_error(add(node, &producer, "orders", 0), ERROR_NONE);
    assert_error(add(node, &producer, "payments", 1), ERROR_NONE);
    again(node);
    assert_state(node, "Ongoing", 0, 2);
    struct producer before = producer;
    assert_error(end(node, &producer, true), ERROR_NONE);
    again(node);
    assert_state(node, "CompleteCommit", 1, 0);
    assert_error(end(node, &before, true), ERROR_NONE);
    assert_int_equal(before.epoch, 1);
    assert_error(add(node, &producer, "orders", 0), ERROR_NONE);
}

FIXTURE(node_setup, node_teardown);

TEST(a_clean_stop_keeps_transactions)
{
    survives(*state, node_restart);
}

TEST(a_crash_keeps_transactions)
{
    survives(*state, node_crash);
}

/* What was promised to the client is done by the next coordinator. */
TEST(a_prepared_transaction_is_completed)
{
    struct node *node = *state;
    for (int i = 0; i < 4; i++) {
        bool commits = i % 2 == 0;
        struct producer producer = nobody;
        assert_error(initialise(node, &producer), ERROR_NONE);
        assert_error(add(node, &producer, "orders", 0), ERROR_NONE);
        node->holds_deliveries = true;
        assert_error(end(node, &producer, commits), ERROR_NONE);
        assert_int_equal(node->delivered, i);
        if (i < 2)
            node_stop(node, true);
        else
            node_stop(node, false);
        node->holds_deliveries = false;
        node_start(node);
        node_lead(node);
        node_load(node);
        node_run(node, 0);
        assert_int_equal(node->delivered, i + 1);
        assert_int_equal(node->last.commits, commits);
        assert_state(node, commits ? "CompleteCommit" : "CompleteAbort", producer.epoch, 0);
    }
}

TEST(a_loading_coordinator_asks_for_patience)
{
    struct node *node = *state;
    struct producer producer = nobody;
    assert_error(initialise(node, &producer), ERROR_NONE);
    node_stop(node, true);
    node_start(node);
    node_lead(node);
    assert_true(transaction_coordinator_loading(node->coordinator));
    assert_error(transaction_coordinator_check(node->coordinator, copier()),
                 ERROR_COORDINATOR_LOAD_IN_PROGRESS);
    node_load(node);
    assert_error(add(node, &producer, "orders", 0), ERROR_NONE);
}
