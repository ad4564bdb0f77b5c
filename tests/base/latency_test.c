/* SPDX-License-Identifier: Apache-2.0 */
/* Which bucket a time falls into. */
#include "base/latency.h"
#include "tests/test.h"

static int bucket_of(int64_t took_ns)
{
    struct latency latency = {0};
    latency_add(&latency, took_ns);
    int found = -1;
    for (int i = 0; i < LATENCY_BUCKETS; i++) {
        if (latency.buckets[i] == 0)
            continue;
        assert_int_equal(latency.buckets[i], 1);
        assert_int_equal(found, -1);
        found = i;
    }
    return found;
}

TEST(a_time_falls_below_its_buckets_bound)
{
    int64_t bound_ns = LATENCY_FIRST_NS;
    for (int i = 0; i + 1 < LATENCY_BUCKETS; i++, bound_ns *= 2) {
        assert_int_equal(bucket_of(bound_ns - 1), i);
        assert_int_equal(bucket_of(bound_ns), i + 1);
    }
}

TEST(extremes_are_counted)
{
    assert_int_equal(bucket_of(0), 0);
    assert_int_equal(bucket_of(-5), 0);
    assert_int_equal(bucket_of(INT64_MAX), LATENCY_BUCKETS - 1);
}

TEST(times_add_up)
{
    struct latency latency = {0};
    latency_add(&latency, 1000);
    latency_add(&latency, 2500);
    assert_int_equal(latency.sum_ns, 3500);
}
