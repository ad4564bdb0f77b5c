/* SPDX-License-Identifier: Apache-2.0 */
/* A command finds the leader, whatever happens on the way, and is answered once. */
#include "replicate/core/route.h"

#include "base/account.h"
#include "base/memory.h"
#include "replicate/cluster_fixture.h"
#include "tests/test.h"

#include <string.h>

struct proposed {
    struct catalog_proposal proposal;
    struct cluster_fixture *cluster;
    int done;
    int64_t done_ms;
    int64_t applied_here; /* The index its node had applied when it was answered. */
    struct catalog *catalog;
};

struct fixture {
    struct cluster_fixture cluster;
    struct route *routes[3];
    int64_t began_ms;
};

static int setup(void **state)
{
    struct fixture *f = test_calloc(1, sizeof *f);
    cluster_setup(&f->cluster, 3);
    for (int32_t i = 0; i < 3; i++)
        (void)cluster_register(&f->cluster, i, false);
    for (int32_t i = 0; i < 3; i++) {
        struct cluster_node *node = &f->cluster.nodes[i];
        struct route_options options = {.executor = f->cluster.executor,
                                        .caller = &node->caller,
                                        .quorum = &node->quorum,
                                        .catalog = node->catalog,
                                        .local = &node->local,
                                        .node_id = i};
        f->routes[i] = route_new(&options);
        catalog_set_proposer(node->catalog, route_proposer(f->routes[i]));
    }
    f->began_ms = executor_monotonic_ms(f->cluster.executor);
    *state = f;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    for (int i = 0; i < 3; i++)
        route_stop(f->routes[i]);
    for (int i = 0; i < 3; i++)
        route_free(f->routes[i]);
    cluster_teardown(&f->cluster);
    test_free(f);
    return 0;
}

FIXTURE(setup, teardown);

static void proposal_done(struct catalog_proposal *proposal)
{
    struct proposed *proposed = container_of(proposal, struct proposed, proposal);
    proposed->done++;
    proposed->done_ms = executor_monotonic_ms(proposed->cluster->executor);
    proposed->applied_here = catalog_applied_index(proposed->catalog);
}

static struct catalog_command topic_config(const struct catalog_pair *pair)
{
    return (struct catalog_command){.kind = CATALOG_CONFIG_SET,
                                    .resource = CATALOG_RESOURCE_NODE,
                                    .resource_name = slice_of(""),
                                    .pairs = pair,
                                    .pair_count = 1};
}

/* A command that gives another answer each time it is applied. */
static void propose_ids(struct fixture *f, int32_t node_id, struct proposed *proposed)
{
    struct catalog_command command = {.kind = CATALOG_PRODUCER_IDS, .node_id = node_id};
    *proposed = (struct proposed){.proposal = {.done = proposal_done},
                                  .cluster = &f->cluster,
                                  .catalog = f->cluster.nodes[node_id].catalog};
    catalog_propose(proposed->catalog, &command, &proposed->proposal);
    assert_int_equal(proposed->done, 0);
}

static int64_t took_ms(const struct fixture *f, const struct proposed *proposed)
{
    return proposed->done_ms - f->began_ms;
}

/* The node that leads asks its own log, nobody else. */
TEST(the_leader_proposes_locally)
{
    struct fixture *f = *state;
    struct proposed proposed;
    cluster_elect(&f->cluster, 1);
    f->cluster.nodes[0].reach = CLUSTER_REFUSED;
    f->cluster.nodes[2].reach = CLUSTER_REFUSED;
    propose_ids(f, 1, &proposed);
    cluster_run_for(&f->cluster, 100);
    assert_int_equal(proposed.done, 1);
    assert_int_equal(proposed.proposal.outcome.error, ERROR_NONE);
    assert_int_equal(proposed.proposal.outcome.producer_id_first, 0);
    assert_true(route_idle(f->routes[1]));
}

