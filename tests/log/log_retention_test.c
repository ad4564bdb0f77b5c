/* SPDX-License-Identifier: Apache-2.0 */
/* Which segments go, and what is left. */
#include "log/fixture.h"

#include "log/log_state.h"
#include "record/walk.h"
#include "tests/test.h"

static void filled(struct fixture *fixture)
{
    fixture_init(fixture, 71);
    fixture->config.segment_bytes = 1000;
    fixture->config.file_delete_delay_ms = 500;
    fixture_open(fixture, false, -1);
    for (int i = 0; i < 100; i++)
        fixture_append(fixture->log, 2, 0);
}

static uint32_t retain(struct fixture *fixture, int64_t now_ms)
{
    uint32_t deleted;
    assert_int_equal(log_retention(fixture->log, now_ms, &deleted), ERROR_NONE);
    return deleted;
}

/* retention.ms: segments whose newest record is older, up to the active one, which is rolled. */
TEST(old_segments_go)
{
    struct fixture fixture;
    filled(&fixture);
    fixture.config.retention_ms = 1000;
    log_configure(fixture.log, &fixture.config);
    log_visible_advance(fixture.log, 200);
    int64_t newest = fixture_timestamp(199);
    assert_int_equal(retain(&fixture, SIMULATED_WALL_CLOCK_MS), 0);
    assert_true(retain(&fixture, newest + 100) > 0);
    int64_t start = log_start_offset(fixture.log);
    assert_true(start > 60 && start < 120);
    fixture_verify(fixture.log, start);
    (void)retain(&fixture, newest + 2000);
    assert_int_equal(log_start_offset(fixture.log), 200);
    assert_int_equal(log_size_bytes(fixture.log), 0);
    assert_int_equal(log_text_start(fixture.log), log_text_end(fixture.log));
    fixture_append(fixture.log, 3, 0);
    log_visible_advance(fixture.log, 203);
    assert_int_equal(log_text_end(fixture.log) - log_text_start(fixture.log),
                     fixture_text_between(200, 203));
    fixture_verify(fixture.log, 200);
    fixture_done(&fixture);
}

/* Apache Kafka's compaction leaves gaps between segments. The start moves to the next one's base.
 */
TEST(the_start_does_not_cross_a_gap_above_the_visible_offset)
{
    struct fixture fixture;
    filled(&fixture);
    struct file_place first = fixture.log->segments[0]->place;
    struct file_place second = fixture.log->segments[1]->place;
    int64_t third = fixture.log->segments[2]->place.base_offset;
    first.directory = second.directory = FIXTURE_DIRECTORY;
    assert_int_equal(fixture_sync(fixture.log), ERROR_NONE);
    log_close(fixture.log, true);
    assert_int_equal(file_remove(&first, LINE_INDEX_SUFFIX), ERROR_NONE);
    assert_int_equal(segment_remove_files(&second, ""), ERROR_NONE);
    assert_int_equal(segment_list_remove(fixture.storage, FIXTURE_DIRECTORY), ERROR_NONE);
    fixture.config.retention_bytes = 1;
    fixture_open(&fixture, true, 200);
    log_visible_advance(fixture.log, second.base_offset);
    assert_int_equal(retain(&fixture, 0), 0);
    log_visible_advance(fixture.log, third);
    assert_int_equal(retain(&fixture, 0), 1);
    assert_int_equal(log_start_offset(fixture.log), third);
    fixture_done(&fixture);
}

static void append_without_timestamp(struct log *log)
{
    struct batch_options options = batch_options_default();
    struct codec_context context;
    struct batch_builder builder;
    struct batch_facts facts;
    struct buffer *batch;
    int64_t base;
    codec_context_init(&context);
    batch_builder_init(&builder, &options);
    assert_int_equal(batch_builder_append_next(&builder, -1, SLICE_NULL, slice_of("x")),
                     ERROR_NONE);
    assert_int_equal(batch_builder_finish(&builder, &context, &batch), ERROR_NONE);
    assert_int_equal(batch_validate_log(batch->data, batch->size, CODEC_DECOMPRESSED_BYTES_MAX,
                                        &context, &facts),
                     ERROR_NONE);
    assert_int_equal(log_append(log, batch->data, batch->size, &facts, 0, &base), ERROR_NONE);
    log_visible_advance(log, base + 1);
    buffer_unref(batch);
    batch_builder_done(&builder);
    codec_context_done(&context);
}

