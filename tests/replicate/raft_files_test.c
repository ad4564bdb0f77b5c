/* SPDX-License-Identifier: Apache-2.0 */
/* Votes, entries and snapshots on a disk that fails, fills up, loses its power and rots. */
#include "replicate/engine/raft_files.h"

#include "base/memory.h"
#include "replicate/engine/raft_snapshot.h"
#include "sim/sweep.h"
#include "tests/test.h"

#include <string.h>

enum { MANY = 3000, ROOM = 2048 };

static const char directory[] = "raft";

struct entry_bytes {
    uint64_t number, zero;
};

/* Entries whose data say their index. */
static void make(struct raft_entry *entries, struct entry_bytes *bytes, uint64_t first,
                 unsigned count, uint64_t term)
{
    for (unsigned i = 0; i < count; i++) {
        bytes[i] = (struct entry_bytes){first + i, 0};
        entries[i] = (struct raft_entry){
            .term = term, .type = RAFT_COMMAND, .buf = {&bytes[i], sizeof bytes[i]}};
    }
}

static enum error append(struct raft_files *files, unsigned count, uint64_t term)
{
    static struct raft_entry entries[MANY];
    static struct entry_bytes bytes[MANY];
    make(entries, bytes, raft_log_next_index(&files->log), count, term);
    struct raft_log_run runs[] = {{entries, count / 2}, {entries + count / 2, count - count / 2}};
    return raft_log_append(&files->log, runs, 2);
}

/* What is loaded says its own index, in terms that never fall; gives the last index. */
static uint64_t check_loaded(struct raft_files *files)
{
    struct raft_snapshot *snapshot;
    struct raft_entry *entries;
    size_t count;
    uint64_t term = 0;
    assert_int_equal(raft_files_load(files, &snapshot, &entries, &count), ERROR_NONE);
    for (size_t i = 0; i < count; i++) {
        const struct entry_bytes *bytes = entries[i].buf.base;
        assert_int_equal(bytes->number, files->log.first_index + i);
        assert_true(entries[i].term >= term);
        term = entries[i].term;
    }
    if (count > 0)
        raft_free(entries[0].batch);
    raft_free(entries);
    raft_snapshot_free(snapshot);
    return files->log.first_index + count - 1;
}

static enum error put(struct storage *storage, uint64_t index, uint64_t term)
{
    char image[] = "the image";
    struct raft_buffer data = {image, sizeof image};
    struct raft_snapshot snapshot = {
        .index = index, .term = term, .configuration_index = 1, .bufs = &data, .n_bufs = 1};
    raft_configuration_init(&snapshot.configuration);
    if (raft_configuration_add(&snapshot.configuration, 1, "here:1", RAFT_VOTER) != 0)
        return ERROR_OUT_OF_MEMORY;
    enum error error = raft_snapshot_write(storage, directory, &snapshot);
    raft_configuration_close(&snapshot.configuration);
    return error;
}

/* ---- one after the other ---- */

struct fixture {
    struct simulated_storage *disk;
    struct storage *storage;
    struct raft_files files;
    struct failure failure;
};

static int setup(void **state)
{
    struct fixture *fixture = memory_allocate(sizeof *fixture);
    assert_non_null(fixture);
    fixture->disk = simulated_storage_new(1);
    fixture->storage = simulated_storage_seam(fixture->disk);
    *state = fixture;
    return 0;
}

static int teardown(void **state)
{
    struct fixture *fixture = *state;
    raft_files_close(&fixture->files);
    simulated_storage_free(fixture->disk);
    memory_free(fixture);
    return 0;
}

FIXTURE(setup, teardown);

static enum error reopen(struct fixture *fixture)
{
    raft_files_close(&fixture->files);
    fixture->failure = (struct failure){.code = ERROR_NONE};
    return raft_files_open(&fixture->files, fixture->storage, directory, ROOM, &fixture->failure);
}

