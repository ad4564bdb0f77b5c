/* SPDX-License-Identifier: Apache-2.0 */
/* Offsets that are committed in transactions: invisible until the marker, then the newest in the
 * log holds; the same after a restart. */
#include "group/group_fixture.h"

#include "base/memory.h"
#include "tests/test.h"

static bool is_pending(struct node *node)
{
    struct group_offset found;
    assert_error(group_offset_find(node->coordinator, group_name(), slice_of("orders"), 0, &found),
                 ERROR_NONE);
    return found.is_pending;
}

static void as_it_is(struct node *node)
{
    (void)node;
}

/* Each case is run as it is, and with a stop and a crash in each place. */
static void (*const between[])(struct node *) = {as_it_is, node_restart, node_crash};
enum { BETWEEN_COUNT = sizeof between / sizeof *between };

FIXTURE(node_setup, node_teardown);

TEST(a_committed_transaction_shows_its_offset)
{
    struct node *node = *state;
    for (int64_t i = 0; i < BETWEEN_COUNT; i++) {
        assert_error(commit(node, NULL, 10 * i, ""), ERROR_NONE);
        assert_false(is_pending(node));
        assert_error(commit_in_transaction(node, NULL, 5, 10 * i + 1), ERROR_NONE);
        assert_error(commit_in_transaction(node, NULL, 5, 10 * i + 2), ERROR_NONE);
        between[i](node);
        assert_int_equal(committed(node, "orders"), 10 * i);
        assert_true(is_pending(node));
        end_transaction(node, 5, true);
        between[i](node);
        assert_int_equal(committed(node, "orders"), 10 * i + 2);
        assert_false(is_pending(node));
    }
}

TEST(an_aborted_transaction_leaves_nothing)
{
    struct node *node = *state;
    for (int64_t i = 0; i < BETWEEN_COUNT; i++) {
        assert_error(commit_in_transaction(node, NULL, 5, 7), ERROR_NONE);
        between[i](node);
        assert_int_equal(committed(node, "orders"), -1);
        assert_true(is_pending(node));
        assert_group(node, "Empty", 0, 0);
        end_transaction(node, 5, false);
        between[i](node);
        assert_int_equal(committed(node, "orders"), -1);
        assert_false(is_pending(node));
    }
    node_run(node, 2 * EXPIRY_CHECK_MS);
    assert_group(node, NULL, 0, 0);
}

/* Two producers and a plain commit have the same partition: whose record is the newest in the log
 * wins, whenever its marker comes. */
TEST(the_newest_record_in_the_log_wins)
{
    struct node *node = *state;
    for (int64_t i = 0; i < BETWEEN_COUNT; i++) {
        assert_error(commit_in_transaction(node, NULL, 5, 50), ERROR_NONE);
        assert_error(commit_in_transaction(node, NULL, 6, 60), ERROR_NONE);
        between[i](node);
        end_transaction(node, 6, true);
        assert_int_equal(committed(node, "orders"), 60);
        assert_true(is_pending(node));
        between[i](node);
        end_transaction(node, 5, true);
        assert_int_equal(committed(node, "orders"), 60);
        assert_error(commit_in_transaction(node, NULL, 5, 70), ERROR_NONE);
        assert_error(commit(node, NULL, 80, ""), ERROR_NONE);
        end_transaction(node, 5, true);
        between[i](node);
        assert_int_equal(committed(node, "orders"), 80);
        assert_false(is_pending(node));
    }
}

/* A removed offset takes pending ones along (Kafka: a tombstone does). */
TEST(removing_an_offset_removes_pending_ones)
{
    struct node *node = *state;
    for (int i = 0; i < BETWEEN_COUNT; i++) {
        assert_error(commit_in_transaction(node, NULL, 5, 7), ERROR_NONE);
        assert_error(i == 0 ? delete_group(node) : commit_remove(node, "orders"), ERROR_NONE);
        between[i](node);
        assert_int_equal(committed(node, "orders"), -1);
        end_transaction(node, 5, true);
        assert_int_equal(committed(node, "orders"), -1);
    }
}

/* Retention leaves an offset alone that a transaction is about to replace, and the group with it.
 */
TEST(pending_offsets_do_not_expire)
{
    struct node *node = *state;
    assert_error(commit(node, NULL, 7, ""), ERROR_NONE);
    assert_error(commit_in_transaction(node, NULL, 5, 8), ERROR_NONE);
    node_run(node, 2 * (int64_t)OFFSETS_RETENTION_MS);
    assert_int_equal(committed(node, "orders"), 7);
    assert_group(node, "Empty", 0, 0);
    end_transaction(node, 5, false);
    node_run(node, 2 * EXPIRY_CHECK_MS);
    assert_group(node, NULL, 0, 0);
}

/* Members are fenced as with a plain commit, but commit while a rebalance goes on: only the
 * generation counts. Old clients name none. */
TEST(only_this_generation_commits_in_a_transaction)
{
    struct node *node = *state;
    struct joiner member;
    joiner_init(&member, "", "range=");
    joiner_send(node, &member);
    node_run(node, INITIAL_DELAY_MS);
    assert_group(node, "CompletingRebalance", 1, 1);
    assert_error(commit_in_transaction(node, &member, 5, 7), ERROR_NONE);
    assert_error(commit_in_transaction(node, NULL, 5, 7), ERROR_NONE);
    member.join.generation_id = 0;
    assert_error(commit_in_transaction(node, &member, 5, 7), ERROR_ILLEGAL_GENERATION);
    member.join.generation_id = 1;
    member.join.joined_member_id = slice_of("nobody");
    assert_error(commit_in_transaction(node, &member, 5, 7), ERROR_UNKNOWN_MEMBER_ID);
    joiner_done(&member);
}

/* Each allocation is refused once; what was answered well is there after the marker. */
TEST_WITH(each_refused_allocation_is_survived, NULL, NULL)
{
    bool fired = true;
    for (long countdown = 0; fired; countdown++) {
        void *node;
        assert_int_equal(node_setup(&node), 0);
        memory_fault_arm(countdown);
        enum error error = commit_in_transaction(node, NULL, 5, 7);
        fired = memory_fault_fired() != 0;
        memory_fault_arm(-1);
        assert_true(error == ERROR_NONE || fired);
        assert_int_equal(committed(node, "orders"), -1);
        end_transaction(node, 5, true);
        if (error == ERROR_NONE)
            assert_int_equal(committed(node, "orders"), 7);
        assert_int_equal(node_teardown(&node), 0);
        assert_true(countdown < 10000);
    }
}
