/* SPDX-License-Identifier: Apache-2.0 */
/* Nodes getting into a cluster over a network that loses, on virtual time. */
#include "bootstrap_fixture.h"
#include "tests/test.h"

/* Three with one list agree on one cluster and number themselves by the list, whatever is lost. */
TEST(founders_agree_on_one_cluster)
{
    for (uint64_t seed = 1; seed <= 200; seed++) {
        struct world world;
        world_open(&world, 3, seed);
        world.lost_percent = (uint32_t)(seed % 60);
        for (uint32_t i = 0; i < 3; i++)
            seat_start(&world, i, 3, (int32_t)i, -1);
        run_until_done(&world);
        for (uint32_t i = 0; i < 3; i++) {
            const struct seat *seat = &world.seats[i];
            assert_int_equal(seat->error, ERROR_NONE);
            assert_true(seat->founding.agreed);
            assert_true(seat->founding.founder);
            assert_int_equal(seat->founding.node_id, (int32_t)i + 1);
            assert_int_equal(seat->founding.member_count, 3);
            assert_true(
                uuid_equals(&seat->founding.cluster_id, &world.seats[0].founding.cluster_id));
            struct founding stored;
            assert_int_equal(founding_load(simulated_storage_seam(seat->disk), &stored, NULL),
                             ERROR_NONE);
            assert_memory_equal(&stored, &seat->founding, sizeof stored);
        }
        world_close(&world);
    }
}

/* Founders have the ids that their node.id says, from 0 on; one without gets the next that is free.
 */
TEST(founders_have_the_ids_they_want)
{
    static const int32_t wanted[][3] = {{0, 1, 2}, {2, 0, 1}, {7, -1, 1}, {-1, 1, -1}};
    static const int32_t given[][3] = {{0, 1, 2}, {2, 0, 1}, {7, 2, 1}, {2, 1, 3}};
    for (uint64_t seed = 1; seed <= 40; seed++) {
        struct world world;
        world_open(&world, 3, seed);
        world.lost_percent = (uint32_t)(seed % 50);
        for (uint32_t i = 0; i < 3; i++)
            seat_start(&world, i, 3, (int32_t)i, wanted[seed % 4][i]);
        run_until_done(&world);
        for (uint32_t i = 0; i < 3; i++) {
            const struct seat *seat = &world.seats[i];
            assert_int_equal(seat->error, ERROR_NONE);
            assert_true(seat->founding.founder);
            assert_int_equal(seat->founding.node_id, given[seed % 4][i]);
            assert_true(
                uuid_equals(&seat->founding.cluster_id, &world.seats[0].founding.cluster_id));
        }
        world_close(&world);
    }
}

TEST(two_founders_with_one_id_found_nothing)
{
    struct world world;
    world_open(&world, 3, 1);
    for (uint32_t i = 0; i < 3; i++)
        seat_start(&world, i, 3, (int32_t)i, 5);
    for (uint32_t i = 1; i < 3; i++) { /* They answer, and found nothing themselves. */
        bootstrap_stop(world.seats[i].bootstrap);
        world.seats[i].bootstrap = NULL;
        world.seats[i].done = true;
    }
    run_until_done(&world);
    assert_int_equal(world.seats[0].error, ERROR_INVALID_CONFIG);
    assert_false(world.seats[0].founding.agreed);
    world_close(&world);
}

/* Two of three never found: the third may be in another cluster, or about to be. */
TEST(a_missing_founder_is_waited_for_and_named)
{
    struct world world;
    world_open(&world, 3, 7);
    seat_start(&world, 0, 3, 0, -1);
    seat_start(&world, 1, 3, 1, -1);
    never_over(&world, GIVE_UP_MS);
    assert_false(world.seats[0].founding.agreed);
    assert_true(world.seats[0].waits > 3);
    assert_non_null(strstr(world.seats[0].waiting, "node2:9002"));
    assert_null(strstr(world.seats[0].waiting, "node1:9001"));
    seat_start(&world, 2, 3, 2, -1);
    run_until_done(&world);
    assert_true(world.seats[2].founding.agreed);
    world_close(&world);
}

/* Different lists are different intentions. */
TEST(other_lists_do_not_found)
{
    struct world world;
    world_open(&world, 3, 8);
    seat_start(&world, 0, 3, 0, -1);
    seat_start(&world, 1, 3, 1, -1);
    seat_start(&world, 2, 2, -1, -1);
    never_over(&world, GIVE_UP_MS);
    assert_non_null(strstr(world.seats[0].waiting, "another topicfs.nodes"));
    world_close(&world);
}

/* A founder that agreed late (the others went on meanwhile) is still the founder it was counted as;
 * its log begins as theirs: without a vote of it there might be no leader. */
TEST(a_founder_that_comes_late_is_still_one)
{
    struct world world;
    world_open(&world, 3, 9);
    for (uint32_t i = 0; i < 3; i++)
        seat_start(&world, i, 3, (int32_t)i, -1);
    run_until_done(&world);
    struct seat *late = &world.seats[2];
    struct uuid uuid = late->founding.node_uuid;
    seat_stop(late);
    late->founding = (struct founding){.node_id = -1, .node_uuid = uuid}; /* It had not agreed. */
    seat_start(&world, 2, 3, 2, -1);
    run_until_done(&world);
    assert_int_equal(late->founding.node_id, 3);
    assert_true(late->founding.founder);
    assert_int_equal(late->founding.member_count, 3);
    assert_memory_equal(late->founding.members, world.seats[0].founding.members,
                        sizeof late->founding.members);
    assert_true(uuid_equals(&late->founding.cluster_id, &world.seats[0].founding.cluster_id));
    world_close(&world);
}

