/* SPDX-License-Identifier: Apache-2.0 */
/* Which bytes of a log go through the journal, and that a replay undoes no later change. */
#include "log/cleaning_fixture.h"
#include "log/journal_fixture.h"
#include "tests/test.h"

/* A log with a ticket, whose last records only the journal has made durable. */
struct journaled {
    struct fixture disk;
    struct journal_writer writer;
    struct log *log;
};

static void append_durably(struct journaled *j, int count)
{
    for (int i = 0; i < count; i++) {
        fixture_append(j->log, 1, 0);
        assert_int_equal(writer_commit(&j->writer, j->log), ERROR_NONE);
        assert_int_equal(log_synced_offset(j->log), log_end_offset(j->log));
    }
}

static void power_cut(struct journaled *j)
{
    simulated_storage_crash_losing_all(j->disk.disk);
    assert_int_equal(directory_recover(j->disk.storage, j->disk.executor, NULL), ERROR_NONE);
    assert_false(writer_was_reported(&j->writer, "event="));
}

static int64_t end_after_power_cut(struct journaled *j)
{
    power_cut(j);
    return recovered_end(j->disk.storage, j->disk.executor);
}

TEST(a_new_epoch_or_segment_is_synced_in_place)
{
    struct journaled *j = *state;
    struct journal_entry entry;
    assert_false(log_journal_begin(j->log, 1000, &entry));
    fixture_append(j->log, 1, 0);
    assert_false(log_journal_begin(j->log, 10, &entry));

    fixture_append(j->log, 1, 1);
    assert_false(log_journal_qualifies(j->log));
    struct log_sync sync = {0};
    assert_true(log_sync_begin(j->log, &sync));
    assert_false(log_journal_qualifies(j->log));
    log_sync_run(&sync);
    assert_int_equal(log_sync_end(j->log, &sync), ERROR_NONE);
    assert_true(log_journal_qualifies(j->log));

    assert_int_equal(log_roll(j->log), ERROR_NONE);
    assert_false(log_journal_qualifies(j->log));
    assert_int_equal(fixture_sync(j->log), ERROR_NONE);
    assert_true(log_journal_qualifies(j->log));
}

TEST(a_truncation_is_not_undone)
{
    struct journaled *j = *state;
    assert_int_equal(log_truncate(j->log, 3), ERROR_NONE);
    assert_false(log_journal_qualifies(j->log));
    assert_int_equal(end_after_power_cut(j), 3);
}

TEST(entries_of_the_old_ticket_stay_void)
{
    struct journaled *j = *state;
    assert_int_equal(log_truncate(j->log, 0), ERROR_NONE);
    assert_int_equal(log_give_ticket(j->log, WRITER_TICKET + 1), ERROR_NONE);
    append_durably(j, 1);
    assert_int_equal(end_after_power_cut(j), CRASH_IN_PLACE + 1);
}

TEST(a_reset_is_not_undone)
{
    struct journaled *j = *state;
    assert_int_equal(log_reset(j->log, 0), ERROR_NONE);
    assert_int_equal(fixture_sync(j->log), ERROR_NONE);
    assert_int_equal(end_after_power_cut(j), 0);
}

TEST(an_entry_from_before_a_truncation_acknowledges_nothing)
{
    struct journaled *j = *state;
    struct journal_entry entry;
    fixture_append(j->log, 1, 0);
    assert_true(log_journal_begin(j->log, 1000, &entry));
    assert_int_equal(log_truncate(j->log, 3), ERROR_NONE);
    fixture_append(j->log, 5, 0);
    log_journal_end(j->log, &entry);
    assert_int_equal(log_synced_offset(j->log), 3);
}

