/* SPDX-License-Identifier: Apache-2.0 */
/* Plans over small clusters: what moves, what does not, and that carrying plans out ends. */
#include "balance_fixture.h"

#include "base/memory.h"
#include "sim/random.h"
#include "tests/test.h"

#include <stdio.h>

FIXTURE(moves_setup, moves_teardown);

/* What an operator placed on two of three nodes stays; it leaves a node that drains. */
TEST(what_an_operator_placed_stays)
{
    struct moves_fixture *f = *state;
    struct catalog_assignment assignments[12];
    moves_add_nodes(f, 1, 3);
    struct catalog_command raise = {.kind = CATALOG_FEATURE_SET,
                                    .feature = slice_of(catalog_level_feature),
                                    .feature_level = CATALOG_LEVEL_NEWEST};
    assert_int_equal(cluster_apply(&f->cluster, &raise).error, ERROR_NONE);
    for (int i = 0; i < 12; i++)
        assignments[i] = (struct catalog_assignment){.replicas = {1, 2}, .replica_count = 2};
    struct catalog_command create = {.kind = CATALOG_TOPIC_CREATE,
                                     .topic_name = slice_of("orders"),
                                     .topic_id = uuid_random(f->cluster.executor),
                                     .assignments = assignments,
                                     .assignment_count = 12,
                                     .placed = true};
    assert_int_equal(cluster_apply(&f->cluster, &create).error, ERROR_NONE);
    moves_plan(f);
    assert_string_equal(moves_planned(f), "");
    moves_drain(f, 2);
    moves_plan(f);
    assert_int_equal(f->count, 12);
}

/* Replicas already even are left where they are. */
TEST(an_even_cluster_stays)
{
    struct moves_fixture *f = *state;
    static const char *const replicas[] = {"1,2", "2,3", "3,1"};
    moves_add_nodes(f, 1, 3);
    cluster_topic(&f->cluster, "orders", replicas, 3);
    moves_plan(f);
    assert_int_equal(f->count, 0);
    assert_int_equal(f->stuck_node_id, -1);
}

/* A new node is given its share, a few at a time, until nothing moves any more. */
TEST(a_new_node_gets_its_share)
{
    struct moves_fixture *f = *state;
    static const char *const replicas[] = {"1,2,3", "2,3,1", "3,1,2", "1,3,2", "2,1,3",
                                           "3,2,1", "1,2,3", "2,3,1", "3,1,2", "1,3,2"};
    moves_add_nodes(f, 1, 3);
    cluster_topic(&f->cluster, "orders", replicas, 10);
    moves_add_nodes(f, 4, 4);
    f->options.in_flight_max = 3;
    int rounds = 0;
    for (moves_plan(f); f->count > 0; moves_plan(f)) {
        moves_carry_out(f);
        assert_true(++rounds < 50);
    }
    assert_true(rounds > 1);
    assert_in_range(moves_replicas_of(f, 4), 6, 8);
    for (int32_t id = 1; id <= 3; id++)
        assert_in_range(moves_replicas_of(f, id), 7, 8);
}

static bool is_fourth(void *context, int32_t node_id)
{
    (void)context;
    return node_id == 4;
}

TEST(a_node_without_memory_gets_only_internal_topics)
{
    struct moves_fixture *f = *state;
    static const char *const replicas[] = {"1,2", "2,3", "3,1", "1,2", "2,3", "3,1"};
    moves_add_nodes(f, 1, 4);
    f->options.is_full = is_fourth;
    cluster_topic(&f->cluster, "orders", replicas, 6);
    moves_plan(f);
    assert_int_equal(f->count, 0);
    cluster_topic(&f->cluster, "__consumer_offsets", replicas, 6);
    for (moves_plan(f); f->count > 0; moves_plan(f))
        moves_carry_out(f);
    assert_in_range(moves_replicas_of(f, 4), 1, 6);
}

/* Switched off, nothing is spread. */
TEST(spreading_can_be_off)
{
    struct moves_fixture *f = *state;
    static const char *const replicas[] = {"1", "1", "1", "1"};
    moves_add_nodes(f, 1, 2);
    cluster_topic(&f->cluster, "orders", replicas, 4);
    f->options.spread = false;
    moves_plan(f);
    assert_int_equal(f->count, 0);
    f->options.spread = true;
    moves_plan(f);
    assert_int_equal(f->count, 2);
}

