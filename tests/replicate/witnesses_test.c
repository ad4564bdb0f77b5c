/* SPDX-License-Identifier: Apache-2.0 */
/* The lease of node 0 after one of its connections has ended. */
#include "replicate/core/witnesses.h"
#include "replicate/heartbeat_fixture.h"
#include "tests/test.h"

static void serve_under(struct fixture *f, int32_t controller_id)
{
    cluster_elect(&f->cluster, controller_id);
    heartbeat_start(f->heartbeat, EPOCH);
    cluster_run_for(&f->cluster, 100);
    assert_true(f->lease);
}

static void lose(struct fixture *f, int32_t node_id)
{
    f->cluster.nodes[node_id].reach = CLUSTER_REFUSED;
    heartbeat_connection_ended(f->heartbeat, node_id);
}

static void expect_no_lapse(struct fixture *f, int64_t for_ms)
{
    cluster_run_for(&f->cluster, for_ms);
    assert_int_equal(f->lease_count, 1);
}

static void expect_early_end(struct fixture *f)
{
    cluster_run_for(&f->cluster, WITNESS_LEASE_MS + 1);
    assert_false(f->lease);
}

static struct cluster_standing misses_controller(const struct broker *broker)
{
    (void)broker;
    return (struct cluster_standing){.misses_controller = true};
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    heartbeat_stop(f->heartbeat);
    cluster_run_for(&f->cluster, 100);
    assert_true(heartbeat_idle(f->heartbeat));
    return heartbeat_fixture_teardown(state);
}

FIXTURE(heartbeat_fixture_setup, teardown);

TEST(a_node_that_alone_loses_the_controller_gives_its_lease_up)
{
    struct fixture *f = *state;
    serve_under(f, 1);
    lose(f, 1);
    expect_early_end(f);
    assert_true(heartbeat_standing(f->heartbeat).misses_controller);
    f->cluster.nodes[1].reach = CLUSTER_REACHED;
    cluster_run_for(&f->cluster, 100);
    assert_true(f->lease);
    assert_false(heartbeat_standing(f->heartbeat).misses_controller);
}

TEST(the_lease_stays_while_the_controller_answers)
{
    struct fixture *f = *state;
    serve_under(f, 1);
    lose(f, 2);
    heartbeat_connection_ended(f->heartbeat, 1);
    expect_no_lapse(f, SESSION_MS);
}

TEST(the_lease_stays_while_most_voters_miss_the_controller)
{
    struct fixture *f = *state;
    serve_under(f, 1);
    f->cluster.nodes[2].broker.standing = misses_controller;
    lose(f, 1);
    expect_no_lapse(f, LEASE_MS / 2);
    f->cluster.nodes[2].broker.standing = NULL;
    expect_early_end(f);
}

TEST(a_controller_needs_most_voters)
{
    struct fixture *f = *state;
    serve_under(f, 0);
    lose(f, 1);
    expect_no_lapse(f, (int64_t)WITNESS_SESSIONS * SESSION_MS + LEASE_MS);
    lose(f, 2);
    cluster_run_for(&f->cluster, 10); /* It finds that node 1 is still away. */
    expect_early_end(f);
}

/* Node 0 has won the vote, but has not applied its term's barrier, so it sends no heartbeat. */
static void win_election(struct fixture *f)
{
    serve_under(f, 1);
    cluster_elect(&f->cluster, 0);
    f->cluster.barrier = false;
}

TEST(a_winner_that_is_cut_off_gives_its_old_lease_up)
{
    struct fixture *f = *state;
    win_election(f);
    f->cluster.nodes[1].reach = CLUSTER_REFUSED;
    lose(f, 2);
    expect_early_end(f);
}

TEST(a_winner_cannot_end_the_doubt_with_its_own_answer)
{
    struct fixture *f = *state;
    win_election(f);
    lose(f, 1);
    lose(f, 2);
    f->cluster.barrier = true;
    expect_early_end(f);
}

TEST(a_winner_that_most_voters_follow_keeps_its_lease)
{
    struct fixture *f = *state;
    win_election(f);
    lose(f, 2);
    f->cluster.barrier = true;
    expect_no_lapse(f, (int64_t)WITNESS_SESSIONS * SESSION_MS + LEASE_MS);
}

TEST(a_voter_that_is_cut_off_in_an_election_gives_its_lease_up)
{
    struct fixture *f = *state;
    serve_under(f, 1);
    cluster_elect(&f->cluster, -1);
    lose(f, 2);
    expect_early_end(f);
}
