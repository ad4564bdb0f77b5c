/* SPDX-License-Identifier: Apache-2.0 */
/* The controller raises the metadata level, and a node that is too old neither serves nor lets
 * another start. */
#include "base/memory.h"
#include "replicate/controller_fixture.h"
#include "replicate/core/releases.h"
#include "tests/test.h"

#include <stdio.h>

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

static void level_set(struct control *control, int16_t level)
{
    struct catalog_command command = {.kind = CATALOG_FEATURE_SET,
                                      .feature = slice_of(catalog_level_feature),
                                      .feature_level = level};
    assert_int_equal(cluster_apply(&control->cluster, &command).error, ERROR_NONE);
}

/* Node `id` says which release it runs, and a second passes. */
static void beat(struct control *control, int32_t id, const char *version)
{
    struct node_heartbeat_request request = control_beat(control, id);
    request.software_version = slice_of(version);
    (void)control_send(control, 0, &request);
    cluster_run_for(&control->cluster, 1100);
}

TEST(a_controller_raises_the_level_without_hearing_any_node)
{
    struct control *control = *state;
    cluster_elect(&control->cluster, -1);
    level_set(control, 0);
    cluster_elect(&control->cluster, 1);
    cluster_run_for(&control->cluster, 50);
    assert_int_equal(level(control), CATALOG_LEVEL_NEWEST);
}

/* Release 0.6.0 supports the newest level, so only its version tells it apart. */
TEST(a_node_that_is_too_old_does_not_serve)
{
    struct control *control = *state;
    cluster_topic(&control->cluster, "orders", (const char *const[]){"1"}, 1);
    control_register(control, 2, true);
    beat(control, 2, "0.6.0");
    beat(control, 2, "0.6.0");
    assert_true(control_fenced(control, 2));
    assert_int_equal(control_reports("node_too_old node=2 release=\"0.6.0\""), 1);
    beat(control, 2, "0.7.0");
    assert_false(control_fenced(control, 2));
    assert_false(release_is_too_old(slice_of("0.10.0")));
    assert_false(release_is_too_old(SLICE_EMPTY));
}

TEST(a_node_serves_once_it_has_told_its_listeners)
{
    struct control *control = *state;
    control->epochs[2] = cluster_register(&control->cluster, 2, true);
    beat(control, 2, "0.8.0");
    assert_true(control_fenced(control, 2));
    control_register(control, 2, true);
    beat(control, 2, "0.8.0");
    assert_false(control_fenced(control, 2));
}

/* ---- a starting node ---- */

struct start {
    struct procedure procedure;
    struct releases_options options;
    struct failure failure;
    enum error error;
};

static void start_run(struct procedure *self)
{
    struct start *start = container_of(self, struct start, procedure);
    start->error = releases_check_await(self, &start->options, &start->failure);
}

/* Node 1 starts. */
static void start_begin(struct control *control, struct start *start)
{
    struct cluster_node *node = &control->cluster.nodes[1];
    *start = (struct start){.options = {.caller = &node->caller,
                                        .quorum = &node->quorum,
                                        .catalog = node->catalog,
                                        .node_id = 1,
                                        .version = "0.8.0",
                                        .session_timeout_ms = SESSION_MS}};
    procedure_start(&start->procedure, control->cluster.executor, start_run, NULL);
    cluster_run_for(&control->cluster, 500);
}

static void heard(struct control *control, int32_t id, const char *version, int64_t ago_ms)
{
    struct cluster_node_report report = {
        .heard_ms = executor_wall_clock_ms(control->cluster.executor) - ago_ms};
    (void)snprintf(report.version, sizeof report.version, "%s", version);
    cluster_view_report(control->views[0], id, &report);
}

