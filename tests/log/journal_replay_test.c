/* SPDX-License-Identifier: Apache-2.0 */
/* A replay restores what was acknowledged, and names a journal that is torn, rotten, missing or
 * foreign. */
#include "base/memory.h"
#include "log/journal_fixture.h"
#include "log/properties.h"
#include "sim/sweep.h"
#include "tests/test.h"

#include <inttypes.h>
#include <stdio.h>

/* The five records of writer_leave_crash: three in the first file, two in the second. */
enum { SECOND_RECORD_AT = 2 * JOURNAL_BLOCK_BYTES, LAST_RECORD_AT = 2 * JOURNAL_BLOCK_BYTES };

struct crashed {
    struct fixture disk;
    struct journal_writer writer;
};

static int64_t replay(struct crashed *c)
{
    assert_int_equal(directory_recover(c->disk.storage, c->disk.executor, NULL), ERROR_NONE);
    simulated_storage_crash_losing_all(c->disk.disk);
    return recovered_end(c->disk.storage, c->disk.executor);
}

static void expect_damaged(const struct crashed *c)
{
    char path[FILE_PATH_BYTES];
    assert_true(writer_was_reported(&c->writer, "event=journal_damaged"));
    (void)snprintf(path, sizeof path, "set-aside/journal-%016" PRIx64 ".1", c->writer.mark.id);
    assert_true(file_exists(c->disk.storage, path));
}

static void expect_refusal(const struct crashed *c, enum error error, const char *text)
{
    struct failure failure = {0};
    assert_int_equal(directory_recover(c->disk.storage, c->disk.executor, &failure), error);
    assert_non_null(strstr(failure.where, text));
    assert_true(file_exists(c->disk.storage, FIRST_JOURNAL_FILE));
}

static void crash_again(struct crashed *c)
{
    fixture_done(&c->disk);
    fixture_init(&c->disk, 1);
    writer_leave_crash(&c->writer, c->disk.storage, c->disk.executor);
}

TEST(a_sound_journal_is_replayed_and_removed)
{
    struct crashed *c = *state;
    struct properties found;
    /* Making the folder of the checksums would sync the removal. */
    struct simulated_fault fault = {SIMULATED_MAKE_DIRECTORY, NULL, 0, ERROR_DISK_FULL, true};
    simulated_storage_fail(c->disk.disk, &fault);
    assert_int_equal(directory_recover(c->disk.storage, c->disk.executor, NULL), ERROR_NONE);
    assert_false(file_exists(c->disk.storage, FIRST_JOURNAL_FILE));
    /* The cut brings the files back, and the next start removes them. */
    simulated_storage_crash_losing_all(c->disk.disk);
    assert_true(file_exists(c->disk.storage, SECOND_JOURNAL_FILE));
    assert_int_equal(directory_recover(c->disk.storage, c->disk.executor, NULL), ERROR_NONE);
    assert_false(file_exists(c->disk.storage, SECOND_JOURNAL_FILE));
    assert_int_equal(properties_read(c->disk.storage, &found), ERROR_NONE);
    assert_int_equal(found.version, 1);
    assert_int_equal(recovered_end(c->disk.storage, c->disk.executor), CRASH_END);
    assert_false(writer_was_reported(&c->writer, "event="));
}

TEST(records_of_an_earlier_turn_do_not_count)
{
    struct crashed *c = *state;
    fixture_done(&c->disk);
    fixture_init(&c->disk, 1);
    assert_int_equal(writer_begin(&c->writer, c->disk.storage), ERROR_NONE);
    fixture_open(&c->disk, false, -1);
    assert_int_equal(log_give_ticket(c->disk.log, WRITER_TICKET), ERROR_NONE);
    for (int i = 1; i <= 7; i++) {
        fixture_append(c->disk.log, 1, 0);
        assert_int_equal(writer_commit(&c->writer, c->disk.log), ERROR_NONE);
        if (i == 4) {
            assert_int_equal(fixture_sync(c->disk.log), ERROR_NONE);
            c->writer.live_from = 4;
        }
    }
    simulated_storage_crash_losing_all(c->disk.disk);
    simulated_storage_rot(c->disk.disk, FIRST_JOURNAL_FILE, SECOND_RECORD_AT + 100, 0);
    assert_int_equal(replay(c), CRASH_IN_PLACE + 7);
    assert_false(writer_was_reported(&c->writer, "event="));
}