TEST(records_without_timestamps_age_from_the_last_append)
{
    struct fixture fixture;
    fixture_init(&fixture, 71);
    fixture.config.retention_ms = 1000;
    fixture_open(&fixture, false, -1);
    append_without_timestamp(fixture.log);
    simulated_executor_run_for(fixture.time, 900);
    append_without_timestamp(fixture.log);
    int64_t appended_ms = executor_wall_clock_ms(fixture.executor);
    assert_int_equal(retain(&fixture, appended_ms + 1000), 0);
    assert_int_equal(retain(&fixture, appended_ms + 1001), 1);
    fixture_done(&fixture);
}

/* A clock that says 1970, or any time before the records, deletes none. */
TEST(a_clock_in_the_past_deletes_nothing)
{
    struct fixture fixture;
    static const int64_t clocks_ms[] = {0, 1, -1, INT64_MIN / 2, 1000};
    filled(&fixture);
    fixture.config.retention_ms = 1000;
    log_configure(fixture.log, &fixture.config);
    log_visible_advance(fixture.log, 200);
    for (size_t i = 0; i < sizeof clocks_ms / sizeof clocks_ms[0]; i++)
        assert_int_equal(retain(&fixture, clocks_ms[i]), 0);
    assert_int_equal(log_start_offset(fixture.log), 0);
    fixture_verify(fixture.log, 0);
    fixture_done(&fixture);
}

/* retention.bytes: the newest segments that make up the size stay. */
TEST(large_logs_shrink)
{
    struct fixture fixture;
    filled(&fixture);
    fixture.config.retention_bytes = 3500;
    log_configure(fixture.log, &fixture.config);
    log_visible_advance(fixture.log, 200);
    assert_true(retain(&fixture, SIMULATED_WALL_CLOCK_MS) > 0);
    assert_true(log_size_bytes(fixture.log) >= 3500);
    assert_true(log_size_bytes(fixture.log) < 4600);
    fixture_verify(fixture.log, log_start_offset(fixture.log));
    fixture_done(&fixture);
}

/* Nothing that is not visible goes, whatever its age. */
TEST(what_is_not_visible_stays)
{
    struct fixture fixture;
    filled(&fixture);
    fixture.config.retention_ms = 0;
    fixture.config.retention_bytes = 0;
    log_configure(fixture.log, &fixture.config);
    assert_int_equal(retain(&fixture, INT64_MAX / 2), 0);
    log_visible_advance(fixture.log, 50);
    (void)retain(&fixture, INT64_MAX / 2);
    assert_true(log_start_offset(fixture.log) <= 50);
    assert_true(log_start_offset(fixture.log) > 0);
    fixture_verify(fixture.log, log_start_offset(fixture.log));
    fixture_done(&fixture);
}

/* Without "delete" only what DeleteRecords gave up goes. */
TEST(the_start_can_be_moved)
{
    struct fixture fixture;
    filled(&fixture);
    fixture.config.delete_enabled = false;
    fixture.config.retention_ms = 0;
    log_configure(fixture.log, &fixture.config);
    log_visible_advance(fixture.log, 150);
    assert_int_equal(log_start_advance(fixture.log, 151), ERROR_OFFSET_OUT_OF_RANGE);
    assert_int_equal(retain(&fixture, INT64_MAX / 2), 0);
    assert_int_equal(log_start_advance(fixture.log, 101), ERROR_NONE);
    assert_int_equal(log_start_advance(fixture.log, 90), ERROR_NONE);
    assert_int_equal(log_start_offset(fixture.log), 101);
    assert_true(retain(&fixture, SIMULATED_WALL_CLOCK_MS) > 0);
    assert_int_equal(log_start_offset(fixture.log), 101);
    assert_int_equal(log_epoch_at(fixture.log, 101), 0);
    fixture_verify(fixture.log, 101);
    fixture_done(&fixture);
}

/* Files are renamed at once and removed after the delay, or when the log is opened again. */
TEST(files_go_after_the_delay)
{
    static const char deleted[] = FIXTURE_DIRECTORY "/00000000000000000000.log.deleted";
    for (int reopen = 0; reopen < 2; reopen++) {
        struct fixture fixture;
        filled(&fixture);
        fixture.config.retention_bytes = 3500;
        log_configure(fixture.log, &fixture.config);
        log_visible_advance(fixture.log, 200);
        (void)retain(&fixture, SIMULATED_WALL_CLOCK_MS);
        uint64_t size;
        assert_non_null(simulated_storage_contents(fixture.disk, deleted, &size));
        int64_t now_ms = executor_monotonic_ms(fixture.executor);
        fixture_remove_deleted(fixture.log, now_ms + 499);
        assert_non_null(simulated_storage_contents(fixture.disk, deleted, &size));
        if (reopen) {
            int64_t start = log_start_offset(fixture.log);
            fixture_close(&fixture, false);
            fixture_open(&fixture, false, 0);
            assert_int_equal(log_start_offset(fixture.log), start);
        } else {
            fixture_remove_deleted(fixture.log, now_ms + 500);
        }
        assert_null(simulated_storage_contents(fixture.disk, deleted, &size));
        fixture_done(&fixture);
    }
}

