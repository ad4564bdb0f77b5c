/* SPDX-License-Identifier: Apache-2.0 */
/* Samples in Prometheus' text format. */
#include "base/series.h"

#include <cmocka.h>

static void numbers_are_written_whole(void **state)
{
    (void)state;
    struct text text = {0};
    series_add(&text, "a", SLICE_EMPTY, 0);
    series_add(&text, "a", slice_of("{b=\"c\"}"), -1);
    series_add(&text, "a", SLICE_EMPTY, INT64_MAX);
    series_add(&text, "a", SLICE_EMPTY, INT64_MIN);
    assert_string_equal(text.bytes,
                        "a 0\na{b=\"c\"} -1\na 9223372036854775807\na -9223372036854775808\n");
    text_done(&text);
}

static void a_family_has_its_head(void **state)
{
    (void)state;
    struct text text = {0};
    series_one(&text, "a", "gauge", "Some words.", 7);
    assert_string_equal(text.bytes, "# HELP a Some words.\n# TYPE a gauge\na 7\n");
    text_done(&text);
}

static void buckets_are_cumulative(void **state)
{
    (void)state;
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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(numbers_are_written_whole),
        cmocka_unit_test(a_family_has_its_head),
        cmocka_unit_test(buckets_are_cumulative),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