/* Node 0 answers every heartbeat and decides nothing. */
static void controller_make_older(struct control *control, const char *version)
{
    struct cluster_node *node = &control->cluster.nodes[0];
    controller_stop(control->controllers[0]);
    node->broker.membership = &node->membership;
    node->answer = (struct membership_answer){.error = ERROR_NONE, .fenced = true};
    heard(control, 0, version, 0);
}

TEST(a_node_does_not_start_beside_one_that_is_too_old)
{
    struct control *control = *state;
    struct start start;
    controller_make_older(control, "0.7.0");
    heard(control, 1, "0.5.0", 0); /* Its own last life. */
    heard(control, 2, "0.6.0", 0);
    start_begin(control, &start);
    assert_int_equal(start.error, ERROR_UNSUPPORTED_VERSION);
    assert_string_equal(start.failure.where,
                        "node 2 runs topicfs 0.6.0. Upgrade every node to 0.7.0 first, or stop all "
                        "nodes and upgrade them together");
    assert_int_equal(control->cluster.proposals_taken, 0);
}

TEST(a_node_waits_for_the_level_and_names_the_absent_one)
{
    struct control *control = *state;
    struct start start;
    controller_make_older(control, "0.7.0");
    heard(control, 2, "0.2.0", 2 * SESSION_MS);
    level_set(control, CATALOG_LEVEL_BACKUP);
    start_begin(control, &start);
    assert_true(procedure_is_running(&start.procedure));
    assert_int_equal(control_reports("start or remove node 2"), 1);
    /* That controller raises the level only if it has heard which one this node supports. */
    assert_int_equal(control->cluster.nodes[0].heard.metadata_level, CATALOG_LEVEL_NEWEST);
    level_set(control, CATALOG_LEVEL_NEWEST);
    cluster_run_for(&control->cluster, 500);
    assert_false(procedure_is_running(&start.procedure));
    assert_int_equal(start.error, ERROR_NONE);
}

/* That controller keeps the old node fenced, so the others may restart. */
TEST(a_controller_of_this_release_lets_a_node_start)
{
    struct control *control = *state;
    struct start start;
    control_register(control, 2, true);
    beat(control, 0, "0.8.0");
    beat(control, 2, "0.6.0");
    start_begin(control, &start);
    assert_false(procedure_is_running(&start.procedure));
    assert_int_equal(start.error, ERROR_NONE);
}

/* ---- a new cluster ---- */

static void all_register_anew(struct control *control)
{
    for (int32_t id = 0; id < 3; id++)
        control_register(control, id, true);
}

/* A founder may never come. */
TEST(a_new_cluster_waits_a_while_for_its_founders)
{
    struct control *control = *state;
    all_register_anew(control);
    for (int second = 0; second < 3; second++) {
        beat(control, 1, "0.8.0");
        assert_true(control_fenced(control, 1));
    }
    beat(control, 1, "0.8.0");
    assert_false(control_fenced(control, 1));
}

TEST(a_new_cluster_serves_once_all_founders_are_heard)
{
    struct control *control = *state;
    all_register_anew(control);
    control_live(control, 300);
    assert_false(control_fenced(control, 0));
}

/* Else a topic with a replica on each founder would be refused. */
TEST(a_new_cluster_serves_only_once_its_founders_are_registered)
{
    struct control *control = *state;
    control->founding.members[0] =
        (struct founding_member){.node_id = 3, .port = 9092, .host = "late", .uuid = {{7, 7}}};
    control->founding.member_count = 1;
    all_register_anew(control);
    for (int second = 0; second < 10 && control_fenced(control, 1); second++) {
        if (second == 1) /* A controller that was elected late begins to wait for it late. */
            control->cluster.members[control->cluster.member_count++] =
                (struct quorum_member){3, QUORUM_VOTER};
        assert_true(second < 9);
        bool is_registered = cluster_node_known(&control->cluster, 3) != NULL;
        beat(control, 1, "0.8.0");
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
    control_register(control, 1, true);
    control_register(control, 2, true);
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
    control_register(control, 2, true);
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
