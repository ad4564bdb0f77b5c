/* SPDX-License-Identifier: Apache-2.0 */
/* Binary search and the orders of integers. */
#include "base/search.h"
#include "tests/test.h"

TEST(lower_bound_finds_each_place_and_stays_inside_its_range)
{
    for (uint32_t first = 0; first < 3; first++)
        for (uint32_t end = first; end < 12; end++)
            for (uint32_t place = first; place <= end; place++) {
                uint32_t found =
                    lower_bound(i, first, end, (assert_true(i >= first && i < end), i < place));
                assert_int_equal(found, place);
            }
}

TEST(lower_bound_does_not_overflow)
{
    assert_int_equal(lower_bound(i, 0, UINT32_MAX, i < UINT32_MAX - 1), UINT32_MAX - 1);
}

TEST(the_orders_hold_for_the_extremes)
{
    assert_true(int32_order(&(int32_t){INT32_MIN}, &(int32_t){INT32_MAX}) < 0);
    assert_true(uint32_order(&(uint32_t){UINT32_MAX}, &(uint32_t){0}) > 0);
    assert_true(int64_order(&(int64_t){INT64_MIN}, &(int64_t){INT64_MAX}) < 0);
    assert_true(uint64_order(&(uint64_t){UINT64_MAX}, &(uint64_t){0}) > 0);
    assert_int_equal(int64_order(&(int64_t){7}, &(int64_t){7}), 0);
}
