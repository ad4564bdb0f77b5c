/* SPDX-License-Identifier: Apache-2.0 */
/* Consumer groups: epochs, reconciliation, static members, offsets, and what a failure leaves. */
#include "group/consumer_fixture.h"

#include "base/memory.h"
#include "tests/test.h"

enum { RELOAD_MS = 200 };

/* "a" owns all four partitions of "orders" at epoch 2, and "b" has just joined. */
static void join_pair(struct node *node, struct consumer pair[2])
{
    (void)node_set_topic(node, "orders", 4);
    consumer_init(&pair[0], node, "a", "orders");
    consumer_init(&pair[1], node, "b", "orders");
    consumers_settle(pair, 1);
    assert_int_equal(pair[0].epoch, 2);
    assert_int_equal(pair[0].assigned.count, 4);
    assert_error(consumer_send(&pair[1]), ERROR_NONE);
}

static void pair_done(struct consumer pair[2])
{
    consumer_done(&pair[0]);
    consumer_done(&pair[1]);
}

static void hand_over(struct node *node, bool restarts)
{
    struct consumer pair[2];
    struct consumer *a = &pair[0];
    struct consumer *b = &pair[1];
    join_pair(node, pair);
    assert_int_equal(b->epoch, 3);
    assert_int_equal(b->assigned.count, 0);
    assert_true(b->response.heartbeat_interval_ms < HEARTBEAT_MS);
    for (int step = 0; step < 4; step++) {
        if (restarts)
            node_crash(node);
        a->is_brief = step == 2; /* A heartbeat without a list proves nothing. */
        if (step < 3)
            assert_error(consumer_send(a), ERROR_NONE);
        else
            consumer_follow(a);
        assert_int_equal(a->assigned.count, 2);
        assert_int_equal(a->epoch, step < 3 ? 2 : 3);
        assert_group(node, "Reconciling", 3, 2);
        if (restarts)
            node_crash(node);
        consumer_follow(b);
        assert_int_equal(b->assigned.count, step < 3 ? 0 : 2);
    }
    assert_int_equal(b->response.heartbeat_interval_ms, HEARTBEAT_MS);
    assert_null(units_find(&a->assigned, &b->assigned.items[0]));
    assert_null(units_find(&a->assigned, &b->assigned.items[1]));
    assert_group(node, "Stable", 3, 2);
    pair_done(pair);
}

FIXTURE(node_setup, node_teardown);

TEST(a_partition_moves_only_after_it_is_revoked)
{
    hand_over(*state, false);
}

TEST(every_step_of_a_move_survives_a_crash)
{
    hand_over(*state, true);
}

TEST(an_assignment_is_repeated_until_it_is_confirmed)
{
    struct consumer pair[2];
    struct consumer *a = &pair[0];
    join_pair(*state, pair);
    a->is_brief = true;
    for (int i = 0; i < 2; i++) {
        assert_error(consumer_send(a), ERROR_NONE);
        assert_non_null(a->response.assignment);
    }
    a->is_brief = false;
    consumers_settle(pair, 2);
    consumer_follow(a);
    a->is_brief = true;
    assert_error(consumer_send(a), ERROR_NONE);
    assert_null(a->response.assignment);
    pair_done(pair);
}

TEST(only_the_previous_epoch_is_forgiven)
{
    struct consumer pair[2];
    join_pair(*state, pair);
    consumers_settle(pair, 2);
    pair[0].epoch = 2;
    assert_error(consumer_send(&pair[0]), ERROR_NONE);
    assert_int_equal(pair[0].epoch, 3);
    pair[0].epoch = 2;
    assert_true(units_add(&pair[0].owned, pair[1].owned.items[0]));
    assert_error(consumer_send(&pair[0]), ERROR_FENCED_MEMBER_EPOCH);
    pair[0].is_brief = true;
    assert_error(consumer_send(&pair[0]), ERROR_FENCED_MEMBER_EPOCH);
    for (int32_t epoch = 1; epoch <= 4; epoch += 3) {
        pair[1].epoch = epoch;
        assert_error(consumer_send(&pair[1]), ERROR_FENCED_MEMBER_EPOCH);
    }
    pair[1].request.member_id = slice_of("stranger");
    assert_error(consumer_send(&pair[1]), ERROR_UNKNOWN_MEMBER_ID);
    pair_done(pair);
}

TEST(silent_and_slow_members_are_removed)
{
    struct node *node = *state;
    struct consumer pair[2];
    join_pair(node, pair);
    assert_error(consumer_send(&pair[0]), ERROR_NONE); /* It is told to revoke, and never does. */
    for (int64_t ms = 0; ms < REBALANCE_MS; ms += HEARTBEAT_MS) {
        assert_error(consumer_send(&pair[0]), ERROR_NONE);
        consumer_follow(&pair[1]);
        node_run(node, HEARTBEAT_MS);
    }
    node_run(node, 1);
    assert_error(consumer_send(&pair[0]), ERROR_UNKNOWN_MEMBER_ID);
    consumers_settle(&pair[1], 1);
    assert_int_equal(pair[1].assigned.count, 4);
    node_restart(node);
    node_run(node, SESSION_MS + 1);
    assert_group(node, "Empty", 5, 0);
    pair_done(pair);
}

