/* SPDX-License-Identifier: Apache-2.0 */
/* Places in a partition as people write them. */
#include "fs/formats/selector.h"
#include "tests/test.h"

#include <stdio.h>

static const int64_t now_ms = 1795435200000; /* 2026-11-23T12:00:00Z */

static void assert_place(const char *text, enum selector_kind kind, int64_t value)
{
    struct selector selector = {.kind = SELECTOR_END, .value = -99};
    assert_true(selector_parse(text, now_ms, &selector));
    assert_int_equal(selector.kind, kind);
    assert_int_equal(selector.value, value);
}

/* Every form an offset file takes. */
TEST(an_offset_file_takes_numbers_words_and_times)
{
    assert_place("0", SELECTOR_OFFSET, 0);
    assert_place("9223372036854775807", SELECTOR_OFFSET, INT64_MAX);
    assert_place("start", SELECTOR_START, 0);
    assert_place("earliest", SELECTOR_START, 0);
    assert_place("end", SELECTOR_END, 0);
    assert_place("latest", SELECTOR_END, 0);
    assert_place("+7", SELECTOR_FORWARD, 7);
    assert_place("-7", SELECTOR_BACKWARD, 7);
    assert_place("@1763900000000", SELECTOR_TIME, 1763900000000);
    assert_place("@-1h", SELECTOR_TIME, now_ms - 3600000);
    assert_place("@-2w", SELECTOR_TIME, now_ms - 2 * 604800000LL);
    assert_place("@2026-11-23T12:00:00Z", SELECTOR_TIME, now_ms);
    assert_place("@2026-11-23T12:00:00.250Z", SELECTOR_TIME, now_ms + 250);
    assert_place("@2026-11-23", SELECTOR_TIME, now_ms - 12 * 3600000);
    assert_place("@1970-01-01", SELECTOR_TIME, 0);
    assert_place("@2024-02-29T00:00:00Z", SELECTOR_TIME, 1709164800000);
    assert_place("@-99999999w", SELECTOR_TIME, 0);
}

/* What is not a place is no place: nothing is guessed. */
TEST(anything_else_is_refused)
{
    static const char *const refused[] = {
        "",
        " 1",
        "1 ",
        "1x",
        "+",
        "-",
        "@",
        "@-",
        "@-1",
        "@-1y",
        "@-h",
        "@2026-13-01",
        "@2026-02-29",
        "@2026-04-31",
        "@2026-12-32",
        "@2026",
        "--1",
        "+-1",
        "@2026-1-1",
        "@2026-11-23T12:00:00",
        "start ",
        "START",
        "9223372036854775808",
        "@2026-11-23T24:00:00Z",
        "@12:00:00Z",
        "0x10",
        "@2026-11-23T12:00:00Zx",
    };
    for (size_t i = 0; i < sizeof refused / sizeof refused[0]; i++) {
        struct selector selector;
        /* "@2026" is a number of milliseconds, which is the one short form that means something. */
        bool expected = refused[i][0] == '@' && refused[i][1] == '2' && refused[i][5] == '\0';
        if (selector_parse(refused[i], now_ms, &selector) != expected)
            fail_msg("%s", refused[i]);
    }
}

static void assert_range(const char *text, enum selector_kind from, int64_t from_value,
                         enum selector_kind to, int64_t to_value)
{
    struct selector begin, end;
    bool has_end;
    assert_true(selector_parse_range(text, now_ms, &begin, &end, &has_end));
    assert_true(has_end);
    assert_int_equal(begin.kind, from);
    assert_int_equal(begin.value, from_value);
    assert_int_equal(end.kind, to);
    assert_int_equal(end.value, to_value);
}

