/* SPDX-License-Identifier: Apache-2.0 */
/* How nodes are emptied, and what is under way meanwhile. */
#include "balance_fixture.h"
#include "tests/test.h"

FIXTURE(moves_setup, moves_teardown);

/* A draining node's places go to the others, also with spreading off; order is kept. */
TEST(a_draining_node_is_emptied)
{
    struct moves_fixture *f = *state;
    static const char *const replicas[] = {"1,2", "2,3", "3,1"};
    moves_add_nodes(f, 1, 4);
    cluster_topic(&f->cluster, "orders", replicas, 3);
    moves_drain(f, 2);
    f->options.spread = false;
    moves_plan(f);
    assert_string_equal(moves_planned(f), "0:1,4 1:4,3");
    assert_int_equal(f->stuck_node_id, -1);
    moves_carry_out(f);
    assert_int_equal(moves_replicas_of(f, 2), 0);
    moves_plan(f);
    assert_int_equal(f->count, 0);
}

/* No other node can take a replica: said, and the rest is still done. */
TEST(a_drain_without_room_is_said)
{
    struct moves_fixture *f = *state;
    static const char *const replicas[] = {"1,2,3", "2,3"};
    moves_add_nodes(f, 1, 3);
    cluster_topic(&f->cluster, "orders", replicas, 2);
    moves_drain(f, 2);
    moves_plan(f);
    assert_string_equal(moves_planned(f), "1:1,3");
    assert_int_equal(f->stuck_node_id, 2);
}

/* As many moves as there may be are under way: nothing is looked at, and it is stuck still. */
TEST(a_stuck_drain_stays_stuck_while_others_move)
{
    struct moves_fixture *f = *state;
    static const char *const replicas[] = {"2,3", "1,2,3", "1"};
    moves_add_nodes(f, 1, 3);
    cluster_topic(&f->cluster, "orders", replicas, 3);
    moves_drain(f, 2);
    f->options.in_flight_max = 1;
    f->stuck_node_id = -1;
    moves_plan(f);
    assert_string_equal(moves_planned(f), "0:1,3");
    assert_int_equal(f->stuck_node_id, -1); /* Not known yet. */
    moves_carry_out(f);
    moves_plan(f);
    assert_int_equal(f->stuck_node_id, 2);
    moves_reassign(f, 2, "1,3");
    moves_plan(f);
    assert_int_equal(f->stuck_node_id, 2);
}

/* A topic's only replica is on a node that is gone: the others are spread all the same. */
TEST(a_lost_partition_is_no_reason_to_stay)
{
    struct moves_fixture *f = *state;
    static const char *const lost[] = {"2"};
    static const char *const replicas[] = {"1", "1", "1", "1"};
    moves_add_nodes(f, 1, 3);
    cluster_topic(&f->cluster, "lost", lost, 1);
    cluster_topic(&f->cluster, "orders", replicas, 4);
    struct catalog_command fence = {.kind = CATALOG_NODE_FENCE, .node_id = 2, .fenced = true};
    assert_int_equal(cluster_apply(&f->cluster, &fence).error, ERROR_NONE);
    moves_drain(f, 2);
    moves_plan(f);
    assert_int_equal(f->stuck_node_id, 2);
    assert_string_equal(moves_planned(f), "0:3 1:3");
}

/* The leader takes that node into the ISR. */
static void copied(struct moves_fixture *f, int32_t index, int32_t id)
{
    const struct catalog *catalog = f->cluster.nodes[0].catalog;
    struct catalog_partition now;
    cluster_partition(&f->cluster, "orders", index, &now);
    struct catalog_command isr = {.kind = CATALOG_ISR_CHANGE,
                                  .topic_id = catalog_topic_find(catalog, slice_of("orders"))->id,
                                  .node_id = now.leader,
                                  .partition = now};
    isr.partition.isr[isr.partition.isr_count++] = id;
    for (uint32_t i = 0; i < isr.partition.isr_count; i++)
        isr.isr_epochs[i] = catalog_node_find(catalog, isr.partition.isr[i])->epoch;
    assert_int_equal(cluster_apply(&f->cluster, &isr).error, ERROR_NONE);
}

/* What moves to a node that then drains, or is gone, moves on to another; where there is no other,
 * a replica more is not insisted on. */
TEST(a_move_to_a_node_that_leaves_is_redirected)
{
    struct moves_fixture *f = *state;
    static const char *const replicas[] = {"1,2", "1,2", "1,2,3,5"};
    moves_add_nodes(f, 1, 5);
    cluster_topic(&f->cluster, "orders", replicas, 3);
    moves_reassign(f, 0, "1,4");
    moves_reassign(f, 1, "1,2,4");
    moves_reassign(f, 2, "1,2,3,5,4");
    moves_drain(f, 4);
    f->options.spread = false;
    moves_plan(f);
    assert_string_equal(moves_planned(f), "0:1,3 1:1,2,5 2:1,2,3,5");
    moves_carry_out(f);
    assert_int_equal(moves_replicas_of(f, 4), 0);
}

