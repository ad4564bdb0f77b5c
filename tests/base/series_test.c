/* SPDX-License-Identifier: Apache-2.0 */
/* Samples in Prometheus' text format. */
#include "base/series.h"
#include "tests/test.h"

TEST(numbers_are_written_whole)
{
    struct text text = {0};
    series_add(&text, "a", SLICE_EMPTY, 0);
    series_add(&text, "a", slice_of("{b=\"c\"}"), -1);
    series_add(&text, "a", SLICE_EMPTY, INT64_MAX);
    series_add(&text, "a", SLICE_EMPTY, INT64_MIN);
    assert_string_equal(text.bytes,
                        "a 0\na{b=\"c\"} -1\na 9223372036854775807\na -9223372036854775808\n");
    text_done(&text);
}

TEST(a_family_has_its_head)
{
    struct text text = {0};
    series_one(&text, "a", "gauge", "Some words.", 7);
    assert_string_equal(text.bytes, "# HELP a Some words.\n# TYPE a gauge\na 7\n");
    text_done(&text);
}

TEST(buckets_are_cumulative)
{
    struct text text = {0};
    struct latency latency = {0};
    latency_add(&latency, 1000);
    latency_add(&latency, 20000);
    latency_add(&latency, INT64_C(100000000000));
    series_add_latency(&text, "t", "op=\"x\"", &latency);
    assert_non_null(strstr(text.bytes, "t_bucket{op=\"x\",le=\"1.6e-05\"} 1\n"));
    assert_non_null(strstr(text.bytes, "t_bucket{op=\"x\",le=\"3.2e-05\"} 2\n"));
    assert_non_null(strstr(text.bytes, "t_bucket{op=\"x\",le=\"+Inf\"} 3\n"));
    assert_non_null(strstr(text.bytes, "t_sum{op=\"x\"} 100.000021\nt_count{op=\"x\"} 3\n"));
    text_done(&text);
}