/* A write to a part of an uncached page would make the kernel read that page first. */
TEST(small_entries_are_written_a_page_at_a_time)
{
    struct crashed *c = *state;
    bool is_damaged;
    uint64_t before = simulated_storage_counters(c->disk.disk).writes;
    assert_int_equal(journal_replay(c->disk.storage, c->disk.storage, &c->writer.mark, NULL, NULL,
                                    &is_damaged, NULL),
                     ERROR_NONE);
    assert_int_equal(simulated_storage_counters(c->disk.disk).writes - before, 1);
    assert_int_equal(recovered_end(c->disk.storage, c->disk.executor), CRASH_END);
}

TEST(any_bad_byte_of_the_last_record_is_named)
{
    struct crashed *c = *state;
    for (uint64_t at = 0; at < JOURNAL_RECORD_HEADER_BYTES + ENTRY_HEADER_BYTES; at++) {
        crash_again(c);
        simulated_storage_rot(c->disk.disk, SECOND_JOURNAL_FILE, LAST_RECORD_AT + at, at % 8);
        assert_int_equal(replay(c), CRASH_END - 1);
        assert_true(writer_was_reported(&c->writer, "event=journal_tail_cut"));
        assert_false(writer_was_reported(&c->writer, "level=error"));
    }
}

TEST(any_bad_byte_of_an_earlier_record_is_damage)
{
    struct crashed *c = *state;
    for (uint64_t at = 0; at < JOURNAL_RECORD_HEADER_BYTES + ENTRY_HEADER_BYTES; at++) {
        crash_again(c);
        simulated_storage_rot(c->disk.disk, FIRST_JOURNAL_FILE, SECOND_RECORD_AT + at, at % 8);
        assert_int_equal(replay(c), CRASH_IN_PLACE + 1);
        assert_true(writer_was_reported(&c->writer, "file=" FIRST_SEGMENT));
        expect_damaged(c);
    }
}

TEST(a_rotten_file_header_costs_no_record)
{
    struct crashed *c = *state;
    simulated_storage_rot(c->disk.disk, FIRST_JOURNAL_FILE, FILE_ID_AT, 0);
    assert_int_equal(replay(c), CRASH_END);
    expect_damaged(c);
}

TEST(a_shortened_file_is_damage)
{
    struct crashed *c = *state;
    for (uint64_t size = 1; size < LAST_RECORD_AT + 100; size += 1030) {
        crash_again(c);
        file_resize(c->disk.storage, SECOND_JOURNAL_FILE, size);
        assert_in_range(replay(c), CRASH_END - 2, CRASH_END - 1);
        expect_damaged(c);
    }
}

TEST(a_rotten_ticket_is_damage)
{
    struct crashed *c = *state;
    simulated_storage_rot(c->disk.disk, TICKET_PATH, 15, 1);
    assert_int_equal(replay(c), CRASH_IN_PLACE);
    assert_true(writer_was_reported(&c->writer, TICKET_FILE_NAME " is damaged"));
    expect_damaged(c);
}

TEST(a_shortened_segment_gets_no_hole)
{
    struct crashed *c = *state;
    file_resize(c->disk.storage, FIRST_SEGMENT, 0);
    assert_int_equal(replay(c), 0);
    assert_true(writer_was_reported(&c->writer, "event=journal_gap"));
    expect_damaged(c);
}

/* Opens the log with the recovery point that the replay leaves. */
static struct log_damage damage_after_replay(struct crashed *c)
{
    struct log_directory *directory;
    assert_int_equal(
        log_directory_open(c->disk.storage, NULL, NULL, c->disk.executor, &directory, NULL),
        ERROR_NONE);
    fixture_open(&c->disk, false, log_directory_recovery_point(directory, "orders", 3));
    log_directory_close(directory);
    assert_int_equal(log_end_offset(c->disk.log), CRASH_END);
    return log_damage(c->disk.log);
}