/* Another replica was on its way when the node went: without it that never ends. */
TEST(a_move_that_waits_for_a_dead_node_goes_on_without_it)
{
    struct moves_fixture *f = *state;
    static const char *const replicas[] = {"1,2"};
    moves_add_nodes(f, 1, 4);
    cluster_topic(&f->cluster, "orders", replicas, 1);
    moves_reassign(f, 0, "1,2,3");
    moves_drain(f, 2);
    f->options.spread = false;
    moves_plan(f);
    assert_int_equal(f->count, 0); /* It is there yet: one after the other. */
    struct catalog_command fence = {.kind = CATALOG_NODE_FENCE, .node_id = 2, .fenced = true};
    assert_int_equal(cluster_apply(&f->cluster, &fence).error, ERROR_NONE);
    moves_plan(f);
    assert_string_equal(moves_planned(f), "0:1,4,3");
}

/* As many as may be under way at a time: they are redirected all the same. */
TEST(moves_to_dead_nodes_take_no_room)
{
    struct moves_fixture *f = *state;
    static const char *const replicas[] = {"1,2", "1,2", "1,3"};
    moves_add_nodes(f, 1, 5);
    cluster_topic(&f->cluster, "orders", replicas, 3);
    moves_reassign(f, 0, "1,3");
    moves_reassign(f, 1, "1,2,4");
    f->options.in_flight_max = 2;
    f->options.spread = false;
    for (int32_t id = 2; id <= 3; id++) {
        struct catalog_command fence = {.kind = CATALOG_NODE_FENCE, .node_id = id, .fenced = true};
        assert_int_equal(cluster_apply(&f->cluster, &fence).error, ERROR_NONE);
        moves_drain(f, id);
    }
    moves_plan(f);
    assert_string_equal(moves_planned(f), "0:1,5 1:1,5,4");
}

/* Their target is copied, and another of its nodes is down, which ends them only when it is back:
 * what else leaves a draining node does not wait for that. */
TEST(moves_that_wait_for_an_absent_node_take_no_room)
{
    struct moves_fixture *f = *state;
    static const char *const replicas[] = {"1,2", "1,3"};
    moves_add_nodes(f, 1, 4);
    cluster_topic(&f->cluster, "orders", replicas, 2);
    struct catalog_command fence = {.kind = CATALOG_NODE_FENCE, .node_id = 2, .fenced = true};
    assert_int_equal(cluster_apply(&f->cluster, &fence).error, ERROR_NONE);
    moves_drain(f, 1);
    f->options.in_flight_max = 1;
    moves_plan(f);
    assert_string_equal(moves_planned(f), "0:4,2");
    moves_reassign(f, 0, "4,2");
    moves_plan(f);
    assert_int_equal(f->count, 0); /* It is being copied. */
    copied(f, 0, 4);
    moves_plan(f);
    assert_string_equal(moves_planned(f), "1:4,3");
}

/* A node that was unregistered is replaced as one that drains. */
TEST(an_unregistered_node_is_replaced)
{
    struct moves_fixture *f = *state;
    static const char *const replicas[] = {"1,2", "2,1"};
    moves_add_nodes(f, 1, 3);
    cluster_topic(&f->cluster, "orders", replicas, 2);
    struct catalog_command fence = {.kind = CATALOG_NODE_FENCE, .node_id = 2, .fenced = true};
    assert_int_equal(cluster_apply(&f->cluster, &fence).error, ERROR_NONE);
    struct catalog_command leave = {.kind = CATALOG_NODE_UNREGISTER, .node_id = 2};
    assert_int_equal(cluster_apply(&f->cluster, &leave).error, ERROR_NONE);
    moves_plan(f);
    assert_string_equal(moves_planned(f), "0:1,3 1:3,1");
}

/* What is under way counts; nothing is planned for a partition twice. */
TEST(reassignments_under_way_take_room)
{
    struct moves_fixture *f = *state;
    static const char *const replicas[] = {"1", "1", "1", "1"};
    moves_add_nodes(f, 1, 2);
    cluster_topic(&f->cluster, "orders", replicas, 4);
    moves_drain(f, 1);
    f->options.in_flight_max = 3;
    moves_plan(f);
    assert_int_equal(f->count, 3);
    struct balance_move first = f->moves[0];
    struct catalog_command command = {.kind = CATALOG_REASSIGN,
                                      .topic_id = first.partition.topic_id,
                                      .partition = {.index = first.partition.index},
                                      .assignments = &first.target,
                                      .assignment_count = 1};
    assert_int_equal(cluster_apply(&f->cluster, &command).error, ERROR_NONE);
    moves_plan(f);
    assert_string_equal(moves_planned(f), "1:2 2:2");
}
