/* SPDX-License-Identifier: Apache-2.0 */
/* One leader's partitions spread over lanes with the load. */
#include "base/memory.h"
#include "handle/cluster/cluster_view.h"
#include "handle/links/link_waits.h"
#include "replicate/replicas_fixture.h"
#include "tests/test.h"

#include <string.h>

enum { PARTITIONS = 32, LANES = 4, LARGE = 20000, ROUND_MS_MAX = 100 };

static int setup(void **state)
{
    int status = replicas_setup(state);
    struct replicas *c = *state;
    c->fetching.lanes_max = LANES;
    c->fetching.lane_rate = 100000;
    for (int node = 0; node < REPLICAS_NODES; node++)
        fetchers_configure(c->nodes[node].fetchers, &c->fetching);
    replicas_make(c, PARTITIONS, 0);
    return status;
}

FIXTURE(setup, replicas_teardown);

/* Only every fourth partition is busy. No append may stall while its partition moves. */
static void produce(struct replicas *c, int rounds, size_t bytes)
{
    for (int round = 0; round < rounds; round++) {
        for (uint32_t partition = 0; partition < PARTITIONS; partition += LANES) {
            int64_t before_ns = c->clock.now_ns;
            replicas_append(c, 0, partition, 1, bytes, -1, ERROR_NONE);
            assert_in_range((c->clock.now_ns - before_ns) / 1000000, 0, ROUND_MS_MAX);
        }
    }
}

/* A digit for each lane of node 1 counts the records that it carries in one round. */
static void expect_spread(struct replicas *c, size_t bytes, const char *expected)
{
    char seen[LANES + 2] = "";
    memset(c->nodes[1].lane_bytes, 0, sizeof c->nodes[1].lane_bytes);
    produce(c, 1, bytes);
    for (int lane = 0; lane <= LANES; lane++)
        seen[lane] = (char)('0' + c->nodes[1].lane_bytes[lane] / bytes);
    assert_string_equal(seen, expected);
    for (uint32_t partition = 0; partition < PARTITIONS; partition += LANES)
        replicas_expect_equal(c, partition);
}

static void produce_lightly(struct replicas *c)
{
    for (int second = 0; second < 5; second++) {
        replicas_run_for(c, 1000);
        produce(c, 1, 10);
    }
}

TEST(lanes_follow_the_load)
{
    struct replicas *c = *state;
    produce_lightly(c);
    for (int lane = 1; lane <= LANES; lane++)
        assert_int_equal(c->nodes[1].lane_bytes[lane], 0);
    produce(c, 5, LARGE);
    expect_spread(c, LARGE, "02222");
    produce_lightly(c);
    expect_spread(c, LARGE / 2, "08000");
}

TEST(many_small_appends_are_a_load_too)
{
    struct replicas *c = *state;
    struct replicas_append appends[PARTITIONS];
    c->fetching.lane_rate = 1 << 30;
    fetchers_configure(c->nodes[1].fetchers, &c->fetching);
    for (int round = 0; round < 60; round++) {
        for (uint32_t partition = 0; partition < PARTITIONS; partition++)
            replicas_append_start(c, 0, partition, &appends[partition], 1, 10, 1);
        replicas_append(c, 0, PARTITIONS - 1, 1, 10, -1, ERROR_NONE);
        for (uint32_t partition = 0; partition < PARTITIONS; partition++) {
            assert_int_equal(appends[partition].done, 1);
            buffer_unref(appends[partition].batch);
        }
    }
    expect_spread(c, LARGE, "08000");
}

TEST(a_fixed_number_of_lanes_needs_no_load)
{
    struct replicas *c = *state;
    c->fetching.lanes_min = c->fetching.lanes_max = 2;
    fetchers_configure(c->nodes[1].fetchers, &c->fetching);
    produce_lightly(c);
    expect_spread(c, LARGE, "04400");
}

/* Such a follower always has records under way, because it asks ahead. */
TEST(a_follower_spreads_while_it_catches_up)
{
    struct replicas *c = *state;
    replicas_stop(c, 1, true, false);
    for (uint32_t partition = 0; partition < PARTITIONS; partition++)
        replicas_elect(c, partition, 0, "02");
    replicas_run_for(c, 1000);
    produce(c, 30, LARGE);
    replicas_start(c, 1);
    for (uint32_t partition = 0; partition < PARTITIONS; partition += LANES) {
        assert_true(replicas_settle(c, partition, 5000));
        replicas_expect_equal(c, partition);
    }
    for (int lane = 1; lane <= LANES; lane++)
        assert_in_range(c->nodes[1].lane_bytes[lane] / LARGE, 30, 90);
}

