/* SPDX-License-Identifier: Apache-2.0 */
/* Replicas spread over racks, as far as `.health` expects it, and then stay. */
#include "balance_fixture.h"

#include "catalog/racks.h"
#include "sim/random.h"
#include "tests/test.h"

enum { PARTITIONS = 24, LAYOUTS = 200, NODES_MAX = 9 };

/* A letter for each node from 1 on; '-': no rack. */
static void add_in_racks(struct moves_fixture *f, const char *layout)
{
    for (int32_t id = 1; layout[id - 1] != '\0'; id++) {
        struct catalog_command command = {.kind = CATALOG_NODE_REGISTER,
                                          .clean = true,
                                          .node = {.id = id, .port = id, .host = "h"}};
        if (layout[id - 1] != '-')
            command.node.rack[0] = layout[id - 1];
        assert_int_equal(cluster_apply(&f->cluster, &command).error, ERROR_NONE);
    }
}

static void add_topic(struct moves_fixture *f, const char *name, const char *replicas,
                      uint32_t partitions)
{
    const char *each[PARTITIONS];
    for (uint32_t i = 0; i < partitions; i++)
        each[i] = replicas;
    cluster_topic(&f->cluster, name, each, partitions);
}

FIXTURE(moves_setup, moves_teardown);

/* The counts are even, so only the racks are a reason. */
TEST(one_move_spreads_a_partition)
{
    struct moves_fixture *f = *state;
    add_in_racks(f, "aaabc");
    add_topic(f, "__consumer_offsets", "1,2,3", 1);
    moves_plan(f);
    assert_string_equal(moves_planned(f), "0:1,5,4");
    f->options.spread = false;
    moves_plan(f);
    assert_string_equal(moves_planned(f), "");
}

TEST(a_node_without_a_rack_is_no_other_rack)
{
    struct moves_fixture *f = *state;
    add_in_racks(f, "aaa--");
    add_topic(f, "orders", "1,2,3", 1);
    moves_plan(f);
    assert_string_equal(moves_planned(f), "");
}

TEST(what_an_operator_put_into_one_rack_stays)
{
    struct moves_fixture *f = *state;
    struct catalog_command raise = {.kind = CATALOG_FEATURE_SET,
                                    .feature = slice_of(catalog_level_feature),
                                    .feature_level = CATALOG_LEVEL_NEWEST};
    struct catalog_assignment assignment = {.replicas = {1, 2, 3}, .replica_count = 3};
    struct catalog_command create = {.kind = CATALOG_TOPIC_CREATE,
                                     .topic_name = slice_of("orders"),
                                     .topic_id = uuid_random(f->cluster.executor),
                                     .assignments = &assignment,
                                     .assignment_count = 1,
                                     .placed = true};
    add_in_racks(f, "aaabc");
    assert_int_equal(cluster_apply(&f->cluster, &raise).error, ERROR_NONE);
    assert_int_equal(cluster_apply(&f->cluster, &create).error, ERROR_NONE);
    moves_plan(f);
    assert_string_equal(moves_planned(f), "");
}

TEST(a_node_that_is_down_holds_up_its_own_partitions_only)
{
    struct moves_fixture *f = *state;
    static const char *const replicas[] = {"1,2", "1,3"};
    struct catalog_command fence = {.kind = CATALOG_NODE_FENCE, .node_id = 2, .fenced = true};
    add_in_racks(f, "aaab");
    cluster_topic(&f->cluster, "orders", replicas, 2);
    assert_int_equal(cluster_apply(&f->cluster, &fence).error, ERROR_NONE);
    moves_plan(f);
    assert_string_equal(moves_planned(f), "1:4,3");
}

static void assert_spread(struct moves_fixture *f, const char *topic)
{
    const struct catalog *catalog = f->cluster.nodes[0].catalog;
    struct racks racks;
    racks_read(catalog, &racks);
    for (int32_t i = 0; i < PARTITIONS; i++) {
        struct catalog_partition partition;
        uint32_t shares[NODES_MAX] = {0};
        uint32_t named = 0;
        cluster_partition(&f->cluster, topic, i, &partition);
        for (uint32_t k = 0; k < partition.replica_count; k++) {
            int32_t rack = racks_index_of(&racks, catalog, partition.replicas[k]);
            named += rack >= 0;
            if (rack >= 0)
                shares[rack]++;
        }
        for (uint32_t rack = 0; rack < racks.count; rack++)
            assert_true(shares[rack] <= racks_least_share(&racks, named));
    }
}

/* Also where racks differ in size, so that even counts and spread racks pull apart. */
TEST_WITH(moves_end_in_any_layout, NULL, NULL)
{
    for (uint64_t seed = 1; seed <= LAYOUTS; seed++) {
        struct random random;
        char layout[NODES_MAX + 1] = "";
        void *fixture;
        random_seed(&random, seed);
        for (int64_t i = random_between(&random, 4, NODES_MAX); i > 0; i--)
            layout[i - 1] = "aaaabbcd-"[random_below(&random, 9)];
        assert_int_equal(moves_setup(&fixture), 0);
        struct moves_fixture *f = fixture;
        add_in_racks(f, layout);
        add_topic(f, "two", "1,2", PARTITIONS);
        add_topic(f, "three", "1,2,3", PARTITIONS);
        add_topic(f, "four", "1,2,3,4", PARTITIONS);
        uint32_t moves = 0;
        for (moves_plan(f); f->count > 0; moves_plan(f)) {
            moves += f->count;
            assert_true(moves <=
                        6 * 3 * PARTITIONS); /* Changes of the preferred leader count too. */
            moves_carry_out(f);
        }
        assert_spread(f, "two");
        assert_spread(f, "three");
        assert_spread(f, "four");
        assert_int_equal(moves_teardown(&fixture), 0);
    }
}
