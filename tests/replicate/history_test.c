/* SPDX-License-Identifier: Apache-2.0 */
/* Summaries of metadata logs: which of them conflict, and what bytes decode to. */
#include "replicate/engine/history.h"

#include "sim/random.h"
#include "tests/test.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

/* Term 2 from index 2 on, then one more term from `first_index` on. */
static struct history history_of(uint64_t first_index, uint32_t term, uint32_t tag,
                                 uint64_t committed, uint64_t last_index)
{
    struct history history = {.last_index = last_index, .committed = committed};
    history_run_add(&history, (struct history_run){2, 2, 222});
    history_run_add(&history, (struct history_run){first_index, term, tag});
    return history;
}

static void expect_conflict(struct history one, struct history other, bool conflict)
{
    assert_int_equal(histories_conflict(&one, &other), conflict);
    assert_int_equal(histories_conflict(&other, &one), conflict);
}

TEST(only_committed_entries_and_tags_conflict)
{
    expect_conflict(history_of(10, 3, 333, 12, 12), history_of(10, 3, 333, 40, 50), false);
    expect_conflict(history_of(10, 3, 333, 9, 20), history_of(10, 4, 444, 15, 15), false);
    expect_conflict(history_of(10, 3, 333, 10, 20), history_of(10, 4, 444, 15, 15), true);
    expect_conflict(history_of(14, 3, 333, 12, 20), history_of(10, 4, 444, 15, 15), true);
    expect_conflict(history_of(10, 3, 333, 5, 20), history_of(10, 3, 334, 5, 20), true);
    expect_conflict(history_of(10, 3, 333, 20, 20), history_of(10, 3, 0, 20, 20), false);
}

TEST(what_is_too_old_to_compare_is_no_conflict)
{
    struct history longer = history_of(10, 4, 444, 1000, 1000);
    for (uint32_t i = 0; i < HISTORY_RUNS_MAX - 2; i++)
        history_run_add(&longer, (struct history_run){100 + i, 5 + i, 1});
    expect_conflict(history_of(10, 3, 333, 12, 12), longer, true);
    history_run_add(&longer, (struct history_run){500, 100, 1});
    history_run_add(&longer, (struct history_run){600, 101, 1});
    assert_int_equal(longer.run_count, HISTORY_RUNS_MAX);
    expect_conflict(history_of(10, 3, 333, 12, 12), longer, false);
}

static struct history full_history(void)
{
    struct history history = {.last_index = 5000000000, .committed = 4999999990, .aside = 7};
    history.is_old = true;
    for (uint32_t i = 0; i < HISTORY_RUNS_MAX; i++)
        history_run_add(&history, (struct history_run){4999999000 + i, 1 + i, 100 + i});
    for (uint32_t i = 0; i < HISTORY_FLOORS_MAX; i++)
        history.floors[history.floor_count++] = (struct history_floor){1 + i, 4999999900 + i};
    return history;
}

TEST(a_full_history_comes_back_and_no_part_of_it_does)
{
    struct history history = full_history();
    struct history read;
    uint8_t bytes[HISTORY_BYTES_MAX];
    assert_int_equal(history_encode(&history, bytes), sizeof bytes);
    assert_true(history_decode(slice_from(bytes, sizeof bytes), &read));
    assert_true(read.is_old && read.aside == 7 && read.committed == history.committed);
    assert_memory_equal(read.runs, history.runs, sizeof read.runs);
    assert_memory_equal(read.floors, history.floors, sizeof read.floors);
    for (size_t size = 0; size < sizeof bytes; size++)
        assert_false(history_decode(slice_from(bytes, size), &read));
}

/* Encoding asserts that runs and floors lie within the log. */
TEST(changed_bytes_are_refused_or_sound)
{
    struct history history = full_history();
    struct random random;
    random_seed(&random, 1);
    for (int round = 0; round < 100000; round++) {
        uint8_t bytes[HISTORY_BYTES_MAX];
        size_t size = history_encode(&history, bytes);
        for (int i = 0; i < 3; i++)
            bytes[random_below(&random, i == 0 ? 24 : size)] = (uint8_t)random_below(&random, 40);
        struct history read;
        if (!history_decode(slice_from(bytes, size), &read))
            continue;
        assert_true(read.committed <= read.last_index);
        assert_true(history_encode(&read, bytes) <= size);
    }
}