/* While a node is away that may be back soon, nothing is spread. */
TEST(an_absence_is_no_reason_to_move)
{
    struct moves_fixture *f = *state;
    static const char *const replicas[] = {"1", "1", "1", "1"};
    moves_add_nodes(f, 1, 2);
    (void)cluster_register(&f->cluster, 3, true);
    cluster_topic(&f->cluster, "orders", replicas, 4);
    moves_plan(f);
    assert_int_equal(f->count, 0);
}

/* Internal topics get replicas as nodes come, up to their factor. */
TEST(internal_topics_grow_with_the_cluster)
{
    struct moves_fixture *f = *state;
    static const char *const replicas[] = {"1", "1"};
    moves_add_nodes(f, 1, 1);
    cluster_topic(&f->cluster, "__consumer_offsets", replicas, 2);
    f->options.spread = false;
    moves_plan(f);
    assert_int_equal(f->count, 0);
    moves_add_nodes(f, 2, 2);
    moves_plan(f);
    assert_string_equal(moves_planned(f), "0:1,2 1:1,2");
    moves_carry_out(f);
    moves_add_nodes(f, 3, 4);
    moves_plan(f);
    assert_string_equal(moves_planned(f), "0:1,2,3 1:1,2,4");
    moves_carry_out(f);
    moves_plan(f);
    assert_int_equal(f->count, 0);
}

/* Where there are more nodes than a partition can have replicas. */
TEST(internal_topics_grow_no_further_than_they_can)
{
    struct moves_fixture *f = *state;
    static const char *const replicas[] = {"1"};
    moves_add_nodes(f, 1, CATALOG_REPLICAS_MAX + 3);
    cluster_topic(&f->cluster, "__consumer_offsets", replicas, 1);
    f->options.internal_replication_factor = INT16_MAX;
    f->options.spread = false;
    moves_plan(f);
    assert_int_equal(f->count, 1);
    assert_int_equal(f->moves[0].target.replica_count, CATALOG_REPLICAS_MAX);
    moves_carry_out(f);
    moves_plan(f);
    assert_int_equal(f->count, 0);
}

/* Replicas go to racks that hold none of the partition's others. */
TEST(racks_are_kept_apart)
{
    struct moves_fixture *f = *state;
    static const char *const racks[] = {"a", "a", "b", "b", "c"};
    static const char *const replicas[] = {"1,3"};
    for (int32_t id = 1; id <= 5; id++) {
        struct catalog_command command = {.kind = CATALOG_NODE_REGISTER,
                                          .clean = true,
                                          .node = {.id = id, .port = id, .host = "h"}};
        snprintf(command.node.rack, sizeof command.node.rack, "%s", racks[id - 1]);
        assert_int_equal(cluster_apply(&f->cluster, &command).error, ERROR_NONE);
    }
    cluster_topic(&f->cluster, "orders", replicas, 1);
    moves_drain(f, 3);
    moves_plan(f);
    assert_string_equal(moves_planned(f), "0:1,4");
    moves_drain(f, 4);
    moves_plan(f);
    assert_string_equal(moves_planned(f), "0:1,5");
}

/* Preferred leaders on one node only: the order changes, no replica moves. */
TEST(preferred_leaders_are_spread)
{
    struct moves_fixture *f = *state;
    static const char *const replicas[] = {"1,2,3", "1,2,3", "1,2,3", "1,2,3", "1,2,3", "1,2,3"};
    moves_add_nodes(f, 1, 3);
    cluster_topic(&f->cluster, "orders", replicas, 6);
    int rounds = 0;
    for (moves_plan(f); f->count > 0; moves_plan(f)) {
        for (uint32_t i = 0; i < f->count; i++)
            assert_int_equal(f->moves[i].target.replica_count, 3);
        moves_carry_out(f);
        assert_true(++rounds < 10);
    }
    uint32_t preferred[4] = {0};
    for (int32_t i = 0; i < 6; i++) {
        struct catalog_partition partition;
        cluster_partition(&f->cluster, "orders", i, &partition);
        preferred[partition.replicas[0]]++;
    }
    for (int32_t id = 1; id <= 3; id++)
        assert_in_range(preferred[id], 1, 3);
}

