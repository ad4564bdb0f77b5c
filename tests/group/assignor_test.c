/* SPDX-License-Identifier: Apache-2.0 */
/* The assignors of consumer groups. Small seeded cases are compared with an exhaustive search. */
#include "group/consumer/consumer.h"
#include "tests/test.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

struct world {
    struct assignor_input input;
    struct assignor_topic *topics;
    struct units *previous;
    struct arena arena;
    uint64_t random;
};

struct score {
    uint64_t squares; /* The sum over the members' counts: the less, the more even. */
    uint32_t kept;
};

static uint32_t below(struct world *world, uint32_t bound)
{
    world->random = world->random * 6364136223846793005U + 1442695040888963407U;
    return (uint32_t)(world->random >> 33) % bound;
}

/* No member subscribes to anything yet. */
static void world_init(struct world *world, uint32_t members, uint32_t topics, uint32_t partitions)
{
    struct arena *arena = &world->arena;
    arena_init(arena, SIZE_MAX);
    world->topics = arena_allocate_array(arena, topics, sizeof *world->topics);
    world->previous = arena_allocate_array(arena, members, sizeof *world->previous);
    world->input = (struct assignor_input){
        world->topics, topics, arena_allocate_array(arena, members, sizeof(struct assignor_member)),
        members};
    for (uint32_t i = 0; i < topics; i++)
        world->topics[i] =
            (struct assignor_topic){{{1, 0, (uint8_t)(i >> 8), (uint8_t)i}}, partitions};
    for (uint32_t i = 0; i < members; i++) {
        world->input.members[i].id = arena_format(arena, "m%05u", i);
        world->input.members[i].previous = &world->previous[i];
    }
}

static void world_done(struct world *world)
{
    for (uint32_t i = 0; i < world->input.member_count; i++) {
        units_free(&world->previous[i]);
        units_free(&world->input.members[i].target);
    }
    arena_done(&world->arena);
}

/* To the topics from `first` to before `end`, each with that chance. Every topic gets a subscriber.
 */
static void subscribe(struct world *world, uint32_t member, uint32_t first, uint32_t end,
                      uint32_t percent)
{
    uint32_t *topics = arena_allocate_array(&world->arena, end - first, sizeof *topics), count = 0;
    for (uint32_t i = first; i < end; i++) {
        if (i % world->input.member_count == member || below(world, 100) < percent)
            topics[count++] = i;
    }
    world->input.members[member].topics = topics;
    world->input.members[member].topic_count = count;
}

static void subscribe_all(struct world *world, uint32_t percent)
{
    for (uint32_t i = 0; i < world->input.member_count; i++)
        subscribe(world, i, 0, world->input.topic_count, percent);
}

static bool subscribes(const struct assignor_member *member, uint32_t topic)
{
    for (uint32_t i = 0; i < member->topic_count; i++) {
        if (member->topics[i] == topic)
            return true;
    }
    return false;
}

/* Checks that each partition has one owner, who subscribes to it. The targets become `previous`. */
static struct score assign(struct world *world, group_assignor *assignor)
{
    struct score score = {0};
    struct units all = {0};
    uint32_t expected = 0;
    assert_int_equal(assignor(&world->input), ERROR_NONE);
    for (uint32_t i = 0; i < world->input.member_count; i++) {
        struct assignor_member *member = &world->input.members[i];
        score.squares += (uint64_t)member->target.count * member->target.count;
        for (uint32_t k = 0; k < member->target.count; k++) {
            const struct unit *unit = &member->target.items[k];
            const uint8_t *id = unit->source.bytes;
            uint32_t topic = (uint32_t)(id[2] << 8 | id[3]);
            assert_true(subscribes(member, topic));
            assert_true((uint32_t)unit->partition < world->topics[topic].partition_count);
            assert_true(units_add(&all, *unit));
            score.kept += units_find(member->previous, unit) != NULL;
        }
        units_free(&world->previous[i]);
        world->previous[i] = member->target;
        units_sort(&world->previous[i]);
        member->target = (struct units){0};
    }
    for (uint32_t i = 0; i < world->input.topic_count; i++)
        expected += world->topics[i].partition_count;
    assert_int_equal(all.count, expected);
    units_sort(&all);
    assert_int_equal(all.count, expected);
    units_free(&all);
    return score;
}

