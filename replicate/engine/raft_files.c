/* SPDX-License-Identifier: Apache-2.0 */
/* Opening the files of the metadata quorum, of this format or of the one before. */
#include "replicate/engine/raft_files.h"

#include "base/assertion.h"
#include "base/byteorder.h"
#include "base/memory.h"
#include "base/report.h"
#include "replicate/engine/raft_snapshot.h"
#include "replicate/engine/version1.h"

#include <inttypes.h>
#include <stdio.h>

enum {
    FORMAT = 2,
    FORMAT_BYTES = 32 /* A shorter file is one that format 1 did not finish, and removes. */
};

#define VOTE_FORGOTTEN UINT64_MAX /* No member has this id. */

static const char format_name[] = "metadata1";

const char *raft_path(char ret_path[RAFT_PATH_BYTES], const char *directory, const char *name)
{
    int size = snprintf(ret_path, RAFT_PATH_BYTES, "%s/%s", directory, name);
    ASSERT(size > 0 && size < RAFT_PATH_BYTES);
    return ret_path;
}

/* ---- the format ---- */

/* 0: there is no such file, or it was not finished. */
static enum error format_read(const struct raft_files *files, uint64_t *ret_format)
{
    char path[RAFT_PATH_BYTES];
    char *bytes;
    size_t size;
    enum error error =
        storage_read_whole(files->storage, raft_path(path, files->directory, format_name),
                           FORMAT_BYTES, &bytes, &size);
    *ret_format = 0;
    if (error != ERROR_NONE)
        return error == ERROR_NOT_FOUND ? ERROR_NONE : error;
    if (size == FORMAT_BYTES)
        *ret_format = load_le64(bytes);
    memory_free(bytes);
    return ERROR_NONE;
}

static enum error format_write(const struct raft_files *files)
{
    char path[RAFT_PATH_BYTES];
    uint8_t bytes[FORMAT_BYTES] = {0};
    store_le64(bytes, FORMAT);
    return storage_write_whole(files->storage, raft_path(path, files->directory, format_name),
                               bytes, sizeof bytes);
}

/* What an earlier try to take over the old files left behind. */
static enum error leavings_remove(const struct raft_files *files)
{
    static const char *const names[] = {"vote", "entries", "snapshot"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        char path[RAFT_PATH_BYTES];
        enum error error =
            storage_remove(files->storage, raft_path(path, files->directory, names[i]));
        if (error != ERROR_NONE && error != ERROR_NOT_FOUND)
            return error;
    }
    return storage_sync_directory(files->storage, files->directory);
}

static enum error log_open(struct raft_files *files, uint64_t least_index, struct failure *failure)
{
    struct raft_log_options options = {.storage = files->storage,
                                       .directory = files->directory,
                                       .room_bytes = files->room_bytes,
                                       .least_index = least_index};
    return raft_log_open(&files->log, &options, failure);
}

static enum error entries_take_over(struct raft_files *files, const struct version1 *old)
{
    struct raft_log_run run = {old->entries, (unsigned)old->count};
    enum error error = log_open(files, 0, NULL);
    files->log.first_index = old->first_index;
    if (error == ERROR_NONE && old->count > 0)
        error = raft_log_append(&files->log, &run, 1);
    raft_log_close(&files->log);
    return error;
}

static enum error votes_take_over(struct raft_files *files, const struct version1 *old)
{
    enum error error = votes_open(&files->votes, files->storage, files->directory, NULL);
    if (error == ERROR_NONE)
        error = votes_store(&files->votes, old->term, old->voted_for,
                            old->first_index + old->count - 1);
    votes_close(&files->votes);
    return error;
}

/* Writes what format 1 held, if anything, as format 2. */
static enum error take_over(struct raft_files *files, struct failure *failure)
{
    struct version1 old;
    enum error error = version1_read(files->storage, files->directory, &old, failure);
    if (error != ERROR_NONE)
        return error;
    /* With nothing to take over, any files of format 2 are the log itself: only the file that
     * names their format was lost. */
    if (old.term > 0 || old.snapshot != NULL)
        error = leavings_remove(files);
    if (error == ERROR_NONE && old.snapshot != NULL)
        error = raft_snapshot_write(files->storage, files->directory, old.snapshot);
    if (error == ERROR_NONE && old.term > 0)
        error = entries_take_over(files, &old);
    if (error == ERROR_NONE && old.term > 0)
        error = votes_take_over(files, &old);
    version1_free(&old);
    if (error == ERROR_NONE)
        error = storage_sync_directory(files->storage, files->directory);
    if (error == ERROR_NONE)
        error = format_write(files);
    return error == ERROR_NONE
               ? error
               : failure_at(failure, error, "write the metadata log anew in %s", files->directory);
}

static enum error format_make_sure(struct raft_files *files, struct failure *failure)
{
    uint64_t format;
    enum error error = format_read(files, &format);
    if (error != ERROR_NONE)
        return failure_at(failure, error, "read %s/%s", files->directory, format_name);
    if (format > FORMAT)
        return failure_because(failure, ERROR_MALFORMED,
                               "%s/%s: format %" PRIu64 ", this program knows 1 and %d",
                               files->directory, format_name, format, FORMAT);
    return format < FORMAT ? take_over(files, failure) : ERROR_NONE;
}

