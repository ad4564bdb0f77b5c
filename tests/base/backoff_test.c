/* SPDX-License-Identifier: Apache-2.0 */
/* The pauses of a back-off. */
#include "base/backoff.h"
#include "tests/test.h"

TEST(pauses_double_up_to_any_limit)
{
    assert_int_equal(backoff_after(0, 10, 81), 10);
    assert_int_equal(backoff_after(3, 10, 81), 80);
    const int64_t limits[] = {0, 7, 80, 81, INT64_MAX};
    for (size_t i = 0; i < sizeof limits / sizeof *limits; i++) {
        int64_t pause_ms = 0;
        for (uint32_t count = 0; count < 70; count++) {
            pause_ms = backoff_next(pause_ms, 10, limits[i]);
            assert_int_equal(pause_ms, backoff_after(count, 10, limits[i]));
        }
        assert_int_equal(pause_ms, limits[i]);
    }
}

TEST(jitter_takes_at_most_half)
{
    assert_int_equal(backoff_jitter(100, 50), 50);
    assert_int_equal(backoff_jitter(100, 51), 100);
    assert_int_equal(backoff_jitter(0, UINT64_MAX), 0);
}