TEST(the_group_follows_topics_and_subscriptions)
{
    struct node *node = *state;
    struct consumer a;
    consumer_init(&a, node, "a", "orders later");
    (void)node_set_topic(node, "orders", 1);
    consumers_settle(&a, 1);
    (void)node_set_topic(node, "other", 5);
    consumers_settle(&a, 1);
    assert_int_equal(a.epoch, 2);
    (void)node_set_topic(node, "later", 2);
    (void)node_set_topic(node, "orders", 3);
    consumers_settle(&a, 1);
    assert_int_equal(a.assigned.count, 5);
    (void)node_set_topic(node, "later", 0);
    struct uuid again = node_set_topic(node, "later", 2);
    consumers_settle(&a, 1);
    assert_non_null(units_find(&a.assigned, &(struct unit){.source = again, .partition = 1}));
    /* A topic is given up at once, also while the next target has to wait. */
    node->settings.assignment_interval_ms = 1000;
    consumer_subscribe(&a, "later other");
    consumer_follow(&a);
    assert_int_equal(a.assigned.count, 2);
    assert_group(node, "Assigning", 5, 1);
    node_run(node, 1000);
    consumers_settle(&a, 1);
    assert_int_equal(a.assigned.count, 7);
    consumer_done(&a);
}

TEST(a_static_member_is_succeeded_without_a_rebalance)
{
    struct node *node = *state;
    struct consumer pair[2];
    (void)node_set_topic(node, "orders", 4);
    node->settings.max_size = 1; /* A full group takes a successor (KAFKA-20601). */
    for (int i = 0; i < 2; i++) {
        consumer_init(&pair[i], node, i == 0 ? "old" : "new", "orders");
        pair[i].request.instance_id = slice_of("pod-0");
    }
    consumers_settle(pair, 1);
    assert_error(consumer_send(&pair[1]), ERROR_UNRELEASED_INSTANCE_ID);
    assert_error(consumer_leave(&pair[0], -2), ERROR_NONE);
    node_crash(node);
    assert_error(consumer_send(&pair[1]), ERROR_NONE);
    assert_int_equal(pair[1].assigned.count, 4);
    node_crash(node);
    assert_group(node, "Stable", 2, 1);
    pair[0].epoch = 2;
    assert_error(consumer_send(&pair[0]), ERROR_FENCED_INSTANCE_ID);
    /* Another assignor needs a new epoch (KAFKA-20434). */
    assert_error(consumer_leave(&pair[1], -2), ERROR_NONE);
    pair[0].epoch = 0;
    units_free(&pair[0].owned);
    pair[0].request.server_assignor = slice_of("range");
    assert_error(consumer_send(&pair[0]), ERROR_NONE);
    assert_group(node, "Stable", 3, 1);
    assert_error(consumer_leave(&pair[0], -2), ERROR_NONE);
    node_run(node, SESSION_MS + 1);
    assert_group(node, "Empty", 4, 0);
    pair_done(pair);
}

TEST(offsets_are_fenced_by_the_epoch_of_each_partition)
{
    struct node *node = *state;
    struct consumer pair[2];
    struct consumer *a = &pair[0];
    join_pair(node, pair);
    consumers_settle(pair, 2);
    int32_t kept = a->assigned.items[0].partition;
    int32_t moved = pair[1].assigned.items[0].partition;
    node_crash(node);
    assert_error(consumer_commit(a, 3, "orders", moved, false), ERROR_NONE);
    assert_error(consumer_commit(a, 2, "orders", kept, false), ERROR_NONE);
    assert_error(consumer_commit(a, 2, "orders", moved, false), ERROR_STALE_MEMBER_EPOCH);
    assert_error(consumer_commit(a, 2, "orders", moved, true), ERROR_ILLEGAL_GENERATION);
    assert_error(consumer_commit(a, 4, "orders", kept, false), ERROR_STALE_MEMBER_EPOCH);
    assert_error(consumer_commit(&pair[1], 2, "orders", moved, false), ERROR_STALE_MEMBER_EPOCH);
    assert_error(commit(node, NULL, 1, ""), ERROR_UNKNOWN_MEMBER_ID);
    assert_error(commit_remove(node, "orders"), ERROR_GROUP_SUBSCRIBED_TO_TOPIC);
    assert_error(group_check_member(node->coordinator, group_name(), slice_of("a"), 2),
                 ERROR_STALE_MEMBER_EPOCH);
    assert_error(group_check_member(node->coordinator, group_name(), slice_of("a"), 3), ERROR_NONE);
    assert_error(delete_group(node), ERROR_NON_EMPTY_GROUP);
    assert_error(consumer_leave(a, -1), ERROR_NONE);
    assert_error(consumer_leave(&pair[1], -1), ERROR_NONE);
    assert_error(commit(node, NULL, 1, ""), ERROR_NONE);
    assert_error(delete_group(node), ERROR_NONE);
    assert_group(node, NULL, 0, 0);
    node_crash(node);
    assert_group(node, NULL, 0, 0);
    pair_done(pair);
}

