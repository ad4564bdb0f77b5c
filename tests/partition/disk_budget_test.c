/* SPDX-License-Identifier: Apache-2.0 */
/* The budget on a model of a disk with one queue, in virtual time. */
#include "partition/disk_budget.h"
#include "tests/test.h"

enum { SECOND_US = 1000000, READERS_BYTES = 4 << 20 };

struct model {
    struct disk_budget budget;
    int64_t now_us;
    int64_t latency_us;
    int64_t bytes_per_us;
    int64_t sync_bytes;
    int64_t wanted_bytes; /* The readers would have so many in flight. */
    int64_t stall_every;  /* One of so many syncs takes 30 ms longer; 0: none. */
};

struct outcome {
    int64_t slow_syncs; /* They took more than twice their undisturbed time. */
    int64_t limited_syncs;
    int64_t read_percent; /* The readers' share of the disk. */
};

static struct model model_of(int64_t latency_us, int64_t bytes_per_us)
{
    struct model model = {.now_us = SECOND_US,
                          .latency_us = latency_us,
                          .bytes_per_us = bytes_per_us,
                          .sync_bytes = 4096,
                          .wanted_bytes = READERS_BYTES};
    disk_budget_init(&model.budget);
    return model;
}

static int64_t sync_us(const struct model *model, int64_t read_bytes)
{
    int64_t queue_us = (model->sync_bytes + read_bytes) / model->bytes_per_us;
    return queue_us > model->latency_us ? queue_us : model->latency_us;
}

static struct outcome run(struct model *model, int64_t for_us)
{
    struct outcome outcome = {0};
    int64_t read_bytes = 0;
    for (int64_t end_us = model->now_us + for_us, count = 1; model->now_us < end_us; count++) {
        int64_t limit = disk_budget_limit(&model->budget, model->now_us);
        int64_t flying = limit != 0 && limit < model->wanted_bytes ? limit : model->wanted_bytes;
        int64_t took_us = sync_us(model, flying);
        outcome.slow_syncs += took_us > 2 * sync_us(model, 0);
        outcome.limited_syncs += limit != 0;
        read_bytes += flying;
        if (model->stall_every != 0 && count % model->stall_every == 0)
            took_us += 30000;
        model->now_us += took_us;
        if (disk_budget_note(&model->budget, model->now_us - took_us, model->now_us))
            disk_budget_adjust(&model->budget, limit != 0 ? (uint64_t)flying : 0);
    }
    outcome.read_percent = 100 * read_bytes / (for_us * model->bytes_per_us);
    return outcome;
}

TEST(readers_that_came_first_delay_only_one_sync)
{
    const int64_t disks[][2] = {{1000, 131}, {1000, 1000}, {10000, 131}};
    for (size_t i = 0; i < sizeof disks / sizeof *disks; i++) {
        struct model model = model_of(disks[i][0], disks[i][1]);
        struct outcome outcome = run(&model, 600LL * SECOND_US);
        assert_int_equal(outcome.slow_syncs, 1);
        assert_in_range(outcome.read_percent, 90, 100);
    }
}

TEST(readers_that_come_later_delay_none)
{
    struct model model = model_of(1000, 131);
    model.wanted_bytes = 0;
    (void)run(&model, SECOND_US);
    model.wanted_bytes = READERS_BYTES;
    assert_int_equal(run(&model, SECOND_US).slow_syncs, 0);
}

TEST(a_fast_disk_has_no_limit_until_it_slows_down)
{
    struct model model = model_of(100, 4000);
    (void)run(&model, SECOND_US / 4);
    model.stall_every = 200;
    assert_int_equal(run(&model, 60LL * SECOND_US).limited_syncs, 0);
    model.latency_us = 1000;
    model.bytes_per_us = 131;
    assert_in_range(run(&model, 10LL * SECOND_US).slow_syncs, 1, 20);
}

TEST(the_base_follows_the_load_of_the_producers)
{
    struct model model = model_of(1000, 131);
    (void)run(&model, SECOND_US);
    model.sync_bytes = 1 << 20;
    assert_in_range(run(&model, 10LL * SECOND_US).read_percent, 15, 35);
    model.sync_bytes = 4096;
    (void)run(&model, 7LL * SECOND_US);
    assert_int_equal(run(&model, 10LL * SECOND_US).slow_syncs, 0);
}

TEST(the_limit_lapses_when_the_syncs_end)
{
    struct model model = model_of(1000, 131);
    (void)run(&model, SECOND_US);
    assert_int_not_equal(disk_budget_limit(&model.budget, model.now_us + SECOND_US / 2), 0);
    model.now_us += SECOND_US;
    assert_int_equal(run(&model, 1).limited_syncs, 0);
    assert_int_equal(disk_budget_limit(&model.budget, model.now_us + SECOND_US / 10), 0);
}

TEST(copies_pause_only_while_they_slow_the_syncs)
{
    struct model model = model_of(1000, 131);
    model.wanted_bytes = 0;
    (void)run(&model, SECOND_US);
    model.wanted_bytes = READERS_BYTES;
    (void)run(&model, SECOND_US);
    assert_int_equal(disk_budget_take_pause_ms(&model.budget), 0);
    model.latency_us = 4000;
    (void)run(&model, SECOND_US);
    assert_int_equal(disk_budget_take_pause_ms(&model.budget), 8);
    /* The long pauses show that the disk is that slow without the copy too. */
    for (int second = 0; second < 20; second++) {
        model.wanted_bytes = 0;
        (void)run(&model, 1000 * (disk_budget_take_pause_ms(&model.budget) / 10 * 10) + 1);
        model.wanted_bytes = READERS_BYTES;
        (void)run(&model, SECOND_US);
    }
    assert_int_equal(disk_budget_take_pause_ms(&model.budget), 0);
}
