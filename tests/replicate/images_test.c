/* SPDX-License-Identifier: Apache-2.0 */
/* A node whose metadata differs: when it is taken out, and when the controller doubts itself. */
#include "replicate/controller_fixture.h"
#include "tests/test.h"

#include <string.h>

static int setup(void **state)
{
    struct control *control = test_calloc(1, sizeof *control);
    control_setup(control, 3);
    *state = control;
    return 0;
}

static int setup_two(void **state)
{
    struct control *control = test_calloc(1, sizeof *control);
    control_setup(control, 2);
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

/* Two of three agree: the third has no lease, is fenced after a session, and gets a fresh image
 * until it agrees, too. Then it serves again. */
TEST(a_node_that_differs_is_fenced_until_it_agrees)
{
    struct control *control = *state;
    control_live(control, 500);
    control->differs[1] = true;
    control_live(control, SESSION_MS / 2);
    assert_false(control_fenced(control, 1));
    assert_non_null(strstr(control->cluster.changes, "refresh 1;"));
    control_live(control, SESSION_MS);
    assert_true(control_fenced(control, 1));
    control_live(control, 3 * SESSION_MS);
    assert_true(control_fenced(control, 1));
    assert_false(control_fenced(control, 0) || control_fenced(control, 2));
    assert_int_equal(control_events(control, 0, "node 1: its metadata differs"), 1);

    control->differs[1] = false;
    control_live(control, 500);
    assert_false(control_fenced(control, 1));
    assert_int_equal(control_events(control, 0, "node 1: its metadata is the controller's again"),
                     1);
}

/* Both others differ: it is the controller that is wrong, and it hands over. */
TEST(a_controller_that_most_differ_from_hands_over)
{
    struct control *control = *state;
    control_live(control, 500);
    struct catalog_command command = {.kind = CATALOG_NODE_DRAIN, .node_id = 2};
    (void)cluster_apply(&control->cluster, &command);
    control->differs[1] = control->differs[2] = true;
    struct node_heartbeat_request beats[] = {control_beat(control, 1), control_beat(control, 2)};
    for (int i = 0; i < 2; i++)
        (void)control_send(control, 0, &beats[i]);
    cluster_run_for(&control->cluster, 100);
    assert_non_null(strstr(control->cluster.changes, "transfer -1;"));
    assert_int_not_equal(control->cluster.leader_id, 0);
    assert_false(control_fenced(control, 1) || control_fenced(control, 2));
}

/* One of two: nobody knows which is right. */
TEST_WITH(of_two_voters_none_is_taken_out, setup_two, teardown)
{
    struct control *control = *state;
    struct catalog_command command = {.kind = CATALOG_NODE_DRAIN, .node_id = 1};
    (void)cluster_apply(&control->cluster, &command);
    control->differs[1] = true;
    control_live(control, 3 * SESSION_MS);
    assert_false(control_fenced(control, 1));
    assert_null(strstr(control->cluster.changes, "refresh"));
    assert_null(strstr(control->cluster.changes, "transfer"));
    assert_int_equal(control_events(control, 0, "node 1: its metadata differs"), 1);
}