static void search(const struct world *world, uint32_t topic, uint32_t partition, uint32_t *loads,
                   struct score so_far, struct score *best)
{
    if (topic == world->input.topic_count) {
        if (so_far.squares < best->squares ||
            (so_far.squares == best->squares && so_far.kept > best->kept))
            *best = so_far;
        return;
    }
    struct unit unit = {.source = world->topics[topic].id, .partition = (int32_t)partition};
    bool is_last = partition + 1 == world->topics[topic].partition_count;
    for (uint32_t i = 0; so_far.squares < best->squares && i < world->input.member_count; i++) {
        if (!subscribes(&world->input.members[i], topic))
            continue;
        struct score next = {so_far.squares + 2 * (uint64_t)loads[i]++ + 1,
                             so_far.kept + (units_find(&world->previous[i], &unit) != NULL)};
        search(world, topic + is_last, is_last ? 0 : partition + 1, loads, next, best);
        loads[i]--;
    }
}

/* The previous targets also name partitions that are gone, and topics without a subscription. */
static void make_small_case(struct world *world, uint64_t seed)
{
    world->random = seed;
    uint32_t members = 2 + below(world, 4), topics = 1 + below(world, 4);
    world_init(world, members, topics, 1);
    subscribe_all(world, 30 + 35 * below(world, 3));
    for (uint32_t spare = below(world, members > 3 ? 4 : 8); spare > 0; spare--)
        world->topics[below(world, topics)].partition_count++;
    uint32_t owners = 1 + below(world, members + 1);
    for (uint32_t i = 0; i < topics; i++) {
        for (uint32_t partition = 0; partition <= world->topics[i].partition_count; partition++) {
            struct unit unit = {.source = world->topics[i].id, .partition = (int32_t)partition};
            uint32_t owner = (below(world, owners) + (uint32_t)seed) % (members + 1);
            assert_true(owner == members || units_add(&world->previous[owner], unit));
        }
    }
}

TEST(uniform_is_as_even_and_as_sticky_as_any_assignment)
{
    for (uint64_t seed = 1; seed <= 3000; seed++) {
        struct world world;
        struct score best = {.squares = UINT64_MAX};
        make_small_case(&world, seed);
        search(&world, 0, 0, (uint32_t[5]){0}, (struct score){0}, &best);
        struct score got = assign(&world, consumer_assign_uniform);
        if (got.squares != best.squares || got.kept != best.kept)
            fail_msg("seed %u: squares %u for %u, kept %u for %u", (unsigned)seed,
                     (unsigned)got.squares, (unsigned)best.squares, got.kept, best.kept);
        world_done(&world);
    }
}

/* The evenness of an optimal result does not depend on where it started. */
TEST(uniform_settles_at_once_with_any_subscriptions)
{
    for (uint64_t seed = 1; seed <= 200; seed++) {
        struct world world = {.random = seed};
        uint32_t members = 2 + below(&world, 40), topics = 1 + below(&world, 30), total = 0;
        world_init(&world, members, topics, 1);
        for (uint32_t i = 0; i < topics; i++)
            total += world.topics[i].partition_count = 1 + below(&world, i % 5 == 0 ? 200 : 8);
        subscribe_all(&world, below(&world, 30));
        (void)assign(&world, consumer_assign_range);
        subscribe_all(&world, below(&world, 30));
        struct score changed = assign(&world, consumer_assign_uniform);
        assert_int_equal(assign(&world, consumer_assign_uniform).kept, total);
        for (uint32_t i = 0; i < members; i++)
            units_free(&world.previous[i]);
        assert_int_equal(assign(&world, consumer_assign_uniform).squares, changed.squares);
        world_done(&world);
    }
}

/* KAFKA-18688. */
TEST(any_member_keeps_the_odd_partition)
{
    for (uint32_t odd = 0; odd < 3; odd++) {
        struct world world = {0};
        world_init(&world, 3, 1, 4);
        subscribe_all(&world, 100);
        for (int32_t i = 0; i < 4; i++)
            assert_true(units_add(&world.previous[i < 3 ? (uint32_t)i : odd],
                                  (struct unit){.source = world.topics[0].id, .partition = i}));
        assert_int_equal(assign(&world, consumer_assign_uniform).kept, 4);
        world_done(&world);
    }
}