/* Another node's command is carried to the leader, and its results come back. */
TEST(a_follower_proposes_at_the_leader)
{
    struct fixture *f = *state;
    struct proposed first;
    struct proposed second;
    cluster_elect(&f->cluster, 1);
    propose_ids(f, 0, &first);
    cluster_run_for(&f->cluster, 100);
    propose_ids(f, 2, &second);
    cluster_run_for(&f->cluster, 100);
    assert_int_equal(first.proposal.outcome.producer_id_first, 0);
    assert_int_equal(second.proposal.outcome.producer_id_first, CATALOG_PRODUCER_ID_BLOCK);
    assert_int_equal(second.proposal.outcome.index, 6);
    assert_int_equal(second.proposal.outcome.node_id_taken, -1);
    assert_true(took_ms(f, &first) < 20);
}

/* What apply refuses is the answer, also when it is the code of a node that does not lead. */
TEST(an_applied_refusal_is_not_retried)
{
    struct fixture *f = *state;
    struct proposed proposed = {.proposal = {.done = proposal_done},
                                .cluster = &f->cluster,
                                .catalog = f->cluster.nodes[0].catalog};
    cluster_elect(&f->cluster, 1);
    struct catalog_command command = {.kind = CATALOG_NODE_FENCE, .node_id = 9, .fenced = true};
    catalog_propose(proposed.catalog, &command, &proposed.proposal);
    cluster_run_for(&f->cluster, 1000);
    assert_int_equal(proposed.done, 1);
    assert_int_equal(proposed.proposal.outcome.error, ERROR_BROKER_ID_NOT_REGISTERED);
    assert_int_equal(f->cluster.proposals_taken, 1);
}

/* The answer waits until the own catalog shows what was done. */
TEST(the_answer_waits_for_the_own_catalog)
{
    struct fixture *f = *state;
    struct proposed proposed;
    cluster_elect(&f->cluster, 1);
    f->cluster.nodes[0].follows = false;
    propose_ids(f, 0, &proposed);
    cluster_run_for(&f->cluster, 2000);
    assert_int_equal(proposed.done, 0);
    f->cluster.nodes[0].follows = true;
    cluster_run_for(&f->cluster, 1);
    assert_int_equal(proposed.done, 1);
    assert_int_equal(proposed.proposal.outcome.error, ERROR_NONE);
    assert_true(proposed.applied_here >= proposed.proposal.outcome.index);
}

/* A catalog that never follows does not keep the proposer waiting for ever. */
TEST(a_catalog_that_stays_behind_times_out)
{
    struct fixture *f = *state;
    struct proposed proposed;
    cluster_elect(&f->cluster, 1);
    f->cluster.nodes[0].follows = false;
    propose_ids(f, 0, &proposed);
    cluster_run_for(&f->cluster, ROUTE_DEADLINE_MS + 10);
    assert_int_equal(proposed.proposal.outcome.error, ERROR_REQUEST_TIMED_OUT);
    assert_int_equal(took_ms(f, &proposed), ROUTE_DEADLINE_MS);
    assert_true(route_idle(f->routes[0]));
}

/* With no leader it waits; the news of one wakes it without a delay. */
TEST(a_new_leader_is_asked_at_once)
{
    struct fixture *f = *state;
    struct proposed proposed;
    propose_ids(f, 0, &proposed);
    cluster_run_for(&f->cluster, 10000);
    assert_int_equal(proposed.done, 0);
    cluster_elect(&f->cluster, 2);
    cluster_run_for(&f->cluster, 6);
    assert_int_equal(proposed.done, 1);
    assert_int_equal(proposed.proposal.outcome.error, ERROR_NONE);
}

/* A leader that has not applied its barrier yet is not asked: it may not know what is committed. */
TEST(a_leader_without_its_barrier_waits)
{
    struct fixture *f = *state;
    struct proposed proposed;
    cluster_elect(&f->cluster, 0);
    f->cluster.barrier = false;
    propose_ids(f, 0, &proposed);
    cluster_run_for(&f->cluster, 2000);
    assert_int_equal(proposed.done, 0);
    f->cluster.barrier = true;
    cluster_run_for(&f->cluster, 1000);
    assert_int_equal(proposed.done, 1);
}

