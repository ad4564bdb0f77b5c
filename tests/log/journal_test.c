/* SPDX-License-Identifier: Apache-2.0 */
/* The journal's files, records and tickets, whatever fails or crashes while they are written. */
#include "log/journal_fixture.h"
#include "sim/sweep.h"
#include "tests/test.h"

struct run {
    struct executor *executor;
    struct journal_writer writer;
    int64_t acknowledged;
};

static enum error append_through_journal(struct storage *storage, void *context)
{
    struct run *run = context;
    struct log_config config = fixture_config();
    struct log *log = NULL;
    run->acknowledged = 0;
    enum error error = writer_begin(&run->writer, storage);
    if (error == ERROR_NONE)
        error = fixture_open_on(storage, run->executor, &config, false, -1, &log);
    if (error == ERROR_NONE)
        error = log_give_ticket(log, WRITER_TICKET);
    if (error == ERROR_NONE && !log_journal_qualifies(log))
        error = ERROR_STORAGE; /* The ticket could not be written. */
    for (int i = 0; error == ERROR_NONE && i < CRASH_JOURNALED; i++) {
        error = fixture_try_append(log, 1, 0);
        if (error == ERROR_NONE)
            error = writer_commit(&run->writer, log);
    }
    if (log != NULL)
        run->acknowledged = log_synced_offset(log);
    log_discard(log);
    return error;
}

static void nothing_is_lost(struct storage *storage, void *context, enum error got)
{
    struct run *run = context;
    assert_true(got != ERROR_NONE || run->acknowledged == CRASH_END);
    assert_int_equal(directory_recover(storage, run->executor, NULL), ERROR_NONE);
    if (run->acknowledged > 0) /* Else the log may be half made. */
        assert_true(recovered_end(storage, run->executor) >= run->acknowledged);
    assert_false(writer_was_reported(&run->writer, "level=error"));
}

TEST(what_was_acknowledged_survives_a_cut_or_a_fault_at_any_call)
{
    struct run run = {.executor = ((struct fixture *)*state)->executor};
    struct sweep sweep = {
        .scenario = append_through_journal, .check = nothing_is_lost, .context = &run, .seed = 1};
    assert_true(sweep_crashes(&sweep, 6) > 30);
    assert_true(sweep_faults(&sweep) > 30);
}

static enum error make_file(struct storage *storage, void *context)
{
    struct storage_file *file = NULL;
    (void)context;
    enum error error =
        journal_file_make(storage, (struct journal_header){7, 0, 1600 << 10}, 0, 1600 << 10, &file);
    storage_close(file);
    return error;
}

static void file_is_whole_or_gone(struct storage *storage, void *context, enum error got)
{
    (void)context;
    assert_int_equal(file_exists(storage, FIRST_JOURNAL_FILE), got == ERROR_NONE);
}

TEST(a_file_that_cannot_be_made_takes_no_space)
{
    struct fixture *f = *state;
    struct sweep sweep = {.scenario = make_file, .check = file_is_whole_or_gone};
    assert_true(sweep_faults(&sweep) > 5);
    assert_true(sweep_memory(&sweep) > 1);
    simulated_storage_limit(f->disk, 100 << 10);
    assert_int_equal(make_file(f->storage, NULL), ERROR_DISK_FULL);
    assert_false(file_exists(f->storage, FIRST_JOURNAL_FILE));
}

TEST(bytes_that_are_not_batches_stay_out_of_a_record)
{
    struct fixture *f = *state;
    struct journal_writer writer;
    assert_int_equal(writer_begin(&writer, f->storage), ERROR_NONE);
    fixture_open(f, false, -1);
    assert_int_equal(log_give_ticket(f->log, WRITER_TICKET), ERROR_NONE);
    fixture_append(f->log, 1, 0);
    simulated_storage_rot(f->disk, FIRST_SEGMENT, (uint64_t)log_size_bytes(f->log) - 1, 0);
    assert_int_equal(writer_commit(&writer, f->log), ERROR_CORRUPT_MESSAGE);
    assert_int_equal(log_synced_offset(f->log), CRASH_IN_PLACE);
}

TEST(a_rotten_ticket_is_told_from_a_torn_one)
{
    struct fixture *f = *state;
    uint64_t ticket, size;
    assert_int_equal(storage_make_directory(f->storage, FIXTURE_DIRECTORY), ERROR_NONE);
    assert_int_equal(journal_ticket_write(f->storage, FIXTURE_DIRECTORY, 0xabc), ERROR_NONE);
    assert_non_null(simulated_storage_contents(f->disk, TICKET_PATH, &size));
    for (unsigned bit = 0; bit < 8 * size; bit++) {
        simulated_storage_rot(f->disk, TICKET_PATH, bit / 8, bit % 8);
        assert_int_equal(journal_ticket_read(f->storage, FIXTURE_DIRECTORY, &ticket),
                         ERROR_MALFORMED);
        simulated_storage_rot(f->disk, TICKET_PATH, bit / 8, bit % 8);
    }
    assert_int_equal(journal_ticket_read(f->storage, FIXTURE_DIRECTORY, &ticket), ERROR_NONE);
    assert_int_equal(ticket, 0xabc);
    const uint64_t torn_sizes[] = {10, size, 0, size}; /* A file grows by zeros. */
    for (size_t i = 0; i < sizeof torn_sizes / sizeof *torn_sizes; i++) {
        file_resize(f->storage, TICKET_PATH, torn_sizes[i]);
        assert_int_equal(journal_ticket_read(f->storage, FIXTURE_DIRECTORY, &ticket), ERROR_NONE);
        assert_int_equal(ticket, 0);
    }
}

TEST(a_directory_that_leaves_keeps_its_records)
{
    struct fixture *f = *state;
    struct journal_writer writer;
    assert_int_equal(writer_begin(&writer, f->storage), ERROR_NONE);
    fixture_open(f, false, -1);
    assert_int_equal(log_give_ticket(f->log, WRITER_TICKET), ERROR_NONE);
    fixture_append(f->log, 1, 0);
    assert_int_equal(writer_commit(&writer, f->log), ERROR_NONE);
    assert_int_equal(journal_directory_leave(f->storage, FIXTURE_DIRECTORY, true), ERROR_NONE);
    simulated_storage_crash_losing_all(f->disk);
    assert_false(file_exists(f->storage, TICKET_PATH));
    assert_int_equal(recovered_end(f->storage, f->executor), CRASH_IN_PLACE + 1);
}

static int setup(void **state)
{
    static struct fixture fixture;
    fixture_init(&fixture, 1);
    *state = &fixture;
    return 0;
}

static int teardown(void **state)
{
    fixture_done(*state);
    return 0;
}

FIXTURE(setup, teardown);