/* A wiped founder has another uuid: it is a new node, never a founder again. */
TEST(a_wiped_founder_joins_as_a_new_node)
{
    struct world world;
    world_open(&world, 3, 10);
    for (uint32_t i = 0; i < 3; i++)
        seat_start(&world, i, 3, (int32_t)i, -1);
    run_until_done(&world);
    struct seat *wiped = &world.seats[2];
    seat_stop(wiped);
    wiped->founding =
        (struct founding){.node_id = -1, .node_uuid = uuid_random(executor_of(&world))};
    seat_start(&world, 2, 3, 2, -1);
    run_until_done(&world);
    assert_int_equal(wiped->founding.node_id, 10);
    assert_false(wiped->founding.founder);
    world_close(&world);
}

/* The same, when it has been registered and the answer to its joining was lost: it finds itself
 * among the members, at a founder's address, and a log begun with those would not be the founders'.
 */
TEST(a_wiped_founder_that_was_taken_in_unheard_does_not_found)
{
    struct world world;
    world_open(&world, 3, 11);
    for (uint32_t i = 0; i < 3; i++)
        seat_start(&world, i, 3, (int32_t)i, -1);
    run_until_done(&world);
    struct seat *wiped = &world.seats[2];
    seat_stop(wiped);
    wiped->founding =
        (struct founding){.node_id = -1, .node_uuid = uuid_random(executor_of(&world))};
    for (uint32_t i = 0; i < 2; i++) {
        world.seats[i].asks_catalog = true;
        world.seats[i].founding.members[2].node_id = 10;
        world.seats[i].founding.members[2].uuid = wiped->founding.node_uuid;
    }
    seat_start(&world, 2, 3, 2, -1);
    run_until_done(&world);
    assert_int_equal(wiped->founding.node_id, 10);
    assert_false(wiped->founding.founder);
    world_close(&world);
}

TEST(a_removed_founder_joins_only_its_own_cluster)
{
    struct world world;
    world_open(&world, 3, 13);
    for (uint32_t i = 0; i < 3; i++)
        seat_start(&world, i, 3, (int32_t)i, -1);
    run_until_done(&world);
    struct seat *removed = &world.seats[2];
    seat_stop(removed);
    seat_start(&world, 2, 3, 2, 3);
    run_until_done(&world);
    assert_int_equal(removed->error, ERROR_NONE);
    assert_false(removed->founding.founder);

    seat_stop(removed);
    removed->founding.cluster_id = uuid_random(executor_of(&world));
    seat_start(&world, 2, 3, 2, 3);
    never_over(&world, GIVE_UP_MS);
    world.seats[0].founding.agreed = world.seats[1].founding.agreed = false;
    never_over(&world, GIVE_UP_MS);
    assert_false(removed->done);
    world_close(&world);
}

/* Not on the list, or on a list with one member's address only: taken in. */
TEST(a_later_node_joins_by_any_address)
{
    struct world world;
    world_open(&world, 2, 11);
    seat_start(&world, 0, 1, 0, -1);
    run_until_done(&world);
    assert_int_equal(world.seats[0].founding.node_id, 1); /* Alone on its list it founds. */
    world.lost_percent = 50;
    seat_start(&world, 1, 1, -1, -1);
    run_until_done(&world);
    assert_int_equal(world.seats[1].founding.node_id, 10);
    assert_true(
        uuid_equals(&world.seats[1].founding.cluster_id, &world.seats[0].founding.cluster_id));
    world_close(&world);
}

/* The controller's reason is the node's last line. */
TEST(a_refused_node_says_why)
{
    struct world world;
    world_open(&world, 2, 12);
    world.refusal = "node.id 1 belongs to another data directory";
    seat_start(&world, 0, 1, 0, -1);
    run_until_done(&world);
    seat_start(&world, 1, 1, -1, 1);
    run_until_done(&world);
    assert_int_equal(world.seats[1].error, ERROR_INVALID_CONFIG);
    assert_non_null(strstr(world.seats[1].failure.where, "belongs to another data directory"));
    world_close(&world);
}

/* A copied data directory is nobody's: two founders with one uuid found nothing. */
TEST(two_founders_with_one_uuid_found_nothing)
{
    struct world world;
    world_open(&world, 2, 14);
    world.seats[1].founding.node_uuid = world.seats[0].founding.node_uuid;
    seat_start(&world, 0, 2, 0, -1);
    seat_start(&world, 1, 2, 1, -1);
    never_over(&world, GIVE_UP_MS);
    world_close(&world);
}

/* A disk that refuses leaves the node unagreed, with its reason. */
TEST(what_cannot_be_written_is_not_agreed)
{
    struct world world;
    world_open(&world, 1, 15);
    simulated_storage_limit(world.seats[0].disk, 0);
    seat_start(&world, 0, 1, 0, -1);
    run_until_done(&world);
    assert_int_equal(world.seats[0].error, ERROR_DISK_FULL);
    assert_false(world.seats[0].founding.agreed);
    world_close(&world);
}

/* The order of the list does not matter, its contents do. */
TEST(the_hash_is_the_lists)
{
    struct bootstrap_address first[2] = {{"a", 1}, {"b", 2}};
    struct bootstrap_address second[2] = {{"b", 2}, {"a", 1}};
    struct bootstrap_address third[2] = {{"b", 2}, {"a", 3}};
    assert_true(bootstrap_list_hash(first, 2) == bootstrap_list_hash(second, 2));
    assert_true(bootstrap_list_hash(first, 2) != bootstrap_list_hash(third, 2));
}