/* The leader carried it out and its answer was lost: sent again, nothing happens twice. */
TEST(a_lost_answer_does_not_apply_twice)
{
    struct fixture *f = *state;
    struct proposed proposed;
    struct proposed later;
    cluster_elect(&f->cluster, 1);
    f->cluster.nodes[1].reach = CLUSTER_ANSWER_LOST;
    propose_ids(f, 0, &proposed);
    cluster_run_for(&f->cluster, 2000);
    assert_int_equal(proposed.done, 0);
    assert_true(f->cluster.proposals_taken > 2);
    f->cluster.nodes[1].reach = CLUSTER_REACHED;
    cluster_run_for(&f->cluster, 1000);
    assert_int_equal(proposed.done, 1);
    assert_int_equal(proposed.proposal.outcome.producer_id_first, 0);
    propose_ids(f, 0, &later);
    cluster_run_for(&f->cluster, 1000);
    assert_int_equal(later.proposal.outcome.producer_id_first, CATALOG_PRODUCER_ID_BLOCK);
}

/* A topic that the command has made is no reason to refuse it, however much came between. */
TEST(a_command_is_not_refused_because_of_itself)
{
    struct fixture *f = *state;
    struct catalog_assignment assignment = {.replicas = {0}, .replica_count = 1};
    struct catalog_command create = {.kind = CATALOG_TOPIC_CREATE,
                                     .topic_name = slice_of("orders"),
                                     .topic_id = uuid_random(f->cluster.executor),
                                     .assignments = &assignment,
                                     .assignment_count = 1};
    struct proposed proposed = {.proposal = {.done = proposal_done},
                                .cluster = &f->cluster,
                                .catalog = f->cluster.nodes[0].catalog};
    cluster_elect(&f->cluster, 1);
    f->cluster.nodes[1].reach = CLUSTER_ANSWER_LOST;
    catalog_propose(proposed.catalog, &create, &proposed.proposal);
    cluster_run_for(&f->cluster, 10);
    f->cluster.nodes[1].reach = CLUSTER_REFUSED;
    for (int i = 0; i < CATALOG_OUTCOMES_KEPT; i++) {
        struct catalog_command take = {.kind = CATALOG_NODE_ID_TAKE,
                                       .id = uuid_random(f->cluster.executor)};
        assert_int_equal(cluster_apply(&f->cluster, &take).error, ERROR_NONE);
    }
    f->cluster.nodes[1].reach = CLUSTER_REACHED;
    cluster_run_for(&f->cluster, 1000);
    assert_int_equal(proposed.done, 1);
    assert_int_equal(proposed.proposal.outcome.error, ERROR_NONE);
}

/* A leader that takes a command and never says what came of it is asked again, too. */
TEST(an_unknown_outcome_at_the_leader_is_retried)
{
    struct fixture *f = *state;
    struct proposed here;
    struct proposed there;
    cluster_elect(&f->cluster, 1);
    f->cluster.proposal_error = ERROR_REQUEST_TIMED_OUT;
    f->cluster.apply_before_error = true;
    propose_ids(f, 1, &here);
    propose_ids(f, 0, &there);
    cluster_run_for(&f->cluster, 500);
    assert_int_equal(here.done + there.done, 0);
    f->cluster.proposal_error = ERROR_NONE;
    cluster_run_for(&f->cluster, 1000);
    assert_int_equal(here.proposal.outcome.error, ERROR_NONE);
    assert_int_equal(there.proposal.outcome.error, ERROR_NONE);
    assert_int_equal(here.proposal.outcome.producer_id_first +
                         there.proposal.outcome.producer_id_first,
                     CATALOG_PRODUCER_ID_BLOCK);
}

/* The leader was replaced while it was asked: the call to the old one is not waited for. */
TEST(a_silent_old_leader_is_left_for_the_new)
{
    struct fixture *f = *state;
    struct proposed proposed;
    cluster_elect(&f->cluster, 1);
    f->cluster.nodes[1].reach = CLUSTER_SILENT;
    propose_ids(f, 0, &proposed);
    cluster_run_for(&f->cluster, 1000);
    cluster_elect(&f->cluster, 2);
    cluster_run_for(&f->cluster, 10);
    assert_int_equal(proposed.done, 1);
    assert_int_equal(proposed.proposal.outcome.error, ERROR_NONE);
}