TEST(what_was_stored_is_there_again)
{
    struct fixture *fixture = *state;
    struct raft_files *files = &fixture->files;
    assert_int_equal(reopen(fixture), ERROR_NONE);
    assert_true(raft_files_are_fresh(files));
    assert_int_equal(votes_store(&files->votes, 3, 2, 0), ERROR_NONE);
    assert_int_equal(append(files, MANY, 3), ERROR_NONE); /* More than one writev takes. */
    assert_int_equal(reopen(fixture), ERROR_NONE);
    assert_int_equal(files->votes.term, 3);
    assert_int_equal(files->votes.voted_for, 2);
    assert_false(raft_files_are_fresh(files));
    assert_int_equal(check_loaded(files), MANY);
    assert_int_equal(raft_log_term_of(&files->log, MANY), 3);
    assert_int_equal(raft_log_term_of(&files->log, MANY + 1), 0);
}

TEST(a_lost_format_file_loses_no_entry)
{
    struct fixture *fixture = *state;
    what_was_stored_is_there_again(state);
    assert_int_equal(storage_remove(fixture->storage, "raft/metadata1"), ERROR_NONE);
    assert_int_equal(reopen(fixture), ERROR_NONE);
    assert_int_equal(fixture->files.votes.voted_for, 2);
    assert_int_equal(check_loaded(&fixture->files), MANY);
}

TEST(a_lost_vote_is_not_given_again)
{
    struct fixture *fixture = *state;
    what_was_stored_is_there_again(state);
    assert_int_equal(storage_remove(fixture->storage, "raft/vote"), ERROR_NONE);
    assert_int_equal(reopen(fixture), ERROR_NONE);
    assert_int_equal(fixture->files.votes.term, 3);
    assert_true(fixture->files.votes.voted_for > UINT32_MAX);
}

TEST(entries_are_cut_and_trimmed)
{
    struct fixture *fixture = *state;
    struct raft_files *files = &fixture->files;
    assert_int_equal(reopen(fixture), ERROR_NONE);
    assert_int_equal(append(files, 100, 1), ERROR_NONE);
    assert_int_equal(raft_log_truncate(&files->log, 81), ERROR_NONE);
    assert_int_equal(append(files, 10, 2), ERROR_NONE);
    assert_int_equal(put(fixture->storage, 85, 2), ERROR_NONE);
    assert_int_equal(raft_log_trim(&files->log, 61), ERROR_NONE);
    assert_int_equal(append(files, 10, 2), ERROR_NONE);
    assert_int_equal(reopen(fixture), ERROR_NONE);
    assert_int_equal(files->log.first_index, 61);
    assert_int_equal(files->snapshot_index, 85);
    assert_int_equal(check_loaded(files), 100);
}

/* The leader's snapshot is on the disk, and the crash came before the entries went that it
 * replaces: all of them lie before it, or one of another term stands in its place. */
TEST(entries_that_a_snapshot_replaces_are_dropped)
{
    struct fixture *fixture = *state;
    struct raft_files *files = &fixture->files;
    assert_int_equal(reopen(fixture), ERROR_NONE);
    assert_int_equal(votes_store(&files->votes, 1, 0, 0), ERROR_NONE);
    for (uint64_t index = 50; index < 500; index += 400) {
        assert_int_equal(append(files, 100, 1), ERROR_NONE);
        assert_int_equal(reopen(fixture), ERROR_NONE);
        assert_int_equal(put(fixture->storage, index, 4), ERROR_NONE);
        assert_int_equal(reopen(fixture), ERROR_NONE);
        assert_int_equal(files->log.count, 0);
        assert_int_equal(raft_log_next_index(&files->log), index + 1);
        assert_int_equal(append(files, 1, 4), ERROR_NONE);
        assert_int_equal(reopen(fixture), ERROR_NONE);
        assert_int_equal(check_loaded(files), index + 1);
        assert_int_equal(raft_log_restart(&files->log, index + 1), ERROR_NONE);
    }
}

