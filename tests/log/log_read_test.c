/* SPDX-License-Identifier: Apache-2.0 */
/* Reads: their limits, their sizes, what they cost. */
#include "log/fixture.h"
#include "tests/test.h"

/* Out of range below the start and above the end; empty at the end. */
TEST(reads_are_within_start_and_end)
{
    struct fixture fixture;
    fixture_init(&fixture, 41);
    fixture_open(&fixture, false, -1);
    for (int i = 0; i < 10; i++)
        fixture_append(fixture.log, 3, 0);
    log_visible_advance(fixture.log, 15);
    assert_int_equal(log_start_advance(fixture.log, 6), ERROR_NONE);
    struct log_slice slice;
    assert_int_equal(log_read(fixture.log, 5, 100, true, LOG_READ_END, NULL, &slice),
                     ERROR_OFFSET_OUT_OF_RANGE);
    assert_int_equal(log_read(fixture.log, 31, 100, true, LOG_READ_END, NULL, &slice),
                     ERROR_OFFSET_OUT_OF_RANGE);
    assert_int_equal(log_read(fixture.log, 30, 100, true, LOG_READ_END, NULL, &slice), ERROR_NONE);
    assert_null(slice.segment);
    assert_int_equal(log_read(fixture.log, 15, 100, true, LOG_READ_VISIBLE, NULL, &slice),
                     ERROR_NONE);
    assert_null(slice.segment);
    enum error error;
    assert_int_equal(fixture_read_from(fixture.log, 6, LOG_READ_VISIBLE, &error), 15);
    assert_int_equal(fixture_read_from(fixture.log, 6, LOG_READ_END, &error), 30);
    fixture_done(&fixture);
}

/* The first batch comes whole whatever max_bytes is, or not at all: a reader cannot get past a part
 * of it. A later one may be cut. */
TEST(sizes_are_as_asked)
{
    struct fixture fixture;
    fixture_init(&fixture, 42);
    fixture_open(&fixture, false, -1);
    fixture_append(fixture.log, 3, 0);
    int64_t first = log_size_bytes(fixture.log);
    fixture_append(fixture.log, 3, 0);
    struct log_slice slice;
    assert_int_equal(log_read(fixture.log, 1, 10, true, LOG_READ_END, NULL, &slice), ERROR_NONE);
    assert_int_equal(slice.size, first);
    assert_int_equal(slice.base_offset, 0);
    log_slice_release(&slice);
    const size_t too_small[] = {0, 10, (size_t)first - 1};
    for (size_t i = 0; i < 3; i++) {
        assert_int_equal(log_read(fixture.log, 1, too_small[i], false, LOG_READ_END, NULL, &slice),
                         ERROR_NONE);
        assert_null(slice.segment);
        assert_int_equal(slice.size, 0);
    }
    const size_t enough = (size_t)first + 10;
    assert_int_equal(log_read(fixture.log, 1, (size_t)first, false, LOG_READ_END, NULL, &slice),
                     ERROR_NONE);
    assert_int_equal(slice.size, first);
    log_slice_release(&slice);
    assert_int_equal(log_read(fixture.log, 0, 1 << 20, false, LOG_READ_END, NULL, &slice),
                     ERROR_NONE);
    assert_int_equal(slice.size, log_size_bytes(fixture.log));
    log_slice_release(&slice);
    log_visible_advance(fixture.log, 6);
    assert_int_equal(log_read(fixture.log, 1, enough, false, LOG_READ_VISIBLE, NULL, &slice),
                     ERROR_NONE);
    assert_int_equal(slice.size, enough);
    log_slice_release(&slice);
    assert_int_equal(log_visible_bytes_after(fixture.log, 0, LOG_READ_VISIBLE, NULL),
                     log_size_bytes(fixture.log));
    assert_int_equal(log_visible_bytes_after(fixture.log, 3, LOG_READ_VISIBLE, NULL),
                     log_size_bytes(fixture.log) - first);
    assert_int_equal(log_visible_bytes_after(fixture.log, 6, LOG_READ_VISIBLE, NULL), 0);
    fixture_done(&fixture);
}

