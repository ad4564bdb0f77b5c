/* SPDX-License-Identifier: Apache-2.0 */
/* Compaction: of each key the newest record stays, at its offset. */
#include "log/cleaning_fixture.h"
#include "log/purges.h"
#include "tests/test.h"

static struct keyed_records written;
static struct keyed_records found;

/* Round after round, and across restarts of both kinds. */
TEST(the_newest_record_of_each_key_stays)
{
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
TEST(what_is_not_settled_is_left_alone)
{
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

/* Lets the time pass, and does what retention and the cleaner then would. True: it has compacted.
 */
static bool compacts_after(struct fixture *fixture, int64_t hours, int64_t *cleaned)
{
    struct log_cleanable cleanable;
    uint32_t deleted;
    simulated_executor_run_for(fixture->time, hours * 3600000);
    int64_t now_ms = executor_wall_clock_ms(fixture->executor);
    assert_int_equal(log_retention(fixture->log, now_ms, &deleted), ERROR_NONE);
    assert_int_equal(fixture_sync(fixture->log), ERROR_NONE);
    log_visible_advance(fixture->log, log_end_offset(fixture->log));
    assert_int_equal(log_cleanable(fixture->log, INT64_MAX, *cleaned, now_ms, NULL, &cleanable),
                     ERROR_NONE);
    if (!log_cleanable_due(fixture->log, &cleanable))
        return log_purging_due(fixture->log, &cleanable, INT64_MAX, now_ms);
    keyed_clean_all(fixture->log, &written, &found, now_ms, cleaned);
    return true;
}

TEST(a_quiet_log_loses_a_deleted_key_by_default)
{
    struct fixture fixture;
    struct random random;
    int64_t cleaned = -1;
    keyed_init(&fixture, &written, &random, 1);
    fixture.config.min_cleanable_ratio = 1;
    log_configure(fixture.log, &fixture.config);
    assert_int_equal(keyed_append(fixture.log, &written, (int[]){1, 2}, 2, CODEC_NONE), ERROR_NONE);
    assert_int_equal(keyed_append(fixture.log, &written, (int[]){-2}, 1, CODEC_NONE), ERROR_NONE);
    assert_false(compacts_after(&fixture, 6 * 24, &cleaned));
    assert_true(compacts_after(&fixture, 2 * 24, &cleaned));
    assert_false(found.each[0].is_there);
    assert_true(found.each[1].is_there && found.each[2].is_there);
    assert_false(compacts_after(&fixture, 6 * 24, &cleaned));
    assert_true(compacts_after(&fixture, 2 * 24, &cleaned)); /* For the tombstone. */

    /* The timestamps are two weeks old by now, as in a load of old records. */
    fixture_close(&fixture, true);
    fixture_open(&fixture, true, cleaned);
    log_purges_note(fixture.log, (struct log_purges){0});
    assert_int_equal(keyed_append(fixture.log, &written, (int[]){2}, 1, CODEC_NONE), ERROR_NONE);
    assert_false(compacts_after(&fixture, 1, &cleaned));
    assert_true(compacts_after(&fixture, 6, &cleaned));
    fixture_done(&fixture);
}

TEST(rare_records_do_not_keep_an_expired_one)
{
    struct fixture fixture;
    struct random random;
    int64_t cleaned = -1;
    keyed_init(&fixture, &written, &random, 1);
    fixture.config.compact_enabled = false;
    fixture.config.delete_enabled = true;
    fixture.config.segment_bytes = 1 << 20;
    log_configure(fixture.log, &fixture.config);
    /* Each record comes before the newest one has expired. */
    for (int64_t offset = 0; offset < 8; offset++) {
        assert_int_equal(keyed_append(fixture.log, &written, (int[]){1}, 1, CODEC_NONE),
                         ERROR_NONE);
        log_visible_advance(fixture.log, offset + 1);
        fixture.config.retention_ms = executor_wall_clock_ms(fixture.executor) +
                                      INT64_C(2) * 3600000 - fixture_timestamp(offset);
        log_configure(fixture.log, &fixture.config);
        assert_false(compacts_after(&fixture, 2, &cleaned));
        assert_in_range(offset - log_start_offset(fixture.log), 0, 2);
    }
    fixture_done(&fixture);
}
