/* SPDX-License-Identifier: Apache-2.0 */
/* Which nodes node 0 asks for their clocks. In its catalog, node 2 is fenced. */
#include "replicate/core/timekeeper.h"
#include "replicate/heartbeat_fixture.h"
#include "tests/test.h"

/* A cut-off node forgets after this time that another one has named a controller. */
enum { WITNESS_MS = 5000, LOOKS = 20 };

static int questions;

/* A node reads its standing once for each question. */
static struct cluster_standing question_count(const struct broker *broker)
{
    (void)broker;
    questions++;
    return (struct cluster_standing){0};
}

/* In how many spans of WITNESS_MS node 2 is asked. */
static int spans_with_questions(struct fixture *f)
{
    struct cluster_node *node = &f->cluster.nodes[0];
    const struct timekeeper_options options = {.executor = f->cluster.executor,
                                               .caller = &node->caller,
                                               .quorum = &node->quorum,
                                               .catalog = node->catalog,
                                               .view = f->view,
                                               .call_timeout_ms = SESSION_MS};
    struct timekeeper *keeper;
    int spans = 0;
    cluster_register(&f->cluster, 2, true);
    f->cluster.nodes[2].broker.standing = question_count;
    keeper = timekeeper_new(&options);
    cluster_run_for(&f->cluster, WITNESS_MS);
    f->cluster.nodes[2].reach = CLUSTER_REACHED;
    for (int i = 0; i < LOOKS; i++) {
        questions = 0;
        cluster_run_for(&f->cluster, WITNESS_MS);
        spans += questions > 0;
    }
    timekeeper_stop(keeper);
    cluster_run_for(&f->cluster, SESSION_MS);
    assert_true(timekeeper_idle(keeper));
    timekeeper_free(keeper);
    return spans;
}

FIXTURE(heartbeat_fixture_setup, heartbeat_fixture_teardown);

TEST(a_fenced_node_that_has_not_answered_is_left_alone)
{
    struct fixture *f = *state;
    f->cluster.nodes[2].reach = CLUSTER_REFUSED;
    assert_int_equal(spans_with_questions(f), 0);
}

TEST(a_cut_off_node_keeps_asking_a_fenced_node_that_answers)
{
    struct fixture *f = *state;
    f->cluster.nodes[1].reach = CLUSTER_SILENT;
    assert_int_equal(spans_with_questions(f), LOOKS);
}
