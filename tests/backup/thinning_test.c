/* SPDX-License-Identifier: Apache-2.0 */
/* Which checkpoints are kept, with a grace of one day and a week to keep. */
#include "backup/collector/thinning.h"
#include "tests/test.h"

enum { HOUR = 60, DAY = 24 * HOUR, NAMES_MAX = 10 * DAY }; /* In minutes. */

static const struct thinning week = {.grace_ms = DAY * 60000LL, .keep_ms = 7 * DAY * 60000LL};

struct history {
    struct checkpoint_name names[NAMES_MAX];
    bool kept[NAMES_MAX];
    uint32_t count;
};

static void add(struct history *history, int64_t minute, bool is_whole)
{
    history->names[history->count++] =
        (struct checkpoint_name){.time_ms = minute * 60000, .is_whole = is_whole};
}

/* Removes the others, and returns how many stay. */
static uint32_t thin(struct history *history)
{
    uint32_t count = 0;
    thinning_choose(week, history->names, history->count, history->kept);
    for (uint32_t i = 0; i < history->count; i++)
        if (history->kept[i])
            history->names[count++] = history->names[i];
    history->count = count;
    return count;
}

TEST(all_of_a_day_stay_and_one_an_hour_of_a_week)
{
    static struct history history;
    for (int64_t minute = 0; minute < 10 * DAY; minute++)
        add(&history, minute, true);
    assert_int_equal(thin(&history), DAY + 1 + 6 * 24);
    assert_int_equal(history.names[0].time_ms, (3 * DAY - 1) * 60000LL);
    assert_int_equal(history.names[1].time_ms, (3 * DAY + HOUR - 1) * 60000LL);
    assert_int_equal(thin(&history), DAY + 1 + 6 * 24);
}

TEST(a_checkpoint_ages_only_once_it_is_replaced)
{
    static struct history history;
    add(&history, 0, true);
    assert_int_equal(thin(&history), 1);
    add(&history, 100 * DAY, true);
    for (int64_t day = 101; day < 107; day++)
        add(&history, day * DAY, true);
    add(&history, 107 * DAY - 1, true);
    assert_int_equal(thin(&history), 9);
    add(&history, 107 * DAY, true);
    assert_int_equal(thin(&history), 9);
    assert_int_equal(history.names[0].time_ms, 100 * DAY * 60000LL);
}

TEST(a_torn_checkpoint_replaces_no_whole_one)
{
    static struct history history;
    add(&history, 0, true);
    add(&history, 1, true);
    add(&history, 2, false);
    add(&history, 3 * HOUR, false);
    add(&history, 3 * HOUR + 1, false);
    add(&history, 4 * HOUR, false);
    add(&history, 2 * DAY, false);
    assert_int_equal(thin(&history), 4);
    assert_int_equal(history.names[0].time_ms, 60000);
    assert_int_equal(history.names[1].time_ms, (3 * HOUR + 1) * 60000LL);
    for (int64_t day = 50; day < 60; day++)
        add(&history, day * DAY, false);
    assert_int_equal(thin(&history), 9);
    assert_true(history.names[0].is_whole);
}

TEST(a_jump_of_the_clock_costs_one_day)
{
    static struct history history;
    for (int64_t hour = 0; hour < 7 * 24; hour++)
        add(&history, hour * HOUR, true);
    add(&history, 60 * DAY, true);
    assert_int_equal(thin(&history), 6 * 24 + 2);
    assert_int_equal(thin(&history), 6 * 24 + 2);
}

TEST(test_names_that_stand_still_keep_their_slots)
{
    const struct thinning rule = {.grace_ms = INT64_C(1000) * THINNING_SLOTS_PER_GRACE};
    struct checkpoint_name still[6];
    for (int64_t i = 0; i < 6; i++)
        still[i] = (struct checkpoint_name){
            .time_ms = 900000 + i, .is_whole = true, .stored_ms = 1000 + 500 * i};
    for (uint32_t i = 0; i < 6; i++)
        assert_int_equal(thinning_is_last_of_slot(rule, still, 6, i), i % 2);
}