/* The leader asked is none any more, and says who is. */
TEST(a_node_that_does_not_lead_names_the_leader)
{
    struct fixture *f = *state;
    struct proposed proposed;
    cluster_elect(&f->cluster, 2);
    f->cluster.nodes[0].knows_leader_id = 1;
    propose_ids(f, 0, &proposed);
    cluster_run_for(&f->cluster, 20);
    assert_int_equal(proposed.done, 0);
    f->cluster.nodes[0].knows_leader_id = -1;
    cluster_run_for(&f->cluster, 2000);
    assert_int_equal(proposed.done, 1);
    assert_int_equal(proposed.proposal.outcome.error, ERROR_NONE);
}

/* Leadership goes while the own log has the command. */
TEST(a_deposed_leader_goes_to_the_next)
{
    struct fixture *f = *state;
    struct proposed proposed;
    cluster_elect(&f->cluster, 0);
    f->cluster.quorum_stuck = true;
    propose_ids(f, 0, &proposed);
    cluster_run_for(&f->cluster, 100);
    cluster_elect(&f->cluster, 1);
    f->cluster.quorum_stuck = false;
    cluster_run_for(&f->cluster, 1000);
    assert_int_equal(proposed.done, 1);
    assert_int_equal(proposed.proposal.outcome.error, ERROR_NONE);
    assert_int_equal(f->cluster.proposals_taken, 1);
}

/* Nobody leads until the deadline. */
TEST(without_a_leader_the_deadline_ends_it)
{
    struct fixture *f = *state;
    struct proposed proposed;
    propose_ids(f, 0, &proposed);
    cluster_run_for(&f->cluster, ROUTE_DEADLINE_MS - 1);
    assert_int_equal(proposed.done, 0);
    cluster_run_for(&f->cluster, 2);
    assert_int_equal(proposed.done, 1);
    assert_int_equal(proposed.proposal.outcome.error, ERROR_REQUEST_TIMED_OUT);
    assert_int_equal(proposed.proposal.outcome.producer_id_first, -1);
}

/* The same with a leader that cannot be reached, in each way; and with a log that hangs. */
TEST(every_way_of_no_answer_ends_at_the_deadline)
{
    struct fixture *f = *state;
    static const enum cluster_reach ways[] = {CLUSTER_REFUSED, CLUSTER_SILENT, CLUSTER_ANSWER_LOST};
    cluster_elect(&f->cluster, 1);
    for (size_t i = 0; i < sizeof ways / sizeof ways[0]; i++) {
        struct proposed proposed;
        f->cluster.nodes[1].reach = ways[i];
        propose_ids(f, 0, &proposed);
        cluster_run_for(&f->cluster, ROUTE_DEADLINE_MS + 10);
        assert_int_equal(proposed.done, 1);
        assert_int_equal(proposed.proposal.outcome.error, ERROR_REQUEST_TIMED_OUT);
    }
    struct proposed stuck;
    f->cluster.quorum_stuck = true;
    propose_ids(f, 1, &stuck);
    cluster_run_for(&f->cluster, ROUTE_DEADLINE_MS + 10);
    assert_int_equal(stuck.proposal.outcome.error, ERROR_REQUEST_TIMED_OUT);
    assert_false(route_idle(f->routes[1]));
    f->cluster.quorum_stuck = false;
    cluster_run_for(&f->cluster, 10);
    assert_true(route_idle(f->routes[1]));
    assert_int_equal(stuck.done, 1);
}