TEST(a_loss_before_an_entry_does_not_pass_for_a_torn_write)
{
    struct crashed *c = *state;
    assert_int_equal(damage_after_replay(c).offset, -1);

    crash_again(c);
    fixture_open(&c->disk, false, -1);
    uint64_t size = (uint64_t)log_size_bytes(c->disk.log);
    crash_again(c);
    file_resize(c->disk.storage, FIRST_SEGMENT, 0);
    file_resize(c->disk.storage, FIRST_SEGMENT, size);
    assert_int_equal(damage_after_replay(c).end_offset, CRASH_IN_PLACE);

    crash_again(c);
    file_resize(c->disk.storage, FIRST_SEGMENT, size - 1);
    assert_int_equal(damage_after_replay(c).end_offset, CRASH_END);

    crash_again(c);
    assert_int_equal(storage_remove(c->disk.storage, FIRST_SEGMENT), ERROR_NONE);
    assert_int_equal(damage_after_replay(c).end_offset, CRASH_END);
}

TEST(a_missing_file_stops_the_start_until_the_loss_is_accepted)
{
    struct crashed *c = *state;
    char *text;
    size_t size;
    file_resize(c->disk.storage, SECOND_JOURNAL_FILE, 0);
    expect_refusal(c, ERROR_NOT_FOUND, SECOND_JOURNAL_FILE " is missing");
    assert_int_equal(storage_remove(c->disk.storage, SECOND_JOURNAL_FILE), ERROR_NONE);
    expect_refusal(c, ERROR_NOT_FOUND, SECOND_JOURNAL_FILE " is missing");
    expect_refusal(c, ERROR_NOT_FOUND, "set topicfs.journal.lost=");
    assert_int_equal(storage_read_whole(c->disk.storage, PROPERTIES_NAME, 1000, &text, &size),
                     ERROR_NONE);
    strstr(text, "version=4")[strlen("version=")] = '1';
    assert_int_equal(storage_write_whole(c->disk.storage, PROPERTIES_NAME, text, size), ERROR_NONE);
    memory_free(text);
    assert_int_equal(replay(c), CRASH_IN_PLACE);
}

TEST(a_file_of_another_node_or_place_stops_the_start)
{
    struct crashed *c = *state;
    struct storage_file *file;
    assert_int_equal(journal_file_make(c->disk.storage,
                                       (struct journal_header){12345, 1, WRITER_FILE_BYTES}, 0,
                                       WRITER_FILE_BYTES, &file),
                     ERROR_NONE);
    storage_close(file);
    expect_refusal(c, ERROR_MALFORMED, SECOND_JOURNAL_FILE " is from another node");
    crash_again(c);
    assert_int_equal(storage_rename(c->disk.storage, SECOND_JOURNAL_FILE, FIRST_JOURNAL_FILE),
                     ERROR_NONE);
    expect_refusal(c, ERROR_MALFORMED, FIRST_JOURNAL_FILE " is from another node");
}

TEST(a_segment_that_cannot_be_synced_stops_the_start)
{
    struct crashed *c = *state;
    struct simulated_fault fault = {SIMULATED_SYNC, ".log", 0, ERROR_STORAGE, true};
    simulated_storage_fail(c->disk.disk, &fault);
    expect_refusal(c, ERROR_STORAGE, "sync " FIRST_SEGMENT);
    /* The page cache has the bytes now, and the disk may not. */
    simulated_storage_fail_end(c->disk.disk);
    assert_int_equal(replay(c), CRASH_END);
}

/* A replay that gets as far as its sync leaves the bytes in the page cache, as a kill does. */
static void replay_until_sync_fails(struct crashed *c, const char *path_part)
{
    struct simulated_fault fault = {SIMULATED_SYNC, path_part, 0, ERROR_STORAGE, true};
    simulated_storage_fail(c->disk.disk, &fault);
    assert_int_equal(directory_recover(c->disk.storage, c->disk.executor, NULL), ERROR_STORAGE);
    simulated_storage_fail_end(c->disk.disk);
}