TEST(an_empty_group_keeps_its_offsets_and_then_expires)
{
    struct node *node = *state;
    struct consumer a;
    assert_error(commit_nothing(node), ERROR_NONE);
    assert_error(commit(node, NULL, 42, ""), ERROR_NONE);
    consumer_init(&a, node, "a", "orders");
    node->settings.session_timeout_ms = 2 * OFFSETS_RETENTION_MS;
    consumers_settle(&a, 1);
    node_crash(node);
    node_run(node, OFFSETS_RETENTION_MS + EXPIRY_CHECK_MS);
    assert_int_equal(committed(node, "orders"), 42);
    assert_error(consumer_leave(&a, -1), ERROR_NONE);
    node_run(node, EXPIRY_CHECK_MS);
    assert_int_equal(committed(node, "orders"), -1);
    node_run(node, EXPIRY_CHECK_MS);
    node_crash(node);
    assert_group(node, NULL, 0, 0);
    consumer_done(&a);
}

TEST(a_refused_join_leaves_nothing)
{
    struct node *node = *state;
    struct consumer a;
    consumer_init(&a, node, "a", "orders");
    node->settings.max_size = 0;
    assert_error(consumer_send(&a), ERROR_GROUP_MAX_SIZE_REACHED);
    assert_group(node, NULL, 0, 0);
    node->settings.max_size = 1;
    assert_error(commit_nothing(node), ERROR_NONE);
    a.request.subscribed_topic_names_count = 100001;
    assert_error(consumer_send(&a), ERROR_INVALID_REQUEST);
    char *long_name = test_calloc(5 << 20, 1);
    consumer_subscribe(&a, "orders");
    a.topics[0] = slice_from(long_name, 5 << 20);
    assert_error(consumer_send(&a), ERROR_INVALID_REQUEST);
    test_free(long_name);
    consumer_subscribe(&a, "orders");
    a.request.member_id = slice_from("a\0x", 3);
    assert_error(consumer_send(&a), ERROR_INVALID_REQUEST);
    a.request.server_assignor = slice_of("sticky");
    assert_error(consumer_send(&a), ERROR_UNSUPPORTED_ASSIGNOR);
    node_crash(node);
    assert_group(node, "Empty", 0, 0);
    consumer_done(&a);
}

/* KAFKA-20845: memory and the log must agree after a write that failed. */
TEST(answers_wait_for_the_log_and_a_failed_write_is_forgotten)
{
    struct node *node = *state;
    struct consumer pair[2];
    struct consumer c;
    join_pair(node, pair);
    consumers_settle(pair, 2);
    consumer_init(&c, node, "c", "orders");
    int before = pair[0].answers;
    consumer_start(&c);
    consumer_start(&pair[0]);
    group_coordinator_resigned(node->coordinator,
                               group_coordinator_partition(node->coordinator, group_name()));
    simulated_executor_run_until_idle(node->disk.time);
    assert_error(c.call.error, ERROR_NOT_COORDINATOR);
    assert_int_equal(pair[0].answers, before + 1);
    assert_error(pair[0].call.error, ERROR_NOT_COORDINATOR);
    node_restart(node);
    assert_group(node, "Stable", 3, 2);
    consumer_done(&c);
    pair_done(pair);
}

TEST(no_refused_allocation_breaks_the_group)
{
    struct node *node = *state;
    bool fired = true;
    for (long countdown = 0; fired; countdown++) {
        struct consumer pair[2];
        join_pair(node, pair);
        struct consumer c;
        consumer_init(&c, node, "c", "orders");
        c.request.instance_id = slice_of("pod");
        memory_fault_arm(countdown);
        enum error errors[] = {consumer_send(&c), consumer_send(&pair[0]), consumer_leave(&c, -1)};
        fired = memory_fault_fired();
        memory_fault_arm(-1);
        for (int i = 0; i < 3; i++)
            assert_true(errors[i] == ERROR_NONE || error_is_retriable(errors[i]) ||
                        (i == 2 && errors[i] == ERROR_UNKNOWN_MEMBER_ID));
        node_run(node, RELOAD_MS);
        (void)consumer_leave(&c, -1); /* It may be a member still. */
        consumers_settle(pair, 2);
        assert_int_equal(pair[0].assigned.count + pair[1].assigned.count, 4);
        assert_null(units_find(&pair[0].assigned, &pair[1].assigned.items[0]));
        assert_error(consumer_leave(&pair[0], -1), ERROR_NONE);
        assert_error(consumer_leave(&pair[1], -1), ERROR_NONE);
        assert_error(delete_group(node), ERROR_NONE);
        consumer_done(&c);
        pair_done(pair);
    }
}
