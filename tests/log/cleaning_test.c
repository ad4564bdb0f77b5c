/* SPDX-License-Identifier: Apache-2.0 */
/* Compaction: of each key the newest record stays, at its offset. */
#include "log/cleaning_fixture.h"

static struct keyed_records written;
static struct keyed_records found;

/* Round after round, and across restarts of both kinds. */
static void the_newest_record_of_each_key_stays(void **state)
{
    (void)state;
    struct fixture fixture;
    struct random random;
    keyed_init(&fixture, &written, &random, 1);
    int64_t cleaned = -1;
    for (int round = 0; round < 6; round++) {
        keyed_fill(fixture.log, &written, &random, 60, 10);
        assert_int_equal(keyed_settle(fixture.log), ERROR_NONE);
        int64_t settled = log_end_offset(fixture.log);
        keyed_fill(fixture.log, &written, &random, 3, 10);
        int64_t before = log_size_bytes(fixture.log);
        keyed_clean_all(fixture.log, &written, &found, 1, &cleaned);
        assert_int_equal(cleaned, settled);
        assert_true(log_size_bytes(fixture.log) < before / 2);
        keyed_check(&written, &found, cleaned, true, false);
        bool is_clean = round % 2 == 0;
        assert_int_equal(fixture_sync(fixture.log), ERROR_NONE);
        fixture_close(&fixture, is_clean);
        fixture_open(&fixture, is_clean, round % 3 == 0 ? 0 : cleaned);
        assert_int_equal(log_damage(fixture.log).offset, -1);
        log_visible_advance(fixture.log, log_end_offset(fixture.log));
        keyed_read(fixture.log, &found);
        keyed_check(&written, &found, cleaned, true, false);
    }
    assert_in_range(log_segment_count(fixture.log), 2, 15); /* Small ones were merged. */
    fixture_done(&fixture);
}

/* Never the active segment, nothing uncommitted, unsynced or too young. */
static void what_is_not_settled_is_left_alone(void **state)
{
    (void)state;
    struct fixture fixture;
    struct random random;
    struct log_cleanable cleanable;
    keyed_init(&fixture, &written, &random, 4);
    keyed_fill(fixture.log, &written, &random, 100, 5);
    int64_t end = log_end_offset(fixture.log);
    int64_t now_ms = fixture_timestamp(end);
    log_visible_advance(fixture.log, end / 2); /* Committed, and nothing of it synced. */
    assert_int_equal(log_cleanable(fixture.log, INT64_MAX, -1, now_ms, NULL, &cleanable),
                     ERROR_NONE);
    assert_int_equal(cleanable.dirty_bytes, 0);
    assert_int_equal(fixture_sync(fixture.log), ERROR_NONE);
    assert_int_equal(log_cleanable(fixture.log, INT64_MAX, -1, now_ms, NULL, &cleanable),
                     ERROR_NONE);
    assert_in_range(cleanable.end_offset, 1, end / 2);
    log_visible_advance(fixture.log, end);
    assert_int_equal(log_cleanable(fixture.log, INT64_MAX, -1, now_ms, NULL, &cleanable),
                     ERROR_NONE);
    assert_in_range(cleanable.end_offset, end / 2 + 1, end - 1);
    assert_true(log_cleanable_due(fixture.log, &cleanable));
    int64_t active = cleanable.end_offset;

    fixture.config.min_compaction_lag_ms = now_ms - fixture_timestamp(end / 2);
    log_configure(fixture.log, &fixture.config);
    assert_int_equal(log_cleanable(fixture.log, INT64_MAX, -1, now_ms, NULL, &cleanable),
                     ERROR_NONE);
    assert_in_range(cleanable.end_offset, 1, end / 2);

    fixture.config.min_compaction_lag_ms = 0;
    fixture.config.min_cleanable_ratio = 0.5;
    log_configure(fixture.log, &fixture.config);
    assert_int_equal(
        log_cleanable(fixture.log, INT64_MAX, active * 3 / 4, now_ms, NULL, &cleanable),
        ERROR_NONE);
    assert_false(log_cleanable_due(fixture.log, &cleanable));
    fixture.config.max_compaction_lag_ms = 1;
    log_configure(fixture.log, &fixture.config);
    assert_int_equal(
        log_cleanable(fixture.log, INT64_MAX, active * 3 / 4, now_ms, NULL, &cleanable),
        ERROR_NONE);
    assert_true(log_cleanable_due(fixture.log, &cleanable));
    fixture_done(&fixture);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_newest_record_of_each_key_stays),
        cmocka_unit_test(what_is_not_settled_is_left_alone),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
