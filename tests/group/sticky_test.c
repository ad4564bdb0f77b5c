/* SPDX-License-Identifier: Apache-2.0 */
/* The assignor of tasks keeps the promises of sticky.h, in chosen cases and in random histories. */
#include "group/streams/sticky.h"

#include "base/memory.h"
#include "tests/test.h"

enum { MEMBERS_MAX = 1000, SUBTOPOLOGIES_MAX = 5, HISTORIES = 300, STEPS = 12 };

static struct world {
    struct sticky_subtopology subtopologies[SUBTOPOLOGIES_MAX];
    struct sticky_member members[MEMBERS_MAX];
    struct units held[MEMBERS_MAX];    /* The last result. */
    uint32_t process_ids[MEMBERS_MAX]; /* Below MEMBERS_MAX, with gaps. */
    struct sticky_input input;
} world;

static uint64_t seed;

static uint32_t below(uint32_t end)
{
    seed = seed * 6364136223846793005U + 1442695040888963407U;
    return (uint32_t)(seed >> 33) % end;
}

static int reset(void **state)
{
    (void)state;
    for (uint32_t i = 0; i < MEMBERS_MAX; i++) {
        units_free(&world.held[i]);
        units_free(&world.members[i].target);
    }
    world.input =
        (struct sticky_input){.subtopologies = world.subtopologies, .members = world.members};
    return 0;
}

FIXTURE(reset, reset);

static void add_subtopology(uint32_t task_count, bool is_stateful)
{
    uint32_t index = world.input.subtopology_count++;
    world.subtopologies[index] =
        (struct sticky_subtopology){{{(uint8_t)index}}, task_count, is_stateful};
}

static void add_member(uint32_t process_id)
{
    world.process_ids[world.input.member_count++] = process_id;
}

static void remove_member(uint32_t index)
{
    uint32_t last = --world.input.member_count;
    units_free(&world.held[index]);
    world.held[index] = world.held[last];
    world.held[last] = (struct units){0};
    world.process_ids[index] = world.process_ids[last];
}

static enum error run(void)
{
    uint32_t numbers[MEMBERS_MAX] = {0};
    world.input.process_count = 0;
    for (uint32_t i = 0; i < world.input.member_count; i++) {
        uint32_t *number = &numbers[world.process_ids[i]];
        if (*number == 0)
            *number = ++world.input.process_count;
        units_free(&world.members[i].target);
        world.members[i] = (struct sticky_member){*number - 1, &world.held[i], {0}, {0}};
    }
    enum error error = sticky_assign(&world.input);
    for (uint32_t i = 0; i < world.input.member_count; i++)
        units_sort(&world.members[i].target);
    return error;
}

static void keep(void)
{
    for (uint32_t i = 0; i < world.input.member_count; i++) {
        units_free(&world.held[i]);
        assert_true(units_copy(&world.members[i].target, &world.held[i]));
    }
}

static void assign(void)
{
    assert_int_equal(run(), ERROR_NONE);
    keep();
}

static bool has(const struct units *units, uint32_t subtopology, uint32_t partition, int role)
{
    struct unit unit = {{{(uint8_t)subtopology}}, (int32_t)partition, role, 0};
    return units_find(units, &unit) != NULL;
}

/* The units of a role that exist, and that `also` has too. */
static uint32_t count(const struct units *units, int role, const struct units *also)
{
    uint32_t found = 0;
    for (uint32_t i = 0; i < units->count; i++) {
        const struct unit *unit = &units->items[i];
        found += unit->role == role && units_find(also, unit) != NULL &&
                 (uint32_t)unit->partition < world.subtopologies[unit->source.bytes[0]].task_count;
    }
    return found;
}

static void check_task(uint32_t subtopology, uint32_t partition)
{
    const struct sticky_input *input = &world.input;
    uint32_t copies[MEMBERS_MAX] = {0}, actives = 0, standbys = 0;
    for (uint32_t i = 0; i < input->member_count; i++) {
        bool active = has(&world.members[i].target, subtopology, partition, UNIT_ACTIVE);
        bool standby = has(&world.members[i].target, subtopology, partition, UNIT_STANDBY);
        actives += active;
        standbys += standby;
        copies[world.members[i].process] += (uint32_t)active + standby;
        assert_true(copies[world.members[i].process] <= 1);
    }
    uint32_t wanted = world.subtopologies[subtopology].is_stateful ? input->standby_replicas : 0;
    assert_int_equal(actives, 1);
    assert_int_equal(standbys, wanted < input->process_count ? wanted : input->process_count - 1);
    for (uint32_t from = 0; from < input->member_count; from++) {
        const struct sticky_member *holder = &world.members[from];
        if (!has(&holder->target, subtopology, partition, UNIT_STANDBY))
            continue;
        for (const struct sticky_member *to = world.members;
             to < world.members + input->member_count; to++)
            if (copies[to->process] == 0 || to->process == holder->process)
                assert_true(to->target.count + 2 > holder->target.count);
    }
}

