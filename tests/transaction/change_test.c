/* SPDX-License-Identifier: Apache-2.0 */
/* Transactions from their first partition to their last marker, in both flows. */
#include "transaction/transaction_fixture.h"

#include "base/memory.h"
#include "tests/test.h"

FIXTURE(node_setup, node_teardown);

TEST(the_classic_flow_keeps_one_epoch)
{
    struct node *node = *state;
    struct producer producer = nobody;
    assert_error(initialise(node, &producer), ERROR_NONE);
    assert_state(node, "Empty", 0, 0);
    for (int i = 0; i < 3; i++) {
        bool commits = i != 1;
        assert_error(add(node, &producer, "orders", 0), ERROR_NONE);
        assert_error(add(node, &producer, "orders", 1), ERROR_NONE);
        assert_error(add(node, &producer, "orders", 0), ERROR_NONE);
        assert_state(node, "Ongoing", 0, 2);
        assert_error(end(node, &producer, commits), ERROR_NONE);
        assert_state(node, commits ? "CompleteCommit" : "CompleteAbort", 0, 0);
        assert_int_equal(node->delivered, i + 1);
        assert_int_equal(node->last.commits, commits);
        assert_int_equal(node->last.producer_epoch, 0);
        assert_int_equal(node->last.producer_id, producer.id);
        /* Its answer was lost, and it asks again. */
        assert_error(end(node, &producer, commits), ERROR_NONE);
        assert_error(end(node, &producer, !commits), ERROR_INVALID_TXN_STATE);
    }
}

TEST(the_new_flow_has_an_epoch_for_each_transaction)
{
    struct node *node = *state;
    struct producer producer = {-1, -1, 2};
    assert_error(initialise(node, &producer), ERROR_NONE);
    for (int16_t i = 0; i < 3; i++) {
        struct producer late = producer;
        assert_error(add(node, &producer, "orders", 0), ERROR_NONE);
        assert_error(end(node, &producer, true), ERROR_NONE);
        assert_int_equal(producer.epoch, i + 1);
        assert_int_equal(node->last.producer_epoch, i + 1);
        assert_int_equal(node->last.transaction_version, 2);
        struct producer again = late;
        assert_error(end(node, &again, true), ERROR_NONE);
        assert_int_equal(again.epoch, producer.epoch);
        again = late;
        assert_error(end(node, &again, false), ERROR_INVALID_TXN_STATE);
    }
}

/* One that was on its way for long. */
TEST(a_late_end_never_touches_the_next_transaction)
{
    struct node *node = *state;
    struct producer producer = {-1, -1, 2};
    assert_error(initialise(node, &producer), ERROR_NONE);
    struct producer late = producer;
    assert_error(add(node, &producer, "orders", 0), ERROR_NONE);
    assert_error(end(node, &producer, true), ERROR_NONE);
    assert_error(add(node, &producer, "orders", 1), ERROR_NONE);
    assert_error(end(node, &late, true), ERROR_PRODUCER_FENCED);
    assert_error(end(node, &late, false), ERROR_PRODUCER_FENCED);
    assert_error(add(node, &late, "orders", 2), ERROR_PRODUCER_FENCED);
    assert_state(node, "Ongoing", 1, 1);
}

TEST(an_empty_transaction_needs_no_markers)
{
    struct node *node = *state;
    struct producer producer = {-1, -1, 2};
    assert_error(initialise(node, &producer), ERROR_NONE);
    assert_error(end(node, &producer, true), ERROR_INVALID_TXN_STATE);
    assert_error(end(node, &producer, false), ERROR_NONE);
    assert_state(node, "CompleteAbort", 1, 0);
    assert_int_equal(node->delivered, 0);
}

TEST(while_markers_are_written_the_producer_waits)
{
    struct node *node = *state;
    struct producer producer = nobody;
    assert_error(initialise(node, &producer), ERROR_NONE);
    assert_error(add(node, &producer, "orders", 0), ERROR_NONE);
    node->holds_deliveries = true;
    assert_error(end(node, &producer, true), ERROR_NONE);
    assert_state(node, "PrepareCommit", 0, 1);
    assert_error(add(node, &producer, "orders", 0), ERROR_CONCURRENT_TRANSACTIONS);
    assert_error(end(node, &producer, true), ERROR_CONCURRENT_TRANSACTIONS);
    assert_error(initialise(node, &producer), ERROR_CONCURRENT_TRANSACTIONS);
    deliver_all(node, ERROR_NONE);
    node_run(node, 0);
    assert_state(node, "CompleteCommit", 0, 0);
    assert_error(add(node, &producer, "orders", 0), ERROR_NONE);
}

static void count_answer(struct transaction_request *request)
{
    request->producer_epoch++;
}

