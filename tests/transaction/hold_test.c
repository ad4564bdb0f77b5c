/* SPDX-License-Identifier: Apache-2.0 */
/* The hold of the backup delays decisions to commit, and nothing else. */
#include "transaction/hold.h"

#include "tests/test.h"
#include "transaction/transaction_fixture.h"

struct commit {
    struct transaction_request request;
    bool is_done;
};

static void ended(struct transaction_request *request)
{
    container_of(request, struct commit, request)->is_done = true;
}

static void commit_start(struct node *node, const struct producer *producer, struct commit *commit)
{
    *commit = (struct commit){.request = {.kind = TRANSACTION_END,
                                          .transactional_id = copier(),
                                          .producer_id = producer->id,
                                          .producer_epoch = producer->epoch,
                                          .commits = true,
                                          .fresh_producer_id = -1,
                                          .done = ended}};
    transaction_request_start(node->coordinator, &commit->request);
}

static struct producer begun(struct node *node)
{
    struct producer producer = nobody;
    assert_error(initialise(node, &producer), ERROR_NONE);
    assert_error(add(node, &producer, "orders", 0), ERROR_NONE);
    return producer;
}

FIXTURE(node_setup, node_teardown);

TEST(only_a_commit_waits_for_the_hold)
{
    struct node *node = *state;
    struct commit commit;
    transaction_hold_begin(node->coordinator);
    struct producer producer = begun(node);
    assert_error(end(node, &producer, false), ERROR_NONE);
    node_run(node, 10);
    assert_error(add(node, &producer, "orders", 0), ERROR_NONE);
    commit_start(node, &producer, &commit);
    node_run(node, TRANSACTION_HOLD_MS / 2);
    assert_false(commit.is_done);
    assert_state(node, "Ongoing", 0, 1);
    assert_true(transaction_commits_are_complete(node->coordinator));
    assert_true(transaction_hold_end(node->coordinator));
    node_run(node, 10);
    assert_true(commit.is_done);
    assert_error(commit.request.error, ERROR_NONE);
    assert_state(node, "CompleteCommit", 0, 0);
}

TEST(a_hold_ends_by_itself_and_cannot_be_prolonged)
{
    struct node *node = *state;
    struct commit commit;
    struct producer producer = begun(node);
    transaction_hold_begin(node->coordinator);
    commit_start(node, &producer, &commit);
    node_run(node, TRANSACTION_HOLD_MS + 10);
    assert_true(commit.is_done);
    assert_false(transaction_hold_end(node->coordinator));

    assert_error(add(node, &producer, "orders", 0), ERROR_NONE);
    transaction_hold_begin(node->coordinator);
    commit_start(node, &producer, &commit);
    transaction_hold_begin(node->coordinator);
    node_run(node, 10);
    assert_true(commit.is_done);
    assert_true(transaction_hold_end(node->coordinator));
}

TEST(a_decision_counts_until_its_markers_are_written)
{
    struct node *node = *state;
    struct commit commit;
    struct producer producer = begun(node);
    node->holds_deliveries = true;
    commit_start(node, &producer, &commit);
    assert_false(transaction_commits_are_complete(node->coordinator));
    node_run(node, 10);
    assert_true(commit.is_done);
    assert_false(transaction_commits_are_complete(node->coordinator));

    node_resign(node);
    assert_false(transaction_shard_is_loaded(node->coordinator, 0));
    node_lead(node);
    node_load(node);
    assert_true(transaction_shard_is_loaded(node->coordinator, 0));
    assert_false(transaction_commits_are_complete(node->coordinator));
    deliver_all(node, ERROR_NONE);
    node_run(node, 10);
    assert_true(transaction_commits_are_complete(node->coordinator));
}

TEST(a_stop_answers_a_held_commit)
{
    struct node *node = *state;
    struct commit commit;
    struct producer producer = begun(node);
    transaction_hold_begin(node->coordinator);
    commit_start(node, &producer, &commit);
    node_restart(node);
    assert_true(commit.is_done);
    assert_error(commit.request.error, ERROR_NOT_COORDINATOR);
    assert_state(node, "Ongoing", 0, 1);
}
