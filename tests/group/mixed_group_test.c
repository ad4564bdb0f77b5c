/* SPDX-License-Identifier: Apache-2.0 */
/* Eager, cooperative and KIP-848 members come and go in one group, by seed. */
#include "base/memory.h"
#include "group/classic_fixture.h"
#include "group/consumer_fixture.h"
#include "tests/test.h"

enum { CLASSICS = GROUP_MAX_SIZE, CONSUMERS = 2, CROWD = CLASSICS + CONSUMERS };

struct crowd {
    struct node *node;
    struct classic classics[CLASSICS];
    struct consumer consumers[CONSUMERS];
    bool is_in[CROWD];
    uint64_t random;
};

static uint32_t below(struct crowd *crowd, uint32_t bound)
{
    crowd->random = crowd->random * 6364136223846793005U + 1442695040888963407U;
    return (uint32_t)(crowd->random >> 33) % bound;
}

/* Returns the partitions that have an owner. None may have two. */
static uint32_t crowd_check(const struct crowd *crowd)
{
    uint32_t all = 0;
    for (int i = 0; i < CROWD; i++) {
        uint32_t mask = 0;
        if (crowd->is_in[i])
            mask = i < CLASSICS ? crowd->classics[i].owned
                                : orders_mask(&crowd->consumers[i - CLASSICS].assigned);
        assert_int_equal(all & mask, 0);
        all |= mask;
    }
    return all;
}

static void crowd_step(struct crowd *crowd, int index)
{
    static const char *const ids[CONSUMERS] = {"first", "second"};
    if (index < CLASSICS) {
        if (!crowd->is_in[index])
            classic_init(&crowd->classics[index], crowd->node, index > 0);
        (void)classic_step(&crowd->classics[index]);
    } else {
        struct consumer *consumer = &crowd->consumers[index - CLASSICS];
        long countdown = memory_fault_pause();
        if (!crowd->is_in[index])
            consumer_init(consumer, crowd->node, ids[index - CLASSICS], "orders");
        units_free(&consumer->owned);
        assert_true(units_copy(&consumer->assigned, &consumer->owned));
        memory_fault_resume(countdown);
        enum error error = consumer_send(consumer);
        assert_true(error == ERROR_NONE || error_is_retriable(error));
    }
    crowd->is_in[index] = true;
    (void)crowd_check(crowd);
}

static void crowd_leave(struct crowd *crowd, int index)
{
    if (!crowd->is_in[index])
        return;
    crowd->is_in[index] = false;
    if (index < CLASSICS) {
        classic_done(&crowd->classics[index]);
        (void)group_leave(crowd->node->coordinator, group_name(),
                          slice_of(crowd->classics[index].id), SLICE_NULL);
        simulated_executor_run_until_idle(crowd->node->disk.time);
    } else {
        units_free(&crowd->consumers[index - CLASSICS].owned);
        (void)consumer_leave(&crowd->consumers[index - CLASSICS], -1);
        consumer_done(&crowd->consumers[index - CLASSICS]);
    }
}

/* Runs long enough for the sessions of members whose leave was lost. */
static void crowd_end(struct crowd *crowd)
{
    crowd_step(crowd, 0);
    for (int round = 0; round < 40; round++) {
        for (int i = 0; i < CROWD; i++) {
            if (crowd->is_in[i])
                crowd_step(crowd, i);
        }
        node_run(crowd->node, SESSION_MS / 20);
    }
    assert_int_equal(crowd_check(crowd), ALL_ORDERS);
    for (int i = 0; i < CROWD; i++)
        crowd_leave(crowd, i);
    assert_error(delete_group(crowd->node), ERROR_NONE);
}

FIXTURE(node_setup, node_teardown);

TEST(a_partition_has_one_owner_while_both_kinds_come_and_go)
{
    for (uint64_t seed = 1; seed <= 100; seed++) {
        assert_int_equal(node_teardown(state), 0);
        assert_int_equal(orders_setup(state), 0);
        struct crowd crowd = {.node = *state, .random = seed};
        for (int step = 0; step < 200; step++) {
            int index = (int)below(&crowd, CROWD);
            uint32_t chance = below(&crowd, 100);
            if (chance < (index < CLASSICS ? 4U : 25U))
                crowd_leave(&crowd, index);
            else if (chance == 99 && seed % 4 == 0)
                node_crash(crowd.node);
            else if (index < CLASSICS || crowd.is_in[index] || chance > 80)
                crowd_step(&crowd, index);
        }
        crowd_end(&crowd);
    }
}

TEST(migration_survives_each_refused_allocation)
{
    static const int steps[] = {CLASSICS, 0, 1, 0, 1, 0, 1, 2, 2, 2, CLASSICS};
    bool refused = true;
    for (long granted = 0; refused; granted++) {
        assert_int_equal(node_teardown(state), 0);
        assert_int_equal(orders_setup(state), 0);
        struct crowd crowd = {.node = *state};
        for (int step = 0; step < 20; step++)
            crowd_step(&crowd, step % 2);
        memory_fault_arm(granted);
        for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++)
            crowd_step(&crowd, steps[i]);
        crowd_leave(&crowd, CLASSICS);
        refused = memory_fault_fired();
        memory_fault_arm(-1);
        crowd_end(&crowd);
    }
}
