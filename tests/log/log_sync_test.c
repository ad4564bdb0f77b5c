/* SPDX-License-Identifier: Apache-2.0 */
/* What a sync covers, and what it costs. */
#include "log/fixture.h"
#include "tests/test.h"

/* Nothing to sync: no call; one batch: one sync of one file. */
TEST(a_sync_costs_what_it_must)
{
    struct fixture fixture;
    fixture_init(&fixture, 111);
    fixture_open(&fixture, false, -1);
    assert_int_equal(fixture_sync(fixture.log), ERROR_NONE); /* Files and directories made. */
    fixture_append(fixture.log, 1, 0);
    assert_int_equal(fixture_sync(fixture.log), ERROR_NONE);
    struct log_sync sync = {0};
    assert_false(log_sync_begin(fixture.log, &sync));
    fixture_append(fixture.log, 1, 0);
    struct simulated_counters before = simulated_storage_counters(fixture.disk);
    assert_int_equal(fixture_sync(fixture.log), ERROR_NONE);
    struct simulated_counters after = simulated_storage_counters(fixture.disk);
    assert_int_equal(after.syncs - before.syncs, 1);
    assert_int_equal(after.calls - before.calls, 1);
    assert_int_equal(log_synced_offset(fixture.log), 2);
    fixture_done(&fixture);
}

/* What is appended while a sync is under way is not covered by it. */
TEST(a_sync_covers_what_was_there_when_it_began)
{
    struct fixture fixture;
    fixture_init(&fixture, 112);
    fixture_open(&fixture, false, -1);
    fixture_append(fixture.log, 5, 0);
    struct log_sync sync = {0};
    assert_true(log_sync_begin(fixture.log, &sync));
    fixture_append(fixture.log, 5, 0);
    log_sync_run(&sync);
    assert_int_equal(log_sync_end(fixture.log, &sync), ERROR_NONE);
    assert_int_equal(log_synced_offset(fixture.log), 5);
    assert_int_equal(fixture_sync(fixture.log), ERROR_NONE);
    assert_int_equal(log_synced_offset(fixture.log), 10);
    fixture_done(&fixture);
}

/* More segments than one sync takes: several, each with its own end. */
TEST(many_segments_take_several_syncs)
{
    struct fixture fixture;
    fixture_init(&fixture, 113);
    fixture.config.segment_bytes = 300;
    fixture_open(&fixture, false, -1);
    for (int i = 0; i < 60; i++)
        fixture_append(fixture.log, 2, 0);
    assert_true(log_segment_count(fixture.log) > 16);
    struct log_sync sync = {0};
    assert_true(log_sync_begin(fixture.log, &sync));
    log_sync_run(&sync);
    assert_int_equal(log_sync_end(fixture.log, &sync), ERROR_NONE);
    int64_t synced = log_synced_offset(fixture.log);
    assert_true(synced > 0 && synced < 120);
    assert_true(log_recovery_point(fixture.log) <= synced);
    assert_int_equal(fixture_sync(fixture.log), ERROR_NONE);
    assert_int_equal(log_synced_offset(fixture.log), 120);
    assert_int_equal(log_recovery_point(fixture.log), 120);
    log_discard(fixture.log);
    simulated_storage_crash_losing_all(fixture.disk);
    fixture_open(&fixture, false, 120);
    assert_int_equal(fixture_verify(fixture.log, 0), 120);
    fixture_done(&fixture);
}

/* Written back and synced as a whole, a log is as if it had been synced alone: records, sealed
 * indexes, names. */