/* What a replica gets ends with a whole batch, of which it would throw a part away. */
TEST(a_replicas_read_ends_with_a_whole_batch)
{
    struct fixture fixture;
    fixture_init(&fixture, 45);
    fixture.config.index_interval_bytes = 0;
    fixture_open(&fixture, false, -1);
    int64_t ends[21] = {0};
    for (int i = 1; i <= 20; i++) {
        fixture_append(fixture.log, 3, 0);
        ends[i] = log_size_bytes(fixture.log);
    }
    log_visible_advance(fixture.log, 60);
    for (int i = 1; i < 20; i++) {
        struct log_slice slice;
        size_t max_bytes = (size_t)ends[i] + 20;
        assert_int_equal(log_read(fixture.log, 0, max_bytes, true, LOG_READ_END, NULL, &slice),
                         ERROR_NONE);
        assert_int_equal(slice.size, ends[i]);
        log_slice_release(&slice);
        assert_int_equal(log_read(fixture.log, 0, max_bytes, true, LOG_READ_VISIBLE, NULL, &slice),
                         ERROR_NONE);
        assert_int_equal(slice.size, max_bytes);
        log_slice_release(&slice);
    }
    fixture_done(&fixture);
}

/* Who reads behind the writer costs one header read a time. */
TEST(reading_at_the_tail_costs_one_read)
{
    struct fixture fixture;
    fixture_init(&fixture, 43);
    fixture_open(&fixture, false, -1);
    for (int i = 0; i < 1000; i++) {
        fixture_append(fixture.log, 2, 0);
        log_visible_advance(fixture.log, log_end_offset(fixture.log));
        struct simulated_counters before = simulated_storage_counters(fixture.disk);
        struct log_slice slice;
        assert_int_equal(
            log_read(fixture.log, 2 * i, 1 << 20, true, LOG_READ_VISIBLE, NULL, &slice),
            ERROR_NONE);
        assert_int_equal(slice.base_offset, 2 * i);
        log_slice_release(&slice);
        struct simulated_counters after = simulated_storage_counters(fixture.disk);
        assert_true(after.reads - before.reads <= 1);
        assert_int_equal(after.opens, before.opens);
    }
    fixture_done(&fixture);
}

/* A slice is readable after its segment was deleted and after the log was closed. */
TEST(a_slice_outlives_its_segment)
{
    struct fixture fixture;
    fixture_init(&fixture, 44);
    fixture.config.segment_bytes = 1000;
    fixture.config.retention_bytes = 1000;
    fixture.config.file_delete_delay_ms = 0;
    fixture_open(&fixture, false, -1);
    for (int i = 0; i < 60; i++)
        fixture_append(fixture.log, 3, 0);
    log_visible_advance(fixture.log, log_end_offset(fixture.log));
    struct log_slice slice;
    assert_int_equal(log_read(fixture.log, 0, 100, true, LOG_READ_VISIBLE, NULL, &slice),
                     ERROR_NONE);
    uint32_t deleted;
    assert_int_equal(log_retention(fixture.log, SIMULATED_WALL_CLOCK_MS, &deleted), ERROR_NONE);
    assert_true(deleted > 0);
    fixture_remove_deleted(fixture.log, INT64_MAX);
    fixture_close(&fixture, false);
    uint8_t bytes[100];
    size_t size;
    assert_int_equal(storage_read(slice.file, slice.position, bytes, sizeof bytes, &size),
                     ERROR_NONE);
    struct batch_header header;
    assert_int_equal(batch_header_peek(bytes, size, &header), ERROR_NONE);
    assert_int_equal(header.base_offset, 0);
    log_slice_release(&slice);
    fixture_done(&fixture);
}