/* Files that cannot be renamed are renamed by a later retention, though their segment has left the
 * log; a log that begins anew does not meet them. */
TEST(left_overs_go_later)
{
    static const char segment[] = FIXTURE_DIRECTORY "/00000000000000000000.log";
    static const char deleted[] = FIXTURE_DIRECTORY "/00000000000000000000.log.deleted";
    static const struct simulated_fault fault = {.operations = SIMULATED_RENAME,
                                                 .error = ERROR_STORAGE};
    for (int reset = 0; reset < 2; reset++) {
        struct fixture fixture;
        uint32_t count;
        uint64_t size;
        filled(&fixture);
        fixture.config.retention_bytes = 3500;
        log_configure(fixture.log, &fixture.config);
        log_visible_advance(fixture.log, 200);
        simulated_storage_fail(fixture.disk, &fault);
        assert_int_equal(log_retention(fixture.log, SIMULATED_WALL_CLOCK_MS, &count),
                         ERROR_STORAGE);
        int64_t start = log_start_offset(fixture.log);
        assert_true(start > 0);
        assert_non_null(simulated_storage_contents(fixture.disk, segment, &size));
        fixture_verify(fixture.log, start);
        if (reset)
            assert_int_equal(log_reset(fixture.log, 0), ERROR_NONE);
        else
            (void)retain(&fixture, SIMULATED_WALL_CLOCK_MS);
        assert_non_null(simulated_storage_contents(fixture.disk, deleted, &size));
        assert_int_equal(log_start_offset(fixture.log), reset ? 0 : start);
        fixture_done(&fixture);
    }
}

/* How old a sealed segment's records are is read from its time index once the log is open again. */
TEST(the_age_is_known_after_a_restart)
{
    struct fixture fixture;
    filled(&fixture);
    fixture.config.retention_ms = 1000;
    log_visible_advance(fixture.log, 200);
    assert_int_equal(fixture_sync(fixture.log), ERROR_NONE);
    fixture_close(&fixture, true);
    fixture_open(&fixture, true, 200);
    log_visible_advance(fixture.log, 200);
    assert_int_equal(retain(&fixture, SIMULATED_WALL_CLOCK_MS), 0);
    assert_true(retain(&fixture, fixture_timestamp(199) + 100) > 0);
    int64_t start = log_start_offset(fixture.log);
    assert_true(start > 60 && start < 120);
    fixture_done(&fixture);
}

/* Damage goes with its segment: what is behind it can be read then, and appended to. */
TEST(retention_takes_damage_along)
{
    struct fixture fixture;
    fixture_init(&fixture, 95);
    fixture.config.segment_bytes = 700;
    fixture_open(&fixture, false, -1);
    for (int i = 0; i < 20; i++)
        fixture_append(fixture.log, 2, 0);
    fixture_close(&fixture, false); /* Without a sync, so that the opening scans it. */
    simulated_storage_rot(fixture.disk, FIXTURE_DIRECTORY "/00000000000000000000.log", 300, 1);
    fixture_open(&fixture, false, 0);
    int64_t damaged = log_damage(fixture.log).offset;
    assert_true(damaged >= 0 && damaged < 40);
    log_visible_advance(fixture.log, 40);
    fixture.config.retention_bytes = 900;
    log_configure(fixture.log, &fixture.config);

    uint32_t deleted = 0;
    assert_int_equal(log_retention(fixture.log, SIMULATED_WALL_CLOCK_MS, &deleted), ERROR_NONE);

    assert_true(deleted > 0);
    assert_int_equal(log_damage(fixture.log).offset, -1);
    int64_t start = log_start_offset(fixture.log);
    assert_true(start > damaged);
    enum error error;
    assert_int_equal(fixture_read_from(fixture.log, start, LOG_READ_VISIBLE, &error), 40);
    assert_int_equal(error, ERROR_NONE);
    fixture_append(fixture.log, 1, 0);
    log_visible_advance(fixture.log, 41);
    assert_int_equal(fixture_read_from(fixture.log, start, LOG_READ_VISIBLE, &error), 41);
    fixture_done(&fixture);
}