TEST(a_sync_of_everything_takes_a_log_along)
{
    struct fixture fixture;
    fixture_init(&fixture, 114);
    simulated_storage_syncs_all(fixture.disk, true);
    fixture.config.segment_bytes = 700;
    fixture_open(&fixture, false, -1);
    for (int i = 0; i < 20; i++)
        fixture_append(fixture.log, 2, 0);
    uint64_t syncs = simulated_storage_counters(fixture.disk).syncs;
    struct log_sync sync = {0};
    assert_true(log_sync_begin(fixture.log, &sync));
    log_sync_write_back(&sync, false);
    log_sync_write_back(&sync, true);
    assert_int_equal(sync.error, ERROR_NONE);
    assert_int_equal(storage_sync_all(fixture.storage), ERROR_NONE);
    assert_int_equal(log_sync_end(fixture.log, &sync), ERROR_NONE);
    assert_int_equal(log_synced_offset(fixture.log), 40);
    assert_int_equal(log_recovery_point(fixture.log), 40);
    assert_int_equal(simulated_storage_counters(fixture.disk).syncs, syncs);
    log_discard(fixture.log);
    simulated_storage_crash_losing_all(fixture.disk);
    fixture_open(&fixture, false, 40);
    assert_int_equal(log_damage(fixture.log).offset, -1);
    assert_int_equal(fixture_verify(fixture.log, 0), 40);
    fixture_done(&fixture);
}

/* Writes the log ahead in pieces, syncs it, and returns how often it waited for a piece. */
static uint64_t pieces_written(struct fixture *fixture, uint64_t piece_bytes, enum error expected)
{
    struct log_sync sync = {0};
    uint64_t before = simulated_storage_counters(fixture->disk).write_backs;
    int64_t synced = log_synced_offset(fixture->log);
    enum error error = ERROR_NONE;
    while (log_unwritten_bytes(fixture->log) > piece_bytes &&
           log_sync_begin_range(fixture->log, piece_bytes, &sync)) {
        log_sync_run(&sync);
        error = log_sync_end(fixture->log, &sync);
        assert_int_equal(log_synced_offset(fixture->log), synced);
    }
    assert_int_equal(error, expected);
    assert_int_equal(log_sync_begin(fixture->log, &sync), error == ERROR_NONE);
    if (error == ERROR_NONE) {
        log_sync_run(&sync);
        assert_int_equal(log_sync_end(fixture->log, &sync), ERROR_NONE);
    }
    return simulated_storage_counters(fixture->disk).write_backs - before;
}

TEST(only_new_bytes_are_written_ahead_in_pieces)
{
    struct fixture fixture;
    fixture_init(&fixture, 116);
    fixture_open(&fixture, false, -1);
    for (int i = 0; i < 100; i++)
        fixture_append(fixture.log, 2, 0);
    assert_true(pieces_written(&fixture, 1000, ERROR_NONE) >= 6);
    fixture_append(fixture.log, 2, 0);
    assert_int_equal(pieces_written(&fixture, 1000, ERROR_NONE), 0);
    assert_int_equal(log_synced_offset(fixture.log), 202);

    /* The kernel reports lost pages once, so the error of a piece must fail the sync. */
    for (int i = 0; i < 100; i++)
        fixture_append(fixture.log, 2, 0);
    struct simulated_fault fault = {
        .operations = SIMULATED_SYNC, .countdown = 1, .error = ERROR_STORAGE};
    simulated_storage_fail(fixture.disk, &fault);
    assert_int_equal(pieces_written(&fixture, 1000, ERROR_STORAGE), 2);
    assert_int_equal(log_synced_offset(fixture.log), 202);
    fixture_done(&fixture);
}

/* Any file of the log that cannot be written back fails the log, for good. */
TEST(a_failed_write_back_fails_the_log)
{
    for (long nth = 0; nth < 8; nth++) {
        struct fixture fixture;
        fixture_init(&fixture, 115);
        simulated_storage_syncs_all(fixture.disk, true);
        fixture.config.segment_bytes = 700;
        fixture_open(&fixture, false, -1);
        for (int i = 0; i < 20; i++)
            fixture_append(fixture.log, 2, 0);
        struct log_sync sync = {0};
        assert_true(log_sync_begin(fixture.log, &sync));
        struct simulated_fault fault = {
            .operations = SIMULATED_SYNC, .countdown = nth, .error = ERROR_STORAGE};
        simulated_storage_fail(fixture.disk, &fault);
        log_sync_write_back(&sync, false);
        log_sync_write_back(&sync, true);
        assert_int_equal(sync.error, ERROR_STORAGE);
        assert_int_equal(log_sync_end(fixture.log, &sync), ERROR_STORAGE);
        assert_int_equal(log_synced_offset(fixture.log), 0);
        assert_int_equal(fixture_try_append(fixture.log, 1, 0), ERROR_STORAGE);
        fixture_done(&fixture);
    }
}

