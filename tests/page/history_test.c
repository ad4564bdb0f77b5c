/* SPDX-License-Identifier: Apache-2.0 */
/* The last hour: what is kept, what is unknown, and the limit on memory. */
#include "page/history.h"

#include "tests/test.h"

enum { NEWEST = HISTORY_POINTS - 1 };

static float point(struct page_history *history, int64_t key, int age)
{
    struct arena arena;
    float points[HISTORY_POINTS];
    arena_init(&arena, SIZE_MAX);
    struct slice encoded = history_copy(history, &key, 1, &arena);
    assert_int_equal(encoded.size, HISTORY_SERIES_BYTES);
    history_points(encoded.data, points);
    arena_done(&arena);
    return points[NEWEST - age];
}

static int64_t numbered(enum history_kind kind, int number)
{
    return history_key(kind, slice_from(&number, sizeof number));
}

TEST(an_hour_is_kept_and_then_freed)
{
    struct page_history *history = history_new();
    size_t empty = history_bytes(history);
    assert_true(point(history, HISTORY_BYTES, 0) < 0);
    history_put(history, HISTORY_BYTES, 123456789);
    history_put(history, HISTORY_RECORDS, 0);
    for (int age = 0; age < HISTORY_POINTS; age++) {
        history_close_step(history, 0, 0);
        assert_in_range((uint64_t)point(history, HISTORY_BYTES, age), 123200000, 123700000);
    }
    assert_true(point(history, HISTORY_BYTES, 0) == 0);
    assert_true(point(history, HISTORY_RECORDS, 0) == 0);
    history_close_step(history, 0, 0);
    assert_int_equal(history_bytes(history), empty);
    history_free(history);
}

TEST(a_missed_step_is_a_gap_and_a_gauge_repeats)
{
    struct page_history *history = history_new();
    int64_t key = numbered(HISTORY_GROUP_LAG, 1);
    history_put(history, key, 7);
    history_close_step(history, 0, 0);
    history_close_step(history, 1, 1u << HISTORY_GROUP_LAG);
    assert_true(point(history, key, 2) == 7);
    assert_true(point(history, key, 1) < 0);
    assert_true(point(history, key, 0) == 7);
    assert_true(point(history, -1, 0) < 0); /* A kind that a later release may have. */
    history_free(history);
}

TEST(many_names_fit_the_limit_and_the_largest_get_in)
{
    enum { MANY = 6000 };
    struct page_history *history = history_new();
    for (int step = 0; step < 2; step++) {
        for (enum history_kind kind = HISTORY_TOPIC_RECORDS; kind < HISTORY_KINDS; kind++) {
            for (int i = 0; i <= MANY; i++)
                history_put(history, numbered(kind, i), i == MANY ? 256 : 2);
        }
        history_put(history, HISTORY_LAG, 5);
        assert_in_range(history_bytes(history), 1 << 20, HISTORY_BYTES_MAX);
        history_close_step(history, 0, 0);
    }
    assert_true(point(history, HISTORY_LAG, 0) == 5);
    assert_true(point(history, numbered(HISTORY_GROUP_LAG, MANY), 0) == 256);
    assert_true(point(history, numbered(HISTORY_GROUP_LAG, MANY), 1) < 0);
    assert_true(point(history, numbered(HISTORY_GROUP_LAG, MANY - 1), 0) < 0);
    history_free(history);
}

TEST(every_encoded_point_is_finite)
{
    uint8_t encoded[HISTORY_SERIES_BYTES] = {0};
    float points[HISTORY_POINTS];
    for (uint32_t bits = 0; bits <= UINT16_MAX; bits += 0x11) {
        encoded[0] = (uint8_t)(bits >> 8);
        encoded[1] = (uint8_t)bits;
        history_points(encoded, points);
        assert_true(points[0] >= -1 && points[0] < 1e19);
    }
}