TEST(a_compaction_is_not_undone)
{
    struct journaled *j = *state;
    struct log_config config = keyed_config();
    int64_t cleaned_offset = 0;
    uint64_t before, compacted, after;
    append_durably(j, 2); /* There are five keys. */
    log_configure(j->log, &config);
    assert_int_equal(keyed_settle(j->log), ERROR_NONE);
    assert_non_null(simulated_storage_contents(j->disk.disk, FIRST_SEGMENT, &before));
    assert_int_equal(keyed_clean(j->log, SIMULATED_WALL_CLOCK_MS + 1000, 1 << 16, &cleaned_offset),
                     ERROR_NONE);
    assert_int_equal(fixture_sync(j->log), ERROR_NONE);
    assert_non_null(simulated_storage_contents(j->disk.disk, FIRST_SEGMENT, &compacted));
    assert_true(compacted < before);
    power_cut(j);
    assert_non_null(simulated_storage_contents(j->disk.disk, FIRST_SEGMENT, &after));
    assert_int_equal(after, compacted);
}

TEST(a_new_log_of_the_same_name_gets_nothing)
{
    struct journaled *j = *state;
    log_discard(j->log);
    assert_int_equal(storage_remove(j->disk.storage, FIXTURE_DIRECTORY), ERROR_NONE);
    fixture_open(&j->disk, false, -1);
    assert_int_equal(log_give_ticket(j->disk.log, WRITER_TICKET + 1), ERROR_NONE);
    assert_int_equal(end_after_power_cut(j), CRASH_IN_PLACE);
}

TEST(a_failed_log_keeps_its_entries)
{
    struct journaled *j = *state;
    struct simulated_fault fault = {SIMULATED_SYNC, ".log", 0, ERROR_STORAGE, false};
    simulated_storage_fail(j->disk.disk, &fault);
    assert_int_equal(log_truncate(j->log, 3), ERROR_STORAGE);
    assert_int_equal(log_truncate(j->log, 3), ERROR_STORAGE);
    assert_int_equal(end_after_power_cut(j), CRASH_IN_PLACE + 3);
}

/* The segment would come back short after a crash, and recovery would cut the log there. */
TEST(a_segment_that_retention_could_not_rename_still_needs_the_journal)
{
    struct journaled *j = *state;
    struct simulated_fault fault = {SIMULATED_RENAME, NULL, 0, ERROR_STORAGE, true};
    struct log_sync sync = {0};
    uint32_t deleted;
    assert_int_equal(log_roll(j->log), ERROR_NONE);
    log_visible_advance(j->log, log_end_offset(j->log));
    assert_int_equal(log_start_advance(j->log, log_end_offset(j->log)), ERROR_NONE);
    simulated_storage_fail(j->disk.disk, &fault);
    assert_int_equal(log_retention(j->log, SIMULATED_WALL_CLOCK_MS, &deleted), ERROR_STORAGE);
    simulated_storage_fail_end(j->disk.disk);
    fixture_append(j->log, 2, 0);
    assert_true(log_sync_begin(j->log, &sync));
    assert_true(sync.reach.base_offset < 0);
    log_sync_run(&sync);
    assert_int_equal(log_sync_end(j->log, &sync), ERROR_NONE);
    /* A truncation ends the journal's protection, so it removes the segment first. */
    assert_int_equal(log_truncate(j->log, log_end_offset(j->log) - 1), ERROR_NONE);
    power_cut(j);
    assert_false(file_exists(j->disk.storage, FIRST_SEGMENT));
}

static int setup(void **state)
{
    static struct journaled j;
    fixture_init(&j.disk, 1);
    assert_int_equal(writer_begin(&j.writer, j.disk.storage), ERROR_NONE);
    fixture_open(&j.disk, false, -1);
    j.log = j.disk.log;
    assert_false(log_journal_qualifies(j.log));
    assert_int_equal(log_give_ticket(j.log, WRITER_TICKET), ERROR_NONE);
    append_durably(&j, 3);
    *state = &j;
    return 0;
}

static int teardown(void **state)
{
    fixture_done(&((struct journaled *)*state)->disk);
    return 0;
}

FIXTURE(setup, teardown);