TEST(lane_0_serves_while_no_other_can_be_opened)
{
    struct replicas *c = *state;
    c->nodes[1].fails_lanes = true;
    replicas_run_for(c, 1000);
    produce(c, 5, LARGE);
    expect_spread(c, LARGE, "80000");
    c->nodes[1].fails_lanes = false;
    replicas_run_for(c, 10000);
    produce(c, 5, LARGE);
    expect_spread(c, LARGE, "02222");
}

static void watch_for(struct replicas *c, int64_t duration_ms, int64_t patience_ms)
{
    for (int64_t ms = 0; ms < duration_ms; ms += 250) {
        replicas_run_for(c, 250);
        fetchers_watch(c->nodes[1].fetchers, patience_ms);
    }
}

TEST(lane_0_takes_over_from_a_stalled_lane)
{
    struct replicas *c = *state;
    struct replicas_append append;
    c->fetching.lanes_min = c->fetching.lanes_max = 2;
    fetchers_configure(c->nodes[1].fetchers, &c->fetching);
    produce_lightly(c);
    watch_for(c, 5000, 1000);
    expect_spread(c, LARGE, "04400"); /* An idle lane has not stalled. */
    c->nodes[1].hanging_lanes = ~UINT64_C(1);
    replicas_append_start(c, 0, 0, &append, 1, LARGE, -1);
    watch_for(c, 3000, 0);
    assert_int_equal(append.done, 0);
    watch_for(c, 1000, 1000);
    assert_int_equal(append.done, 1);
    buffer_unref(append.batch);
    expect_spread(c, LARGE, "80000");
}

/* The padding of a probe stalls lane 0. Only a silent leader makes the follower complain. */
TEST(an_idle_lane_does_not_hide_a_stall_of_lane_0)
{
    struct replicas *c = *state;
    c->fetching.lanes_min = c->fetching.lanes_max = 2;
    fetchers_configure(c->nodes[1].fetchers, &c->fetching);
    produce_lightly(c);
    watch_for(c, 5000, 1000);
    expect_spread(c, LARGE, "04400");
    c->nodes[1].hanging_lanes = 1;
    watch_for(c, 3000, 1000);
    c->nodes[1].hanging_lanes = 0;
    watch_for(c, 1000, 1000);
    expect_spread(c, LARGE, "80000");
}

static void elect_everywhere(struct replicas *c, int32_t leader)
{
    for (uint32_t partition = 0; partition < PARTITIONS; partition++)
        replicas_elect(c, partition, leader, "012");
    watch_for(c, 500, 0);
}

static struct catalog *catalog_with_node_0(struct executor *executor)
{
    const struct catalog_command commands[] = {
        {.kind = CATALOG_CLUSTER_INIT, .cluster_id = {{1}}},
        {.kind = CATALOG_NODE_REGISTER, .node = {.id = 0, .host = "node0", .port = 9092}}};
    struct catalog *catalog;
    assert_int_equal(catalog_new(executor, &catalog), ERROR_NONE);
    for (size_t i = 0; i < sizeof commands / sizeof *commands; i++) {
        uint8_t *bytes;
        size_t size;
        assert_int_equal(catalog_command_encode(&commands[i], &bytes, &size), ERROR_NONE);
        assert_int_equal(catalog_apply(catalog, i + 1, 1, bytes, size).error, ERROR_NONE);
        memory_free(bytes);
    }
    return catalog;
}

TEST(a_request_from_before_two_elections_still_counts_as_unanswered)
{
    struct replicas *c = *state;
    struct replica_node *node = &c->nodes[1];
    struct executor *executor = simulated_executor_seam(c->network);
    struct catalog *catalog = catalog_with_node_0(executor);
    assert_int_equal(cluster_view_new(executor, catalog, &node->view), ERROR_NONE);
    link_waits_look(node->view, &(struct link_conditions){.session_ms = 2000});
    replicas_stop(c, 1, true, false);
    replicas_start(c, 1);
    watch_for(c, 1000, 0);
    assert_false(link_leader_is_late(node->view, 0));
    node->hanging_lanes = 1;
    watch_for(c, 1000, 0);

    elect_everywhere(c, 2);
    elect_everywhere(c, 0);
    watch_for(c, 1000, 0);

    assert_true(link_leader_is_late(node->view, 0));
    replicas_stop(c, 1, true, false);
    cluster_view_free(node->view);
    catalog_free(catalog);
}
