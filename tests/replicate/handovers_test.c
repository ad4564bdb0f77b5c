/* SPDX-License-Identifier: Apache-2.0 */
/* Which commands the controller delays, and for how long. Node 0 is the controller. Node 1 leads
 * the only partition and does not answer at first. */
#include "replicate/core/handovers.h"

#include "base/memory.h"
#include "replicate/cluster_fixture.h"
#include "tests/test.h"

enum { MOMENT_MS = 100, POLL_MS = 1200 };

struct fixture {
    struct cluster_fixture cluster;
    struct handovers *handovers;
    struct catalog_proposal proposal;
    bool is_done;
};

static int setup_without_level(void **state)
{
    struct fixture *f = test_calloc(1, sizeof *f);
    struct cluster_node *node = &f->cluster.nodes[0];
    cluster_setup(&f->cluster, 3);
    for (int32_t id = 0; id < 3; id++)
        cluster_register(&f->cluster, id, false);
    cluster_topic(&f->cluster, "t", (const char *[]){"1,2"}, 1);
    cluster_elect(&f->cluster, 0);
    cluster_run_for(&f->cluster, MOMENT_MS);
    f->cluster.nodes[1].reach = CLUSTER_SILENT;
    struct handovers_options options = {&node->broker, &node->caller, &node->quorum, &node->local};
    f->handovers = handovers_new(&options);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    handovers_stop(f->handovers);
    cluster_run_for(&f->cluster, MOMENT_MS);
    handovers_free(f->handovers);
    cluster_teardown(&f->cluster);
    test_free(f);
    return 0;
}

FIXTURE(setup_without_level, teardown);

static void proposed(struct catalog_proposal *proposal)
{
    container_of(proposal, struct fixture, proposal)->is_done = true;
}

static void propose(struct fixture *f, const struct catalog_command *command)
{
    f->is_done = false;
    f->proposal = (struct catalog_proposal){.done = proposed};
    catalog_propose_through(f->cluster.nodes[0].catalog, handovers_proposer(f->handovers), command,
                            &f->proposal);
    cluster_run_for(&f->cluster, MOMENT_MS);
}

static void drain(struct fixture *f, int32_t node_id)
{
    propose(f, &(struct catalog_command){
                   .kind = CATALOG_NODE_DRAIN, .node_id = node_id, .draining = true});
}

static void expect_end(struct fixture *f, enum error error, int32_t leader)
{
    struct catalog_partition partition;
    cluster_partition(&f->cluster, "t", 0, &partition);
    assert_true(f->is_done);
    assert_int_equal(f->proposal.outcome.error, error);
    assert_int_equal(partition.leader, leader);
}

TEST(a_move_waits_for_the_leader)
{
    struct fixture *f = *state;
    cluster_raise_level(&f->cluster);
    drain(f, 0);
    expect_end(f, ERROR_NONE, 1);
    propose(f, &(struct catalog_command){.kind = CATALOG_NODE_SHUTDOWN, .node_id = 1});
    assert_false(f->is_done);
    f->cluster.nodes[1].reach = CLUSTER_REACHED;
    cluster_run_for(&f->cluster, POLL_MS);
    expect_end(f, ERROR_NONE, 2);
}

TEST(the_wait_is_bounded)
{
    struct fixture *f = *state;
    cluster_raise_level(&f->cluster);
    drain(f, 1);
    cluster_run_for(&f->cluster, HANDOVERS_WAIT_MS - 2 * MOMENT_MS);
    assert_false(f->is_done);
    cluster_run_for(&f->cluster, POLL_MS);
    expect_end(f, ERROR_NONE, 2);
}

TEST(the_fence_of_the_leader_ends_the_wait)
{
    struct fixture *f = *state;
    struct catalog_command fence = {.kind = CATALOG_NODE_FENCE, .node_id = 1, .fenced = true};
    cluster_raise_level(&f->cluster);
    drain(f, 1);
    assert_int_equal(cluster_apply(&f->cluster, &fence).error, ERROR_NONE);
    cluster_run_for(&f->cluster, POLL_MS);
    expect_end(f, ERROR_NONE, 2);
}

TEST(a_controller_that_is_replaced_or_stops_moves_nothing)
{
    struct fixture *f = *state;
    cluster_raise_level(&f->cluster);
    drain(f, 1);
    cluster_elect(&f->cluster, 2);
    cluster_run_for(&f->cluster, POLL_MS);
    expect_end(f, ERROR_NOT_CONTROLLER, 1);
    cluster_elect(&f->cluster, 0);
    cluster_run_for(&f->cluster, POLL_MS);
    drain(f, 1);
    handovers_stop(f->handovers);
    cluster_run_for(&f->cluster, MOMENT_MS);
    expect_end(f, ERROR_CLOSING, 1);
}

TEST(without_memory_the_command_is_refused)
{
    struct fixture *f = *state;
    cluster_raise_level(&f->cluster);
    f->cluster.nodes[1].reach = CLUSTER_REFUSED;
    for (long granted = 0; granted < 13; granted++) { /* Up to the first poll. */
        memory_fault_arm(granted);
        drain(f, 1);
        memory_fault_arm(-1);
        expect_end(f, ERROR_OUT_OF_MEMORY, 1);
    }
}