/* Who may wait is answered once the last transaction is complete, or after a while. */
TEST(a_request_may_wait_for_the_markers)
{
    struct node *node = *state;
    struct producer producer = nobody;
    const struct transaction_partition partition = {slice_of("orders"), 1};
    assert_error(initialise(node, &producer), ERROR_NONE);
    for (int i = 0; i < 3; i++) {
        assert_error(add(node, &producer, "orders", 0), ERROR_NONE);
        node->holds_deliveries = true;
        assert_error(end(node, &producer, true), ERROR_NONE);
        struct transaction_request request = {.kind = TRANSACTION_ADD,
                                              .transactional_id = copier(),
                                              .producer_id = producer.id,
                                              .producer_epoch = producer.epoch,
                                              .waits = true,
                                              .partitions = &partition,
                                              .partition_count = 1,
                                              .fresh_producer_id = -1,
                                              .done = count_answer};
        transaction_request_start(node->coordinator, &request);
        node_run(node, 100);
        assert_int_equal(request.producer_epoch, producer.epoch);
        if (i == 0)
            deliver_all(node, ERROR_NONE);
        if (i == 1)
            node_resign(node);
        node_run(node, 1000);
        assert_int_equal(request.producer_epoch, producer.epoch + 1);
        assert_error(request.error, i == 0   ? ERROR_NONE
                                    : i == 1 ? ERROR_NOT_COORDINATOR
                                             : ERROR_CONCURRENT_TRANSACTIONS);
        node->holds_deliveries = false;
        deliver_all(node, ERROR_NONE);
        if (i == 1)
            node_restart(node);
        node_run(node, 0);
    }
}

/* It has its epoch with one request, and the old one's transaction is aborted. */
TEST(a_new_instance_may_wait_for_the_abort)
{
    struct node *node = *state;
    struct producer old = nobody;
    assert_error(initialise(node, &old), ERROR_NONE);
    assert_error(add(node, &old, "orders", 0), ERROR_NONE);
    struct transaction_request request = {.kind = TRANSACTION_INITIALISE,
                                          .producer_id = -1,
                                          .producer_epoch = -1,
                                          .waits = true,
                                          .timeout_ms = TIMEOUT_MS};
    assert_error(ask(node, &request), ERROR_NONE);
    assert_int_equal(request.result_producer_epoch, 2);
    assert_int_equal(node->delivered, 1);
}

TEST(refused_markers_are_tried_again)
{
    struct node *node = *state;
    struct producer producer = nobody;
    assert_error(initialise(node, &producer), ERROR_NONE);
    assert_error(add(node, &producer, "orders", 0), ERROR_NONE);
    node->holds_deliveries = true;
    assert_error(end(node, &producer, false), ERROR_NONE);
    deliver_all(node, ERROR_TRANSACTION_COORDINATOR_FENCED);
    node->holds_deliveries = false;
    node_run(node, 0);
    assert_state(node, "PrepareAbort", 0, 1);
    node_run(node, TIMEOUT_CHECK_MS);
    assert_state(node, "CompleteAbort", 0, 0);
}

TEST(a_new_instance_fences_the_old_one)
{
    struct node *node = *state;
    struct producer old = nobody;
    struct producer young = nobody;
    assert_error(initialise(node, &old), ERROR_NONE);
    assert_error(add(node, &old, "orders", 0), ERROR_NONE);
    assert_error(initialise(node, &young), ERROR_CONCURRENT_TRANSACTIONS);
    assert_false(node->last.commits); /* Its transaction was aborted. */
    assert_error(initialise(node, &young), ERROR_NONE);
    assert_int_equal(young.id, old.id);
    assert_int_equal(young.epoch, 2);
    assert_error(add(node, &old, "orders", 0), ERROR_PRODUCER_FENCED);
    assert_error(end(node, &old, true), ERROR_PRODUCER_FENCED);
    assert_error(initialise(node, &old), ERROR_PRODUCER_FENCED);
    assert_error(add(node, &young, "orders", 0), ERROR_NONE);
}

TEST(timeouts_out_of_bounds_are_refused)
{
    struct node *node = *state;
    static const int32_t refused[] = {0, -1, TIMEOUT_MAX_MS + 1, INT32_MAX};
    for (size_t i = 0; i < sizeof refused / sizeof refused[0]; i++) {
        struct transaction_request request = {.kind = TRANSACTION_INITIALISE,
                                              .producer_id = -1,
                                              .producer_epoch = -1,
                                              .timeout_ms = refused[i]};
        assert_error(ask(node, &request), ERROR_INVALID_TRANSACTION_TIMEOUT);
    }
    assert_state(node, NULL, 0, 0);
}

/* Until it is answered with NONE, as a client does. */
static void insist(struct node *node, struct producer *producer, int step)
{
    enum error error = ERROR_UNKNOWN_SERVER;
    for (int tries = 0; error != ERROR_NONE && tries < 5; tries++) {
        error = step == 0   ? initialise(node, producer)
                : step == 1 ? add(node, producer, "orders", 3)
                            : end(node, producer, true);
        assert_true(error == ERROR_NONE || error == ERROR_COORDINATOR_NOT_AVAILABLE ||
                    error == ERROR_CONCURRENT_TRANSACTIONS);
        node_run(node, 1000);
    }
    assert_error(error, ERROR_NONE);
}

/* Each allocation on the way is refused once: the client hears that it may ask again, and the
 * transaction is complete in the end. */
TEST(short_memory_delays_and_loses_nothing)
{
    struct node *node = *state;
    int fired = 1;
    for (long countdown = 0; fired; countdown++) {
        struct producer producer = nobody;
        insist(node, &producer, 0);
        int delivered = node->delivered;
        memory_fault_arm(countdown);
        insist(node, &producer, 1);
        insist(node, &producer, 2);
        fired = memory_fault_fired();
        memory_fault_arm(-1);
        node_run(node, TIMEOUT_CHECK_MS);
        assert_state(node, "CompleteCommit", producer.epoch, 0);
        assert_int_equal(node->delivered, delivered + 1);
    }
}