/* The part of a file name behind '@', in which times need no '@' of their own. */
TEST(a_name_holds_a_place_or_a_range)
{
    struct selector from, to;
    bool has_end;
    assert_true(selector_parse_range("-100", now_ms, &from, &to, &has_end));
    assert_false(has_end);
    assert_int_equal(from.kind, SELECTOR_BACKWARD);
    assert_true(selector_parse_range("-1h", now_ms, &from, &to, &has_end));
    assert_int_equal(from.kind, SELECTOR_TIME);
    assert_true(selector_parse_range("2026-11-23T12:00:00Z", now_ms, &from, &to, &has_end));
    assert_false(has_end);
    assert_int_equal(from.value, now_ms);

    assert_range("1500:1600", SELECTOR_OFFSET, 1500, SELECTOR_OFFSET, 1600);
    assert_range("-2h:-1h", SELECTOR_TIME, now_ms - 7200000, SELECTOR_TIME, now_ms - 3600000);
    assert_range("start:end", SELECTOR_START, 0, SELECTOR_END, 0);
    assert_range("2026-11-23T11:00:00Z:2026-11-23T12:00:00Z", SELECTOR_TIME, now_ms - 3600000,
                 SELECTOR_TIME, now_ms);

    assert_false(selector_parse_range("", now_ms, &from, &to, &has_end));
    assert_false(selector_parse_range("1:", now_ms, &from, &to, &has_end));
    assert_false(selector_parse_range(":1", now_ms, &from, &to, &has_end));
    assert_false(selector_parse_range("1:2:3", now_ms, &from, &to, &has_end));
    assert_false(selector_parse_range("+1", now_ms, &from, &to, &has_end));
}

TEST(times_are_taken_as_programs_print_them)
{
    static const char *const times[] = {
        "2026-11-23T17:30:00+05:30", "2026-11-23T07:00-05:00",
        "2026-11-23 12:00:00Z",      "2026-11-23T12:00:00,000000999+00:00",
        "2026-11-23T13:00:00+0100",  "2026-11-23 13:00:00+01",
        "2026-11-23 12:00:00 UTC",   "2026-11-23T11:59:60Z",
    };
    for (size_t i = 0; i < sizeof times / sizeof times[0]; i++) {
        char text[128];
        (void)snprintf(text, sizeof text, "@%s", times[i]);
        assert_place(text, SELECTOR_TIME, now_ms);
        (void)snprintf(text, sizeof text, "%s:%s", times[i], times[i]);
        assert_range(text, SELECTOR_TIME, now_ms, SELECTOR_TIME, now_ms);
    }
    assert_range("2026-11-23T17:30:00+05:30:15", SELECTOR_TIME, now_ms, SELECTOR_OFFSET, 15);
    assert_place("@1970-01-01T00:00:00+01:00", SELECTOR_TIME, 0);
}

TEST(a_number_may_look_like_another_unit)
{
    static const char *const cases[][2] = {
        {"@1763900000", "seconds"},
        {"@1763900000000999", "microseconds"},
        {"@1763900000000999999", "nanoseconds"},
        {"@1763900000000", NULL},
        {"@0", NULL},
        {"@1", NULL},
        {"@86400000", NULL},
        {"@1970-01-21", NULL},
        {"1763900000", NULL},
        {"@9999999999999", NULL},
        {"@9999999999999999", NULL},
        {"@1000000000000000000", NULL},
        {"@9223372036854775807", NULL},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct selector selector;
        int64_t meant_ms = 0;
        assert_true(selector_parse(cases[i][0], now_ms, &selector));
        const char *unit = selector_other_unit(&selector, &meant_ms);
        assert_int_equal(unit != NULL, cases[i][1] != NULL);
        if (unit != NULL) {
            assert_string_equal(unit, cases[i][1]);
            assert_int_equal(meant_ms, 1763900000000);
        }
    }
}

static bool is_like_time(int64_t offset, int64_t clock_ms)
{
    int64_t meant_ms;
    struct selector selector = {.kind = SELECTOR_OFFSET, .value = offset};
    return selector_offset_is_like_time(&selector, clock_ms, &meant_ms);
}

TEST(an_offset_may_look_like_a_recent_time)
{
    static const int64_t bounds[] = {0, 999999999, 1 << 30, INT32_MAX, 9999999999, INT64_MAX};
    for (int64_t per_second = 1; per_second <= 1000000000; per_second *= 1000)
        assert_true(is_like_time(now_ms / 1000 * per_second, now_ms));
    for (size_t i = 0; i < sizeof bounds / sizeof bounds[0]; i++)
        assert_false(is_like_time(bounds[i], now_ms));
    assert_false(is_like_time(2000000000, 2150000000000));
    assert_false(is_like_time(INT32_MAX, 2150000000000));
    assert_false(is_like_time(1500, 0)); /* The machine's clock was never set. */
}