/* ---- opening ---- */

static enum error directory_make(const struct raft_files *files)
{
    enum error error = storage_make_directory(files->storage, files->directory);
    if (error == ERROR_NONE || error == ERROR_EXISTS)
        error = storage_sync_directory(files->storage, "");
    return error;
}

static enum error snapshot_open(struct raft_files *files, struct failure *failure)
{
    enum error error = raft_snapshot_read(files->storage, files->directory, &files->snapshot);
    if (error == ERROR_NOT_FOUND)
        return ERROR_NONE;
    if (error != ERROR_NONE)
        return failure_at(failure, error, "read %s/snapshot", files->directory);
    files->snapshot_index = files->snapshot->index;
    files->snapshot_term = files->snapshot->term;
    return ERROR_NONE;
}

/* A crash may come between a snapshot from the leader and dropping the entries that it replaces:
 * they are dropped now. */
static enum error entries_match(struct raft_files *files, struct failure *failure)
{
    struct raft_log *log = &files->log;
    uint64_t index = files->snapshot_index;
    if (log->count == 0) {
        log->first_index = index + 1;
        return ERROR_NONE;
    }
    if (log->first_index > index + 1)
        return failure_because(failure, ERROR_MALFORMED,
                               "%s: entries %" PRIu64 " to %" PRIu64 " are missing",
                               files->directory, index + 1, log->first_index - 1);
    if (log->first_index == index + 1 || raft_log_term_of(log, index) == files->snapshot_term)
        return ERROR_NONE;
    enum error error = votes_store(&files->votes, files->votes.term, files->votes.voted_for, index);
    return error == ERROR_NONE ? raft_log_restart(log, index + 1) : error;
}

/* A term is stored before any entry of that term, so a lower one comes from a lost or old file.
 * The member may have voted in the log's last term, and must not vote in it again. */
static void term_match(struct raft_files *files)
{
    const struct raft_log *log = &files->log;
    uint64_t term =
        log->count > 0 ? raft_log_term_of(log, raft_log_next_index(log) - 1) : files->snapshot_term;
    if (files->votes.term >= term)
        return;
    report(REPORT_WARNING, "vote_damaged", "",
           "term=%" PRIu64 " log_term=%" PRIu64 " lost=nothing do=\"check the disk\"",
           files->votes.term, term);
    files->votes.term = term;
    files->votes.voted_for = VOTE_FORGOTTEN;
}

static enum error files_match(struct raft_files *files, struct failure *failure)
{
    struct votes *votes = &files->votes;
    enum error error = entries_match(files, failure);
    /* A killed process may have written a vote that it did not sync: it counts from here on. */
    if (error == ERROR_NONE && votes->version > 0)
        error =
            votes_store(votes, votes->term, votes->voted_for, raft_log_next_index(&files->log) - 1);
    if (error == ERROR_NONE || error == ERROR_MALFORMED)
        return error;
    return failure_at(failure, error, "open %s", files->directory);
}

enum error raft_files_open(struct raft_files *files, struct storage *storage, const char *directory,
                           uint64_t room_bytes, struct failure *failure)
{
    *files =
        (struct raft_files){.storage = storage, .directory = directory, .room_bytes = room_bytes};
    enum error error = directory_make(files);
    if (error != ERROR_NONE)
        return failure_at(failure, error, "make directory %s", directory);
    error = format_make_sure(files, failure);
    if (error == ERROR_NONE)
        error = votes_open(&files->votes, storage, directory, failure);
    if (error == ERROR_NONE)
        error = snapshot_open(files, failure);
    uint64_t synced_index = files->votes.synced_index;
    if (error == ERROR_NONE) /* What a snapshot holds may be gone. */
        error = log_open(files, synced_index > files->snapshot_index ? synced_index : 0, failure);
    if (error == ERROR_NONE)
        error = storage_sync_directory(storage, directory);
    if (error == ERROR_NONE)
        error = files_match(files, failure);
    if (error == ERROR_NONE) {
        term_match(files);
        version1_remove(storage, directory);
        return ERROR_NONE;
    }
    raft_files_close(files);
    return failure_at(failure, error, "metadata log");
}

void raft_files_close(struct raft_files *files)
{
    votes_close(&files->votes);
    raft_log_close(&files->log);
    raft_snapshot_free(files->snapshot);
    files->snapshot = NULL;
}

bool raft_files_are_fresh(const struct raft_files *files)
{
    return files->votes.term <= 1 && files->votes.voted_for == 0 && files->log.count == 0 &&
           files->snapshot_index == 0;
}

enum error raft_files_load(struct raft_files *files, struct raft_snapshot **ret_snapshot,
                           struct raft_entry **ret_entries, size_t *ret_count)
{
    enum error error = raft_log_load(&files->log, ret_entries);
    if (error != ERROR_NONE)
        return error;
    *ret_count = files->log.count;
    *ret_snapshot = files->snapshot;
    files->snapshot = NULL;
    return ERROR_NONE;
}
