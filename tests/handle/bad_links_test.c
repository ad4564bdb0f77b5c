/* SPDX-License-Identifier: Apache-2.0 */
/* Nodes that probe and follow each other over given links, and whom the controller blames. */
#include "handle/links/bad_links.h"

#include "base/memory.h"
#include "handle/cluster/cluster_view.h"
#include "handle/cluster/verdict.h"
#include "sim/simulated_executor.h"
#include "tests/test.h"

#include <stdio.h>
#include <stdlib.h>

enum { NODES = 5, CONTROLLER = 0, STEP_MS = 50, BEAT_MS = 500, SESSION_MS = 2000 };

/* The calls of one node to another. */
struct link {
    int64_t transfer_ms; /* How long an answer takes. */
    int64_t bytes;       /* Of each answer. */
    bool is_cut;
    bool follower_is_busy; /* It has its answer, and asks for no more. */
    bool loses_fetches;    /* The probes get through. */
    int64_t left_ms;
};

struct fixture {
    struct simulated_executor *events;
    struct catalog *catalog;
    struct cluster_view *views[NODES];
    struct link links[NODES][NODES]; /* By follower and leader. */
    struct link_conditions conditions[NODES];
    bool is_paused[NODES];
    bool sends_no_probes[NODES]; /* It runs release 0.7.0, and its complaints are ignored. */
    bool shares_no_partitions;
    int32_t count;
    int64_t index, now_ms;
    unsigned ever_blamed; /* A bit for each node. */
};

static void apply(struct fixture *f, const struct catalog_command *command)
{
    uint8_t *bytes;
    size_t size;
    assert_int_equal(catalog_command_encode(command, &bytes, &size), ERROR_NONE);
    assert_int_equal(catalog_apply(f->catalog, ++f->index, 1, bytes, size).error, ERROR_NONE);
    memory_free(bytes);
}

static void enrol(struct fixture *f, int32_t id)
{
    struct catalog_command command = {.kind = CATALOG_NODE_REGISTER,
                                      .node = {.id = id, .port = 9092}};
    (void)snprintf(command.node.host, sizeof command.node.host, "10.0.0.%d", id);
    apply(f, &command);
}

static void fence(struct fixture *f, int32_t id, bool fenced)
{
    apply(f, &(struct catalog_command){.kind = CATALOG_NODE_FENCE,
                                       .node_id = id,
                                       .node_epoch = catalog_node_find(f->catalog, id)->epoch,
                                       .fenced = fenced});
}

static void link_step(struct fixture *f, int32_t follower, int32_t leader)
{
    struct link *link = &f->links[follower][leader];
    if (f->shares_no_partitions || link->is_cut || link->loses_fetches || f->is_paused[follower] ||
        f->is_paused[leader])
        return;
    if ((link->left_ms -= STEP_MS) > 0) {
        link_wait_note_flow(f->views[follower], leader);
        return;
    }
    link_wait_note_call(f->views[follower], leader, LINK_FETCHES, true);
    if (link->follower_is_busy)
        return;
    link->left_ms = link->transfer_ms;
    link_wait_for_answer(f->views[follower], leader, LINK_FETCHES, BEAT_MS);
    link_wait_end_request(f->views[leader], follower, LINK_FETCHES);
    link_wait_for_request(f->views[leader], follower, LINK_FETCHES, 0, link->bytes);
}

static void probe(struct fixture *f, int32_t id, int32_t other)
{
    link_wait_for_answer(f->views[id], other, LINK_PROBES, BEAT_MS);
    if (f->links[id][other].is_cut || f->is_paused[other])
        return;
    link_wait_note_call(f->views[id], other, LINK_PROBES, true);
    link_note_standing(f->views[id], other, f->conditions[other].is_unleased);
    link_note_standing(f->views[other], id, f->conditions[id].is_unleased);
    link_wait_end_request(f->views[other], id, LINK_PROBES);
    link_wait_for_request(f->views[other], id, LINK_PROBES, BEAT_MS, 0);
}

static void beat(struct fixture *f, int32_t id)
{
    struct link_complaints complaints = {0};
    link_waits_look(f->views[id], &f->conditions[id]);
    for (int32_t other = 0; !f->sends_no_probes[id] && other < f->count; other++) {
        if (other != id && !catalog_node_has_stopped(catalog_node_find(f->catalog, other)))
            probe(f, id, other);
    }
    if (!f->sends_no_probes[id])
        link_waits_complain(f->views[id], &complaints);
    if (!f->conditions[id].is_unleased)
        bad_links_judge(f->views[CONTROLLER], CONTROLLER, BEAT_MS, id, &complaints);
}