static void leave_little_room(struct crashed *c)
{
    struct storage_space space;
    assert_int_equal(storage_space(c->disk.storage, &space), ERROR_NONE);
    simulated_storage_limit(c->disk.disk, space.total_bytes - space.free_bytes + 10000);
}

/* A filesystem that copies on write needs space to overwrite. */
TEST(a_disk_with_little_room_gets_no_bytes_that_it_has)
{
    struct crashed *c = *state;
    struct simulated_fault fault = {SIMULATED_WRITE, ".log", 0, ERROR_DISK_FULL, true};
    replay_until_sync_fails(c, PROPERTIES_NAME);
    leave_little_room(c);
    simulated_storage_fail(c->disk.disk, &fault);
    assert_int_equal(directory_recover(c->disk.storage, c->disk.executor, NULL), ERROR_NONE);
    assert_int_equal(simulated_storage_faults_met(c->disk.disk), 0);
    assert_int_equal(replay(c), CRASH_END);
}

TEST(a_quota_refuses_no_start_if_the_bytes_are_there)
{
    struct crashed *c = *state;
    struct simulated_fault fault = {SIMULATED_WRITE, ".log", 0, ERROR_DISK_QUOTA, true};
    simulated_storage_fail(c->disk.disk, &fault);
    expect_refusal(c, ERROR_DISK_QUOTA, "replay the journal into");
    replay_until_sync_fails(c, PROPERTIES_NAME);
    simulated_storage_fail(c->disk.disk, &fault);
    assert_int_equal(replay(c), CRASH_END);
}

TEST(a_disk_with_little_room_gets_the_bytes_that_only_the_cache_has)
{
    struct crashed *c = *state;
    replay_until_sync_fails(c, ".log");
    leave_little_room(c);
    assert_int_equal(replay(c), CRASH_END);
}

static void sweep_prepare(struct storage *storage, void *context)
{
    struct crashed *c = context;
    writer_leave_crash(&c->writer, storage, c->disk.executor);
}

static enum error sweep_replay(struct storage *storage, void *context)
{
    return directory_recover(storage, ((struct crashed *)context)->disk.executor, NULL);
}

static enum error sweep_replay_alone(struct storage *storage, void *context)
{
    struct crashed *c = context;
    bool is_damaged;
    return journal_replay(storage, storage, &c->writer.mark, NULL, NULL, &is_damaged, NULL);
}

static void sweep_check(struct storage *storage, void *context, enum error got)
{
    struct crashed *c = context;
    (void)got;
    assert_int_equal(sweep_replay(storage, c), ERROR_NONE);
    assert_int_equal(recovered_end(storage, c->disk.executor), CRASH_END);
    assert_false(writer_was_reported(&c->writer, "event="));
}

TEST(a_replay_that_fails_or_crashes_is_repeated)
{
    struct sweep sweep = {sweep_prepare, sweep_replay_alone, sweep_check, *state, .seed = 1};
    sweep.operations = SIMULATED_ANY & ~SIMULATED_SPACE; /* A replay can do without that answer. */
    assert_true(sweep_faults(&sweep) > 10);
    assert_true(sweep_memory(&sweep) > 3);
    sweep.scenario = sweep_replay;
    sweep.may_succeed = true; /* A start can do without the checksums of the checkpoints. */
    assert_true(sweep_faults(&sweep) > 20);
    assert_true(sweep_memory(&sweep) > 5);
    assert_true(sweep_crashes(&sweep, 6) > 10);
}

static int setup(void **state)
{
    static struct crashed crashed;
    fixture_init(&crashed.disk, 1);
    crash_again(&crashed);
    *state = &crashed;
    return 0;
}

static int teardown(void **state)
{
    fixture_done(&((struct crashed *)*state)->disk);
    return 0;
}

FIXTURE(setup, teardown);
