/* SPDX-License-Identifier: Apache-2.0 */
/* The metadata level rises when all nodes support it, and a node that is too old does not serve. */
#include "base/memory.h"
#include "replicate/controller_fixture.h"
#include "tests/test.h"

static int setup(void **state)
{
    struct control *control = test_calloc(1, sizeof *control);
    control_setup(control, 3);
    *state = control;
    return 0;
}

static int teardown(void **state)
{
    control_teardown(*state);
    test_free(*state);
    return 0;
}

FIXTURE(setup, teardown);

static int16_t level(struct control *control)
{
    return catalog_level(control->cluster.nodes[0].catalog);
}

/* Node `id` says which level it supports, and a second passes. */
static void beat(struct control *control, int32_t id, int16_t supported)
{
    struct node_heartbeat_request request = control_beat(control, id);
    request.metadata_level = supported;
    (void)control_send(control, 0, &request);
    cluster_run_for(&control->cluster, 1100);
}

/* Half-way through an upgrade nothing changes; then the whole cluster changes over. */
TEST(it_waits_for_the_last_node)
{
    struct control *control = *state;
    beat(control, 0, CATALOG_LEVEL_NEWEST);
    beat(control, 1, CATALOG_LEVEL_NEWEST);
    beat(control, 2, 0);
    assert_int_equal(level(control), 0);
    beat(control, 2, CATALOG_LEVEL_NEWEST);
    assert_int_equal(level(control), CATALOG_LEVEL_NEWEST);
}

/* A member of the quorum that has not registered may be an old one. */
TEST(it_waits_for_members_that_come)
{
    struct control *control = *state;
    control->cluster.members[3] = (struct quorum_member){.node_id = 3, .role = QUORUM_VOTER};
    control->cluster.member_count = 4;
    for (int32_t id = 0; id < 3; id++)
        beat(control, id, CATALOG_LEVEL_NEWEST);
    assert_int_equal(level(control), 0);
    control->cluster.member_count = 3;
    cluster_run_for(&control->cluster, 1100);
    assert_int_equal(level(control), CATALOG_LEVEL_NEWEST);
}

/* An old program that is started on a node of an upgraded cluster stays fenced, and the operator is
 * told once. A new one serves once it has told its listeners. */
TEST(a_node_that_is_too_old_does_not_serve)
{
    struct control *control = *state;
    for (int32_t id = 0; id < 3; id++)
        beat(control, id, CATALOG_LEVEL_NEWEST);
    control->epochs[2] = cluster_register(&control->cluster, 2, true);
    beat(control, 2, 0);
    beat(control, 2, 0);
    assert_true(control_fenced(control, 2));
    assert_int_equal(control_reports("node_too_old node=2"), 1);
    beat(control, 2, CATALOG_LEVEL_NEWEST);
    assert_true(control_fenced(control, 2));
    struct catalog_command tell = {
        .kind = CATALOG_NODE_LISTENERS,
        .node_id = 2,
        .node = {.listener_count = 1, .listeners = {{"PLAINTEXT", "node2", 9092}}}};
    assert_int_equal(cluster_apply(&control->cluster, &tell).error, ERROR_NONE);
    beat(control, 2, CATALOG_LEVEL_NEWEST);
    assert_false(control_fenced(control, 2));
}

/* Clients of a new cluster must not be told internal addresses, but a founder may never come. */
TEST(a_new_cluster_waits_a_while_for_its_founders)
{
    struct control *control = *state;
    struct catalog_command again = {
        .kind = CATALOG_NODE_REGISTER,
        .node = *catalog_node_find(control->cluster.nodes[0].catalog, 1),
        .node_id = 1,
        .wall_clock_ms = executor_wall_clock_ms(control->cluster.executor)};
    again.node.fenced = true;
    control->epochs[1] = cluster_apply(&control->cluster, &again).index;
    for (int second = 0; second < 3; second++) {
        beat(control, 1, CATALOG_LEVEL_NEWEST);
        assert_true(control_fenced(control, 1));
    }
    beat(control, 1, CATALOG_LEVEL_NEWEST);
    assert_false(control_fenced(control, 1));
    assert_int_equal(level(control), 0);
}

/* Else a topic with a replica on each founder would be refused. */
TEST(a_new_cluster_serves_only_once_its_founders_are_registered)
{
    struct control *control = *state;
    control->founding.members[0] =
        (struct founding_member){.node_id = 3, .port = 9092, .host = "late", .uuid = {{7, 7}}};
    control->founding.member_count = 1;
    control->epochs[1] = cluster_register(&control->cluster, 1, true);
    for (int second = 0; second < 10 && control_fenced(control, 1); second++) {
        if (second == 1) /* A controller that was elected late begins to wait for it late. */
            control->cluster.members[control->cluster.member_count++] =
                (struct quorum_member){3, QUORUM_VOTER};
        assert_true(second < 9);
        bool is_registered = cluster_node_known(&control->cluster, 3) != NULL;
        beat(control, 1, CATALOG_LEVEL_NEWEST);
        assert_true(is_registered || control_fenced(control, 1));
    }
}

/* Whether node `id` is told that it serves. A node that lags stays fenced. */
static bool starts(struct control *control, int32_t id, bool lags)
{
    struct node_heartbeat_request request = control_beat(control, id);
    if (lags)
        request.applied_index = 0;
    bool fenced = control_send(control, 0, &request).fenced;
    cluster_run_for(&control->cluster, 100);
    return !fenced;
}

/* Node 1 is unfenced, while node 2 sends heartbeats and is not yet. */
static void one_is_ahead(struct control *control)
{
    control->epochs[1] = cluster_register(&control->cluster, 1, true);
    control->epochs[2] = cluster_register(&control->cluster, 2, true);
    assert_false(starts(control, 2, true));
    assert_false(starts(control, 1, false));
    assert_false(control_fenced(control, 1));
}

/* Else the first topic would have all its leaders on the first node. */
TEST(the_nodes_of_a_new_cluster_start_together)
{
    struct control *control = *state;
    one_is_ahead(control);
    assert_false(starts(control, 1, false));
    assert_false(starts(control, 2, false));
    assert_true(starts(control, 1, false));
    assert_true(starts(control, 2, false));
    control->epochs[2] = cluster_register(&control->cluster, 2, true);
    assert_false(starts(control, 2, true));
    assert_true(starts(control, 1, false)); /* A node that has started never waits again. */
}

TEST(a_node_that_never_catches_up_holds_the_others_only_a_while)
{
    struct control *control = *state;
    int rounds = 0;
    one_is_ahead(control);
    for (; rounds < 100 && !starts(control, 1, false); rounds++)
        assert_false(starts(control, 2, true));
    assert_in_range(rounds, 10, 16);
}

/* Its partitions wait for it. */
TEST(a_node_of_a_cluster_with_topics_starts_alone)
{
    struct control *control = *state;
    cluster_topic(&control->cluster, "orders", (const char *const[]){"1"}, 1);
    one_is_ahead(control);
    assert_true(starts(control, 1, false));
}
