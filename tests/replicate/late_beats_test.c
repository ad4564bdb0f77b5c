/* SPDX-License-Identifier: Apache-2.0 */
/* Heartbeats that a disk has held up are not the fault of their sender. */
#include "replicate/controller_fixture.h"
#include "tests/test.h"

TEST(a_controller_that_waits_for_its_disk_fences_nobody)
{
    struct control *control = test_calloc(1, sizeof *control);
    control_setup(control, 3);
    control->silent[1] = true;
    simulated_executor_stall(control->cluster.simulated, SESSION_MS);
    control_live(control, 3 * SESSION_MS);
    assert_false(control_fenced(control, 1));
    simulated_executor_stall(control->cluster.simulated, 0);
    control_live(control, SESSION_MS);
    assert_true(control_fenced(control, 1));
    control_teardown(control);
    test_free(control);
}

struct slow_watcher {
    struct catalog_watcher watcher;
    struct simulated_clock *clock;
};

static void take_half_a_session(struct catalog_watcher *watcher)
{
    container_of(watcher, struct slow_watcher, watcher)->clock->now_ns +=
        INT64_C(1000000) * SESSION_MS / 2;
}

TEST(nodes_get_time_for_a_command_that_is_slow_to_apply)
{
    struct control *control = test_calloc(1, sizeof *control);
    control_setup(control, 3);
    struct slow_watcher slow = {.watcher.nodes_changed = take_half_a_session,
                                .clock = simulated_executor_clock(control->cluster.simulated)};
    catalog_watch(control->cluster.nodes[0].catalog, &slow.watcher);
    (void)cluster_register(&control->cluster, 3, true);
    catalog_unwatch(control->cluster.nodes[0].catalog, &slow.watcher);
    control->silent[1] = true;
    control_live(control, 2 * SESSION_MS - 100);
    assert_false(control_fenced(control, 1));
    control_live(control, 300);
    assert_true(control_fenced(control, 1));
    control_teardown(control);
    test_free(control);
}

/* Clocks more than 10 s apart are said once, until they have met again. */
TEST(skewed_clocks_are_said_once)
{
    struct control *control = test_calloc(1, sizeof *control);
    control_setup(control, 3);
    uint32_t before = control_reports("event=clock_skew");
    struct node_heartbeat_request beat = control_beat(control, 1);
    beat.wall_clock_ms += CONTROLLER_CLOCKS_APART_MS;
    (void)control_send(control, 0, &beat);
    assert_int_equal(control_reports("event=clock_skew"), before);
    beat.wall_clock_ms -= 2 * CONTROLLER_CLOCKS_APART_MS + 1;
    (void)control_send(control, 0, &beat);
    assert_int_equal(control_reports("event=clock_skew"), before); /* It may only be late. */
    cluster_run_for(&control->cluster, SESSION_MS / 2);
    (void)control_send(control, 0, &beat);
    (void)control_send(control, 0, &beat);
    assert_int_equal(control_reports("event=clock_skew"), before + 1);
    control_teardown(control);
    test_free(control);
}
