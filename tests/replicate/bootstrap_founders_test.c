/* SPDX-License-Identifier: Apache-2.0 */
/* When founders may found: names, a voter's id used twice, and founders that lost their disks. */
#include "bootstrap_fixture.h"
#include "tests/test.h"

static void found_three(struct world *world, const char *name)
{
    for (uint32_t i = 0; i < 3; i++) {
        assert_true(cluster_name_read(slice_of(name), &world->seats[i].kafka.cluster_name));
        seat_start(world, i, 3, (int32_t)i, (int32_t)i + 1);
    }
    run_until_done(world);
}

static void seat_wipe(struct world *world, uint32_t number)
{
    seat_stop(&world->seats[number]);
    world->seats[number].founding =
        (struct founding){.node_id = -1, .node_uuid = uuid_random(executor_of(world))};
}

/* It took its old id over and crashed before it had stored that. A founder's log would vote. */
TEST(a_wiped_founder_under_its_old_id_is_no_founder)
{
    struct world world;
    world_open(&world, 3, 11);
    found_three(&world, "");
    seat_wipe(&world, 2);
    for (uint32_t i = 0; i < 2; i++) {
        world.seats[i].asks_catalog = true;
        world.seats[i].founding.members[2].uuid = world.seats[2].founding.node_uuid;
    }
    seat_start(&world, 2, 3, 2, 3);
    run_until_done(&world);
    assert_int_equal(world.seats[2].founding.node_id, 3);
    assert_false(world.seats[2].founding.founder);
    world_close(&world);
}

TEST(a_joiner_learns_the_name_and_another_name_is_refused)
{
    struct world world;
    struct founding stored;
    world_open(&world, 5, 12);
    found_three(&world, "shop");
    world.timeouts = 3;
    world.seats[4].kafka.cluster_name = (struct cluster_name){"other"};
    seat_start(&world, 3, 3, -1, -1);
    seat_start(&world, 4, 3, -1, -1);
    run_until_done(&world);
    assert_int_equal(world.seats[3].error, ERROR_NONE);
    assert_int_equal(founding_load(simulated_storage_seam(world.seats[3].disk), &stored, NULL),
                     ERROR_NONE);
    assert_string_equal(stored.cluster_name.text, "shop");
    assert_non_null(strstr(world.seats[4].failure.where, "cluster.id is other, but"));
    assert_non_null(strstr(world.seats[4].failure.where, "is in cluster shop"));
    world_close(&world);
}

TEST(founders_with_different_names_found_nothing)
{
    struct world world;
    world_open(&world, 2, 13);
    world.seats[0].kafka.cluster_name = (struct cluster_name){"shop"};
    seat_start(&world, 0, 2, 0, -1);
    seat_start(&world, 1, 2, 1, -1);
    never_over(&world, 20000);
    assert_false(world.seats[0].done || world.seats[1].done);
    assert_non_null(strstr(world.seats[0].waiting, "it has another cluster.id"));
    world_close(&world);
}

/* Seat 3 has the node.id of seat 2, and so takes that place of the list for its own. */
TEST(a_second_node_with_a_voters_id_founds_nothing)
{
    for (uint64_t seed = 1; seed <= 50; seed++) {
        struct world world;
        world_open(&world, 4, seed);
        for (uint32_t i = 0; i < 4; i++) {
            int32_t place = i < 3 ? (int32_t)i : 2;
            world.seats[i].kafka.asks_itself = true;
            seat_start(&world, i, 3, place, place);
        }
        run_until_done(&world);
        assert_true(world.seats[2].founding.founder);
        assert_false(world.seats[3].founding.founder);
        world_close(&world);
    }
}

TEST(the_only_controller_waits_for_a_broker_and_returns_to_its_cluster)
{
    struct world world;
    world_open(&world, 2, 14);
    struct seat *controller = &world.seats[0], *broker = &world.seats[1];
    controller->kafka =
        (struct bootstrap_options){.is_kafkas_list = true, .needs_joiner = true, .listen_ms = 1500};
    seat_start(&world, 0, 1, 0, 1);
    never_over(&world, 20000);
    assert_string_equal(controller->waiting, "the first broker");
    seat_start(&world, 1, 1, -1, 2);
    run_until_done(&world);
    assert_true(controller->founding.founder);

    seat_wipe(&world, 0);
    seat_start(&world, 0, 1, 0, 1);
    bootstrap_asked(controller->bootstrap, &(struct cluster_query_request){.joins = true});
    never_over(&world, 1000);
    struct cluster_query_request reminder = {.list_hash = (int64_t)broker->list_hash,
                                             .incarnation_id = {{1}},
                                             .address = slice_of("node1:9001")};
    bootstrap_asked(controller->bootstrap, &reminder);
    run_until_done(&world);
    assert_false(controller->founding.founder);
    assert_true(uuid_equals(&controller->founding.cluster_id, &broker->founding.cluster_id));
    world_close(&world);
}