/* A leader whose disk is full says so; that is no reason to go on asking. */
TEST(a_full_disk_of_the_leader_is_the_answer)
{
    struct fixture *f = *state;
    struct proposed here;
    struct proposed there;
    cluster_elect(&f->cluster, 1);
    f->cluster.proposal_error = ERROR_DISK_FULL;
    propose_ids(f, 1, &here);
    propose_ids(f, 0, &there);
    cluster_run_for(&f->cluster, 100);
    assert_int_equal(here.proposal.outcome.error, ERROR_DISK_FULL);
    assert_int_equal(there.proposal.outcome.error, ERROR_STORAGE);
}

/* Stopping answers everybody, wherever their command is, and those who come later. */
TEST(stopping_answers_everybody)
{
    struct fixture *f = *state;
    struct proposed proposed[4];
    cluster_elect(&f->cluster, 1);
    f->cluster.quorum_stuck = true;
    propose_ids(f, 1, &proposed[0]);
    f->cluster.nodes[1].reach = CLUSTER_SILENT;
    propose_ids(f, 0, &proposed[1]);
    cluster_run_for(&f->cluster, 50);
    f->cluster.nodes[2].knows_leader_id = -1;
    propose_ids(f, 2, &proposed[2]);
    for (int i = 0; i < 3; i++)
        route_stop(f->routes[i]);
    propose_ids(f, 2, &proposed[3]);
    cluster_run_for(&f->cluster, 50);
    for (int i = 0; i < 4; i++) {
        assert_int_equal(proposed[i].done, 1);
        assert_int_equal(proposed[i].proposal.outcome.error, ERROR_CLOSING);
    }
    assert_false(route_idle(f->routes[1]));
    f->cluster.quorum_stuck = false;
    cluster_run_for(&f->cluster, 50);
    for (int i = 0; i < 3; i++)
        assert_true(route_idle(f->routes[i]));
}

/* The connections of a node that stops end with CLOSING: so do its commands. */
TEST(closing_connections_end_it)
{
    struct fixture *f = *state;
    struct proposed proposed;
    cluster_elect(&f->cluster, 1);
    f->cluster.nodes[1].reach = CLUSTER_CLOSING;
    propose_ids(f, 0, &proposed);
    cluster_run_for(&f->cluster, 50);
    assert_int_equal(proposed.done, 1);
    assert_int_equal(proposed.proposal.outcome.error, ERROR_CLOSING);
}

/* Each refused allocation is retried or answered; never lost, never answered twice. */
TEST(every_refused_allocation_is_survived)
{
    struct fixture *f = *state;
    cluster_elect(&f->cluster, 1);
    for (int32_t node_id = 0; node_id < 2; node_id++) {
        bool fired = true;
        for (long countdown = 0; fired; countdown++) {
            struct proposed proposed;
            memory_fault_arm(countdown);
            propose_ids(f, node_id, &proposed);
            cluster_run_for(&f->cluster, 3000);
            fired = memory_fault_fired();
            memory_fault_arm(-1);
            assert_int_equal(proposed.done, 1);
            if (proposed.proposal.outcome.error != ERROR_NONE)
                assert_int_equal(proposed.proposal.outcome.error, ERROR_OUT_OF_MEMORY);
            assert_true(route_idle(f->routes[node_id]));
        }
    }
}

/* Commands that carry bytes arrive as they were. */
TEST(the_bytes_of_a_command_arrive)
{
    struct fixture *f = *state;
    struct catalog_pair pair = {.key = slice_of("log.retention.ms"), .value = slice_of("77")};
    struct catalog_command command = topic_config(&pair);
    struct proposed proposed = {.proposal = {.done = proposal_done},
                                .cluster = &f->cluster,
                                .catalog = f->cluster.nodes[2].catalog};
    cluster_elect(&f->cluster, 1);
    catalog_propose(proposed.catalog, &command, &proposed.proposal);
    cluster_run_for(&f->cluster, 50);
    assert_int_equal(proposed.proposal.outcome.error, ERROR_NONE);
    const struct config_set *config = catalog_node_config(f->cluster.nodes[2].catalog, -1);
    assert_string_equal(config_set_get(config, "log.retention.ms"), "77");
}