/* A write that failed half-way, and was tried again with more behind it. */
TEST(what_a_failed_write_left_is_written_over)
{
    struct fixture *fixture = *state;
    struct raft_files *files = &fixture->files;
    assert_int_equal(reopen(fixture), ERROR_NONE);
    const struct simulated_fault fault = {.operations = SIMULATED_WRITE | SIMULATED_SYNC,
                                          .error = ERROR_DISK_FULL};
    for (unsigned i = 0; i < 10; i++) {
        simulated_storage_fail(fixture->disk, &fault);
        assert_int_equal(append(files, 20, 1), ERROR_DISK_FULL);
        assert_int_equal(append(files, 30, 1), ERROR_NONE);
    }
    assert_int_equal(reopen(fixture), ERROR_NONE);
    assert_int_equal(check_loaded(files), 300);
}

/* A quota shows only when it refuses: what was taken up to there is given back. */
TEST(room_is_made_whole_or_not_at_all)
{
    struct fixture *fixture = *state;
    struct raft_log *log = &fixture->files.log;
    const struct simulated_fault fault = {
        .operations = SIMULATED_SYNC, .path_part = "entries", .error = ERROR_DISK_QUOTA};
    uint64_t size;
    assert_int_equal(reopen(fixture), ERROR_NONE);
    assert_int_equal(append(&fixture->files, 3, 1), ERROR_NONE);
    simulated_storage_fail(fixture->disk, &fault);
    assert_int_equal(raft_log_reserve(log), ERROR_DISK_QUOTA);
    assert_int_equal(storage_size(log->file, &size), ERROR_NONE);
    assert_int_equal(size, log->end_position);

    assert_int_equal(raft_log_reserve(log), ERROR_NONE);
    assert_int_equal(storage_size(log->file, &size), ERROR_NONE);
    assert_int_equal(size, log->end_position + ROOM);

    /* Nor is a new file left behind that could not take the place of the old one. */
    assert_int_equal(append(&fixture->files, 300, 1), ERROR_NONE);
    simulated_storage_fail(fixture->disk, &fault);
    assert_int_equal(raft_log_trim(log, 300), ERROR_DISK_QUOTA);
    assert_null(simulated_storage_contents(fixture->disk, "raft/entries.tmp", &size));
}

/* Every bit of every file: the damage is named, or another copy stands in for it. */
TEST(rot_is_named)
{
    struct fixture *fixture = *state;
    struct raft_files *files = &fixture->files;
    static const char *const names[] = {"raft/entries", "raft/snapshot", "raft/vote"};
    assert_int_equal(reopen(fixture), ERROR_NONE);
    assert_int_equal(votes_store(&files->votes, 7, 1, 0), ERROR_NONE);
    assert_int_equal(append(files, 20, 7), ERROR_NONE);
    assert_int_equal(put(fixture->storage, 5, 7), ERROR_NONE);
    assert_int_equal(reopen(fixture), ERROR_NONE);
    for (size_t i = 0; i < 3; i++) {
        uint64_t size;
        assert_non_null(simulated_storage_contents(fixture->disk, names[i], &size));
        for (uint64_t at = 0; at < size; at += i == 2 ? 5 : 1) {
            raft_files_close(files);
            simulated_storage_rot(fixture->disk, names[i], at, (unsigned)(at % 8));
            enum error error = reopen(fixture);
            if (error != ERROR_NONE) {
                assert_int_equal(error, ERROR_MALFORMED);
                assert_non_null(strstr(fixture->failure.where, names[i]));
                simulated_storage_rot(fixture->disk, names[i], at, (unsigned)(at % 8));
            } else { /* One of two votes, which were then written anew. */
                assert_int_equal(i, 2);
                assert_int_equal(files->votes.term, 7);
            }
        }
    }
    assert_int_equal(reopen(fixture), ERROR_NONE);
    assert_int_equal(check_loaded(files), 20);
}

