/* SPDX-License-Identifier: Apache-2.0 */
/* Who coordinates what, and looking at it. */
#include "partition/handover.h"
#include "tests/test.h"
#include "transaction/transaction_fixture.h"

FIXTURE(node_setup, node_teardown);

TEST(the_first_use_makes_the_topic)
{
    struct node *node = *state;
    struct producer producer = nobody;
    node->partition_count = 0;
    assert_error(initialise(node, &producer), ERROR_COORDINATOR_NOT_AVAILABLE);
    assert_int_equal(node->creations, 1);
    assert_error(transaction_coordinator_check(node->coordinator, SLICE_EMPTY),
                 ERROR_INVALID_REQUEST);
}

/* With a record and a marker on their way. */
TEST(who_leads_no_more_answers_for_nothing)
{
    struct node *node = *state;
    struct producer producer = nobody;
    assert_error(initialise(node, &producer), ERROR_NONE);
    assert_error(add(node, &producer, "orders", 0), ERROR_NONE);
    node->holds_deliveries = true;
    assert_error(end(node, &producer, true), ERROR_NONE);
    assert_int_equal(node->held_count, 1);
    node_resign(node);
    node_run(node, 0);
    assert_int_equal(node->held_count, 0);
    assert_error(end(node, &producer, true), ERROR_NOT_COORDINATOR);
    node->holds_deliveries = false;
    node_lead(node);
    node_load(node);
    node_run(node, 0);
    assert_state(node, "CompleteCommit", 0, 0);
}

TEST(verifying_tells_which_partitions_belong)
{
    struct node *node = *state;
    struct producer producer = nobody;
    const struct transaction_partition asked[] = {{slice_of("orders"), 0}, {slice_of("orders"), 1}};
    enum error errors[2];
    transaction_verify(node->coordinator, copier(), 1000, 0, asked, 2, errors);
    assert_error(errors[0], ERROR_INVALID_PRODUCER_ID_MAPPING);
    assert_error(initialise(node, &producer), ERROR_NONE);
    assert_error(add(node, &producer, "orders", 0), ERROR_NONE);
    transaction_verify(node->coordinator, copier(), producer.id, 0, asked, 2, errors);
    assert_error(errors[0], ERROR_NONE);
    assert_error(errors[1], ERROR_TRANSACTION_ABORTABLE);
    transaction_verify(node->coordinator, copier(), producer.id, 1, asked, 2, errors);
    assert_error(errors[0], ERROR_PRODUCER_FENCED);
    transaction_verify(node->coordinator, copier(), producer.id + 1, 0, asked, 2, errors);
    assert_error(errors[1], ERROR_INVALID_PRODUCER_ID_MAPPING);
    assert_error(end(node, &producer, true), ERROR_NONE);
    transaction_verify(node->coordinator, copier(), producer.id, 0, asked, 2, errors);
    assert_error(errors[0], ERROR_TRANSACTION_ABORTABLE);
}

static void hand_over(struct node *node, enum handover_step step)
{
    for (int32_t i = 0; i < (int32_t)node->partition_count; i++)
        (void)partition_hand_over(
            partition_table_find(node->table, slice_of("__transaction_state"), i), step,
            node->epoch, 9);
}

/* The producer may have begun its next transaction at the successor. A refusal would be fatal. */
TEST(a_coordinator_that_may_have_a_successor_refuses_nothing_for_good)
{
    struct node *node = *state;
    struct producer producer = nobody;
    const struct transaction_partition asked = {slice_of("orders"), 0};
    enum error error;
    assert_error(initialise(node, &producer), ERROR_NONE);
    assert_error(add(node, &producer, "orders", 0), ERROR_NONE);
    assert_error(end(node, &producer, true), ERROR_NONE);
    hand_over(node, HANDOVER_SWITCH);
    transaction_verify(node->coordinator, copier(), producer.id, 0, &asked, 1, &error);
    assert_error(error, ERROR_NOT_COORDINATOR);
    assert_error(end(node, &producer, false), ERROR_NOT_COORDINATOR);
    hand_over(node, HANDOVER_NONE);
    assert_error(end(node, &producer, false), ERROR_INVALID_TXN_STATE);
}

static void count(void *context, const struct transaction_view *view)
{
    assert_true(slice_equals(view->transactional_id, copier()));
    ++*(int *)context;
}

TEST(a_listing_has_what_is_stored)
{
    struct node *node = *state;
    struct producer producer = nobody;
    int listed = 0;
    transaction_each(node->coordinator, count, &listed);
    assert_int_equal(listed, 0);
    assert_error(initialise(node, &producer), ERROR_NONE);
    transaction_each(node->coordinator, count, &listed);
    assert_int_equal(listed, 1);
}
