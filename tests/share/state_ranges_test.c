/* SPDX-License-Identifier: Apache-2.0 */
/* Ranges that touch, overlap or come in any order. */

#include "base/memory.h"
#include "share/state_ranges.h"
#include "tests/test.h"

#define RANGES(...)                                                                                \
    (&(struct state_ranges){(struct state_range[]){__VA_ARGS__},                                   \
                            sizeof((struct state_range[]){__VA_ARGS__}) /                          \
                                sizeof(struct state_range)})

static const struct state_ranges none;

/* Also with each allocation refused in turn. */
static void expect(const struct state_ranges *stored, const struct state_ranges *added,
                   int64_t start_offset, const struct state_ranges *wanted)
{
    struct state_ranges got;
    for (long countdown = 0;; countdown++) {
        memory_fault_arm(countdown);
        enum error error =
            state_ranges_merge(stored, added->each, added->count, start_offset, &got);
        assert_int_equal(error, memory_fault_fired() ? ERROR_OUT_OF_MEMORY : ERROR_NONE);
        memory_fault_arm(-1);
        if (!error)
            break;
    }
    assert_int_equal(got.count, wanted->count);
    for (size_t i = 0; i < got.count; i++) {
        assert_int_equal(got.each[i].first, wanted->each[i].first);
        assert_int_equal(got.each[i].last, wanted->each[i].last);
        assert_int_equal(got.each[i].delivery_count, wanted->each[i].delivery_count);
        assert_int_equal(got.each[i].delivery_state, wanted->each[i].delivery_state);
        assert_int_equal(got.each[i].due_timestamp, wanted->each[i].due_timestamp);
    }
    state_ranges_done(&got);
}

TEST(equal_neighbours_become_one_range)
{
    expect(RANGES({0, 4, 1, 2, 0, 0}, {10, 14, 1, 2, 0, 0}),
           RANGES({5, 9, 1, 2, 0, 0}, {16, 16, 1, 2, 0, 0}), -1,
           RANGES({0, 14, 1, 2, 0, 0}, {16, 16, 1, 2, 0, 0}));
}

/* KAFKA-19632 and 19954: ranges and the start offset cut through stored ranges. */
TEST(a_range_is_cut_by_another_and_by_the_start)
{
    expect(
        RANGES({0, 20, 1, 0, 0, 0}), RANGES({5, 9, 2, 2, 0, 0}, {18, 30, 1, 4, 0, 0}), 3,
        RANGES({3, 4, 1, 0, 0, 0}, {5, 9, 2, 2, 0, 0}, {10, 17, 1, 0, 0, 0}, {18, 30, 1, 4, 0, 0}));
    expect(RANGES({0, 20, 1, 0, 0, 0}), RANGES({5, 9, 2, 2, 0, 0}), 21, &none);
}

TEST(a_late_write_does_not_undo_a_newer_one)
{
    expect(RANGES({0, 9, 3, 0, 0, 0}, {10, 19, 1, 2, 0, 0}), RANGES({0, 19, 1, 0, 0, 0}), 0,
           RANGES({0, 9, 3, 0, 0, 0}, {10, 19, 1, 2, 0, 0}));
}

TEST(added_ranges_may_overlap_in_any_order)
{
    expect(&none,
           RANGES({8, INT64_MAX - 1, 1, 0, 0, 0}, {4, 9, 2, 0, 0, 0}, {0, 5, 1, 2, 0, 0},
                  {5, 5, 2, 4, 0, 0}),
           0,
           RANGES({0, 3, 1, 2, 0, 0}, {4, 4, 2, 0, 0, 0}, {5, 5, 2, 4, 0, 0}, {6, 9, 2, 0, 0, 0},
                  {10, INT64_MAX - 1, 1, 0, 0, 0}));
}

TEST(the_earlier_wait_of_one_delivery_wins)
{
    expect(RANGES({0, 3, 1, 0, 50, 900}),
           RANGES({0, 0, 1, 0, 50, 800}, {1, 1, 1, 0, 50, 950}, {3, 3, 2, 0, 50, 990}), 0,
           RANGES({0, 0, 1, 0, 50, 800}, {1, 2, 1, 0, 50, 900}, {3, 3, 2, 0, 50, 990}));
    assert_int_equal(
        state_ranges_waiting(RANGES({0, 0, 1, 0, 50, 800}, {1, 2, 1, 0, 50, 900}), 800), 2);
}