static void check_result(void)
{
    uint32_t members = world.input.member_count, tasks = 0;
    for (uint32_t s = 0; s < world.input.subtopology_count; s++) {
        tasks += world.subtopologies[s].task_count;
        for (uint32_t p = 0; p < world.subtopologies[s].task_count; p++)
            check_task(s, p);
    }
    uint32_t quota = tasks / members, spare = tasks % members, kept = 0, could_keep = 0;
    for (uint32_t i = 0; i < members; i++) {
        const struct units *target = &world.members[i].target, *held = &world.held[i];
        uint32_t actives = count(target, UNIT_ACTIVE, target), had = count(held, UNIT_ACTIVE, held);
        assert_in_range(actives, quota, quota + 1);
        assert_int_equal(actives + count(target, UNIT_STANDBY, target), target->count);
        kept += count(held, UNIT_ACTIVE, target);
        could_keep += had < quota ? had : quota;
        if (had > quota && spare > 0) {
            spare--;
            could_keep++;
        }
    }
    assert_int_equal(kept, could_keep);
}

static void change_something(void)
{
    uint32_t choice = below(8);
    if (choice < 4)
        for (uint32_t threads = 1 + below(3), process = below(6); threads > 0; threads--)
            add_member(process);
    else if (choice < 6 && world.input.member_count > 1)
        remove_member(below(world.input.member_count));
    else if (choice == 6)
        world.input.standby_replicas = below(4);
    else
        world.subtopologies[below(world.input.subtopology_count)].task_count = 1 + below(12);
}

TEST(random_histories_keep_every_promise)
{
    for (uint64_t history = 0; history < HISTORIES; history++) {
        reset(state);
        seed = history;
        for (uint32_t left = 1 + below(SUBTOPOLOGIES_MAX); left > 0; left--)
            add_subtopology(1 + below(12), below(3) > 0);
        world.input.standby_replicas = below(3);
        add_member(0);
        for (int step = 0; step < STEPS; step++) {
            assert_int_equal(run(), ERROR_NONE);
            check_result();
            keep();
            assert_int_equal(run(), ERROR_NONE);
            for (uint32_t i = 0; i < world.input.member_count; i++)
                assert_true(units_equal(&world.members[i].target, &world.held[i]));
            change_something();
        }
    }
}

TEST(standbys_take_over_from_a_lost_process)
{
    add_subtopology(6, true);
    world.input.standby_replicas = 1;
    for (uint32_t i = 0; i < 3; i++)
        add_member(i);
    assign();
    remove_member(0);
    assert_int_equal(run(), ERROR_NONE);
    for (uint32_t i = 0; i < 2; i++)
        for (uint32_t p = 0; p < 6; p++)
            if (has(&world.members[i].target, 0, p, UNIT_ACTIVE))
                assert_true(has(&world.held[i], 0, p, UNIT_ACTIVE) ||
                            has(&world.held[i], 0, p, UNIT_STANDBY));
}

TEST(subtopologies_and_processes_get_even_shares)
{
    add_subtopology(4, true);
    add_subtopology(4, false);
    add_member(0);
    assign();
    add_member(1);
    assign();
    for (uint32_t i = 0; i < 2; i++)
        assert_int_equal(units_run_end(&world.held[i], 0), 2);
    reset(state);
    add_subtopology(4, false);
    for (uint32_t i = 0; i < 8; i++)
        add_member(i / 4);
    assign();
    assert_int_equal(
        world.held[0].count + world.held[1].count + world.held[2].count + world.held[3].count, 2);
}

TEST(a_task_of_two_owners_gets_one)
{
    add_subtopology(1, true);
    world.input.standby_replicas = 2;
    for (uint32_t i = 0; i < 3; i++) {
        add_member(i / 2);
        assert_true(units_add(&world.held[i], (struct unit){.role = UNIT_ACTIVE}));
        assert_true(units_add(&world.held[i], (struct unit){.source = {{9}}}));
    }
    assert_int_equal(run(), ERROR_NONE);
    check_task(0, 0);
}

TEST(a_new_member_of_a_large_group_moves_little)
{
    for (int i = 0; i < SUBTOPOLOGIES_MAX; i++)
        add_subtopology(10000, true);
    world.input.standby_replicas = 2;
    for (uint32_t i = 0; i < MEMBERS_MAX - 1; i++)
        add_member(i / 4);
    assign();
    add_member(MEMBERS_MAX - 1);
    assert_int_equal(run(), ERROR_NONE);
    uint32_t moved = 0;
    for (uint32_t i = 0; i < MEMBERS_MAX; i++) {
        const struct units *target = &world.members[i].target;
        assert_in_range(target->count, 149, 151);
        moved += target->count - count(target, UNIT_ACTIVE, &world.held[i]) -
                 count(target, UNIT_STANDBY, &world.held[i]);
    }
    assert_in_range(moved, 149, 300);
}

TEST(every_allocation_may_fail)
{
    add_subtopology(300, true);
    world.input.standby_replicas = 1;
    add_member(0);
    assign();
    add_member(1);
    for (long granted = 0, fired = true; fired; granted++) {
        memory_fault_arm(granted);
        enum error error = run();
        fired = memory_fault_fired();
        memory_fault_arm(-1);
        assert_int_equal(error, fired ? ERROR_OUT_OF_MEMORY : ERROR_NONE);
    }
    check_result();
}