TEST(a_partition_in_two_previous_targets_gets_one_owner)
{
    struct world world = {0};
    world_init(&world, 2, 1, 2);
    subscribe_all(&world, 100);
    for (int32_t i = 0; i < 4; i++)
        assert_true(units_add(&world.previous[i / 2],
                              (struct unit){.source = world.topics[0].id, .partition = i % 2}));
    assert_int_equal(assign(&world, consumer_assign_uniform).squares, 2);
    world_done(&world);
}

TEST(uniform_spreads_each_topic_over_the_members)
{
    struct world world = {0};
    world_init(&world, 2, 3, 4);
    subscribe(&world, 0, 0, 3, 100);
    (void)assign(&world, consumer_assign_uniform);
    subscribe(&world, 1, 0, 3, 100);
    assert_int_equal(assign(&world, consumer_assign_uniform).kept, 6);
    assert_int_equal(units_run_count(&world.previous[0]), 3);
    assert_int_equal(units_run_count(&world.previous[1]), 3);
    world_done(&world);
}

/* An even result shows that the bound on work was not reached. */
TEST(uniform_balances_large_groups)
{
    static const uint32_t shapes[][4] = {/* Members, topics, partitions, percent subscribed. */
                                         {10000, 10, 10000, 100},
                                         {10000, 10, 10000, 50},
                                         {1000, 1000, 100, 10},
                                         {2, 1000, 100, 100}};
    for (size_t i = 0; i < sizeof shapes / sizeof shapes[0]; i++) {
        struct world world = {.random = i};
        uint32_t members = shapes[i][0], topics = shapes[i][1], each = 100000 / members;
        world_init(&world, members, topics, shapes[i][2]);
        subscribe(&world, 0, 0, topics, 100);
        (void)assign(&world, consumer_assign_uniform);
        for (uint32_t k = 1; k < members; k++) {
            while (world.input.members[k].topic_count == 0)
                subscribe(&world, k, 0, topics, shapes[i][3]);
        }
        struct score score = assign(&world, consumer_assign_uniform);
        assert_int_equal(score.squares, (uint64_t)members * each * each);
        assert_int_equal(score.kept, each);
        world.input.members[1].topic_count = 0;
        assert_int_equal(assign(&world, consumer_assign_uniform).kept, 100000 - each);
        world_done(&world);
    }
}

/* Each member shares one topic with the next, so paths are as long as the group. */
TEST(uniform_ends_with_a_valid_result_on_a_long_chain)
{
    struct world world = {0};
    world_init(&world, 5000, 5000, 1);
    for (uint32_t i = 0; i < 5000; i++) {
        world.topics[i].partition_count = 1 + (5000 - i) / 250;
        subscribe(&world, i, i == 0 ? 0 : i - 1, i + 1, 100);
    }
    (void)assign(&world, consumer_assign_uniform);
    world_done(&world);
}

TEST(range_lines_topics_up_with_static_members_first)
{
    static const int32_t runs[4][2] = {{5, 2}, {7, 2}, {3, 2}, {0, 3}};
    struct world world = {0};
    world_init(&world, 4, 2, 9);
    subscribe_all(&world, 100);
    world.input.members[2].instance_id = slice_of("b");
    world.input.members[3].instance_id = slice_of("a");
    (void)assign(&world, consumer_assign_range);
    for (uint32_t i = 0; i < 4; i++) {
        const struct units *target = &world.previous[i];
        assert_int_equal(target->count, 2 * runs[i][1]);
        for (uint32_t k = 0; k < target->count; k++)
            assert_int_equal(target->items[k].partition, runs[i][0] + (int32_t)k % runs[i][1]);
    }
    world_done(&world);
}

TEST(assignors_report_each_refused_allocation)
{
    group_assignor *assignors[] = {consumer_assign_uniform, consumer_assign_range};
    for (size_t i = 0; i < 2; i++) {
        bool refused = true;
        for (long granted = 0; refused; granted++) {
            struct world world = {0};
            world_init(&world, 100, 100, 20);
            subscribe_all(&world, 10);
            memory_fault_arm(granted);
            enum error error = assignors[i](&world.input);
            refused = memory_fault_fired();
            memory_fault_arm(-1);
            assert_int_equal(error, refused ? ERROR_OUT_OF_MEMORY : ERROR_NONE);
            world_done(&world);
        }
    }
}
