/* SPDX-License-Identifier: Apache-2.0 */
/* A copy that yields only while it gains catches up at any rate of the producers. */
#include "partition/gain.h"
#include "tests/test.h"

/* In records a step. */
enum { LAG = 1000000, YIELDING_RATE = 150, URGENT_RATE = 2000 };

TEST(the_lag_shrinks_by_half_of_what_is_produced)
{
    for (int64_t produced = 0; produced <= 1300; produced += 50) {
        struct gain gain = {0};
        int64_t end = 0, high_watermark = LAG, urgent_steps = 0;
        while (gain.state != GAIN_ARRIVED) {
            urgent_steps += gain.state == GAIN_TOO_LITTLE;
            end += gain.state == GAIN_TOO_LITTLE ? URGENT_RATE : YIELDING_RATE;
            high_watermark += produced;
            gain_note(&gain, end, high_watermark);
            assert_true(high_watermark - end <=
                        LAG - (high_watermark - LAG) / 2 + 4LL * URGENT_RATE);
        }
        assert_int_equal(urgent_steps > 0, produced > 100);
    }
}

TEST(only_a_step_forward_is_judged)
{
    struct gain gain = {0};
    gain_note(&gain, 100, LAG);
    gain_note(&gain, 200, LAG);
    gain_note(&gain, 200, INT64_MAX);
    assert_int_equal(gain.state, GAIN_ENOUGH);
    gain_note(&gain, 201, INT64_MAX);
    assert_int_equal(gain.state, GAIN_TOO_LITTLE);
    gain_note(&gain, 50, LAG);
    assert_int_equal(gain.state, GAIN_BEGUN);
    gain_note(&gain, 50, INT64_MIN);
    gain_note(&gain, 51, INT64_MAX);
    assert_int_equal(gain.state, GAIN_TOO_LITTLE);
}