/* A bit for each node. */
static unsigned blamed(const struct fixture *f)
{
    unsigned bits = 0;
    for (int32_t id = 0; id < f->count; id++)
        bits |= (unsigned)(bad_links_blame(f->views[CONTROLLER], id) >= 0) << id;
    return bits;
}

static void run(struct fixture *f, int64_t ms)
{
    for (int64_t end_ms = f->now_ms + ms; f->now_ms < end_ms; f->now_ms += STEP_MS) {
        simulated_executor_run_for(f->events, STEP_MS);
        for (int32_t id = 0; id < f->count; id++) {
            for (int32_t leader = 0; leader < f->count; leader++) {
                if (leader != id)
                    link_step(f, id, leader);
            }
            if (!f->is_paused[id] && f->now_ms % BEAT_MS == (int64_t)id * 100)
                beat(f, id);
        }
        f->ever_blamed |= blamed(f);
    }
}

static struct fixture *make(void **state, int32_t count)
{
    struct fixture *f = *state = calloc(1, sizeof *f);
    f->events = simulated_executor_new(3, NULL);
    f->count = count;
    struct executor *executor = simulated_executor_seam(f->events);
    assert_int_equal(catalog_new(executor, &f->catalog), ERROR_NONE);
    apply(f, &(struct catalog_command){.kind = CATALOG_CLUSTER_INIT, .cluster_id = {{1}}});
    for (int32_t id = 0; id < count; id++) {
        enrol(f, id);
        fence(f, id, false);
    }
    for (int32_t id = 0; id < count; id++) {
        assert_int_equal(cluster_view_new(executor, f->catalog, &f->views[id]), ERROR_NONE);
        verdict_set_own(f->views[id], id, (struct verdict){0}, 3 * (int64_t)SESSION_MS);
        f->conditions[id].session_ms = SESSION_MS;
    }
    return f;
}

static struct fixture *begin(void **state, int32_t count)
{
    struct fixture *f = make(state, count);
    run(f, 5000);
    return f;
}

static int teardown(void **state)
{
    struct fixture *f = *state;
    for (int32_t id = 0; id < f->count; id++)
        cluster_view_free(f->views[id]);
    catalog_free(f->catalog);
    simulated_executor_free(f->events);
    free(f);
    return 0;
}

FIXTURE(NULL, teardown);

static void cut(struct fixture *f, int32_t one, int32_t other, bool is_cut)
{
    f->links[one][other].is_cut = f->links[other][one].is_cut = is_cut;
}

TEST(one_end_of_a_cut_link_is_blamed_until_it_heals)
{
    struct fixture *f = begin(state, 3);
    cut(f, 1, 2, true);
    assert_false(link_leader_is_late(f->views[2], 1));
    run(f, 1100);
    assert_true(link_leader_is_late(f->views[2], 1) && f->ever_blamed == 0);
    run(f, 1900);
    assert_int_equal(blamed(f), 1 << 2);
    assert_true(bad_links_acquit(f->views[CONTROLLER], 1));
    cut(f, 1, 2, false);
    run(f, 1000);
    assert_int_equal(bad_links_of(f->views[CONTROLLER])->count, 0);
    assert_int_equal(f->ever_blamed, 1 << 2);
}

TEST(a_leader_that_no_follower_reaches_is_blamed_alone)
{
    struct fixture *f = begin(state, 3);
    f->links[1][CONTROLLER].is_cut = f->links[2][CONTROLLER].is_cut = true;
    run(f, 3000);
    assert_int_equal(f->ever_blamed, 1 << CONTROLLER);
}

TEST(the_blame_stays_when_the_direction_changes)
{
    struct fixture *f = begin(state, 3);
    f->links[1][2].is_cut = true;
    run(f, 3000);
    f->links[1][2].is_cut = false;
    f->links[2][1].is_cut = true;
    run(f, 3000);
    assert_int_equal(blamed(f), 1 << 2);
    assert_int_equal(f->ever_blamed, 1 << 2);
}

TEST(a_link_without_replication_is_judged_too)
{
    struct fixture *f = make(state, 3);
    f->shares_no_partitions = true;
    run(f, 5000);
    cut(f, 1, 2, true);
    run(f, 3000);
    assert_int_equal(blamed(f), 1 << 2);
}

TEST(a_node_that_sends_no_probes_is_no_fault)
{
    struct fixture *f = make(state, 3);
    f->sends_no_probes[2] = true;
    run(f, 10000);
    cut(f, 1, 2, true);
    run(f, 10000);
    assert_int_equal(f->ever_blamed, 0);
}