enum { TOPICS_MAX = 5, PARTITIONS_MAX = 50, NODES_MAX = 6 };

static void random_topic(struct moves_fixture *f, struct random *random, const char *name,
                         uint32_t partitions, int32_t nodes)
{
    static char texts[PARTITIONS_MAX][2 * NODES_MAX];
    const char *replicas[PARTITIONS_MAX];
    uint32_t factor = 1 + (uint32_t)random_below(random, (uint64_t)nodes);
    for (uint32_t i = 0; i < partitions; i++) {
        char ids[NODES_MAX];
        size_t size = 0;
        for (int32_t n = 0; n < nodes; n++)
            ids[n] = (char)('1' + n);
        for (uint32_t j = 0; j < factor; j++) {
            uint32_t other = j + (uint32_t)random_below(random, (uint64_t)nodes - j);
            char id = ids[other];
            ids[other] = ids[j];
            ids[j] = id;
            size += (size_t)snprintf(texts[i] + size, sizeof texts[i] - size, "%s%c",
                                     j == 0 ? "" : ",", id);
        }
        replicas[i] = texts[i];
    }
    cluster_topic(&f->cluster, name, replicas, partitions);
}

/* The most and the fewest that a node has of it; first replicas only, or all. */
static uint32_t unevenness(struct moves_fixture *f, const char *topic, uint32_t partitions,
                           int32_t nodes, bool first_only)
{
    uint32_t counts[NODES_MAX + 1] = {0};
    uint32_t least = UINT32_MAX;
    uint32_t most = 0;
    for (uint32_t i = 0; i < partitions; i++) {
        struct catalog_partition partition;
        cluster_partition(&f->cluster, topic, (int32_t)i, &partition);
        for (uint32_t j = 0; j < (first_only ? 1 : partition.replica_count); j++)
            counts[partition.replicas[j]]++;
    }
    for (int32_t id = 1; id <= nodes; id++) {
        least = counts[id] < least ? counts[id] : least;
        most = counts[id] > most ? counts[id] : most;
    }
    return most - least;
}

/* However replicas lie: moving ends, and each topic is spread over all nodes. */
TEST(every_topic_is_spread)
{
    struct moves_fixture *f = *state;
    static const char *const names[TOPICS_MAX] = {"__consumer_offsets", "b", "c", "d", "e"};
    for (uint64_t seed = 1; seed <= 100; seed++) {
        struct random random;
        uint32_t partitions[TOPICS_MAX];
        random_seed(&random, seed);
        int32_t nodes = 2 + (int32_t)random_below(&random, NODES_MAX - 1);
        int32_t old_nodes = 1 + (int32_t)random_below(&random, (uint64_t)nodes);
        uint32_t topics = 1 + (uint32_t)random_below(&random, TOPICS_MAX);
        moves_add_nodes(f, 1, nodes);
        for (uint32_t i = 0; i < topics; i++) {
            partitions[i] = 1 + (uint32_t)random_below(&random, i == 0 ? PARTITIONS_MAX : 8);
            random_topic(f, &random, names[i], partitions[i], old_nodes);
        }
        int rounds = 0;
        for (moves_plan(f); f->count > 0; moves_plan(f)) {
            moves_carry_out(f);
            assert_true(++rounds < 100);
        }
        for (uint32_t i = 0; i < topics; i++) {
            assert_in_range(unevenness(f, names[i], partitions[i], nodes, false), 0, 1);
            assert_in_range(unevenness(f, names[i], partitions[i], nodes, true), 0, 2);
        }
        uint32_t least = UINT32_MAX;
        uint32_t most = 0;
        for (int32_t id = 1; id <= nodes; id++) {
            uint32_t count = moves_replicas_of(f, id);
            least = count < least ? count : least;
            most = count > most ? count : most;
        }
        assert_in_range(most - least, 0, 2);
        cluster_teardown(&f->cluster);
        cluster_setup(&f->cluster, 1);
    }
}

TEST(no_memory_is_said)
{
    struct moves_fixture *f = *state;
    moves_add_nodes(f, 1, 2);
    memory_fault_arm(0);
    assert_int_equal(balance_plan_moves(f->cluster.nodes[0].catalog, &f->options, f->moves,
                                        &f->count, &f->stuck_node_id),
                     ERROR_OUT_OF_MEMORY);
    memory_fault_arm(-1);
}