/* A log that somebody cut is not one whose last write a crash cut off. */
TEST(a_log_that_was_cut_is_refused)
{
    struct fixture *fixture = *state;
    struct raft_files *files = &fixture->files;
    assert_int_equal(reopen(fixture), ERROR_NONE);
    assert_int_equal(votes_store(&files->votes, 1, 1, 0), ERROR_NONE);
    assert_int_equal(append(files, 20, 1), ERROR_NONE);
    assert_int_equal(reopen(fixture), ERROR_NONE); /* It says now how far it reaches. */
    uint64_t size;
    const uint8_t *bytes = simulated_storage_contents(fixture->disk, "raft/entries", &size);
    char *copy = memory_copy_text(bytes, size);
    for (size_t left = 0; left < size; left += 37) {
        raft_files_close(files);
        assert_int_equal(storage_write_whole(fixture->storage, "raft/entries", copy, left),
                         ERROR_NONE);
        assert_int_equal(reopen(fixture), ERROR_MALFORMED);
        assert_non_null(strstr(fixture->failure.where, "reached 20 before"));
    }
    assert_int_equal(storage_write_whole(fixture->storage, "raft/entries", copy, size), ERROR_NONE);
    assert_int_equal(reopen(fixture), ERROR_NONE);
    memory_free(copy);
}

TEST(an_unknown_format_is_refused)
{
    struct fixture *fixture = *state;
    const uint8_t format[32] = {3};
    assert_int_equal(reopen(fixture), ERROR_NONE);
    raft_files_close(&fixture->files);
    assert_int_equal(storage_write_whole(fixture->storage, "raft/metadata1", format, 32),
                     ERROR_NONE);
    assert_int_equal(reopen(fixture), ERROR_MALFORMED);
    assert_non_null(strstr(fixture->failure.where, "format 3"));
}

/* ---- each call refused once, the power cut at each change ---- */

struct progress {
    uint64_t term, last_index; /* What was certainly stored. */
    bool trimmed;
};

static enum error live(struct storage *storage, void *context)
{
    struct progress *progress = context;
    struct raft_files files;
    *progress = (struct progress){.term = 0};
    enum error error = raft_files_open(&files, storage, directory, ROOM, NULL);
    if (error != ERROR_NONE)
        return error;
    error = votes_store(&files.votes, 5, 1, 0);
    if (error == ERROR_NONE)
        progress->term = 5;
    for (int i = 0; i < 3 && error == ERROR_NONE; i++) {
        error = append(&files, 30, 5);
        if (error == ERROR_NONE)
            progress->last_index = raft_log_next_index(&files.log) - 1;
    }
    if (error == ERROR_NONE)
        error = put(storage, 70, 5);
    if (error == ERROR_NONE)
        error = raft_log_trim(&files.log, 51);
    progress->trimmed = error == ERROR_NONE;
    if (error == ERROR_NONE)
        error = votes_store(&files.votes, 6, 1, 90);
    if (error == ERROR_NONE)
        progress->term = 6;
    raft_files_close(&files);
    return error;
}

static void check_life(struct storage *storage, void *context, enum error got)
{
    const struct progress *progress = context;
    struct raft_files files;
    struct failure failure = {.code = ERROR_NONE};
    (void)got;
    if (raft_files_open(&files, storage, directory, ROOM, &failure) != ERROR_NONE)
        fail_msg("%s", failure.where);
    assert_true(files.votes.term >= progress->term);
    assert_true(check_loaded(&files) >= progress->last_index);
    if (progress->trimmed)
        assert_int_equal(files.log.first_index, 51);
    raft_files_close(&files);
}

TEST_WITH(each_storage_call_is_refused_once, NULL, NULL)
{
    struct progress progress;
    /* Looking for files of format 1 to remove may fail: they are in nobody's way. */
    struct sweep sweep = {NULL, live, check_life, &progress, .seed = 1, .may_succeed = true};
    assert_true(sweep_faults(&sweep) > 40);
}

TEST_WITH(each_allocation_is_refused_once, NULL, NULL)
{
    struct progress progress;
    struct sweep sweep = {NULL, live, check_life, &progress, .seed = 1};
    assert_true(sweep_memory(&sweep) > 10);
}

TEST_WITH(a_power_cut_at_any_moment_loses_nothing_that_was_stored, NULL, NULL)
{
    struct progress progress;
    struct sweep sweep = {NULL, live, check_life, &progress, .seed = 1};
    assert_true(sweep_crashes(&sweep, 20) > 20);
}