/* Node 1 probes for seconds before it registers again, and nobody probes it until then. Then a
 * heartbeat of node 2 comes late, so the controller still has the one before. */
TEST(a_slow_start_after_a_clean_stop_is_no_bad_link)
{
    struct fixture *f = make(state, 3);
    f->shares_no_partitions = true;
    run(f, 5000);
    f->is_paused[1] = true;
    run(f, BEAT_MS);
    apply(f, &(struct catalog_command){.kind = CATALOG_NODE_SHUTDOWN,
                                       .node_id = 1,
                                       .node_epoch = catalog_node_find(f->catalog, 1)->epoch});
    fence(f, 1, true);
    run(f, 2000);
    f->is_paused[1] = false;
    run(f, 5000);
    f->is_paused[2] = true;
    enrol(f, 1);
    run(f, 1000);
    f->is_paused[2] = false;
    run(f, 3000);
    assert_int_equal(f->ever_blamed, 0);
}

static void controller_cut(struct fixture *f, int32_t id, bool is_cut)
{
    cut(f, id, CONTROLLER, is_cut);
    f->conditions[id].is_unleased = is_cut;
    fence(f, id, is_cut);
}

TEST(a_controller_that_has_fenced_one_peer_and_misses_the_other_is_blamed)
{
    struct fixture *f = begin(state, 3);
    controller_cut(f, 2, true);
    run(f, 4000);
    assert_int_equal(blamed(f), 1 << 2);
    cut(f, 1, CONTROLLER, true);
    run(f, 3000);
    assert_int_equal(blamed(f), 1 << CONTROLLER);
}

TEST(a_controller_that_has_fenced_two_running_nodes_is_blamed)
{
    struct fixture *f = begin(state, 5);
    controller_cut(f, 3, true);
    controller_cut(f, 4, true);
    run(f, 4000);
    assert_int_equal(blamed(f), 1 << CONTROLLER);
}

TEST(dead_nodes_do_not_count_against_the_controller)
{
    struct fixture *f = begin(state, 5);
    f->is_paused[3] = f->is_paused[4] = true;
    controller_cut(f, 3, true);
    controller_cut(f, 4, true);
    run(f, 10000);
    assert_int_equal(f->ever_blamed, 0);
    assert_int_equal(bad_links_of(f->views[CONTROLLER])->count, 0);
}

TEST(five_nodes_give_up_two_and_no_more)
{
    struct fixture *f = begin(state, 5);
    cut(f, 1, 2, true);
    cut(f, 1, 3, true);
    cut(f, 0, 4, true);
    run(f, 3000);
    assert_int_equal(blamed(f), 1 << 1 | 1 << 4);
    cut(f, 2, 3, true);
    run(f, 3000);
    assert_int_equal(blamed(f), 0);
    assert_int_equal(bad_links_of(f->views[CONTROLLER])->count, 4);
}

TEST(a_slow_link_is_blamed_beside_a_fast_one)
{
    struct fixture *f = begin(state, 3);
    f->links[1][2] = (struct link){.transfer_ms = 4000, .bytes = 1 << 20};
    f->links[0][2].bytes = 1 << 16;
    run(f, 4000);
    assert_int_equal(blamed(f), 1 << 2);
}

TEST(equally_slow_links_are_no_fault)
{
    struct fixture *f = begin(state, 3);
    f->links[1][2] = (struct link){.transfer_ms = 9000, .bytes = 1 << 20};
    f->links[0][2] = (struct link){.transfer_ms = 3000, .bytes = 1 << 20};
    run(f, 60000);
    assert_int_equal(f->ever_blamed, 0);
}

TEST(a_follower_with_much_to_copy_is_no_fault)
{
    struct fixture *f = begin(state, 3);
    f->links[1][2] = (struct link){.transfer_ms = 4000, .bytes = 1 << 20};
    f->links[0][2].bytes = 100;
    run(f, 60000);
    assert_int_equal(f->ever_blamed, 0);
}

TEST(busy_and_paused_nodes_are_no_fault)
{
    struct fixture *f = begin(state, 3);
    for (int round = 0; round < 10; round++) {
        f->links[1][2].follower_is_busy = round % 2 == 0;
        f->is_paused[2] = round % 2 == 1;
        run(f, 3000);
        f->links[1][2].follower_is_busy = f->is_paused[2] = false;
        run(f, 1000);
    }
    f->conditions[2].is_stalled = true;
    cut(f, 1, 2, true);
    run(f, 10000);
    assert_int_equal(f->ever_blamed, 0);
}

