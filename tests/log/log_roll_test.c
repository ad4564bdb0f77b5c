/* SPDX-License-Identifier: Apache-2.0 */
/* When a fresh segment begins, and what is left when making it fails. */
#include "log/fixture.h"
#include "tests/test.h"

/* segment.bytes: a segment is never larger, but for one batch that is. */
TEST(a_full_segment_is_rolled)
{
    struct fixture fixture;
    fixture_init(&fixture, 81);
    fixture.config.segment_bytes = 200;
    fixture_open(&fixture, false, -1);
    fixture_append(fixture.log, 30, 0); /* Larger than a segment, in an empty one. */
    assert_int_equal(log_segment_count(fixture.log), 1);
    fixture_append(fixture.log, 1, 0);
    assert_int_equal(log_segment_count(fixture.log), 2);
    fixture_verify(fixture.log, 0);
    assert_int_equal(log_roll(fixture.log), ERROR_NONE);
    assert_int_equal(log_roll(fixture.log), ERROR_NONE); /* Empty: nothing to roll. */
    assert_int_equal(log_segment_count(fixture.log), 3);
    fixture_done(&fixture);
}

/* segment.ms, by the records' own timestamps. */
TEST(an_old_segment_is_rolled)
{
    struct fixture fixture;
    fixture_init(&fixture, 82);
    fixture.config.segment_ms = 100; /* Records are 10 ms apart. */
    fixture_open(&fixture, false, -1);
    for (int i = 0; i < 50; i++)
        fixture_append(fixture.log, 1, 0);
    assert_in_range(log_segment_count(fixture.log), 4, 6);
    fixture_verify(fixture.log, 0);
    fixture_done(&fixture);
}

/* segment.index.bytes. */
TEST(a_full_index_rolls_the_segment)
{
    struct fixture fixture;
    fixture_init(&fixture, 83);
    fixture.config.segment_index_bytes = 80;
    fixture.config.index_interval_bytes = 0;
    fixture_open(&fixture, false, -1);
    for (int i = 0; i < 50; i++)
        fixture_append(fixture.log, 1, 0);
    assert_true(log_segment_count(fixture.log) >= 5);
    fixture_verify(fixture.log, 0);
    fixture_done(&fixture);
}

/* A roll that fails half-way leaves the log as it was, and is done with the next batch. */
TEST(a_failed_roll_is_tried_again)
{
    for (long countdown = 0; countdown < 8; countdown++) {
        struct fixture fixture;
        fixture_init(&fixture, 84);
        fixture.config.segment_bytes = 200;
        fixture.config.index_interval_bytes = 0;
        fixture_open(&fixture, false, -1);
        fixture_append(fixture.log, 1, 0);
        fixture_append(fixture.log, 1, 0);
        uint32_t count = log_segment_count(fixture.log);
        struct simulated_fault fault = {
            .operations = SIMULATED_OPEN, .countdown = countdown, .error = ERROR_DISK_FULL};
        simulated_storage_fail(fixture.disk, &fault);
        enum error error = fixture_try_append(fixture.log, 20, 0);
        simulated_storage_fail_end(fixture.disk);
        assert_int_equal(log_end_offset(fixture.log), error == ERROR_NONE ? 22 : 2);
        fixture_append(fixture.log, 20, 0);
        assert_true(log_segment_count(fixture.log) > count);
        int64_t end = log_end_offset(fixture.log);
        assert_int_equal(fixture_verify(fixture.log, 0), end);
        fixture_close(&fixture, true);
        fixture_open(&fixture, true, -1);
        assert_int_equal(fixture_verify(fixture.log, 0), end);
        fixture_done(&fixture);
    }
}