/* A finished log is closed without another sync after the one that covered it, and the next open
 * trusts it after a power cut. */
TEST(a_finished_log_is_closed_without_a_sync)
{
    struct fixture fixture;
    fixture_init(&fixture, 116);
    fixture.config.index_interval_bytes = 150;
    fixture_open(&fixture, false, -1);
    for (int i = 0; i < 20; i++)
        fixture_append(fixture.log, 2, 0);
    log_finish(fixture.log);
    assert_int_equal(fixture_sync(fixture.log), ERROR_NONE);
    struct simulated_counters before = simulated_storage_counters(fixture.disk);
    fixture_close(&fixture, true);
    struct simulated_counters after = simulated_storage_counters(fixture.disk);
    assert_int_equal(after.calls, before.calls);
    simulated_storage_crash_losing_all(fixture.disk);
    fixture_open(&fixture, true, 40);
    assert_int_equal(simulated_storage_counters(fixture.disk).writes, after.writes);
    assert_int_equal(fixture_verify(fixture.log, 0), 40);
    fixture_done(&fixture);
}

/* Finished too early, a log goes on as any other. */
TEST(a_finished_log_can_be_appended_to)
{
    struct fixture fixture;
    fixture_init(&fixture, 117);
    fixture.config.index_interval_bytes = 150;
    fixture_open(&fixture, false, -1);
    for (int i = 0; i < 20; i++) {
        fixture_append(fixture.log, 2, 0);
        log_finish(fixture.log);
    }
    fixture_append(fixture.log, 2, 0);
    assert_int_equal(fixture_sync(fixture.log), ERROR_NONE);
    fixture_close(&fixture, true);
    fixture_open(&fixture, true, 42);
    assert_int_equal(fixture_verify(fixture.log, 0), 42);
    log_visible_advance(fixture.log, 42);
    assert_int_equal(log_text_end(fixture.log), fixture_text_between(0, 42));
    fixture_done(&fixture);
}

/* After a failed sync the page cache shows bytes that the disk lacks, also to the next process. */
TEST(a_restart_does_not_believe_the_pages_of_a_failed_sync)
{
    const struct simulated_fault fault = {
        .operations = SIMULATED_SYNC, .path_part = ".log", .error = ERROR_STORAGE};
    for (int batches = 1; batches <= 8; batches++) {
        struct fixture fixture;
        fixture_init(&fixture, 11);
        fixture_open(&fixture, false, -1);
        fixture_append(fixture.log, 6, 0);
        assert_int_equal(fixture_sync(fixture.log), ERROR_NONE);
        int64_t synced = log_end_offset(fixture.log);
        for (int i = 0; i < batches; i++)
            fixture_append(fixture.log, 20, 0);
        simulated_storage_fail(fixture.disk, &fault);
        assert_int_equal(fixture_sync(fixture.log), ERROR_STORAGE);
        log_discard(fixture.log);

        fixture_open(&fixture, false, synced);
        fixture_append(fixture.log, 1, 0);
        assert_int_equal(fixture_sync(fixture.log), ERROR_NONE);
        int64_t acknowledged = log_end_offset(fixture.log);
        log_discard(fixture.log);
        simulated_storage_crash_losing_all(fixture.disk);

        fixture_open(&fixture, false, synced);
        assert_true(acknowledged > synced);
        enum error error;
        assert_int_equal(fixture_read_from(fixture.log, 0, LOG_READ_END, &error), acknowledged);
        assert_int_equal(error, ERROR_NONE);
        fixture_done(&fixture);
    }
}