TEST(an_overloaded_node_is_more_patient)
{
    struct fixture *f = begin(state, 3);
    simulated_executor_run_for(f->events, 300);
    cut(f, 1, 2, true);
    run(f, 3500);
    assert_int_equal(f->ever_blamed, 0);
    run(f, 4000);
    assert_int_equal(blamed(f), 1 << 2);
}

TEST(a_new_connection_gets_time_for_its_handshake)
{
    struct fixture *f = begin(state, 3);
    f->links[1][2].loses_fetches = true;
    for (int attempt = 0; attempt < 4; attempt++) {
        assert_int_equal(f->ever_blamed, 0);
        link_wait_note_call(f->views[1], 2, LINK_FETCHES, false);
        run(f, 1300);
    }
    run(f, 500);
    assert_int_equal(blamed(f), 1 << 2);
}

TEST(a_fetch_without_a_connection_makes_the_probes_dial_once)
{
    struct fixture *f = begin(state, 3);
    assert_false(link_take_dial_test(f->views[1], 2));
    link_wait_note_call(f->views[1], 2, LINK_FETCHES, false);
    assert_true(link_take_dial_test(f->views[1], 2));
    assert_false(link_take_dial_test(f->views[1], 2));
}

TEST(a_refusal_for_an_old_epoch_counts_as_late_for_a_session)
{
    struct fixture *f = begin(state, 3);
    run(f, SESSION_MS);
    link_note_outdated(f->views[2], 1);
    assert_true(link_leader_is_late(f->views[2], 1) && !link_leader_is_late(f->views[2], 0));
    run(f, SESSION_MS);
    assert_false(link_leader_is_late(f->views[2], 1));
}

TEST(short_cuts_add_up)
{
    struct fixture *f = begin(state, 3);
    for (int round = 0; round < 4; round++) {
        assert_true(round > 1 || f->ever_blamed == 0);
        cut(f, 1, 2, true);
        run(f, 1300);
        cut(f, 1, 2, false);
        run(f, 2000);
    }
    assert_int_equal(blamed(f), 1 << 2);
    run(f, 30000);
    assert_int_equal(blamed(f), 0);
}

/* The partitions move away during the cut, and come back. */
TEST(one_long_cut_is_no_relapse)
{
    struct fixture *f = begin(state, 3);
    cut(f, 1, 2, true);
    run(f, 4000);
    link_wait_end_answer(f->views[1], 2);
    link_wait_end_request(f->views[2], 1, LINK_FETCHES);
    link_wait_for_answer(f->views[1], 2, LINK_FETCHES, BEAT_MS);
    link_wait_for_request(f->views[2], 1, LINK_FETCHES, 0, 0);
    run(f, 4000);
    cut(f, 1, 2, false);
    run(f, 1500);
    assert_int_equal(blamed(f), 0);
}

TEST(an_explicit_lag_time_is_obeyed)
{
    struct fixture *f = begin(state, 3);
    for (int32_t id = 0; id < f->count; id++)
        f->conditions[id].lag_max_ms = 20000;
    cut(f, 1, 2, true);
    run(f, 20000);
    assert_int_equal(f->ever_blamed, 0);
    run(f, 2500);
    assert_int_equal(blamed(f), 1 << 2);
}

TEST(a_node_that_keeps_losing_the_controller_stays_blamed)
{
    struct fixture *f = make(state, 3);
    f->shares_no_partitions = true;
    run(f, 5000);
    for (int outage = 0; outage < 2; outage++) {
        controller_cut(f, 1, true);
        run(f, 3000);
        controller_cut(f, 1, false);
        run(f, 1500);
    }
    assert_int_equal(blamed(f), 1 << 1);
    run(f, 30000);
    assert_int_equal(blamed(f), 0);
}

TEST(a_fenced_node_runs_while_another_hears_it)
{
    struct fixture *f = begin(state, 3);
    const struct cluster_view *view = f->views[CONTROLLER];
    f->is_paused[1] = true;
    controller_cut(f, 1, true);
    run(f, 3000);
    assert_false(bad_links_node_runs(view, 1));
    f->is_paused[1] = false;
    run(f, 2000);
    assert_true(bad_links_node_runs(view, 1));
    assert_int_equal(bad_links_of(view)->each[0].kind, BAD_LINK_TO_CONTROLLER);
    f->is_paused[1] = true;
    run(f, 6000);
    assert_false(bad_links_node_runs(view, 1));
    link_note_heard(f->views[CONTROLLER], 1);
    assert_true(bad_links_node_runs(view, 1));
}