static struct proposed *propose_many(struct fixture *f, int count)
{
    struct proposed *many = test_calloc((size_t)count, sizeof *many);
    struct catalog_command command = {.kind = CATALOG_NODE_ID_TAKE};
    for (int i = 0; i < count; i++) {
        many[i] = (struct proposed){.proposal.done = proposal_done,
                                    .cluster = &f->cluster,
                                    .catalog = f->cluster.nodes[0].catalog};
        catalog_propose(many[i].catalog, &command, &many[i].proposal);
    }
    return many;
}

static void assert_all_ended(struct proposed *many, int count, enum error error)
{
    for (int i = 0; i < count; i++) {
        assert_int_equal(many[i].done, 1);
        assert_int_equal(many[i].proposal.outcome.error, error);
    }
    test_free(many);
}

/* This node applies each window late, so the last command waits for longer than a deadline. */
TEST(a_burst_goes_through_the_window_in_order)
{
    enum { COUNT = 4 * ROUTE_WINDOW };
    struct fixture *f = *state;
    struct proposed urgent;
    cluster_elect(&f->cluster, 1);
    struct proposed *many = propose_many(f, COUNT);
    propose_ids(f, 0, &urgent);
    for (int sent = ROUTE_WINDOW; sent <= COUNT; sent += ROUTE_WINDOW) {
        f->cluster.nodes[0].follows = false;
        cluster_run_for(&f->cluster, ROUTE_DEADLINE_MS / 2);
        assert_int_equal(f->cluster.proposals_taken, sent + 1);
        f->cluster.nodes[0].follows = true;
        (void)cluster_register(&f->cluster, 2, false);
    }
    cluster_run_for(&f->cluster, 100);
    assert_true(urgent.proposal.outcome.index < many[ROUTE_WINDOW].proposal.outcome.index);
    for (int i = 1; i < COUNT; i++)
        assert_true(many[i - 1].proposal.outcome.index < many[i].proposal.outcome.index);
    assert_all_ended(many, COUNT, ERROR_NONE);
}

TEST(a_queue_that_stands_still_ends_at_the_deadline_or_the_stop)
{
    struct fixture *f = *state;
    struct proposed *many = propose_many(f, 3 * ROUTE_WINDOW);
    cluster_run_for(&f->cluster, ROUTE_DEADLINE_MS + 100);
    assert_all_ended(many, 3 * ROUTE_WINDOW, ERROR_REQUEST_TIMED_OUT);
    many = propose_many(f, 3 * ROUTE_WINDOW);
    route_stop(f->routes[0]);
    cluster_run_for(&f->cluster, 100);
    assert_all_ended(many, 3 * ROUTE_WINDOW, ERROR_CLOSING);
    assert_true(route_idle(f->routes[0]));
}

static int64_t nothing_measured(void)
{
    return 0;
}

TEST(a_queue_that_has_its_share_of_memory_refuses_at_once)
{
    enum { LIMIT_MIB = 64, FITTING = LIMIT_MIB / 2 };
    struct fixture *f = *state;
    struct proposed *many = propose_many(f, ROUTE_WINDOW);
    struct proposed large[FITTING + 1];
    struct catalog_proposer *proposer = route_proposer(f->routes[0]);
    account_open(LIMIT_MIB << 20, nothing_measured);
    for (int i = 0; i <= FITTING; i++) {
        large[i] =
            (struct proposed){.proposal = {.done = proposal_done,
                                           .bytes = memory_allocate(CATALOG_COMMAND_BYTES_MAX),
                                           .size = CATALOG_COMMAND_BYTES_MAX},
                              .cluster = &f->cluster,
                              .catalog = many->catalog};
        proposer->submit(proposer, &large[i].proposal);
    }
    account_open(0, NULL);
    cluster_run_for(&f->cluster, 1);
    assert_int_equal(large[FITTING / 2].done, 0);
    assert_int_equal(large[FITTING].proposal.outcome.error, ERROR_REQUEST_TIMED_OUT);
    route_stop(f->routes[0]);
    cluster_run_for(&f->cluster, 1);
    assert_all_ended(many, ROUTE_WINDOW, ERROR_CLOSING);
}
