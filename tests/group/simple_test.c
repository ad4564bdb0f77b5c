/* SPDX-License-Identifier: Apache-2.0 */
/* The assignor of share groups: every small size, and members that come and go. */
#include "group/share/share.h"
#include "tests/test.h"

enum { MEMBERS_MAX = 40, TOPICS = 3 };

struct world {
    struct assignor_topic topics[TOPICS];
    struct assignor_member members[MEMBERS_MAX];
    struct units held[MEMBERS_MAX];
    struct assignor_input input;
};

static const uint32_t all_topics[TOPICS] = {0, 1, 2};

static void world_init(struct world *world, const uint32_t *counts, uint32_t topic_count)
{
    *world = (struct world){.input = {world->topics, topic_count, world->members, 0}};
    for (uint32_t t = 0; t < topic_count; t++)
        world->topics[t] = (struct assignor_topic){{{(uint8_t)(t + 1)}}, counts[t]};
    for (uint32_t m = 0; m < MEMBERS_MAX; m++)
        world->members[m] = (struct assignor_member){
            .topics = all_topics, .topic_count = topic_count, .previous = &world->held[m]};
}

static void world_done(struct world *world)
{
    for (uint32_t m = 0; m < MEMBERS_MAX; m++)
        units_free(&world->held[m]);
}

/* Gives the number of partitions that members have lost. */
static uint32_t assign(struct world *world, uint32_t member_count)
{
    uint32_t lost = 0;
    world->input.member_count = member_count;
    assert_int_equal(share_assign_simple(&world->input), ERROR_NONE);
    for (uint32_t m = 0; m < member_count; m++) {
        struct units *target = &world->members[m].target;
        uint32_t count = target->count;
        units_sort(target);
        assert_int_equal(target->count, count);
        for (uint32_t i = 0; i < world->held[m].count; i++)
            lost += units_find(target, &world->held[m].items[i]) == NULL;
        units_free(&world->held[m]);
        world->held[m] = *target;
        *target = (struct units){0};
    }
    return lost;
}

static void expect_sharing(const struct world *world, uint32_t topic, uint32_t sharing)
{
    for (uint32_t p = 0; p < world->topics[topic].partition_count; p++) {
        struct unit unit = {.source = world->topics[topic].id, .partition = (int32_t)p};
        uint32_t holders = 0;
        for (uint32_t m = 0; m < world->input.member_count; m++)
            holders += units_find(&world->held[m], &unit) != NULL;
        assert_int_equal(holders, sharing);
    }
}

static void expect_even(const struct world *world, uint32_t partitions)
{
    uint32_t members = world->input.member_count, sharing = (members + partitions - 1) / partitions;
    for (uint32_t t = 0; t < world->input.topic_count; t++)
        expect_sharing(world, t, sharing);
    for (uint32_t m = 0; m < members; m++)
        assert_in_range(world->held[m].count, partitions * sharing / members,
                        (partitions * sharing + members - 1) / members);
}

TEST(each_size_is_even_and_sticky)
{
    for (uint32_t partitions = 1; partitions <= 24; partitions++) {
        struct world world;
        world_init(&world, (uint32_t[]){(partitions + 1) / 2, partitions / 2},
                   1 + (partitions > 1));
        assert_int_equal(assign(&world, 0), 0);
        for (uint32_t members = 1; members <= MEMBERS_MAX; members++) {
            uint32_t lost = assign(&world, members);
            expect_even(&world, partitions);
            assert_true(lost <= world.held[members - 1].count); /* Only to the new member. */
            assert_int_equal(assign(&world, members), 0);
        }
        for (uint32_t members = MEMBERS_MAX - 1; members > 0; members--) {
            uint32_t lost = assign(&world, members);
            expect_even(&world, partitions);
            assert_true(members >= partitions || lost == 0);
        }
        world_done(&world);
    }
}

TEST(other_subscriptions_are_served_by_topic)
{
    struct world world;
    world_init(&world, (uint32_t[]){2, 7, 1}, TOPICS);
    world.members[0].topic_count = 1;
    world.members[1].topics = &all_topics[1];
    world.members[1].topic_count = 2;
    world.members[2].topic_count = 0;
    /* Earlier targets name a topic and partitions that are gone or not subscribed. */
    for (uint32_t m = 0; m < 6; m++) {
        for (uint8_t t = 0; t < 5; t++) {
            assert_true(units_add(&world.held[m], (struct unit){.source = {{t}}, .partition = 1}));
            assert_true(units_add(&world.held[m], (struct unit){.source = {{t}}, .partition = 9}));
        }
    }
    for (long countdown = 0, fired = 1; fired; countdown++) {
        world.input.member_count = 6;
        memory_fault_arm(countdown);
        enum error error = share_assign_simple(&world.input);
        fired = memory_fault_fired();
        memory_fault_arm(-1);
        assert_int_equal(error, fired ? ERROR_OUT_OF_MEMORY : ERROR_NONE);
        for (uint32_t m = 0; m < 6; m++)
            units_free(&world.members[m].target);
    }
    (void)assign(&world, 6);
    expect_sharing(&world, 0, 2);
    expect_sharing(&world, 1, 1);
    expect_sharing(&world, 2, 4);
    assert_int_equal(world.held[0].count, 1);
    assert_int_equal(world.held[0].items[0].source.bytes[0], 1);
    assert_int_equal(world.held[1].items[0].source.bytes[0], 2);
    assert_int_equal(world.held[2].count, 0);
    assert_int_equal(assign(&world, 6), 0);
    world_done(&world);
}
