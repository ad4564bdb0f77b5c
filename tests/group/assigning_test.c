/* SPDX-License-Identifier: Apache-2.0 */
/* The assignor of a large group runs outside the monitor, while the group changes or goes. */
#include "group/consumer_fixture.h"
#include "group/streams_fixture.h"

#include "base/memory.h"
#include "group/epochs/epochs.h"
#include "tests/test.h"

enum { PARTITIONS = 200, RUN_MS = 200 };

static struct epoch_group *group_of(struct node *node)
{
    return group_find(node->coordinator, group_name())->epochs;
}

static uint32_t target_count(struct node *node, const char *id)
{
    return epoch_member_find(group_of(node), slice_of(id))->target.count;
}

/* The first has sent its join, and the assignor runs until the node does. */
static void pair_begin(struct node *node, struct consumer pair[2])
{
    (void)node_set_topic(node, "orders", PARTITIONS);
    consumer_init(&pair[0], node, "a", "orders");
    consumer_init(&pair[1], node, "b", "orders");
    pair[0].request.instance_id = slice_of("static");
    consumer_start(&pair[0]);
    assert_int_equal(target_count(node, "a"), 0);
}

static void pair_done(struct consumer pair[2])
{
    consumer_done(&pair[0]);
    consumer_done(&pair[1]);
}

static void start_leave(struct consumer *leaver, const struct consumer *member, int32_t epoch)
{
    consumer_init(leaver, member->node, "", "");
    leaver->request = member->request;
    leaver->epoch = epoch;
    consumer_start(leaver);
}

FIXTURE(node_setup, node_teardown);

TEST(the_result_is_stored_and_the_member_comes_back_soon)
{
    struct consumer pair[2];
    pair_begin(*state, pair);
    node_run(*state, RUN_MS);
    assert_in_range(pair[0].response.heartbeat_interval_ms, 1, 50);
    node_crash(*state);
    consumer_follow(&pair[0]);
    assert_int_equal(pair[0].assigned.count, PARTITIONS);
    assert_int_equal(pair[0].response.heartbeat_interval_ms, HEARTBEAT_MS);
    consumers_settle(pair, 2);
    assert_int_equal(pair[1].assigned.count, PARTITIONS / 2);
    pair_done(pair);
}

TEST(a_group_that_always_changes_gets_assignments)
{
    struct node *node = *state;
    struct consumer pair[2];
    pair_begin(node, pair);
    for (int round = 0; round < 6; round++) {
        int32_t epoch = group_of(node)->epoch;
        bool was_in = round % 2 == 1;
        pair[1].epoch = was_in ? EPOCH_LEAVE : EPOCH_JOIN;
        assert_error(consumer_send(&pair[1]), ERROR_NONE);
        assert_int_equal(group_of(node)->assignment_epoch, epoch);
        assert_group(node, "Assigning", epoch + 1, was_in ? 1 : 2);
        assert_int_equal(target_count(node, "a"), was_in ? PARTITIONS / 2 : PARTITIONS);
        consumer_start(&pair[0]);
    }
    node_run(node, RUN_MS);
    consumers_settle(pair, 1);
    assert_int_equal(pair[0].assigned.count, PARTITIONS);
    pair_done(pair);
}

/* That raises no epoch, so no later assignment would make up for it. */
TEST(a_static_successor_gets_its_predecessors_result)
{
    struct consumer pair[2], leaver;
    pair_begin(*state, pair);
    start_leave(&leaver, &pair[0], EPOCH_LEAVE_STATIC);
    pair[1].request.instance_id = pair[0].request.instance_id;
    consumers_settle(&pair[1], 1);
    assert_int_equal(pair[1].assigned.count, PARTITIONS);
    consumer_done(&leaver);
    pair_done(pair);
}

TEST(a_deleted_topic_is_not_given_out)
{
    struct consumer pair[2];
    pair_begin(*state, pair);
    (void)node_set_topic(*state, "orders", 0);
    node_run(*state, RUN_MS);
    consumer_follow(&pair[0]);
    assert_int_equal(pair[0].assigned.count, 0);
    pair_done(pair);
}

TEST(a_deleted_group_stays_deleted)
{
    struct node *node = *state;
    struct consumer pair[2], leaver;
    pair_begin(node, pair);
    start_leave(&leaver, &pair[0], EPOCH_LEAVE);
    assert_error(delete_group(node), ERROR_NONE);
    node_restart(node);
    assert_null(group_find(node->coordinator, group_name()));
    consumer_done(&leaver);
    pair_done(pair);
}

TEST(the_coordinator_resigns_or_stops_meanwhile)
{
    struct node *node = *state;
    struct consumer pair[2];
    pair_begin(node, pair);
    int32_t shard = group_of(node)->base->shard;
    group_coordinator_resigned(node->coordinator, shard);
    node_run(node, RUN_MS);
    group_coordinator_elected(node->coordinator, shard);
    node_load(node);
    consumer_start(&pair[0]);
    node_restart(node);
    consumers_settle(pair, 1);
    assert_int_equal(pair[0].assigned.count, PARTITIONS);
    pair_done(pair);
}

TEST(each_refused_allocation_only_delays_it)
{
    struct node *node = *state;
    struct consumer pair[2];
    pair_begin(node, pair);
    node_run(node, RUN_MS);
    bool was_refused = true;
    for (long at = 1; was_refused; at++) {
        uint32_t count = PARTITIONS + (uint32_t)at % 2;
        consumers_settle(pair, 1);
        (void)node_set_topic(node, "orders", count);
        memory_fault_arm(at - 1);
        (void)consumer_send(&pair[0]);
        was_refused = memory_fault_fired();
        memory_fault_arm(-1);
        node_run(node, RUN_MS);
        consumers_settle(pair, 1);
        assert_int_equal(pair[0].assigned.count, count);
    }
    pair_done(pair);
}

TEST(tasks_are_assigned_outside_too)
{
    struct node *node = *state;
    struct stream_thread threads[2];
    const char *topology = "0 <in $a; 1 <more $b; 2 <most $c";
    const char *topics[] = {"in", "more", "most", "a", "b", "c"};
    for (int i = 0; i < 6; i++)
        (void)node_set_topic(node, topics[i], 32);
    node->settings.standby_replicas = 1;
    thread_init(&threads[0], node, "a", "p", topology);
    thread_init(&threads[1], node, "b", "q", topology);
    thread_follow(&threads[0]);
    assert_statuses(&threads[0], "5");
    threads_settle(threads, 2);
    for (int i = 0; i < THREAD_SUBTOPOLOGIES; i++) {
        assert_int_equal(threads[0].assigned.active[i] ^ threads[1].assigned.active[i], UINT32_MAX);
        assert_int_equal(threads[0].assigned.active[i], threads[1].assigned.standby[i]);
    }
    thread_done(&threads[0]);
    thread_done(&threads[1]);
}
