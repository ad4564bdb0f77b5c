/* SPDX-License-Identifier: Apache-2.0 */
/* Syncing in three steps: what there is to sync, the blocking part, what came of it. */
#include "log/log_state.h"

#include "base/assertion.h"
#include "base/page_size.h"
#include "log/journal/journal.h"
#include "log/log_resume.h"

#include <string.h>

enum {
    SYNC_SEGMENTS_MAX = 8,
    OPEN_TRIES = 3,
};

bool log_needs_sync(const struct log *log)
{
    return log_active(log)->unsynced || log_active(log)->indexes_unsynced ||
           log->directory_unsynced || log->parent_unsynced || log_resume_is_due(log);
}

bool log_sync_begin(struct log *log, struct log_sync *sync)
{
    ASSERT(!log->sync_under_way);
    if (log->failed)
        return false;
    uint32_t first = log->segment_count;
    while (first > 0 &&
           (log->segments[first - 1]->unsynced || log->segments[first - 1]->indexes_unsynced))
        first--;
    *sync = (struct log_sync){
        .log = log,
        .end_offset = log->end_offset,
        .directory = log->directory_unsynced,
        .parent = log->parent_unsynced,
        .epochs = log->epochs_unsynced,
        .list = log->list_unsynced,
        .reach = {log_active(log)->place.base_offset, log_active(log)->size_bytes}};
    for (uint32_t i = first; i < log->segment_count; i++) {
        struct segment *segment = log->segments[i];
        if (sync->segment_count == SYNC_SEGMENTS_MAX) {
            sync->end_offset = segment->place.base_offset;
            sync->reach.base_offset = -1;
            break;
        }
        ASSERT(segment->file != NULL || !segment->unsynced);
        if (segment->indexes_unsynced)
            sync->index_mask |= 1u << sync->segment_count;
        if (segment_index_is_empty(segment))
            sync->empty_mask |= 1u << sync->segment_count;
        segment->unsynced = false;
        segment->sync_bytes = segment->size_bytes;
        sync->segments[sync->segment_count++] = segment_ref(segment);
    }
    /* Segments that retention has yet to rename are not covered, and a crash brings them back. */
    if ((log->write != NULL && log_write_trim(log->write) != NULL) || log_has_left_overs(log))
        sync->reach.base_offset = -1;
    if (sync->reach.base_offset >= 0)
        log_resume_begin(log, sync);
    if (sync->segment_count == 0 && !sync->directory && !sync->parent && sync->resume == NULL)
        return false;
    log->directory_unsynced = false;
    log->parent_unsynced = false;
    log->epochs_syncing = sync->epochs;
    log->epochs_unsynced = false;
    log->list_unsynced = false;
    log->sync_under_way = true;
    log->sync_clip = INT64_MAX;
    return true;
}

static uint64_t unwritten_of(const struct segment *segment)
{
    return segment->size_bytes > segment->sync_bytes ? segment->size_bytes - segment->sync_bytes
                                                     : 0;
}

uint64_t log_unwritten_bytes(const struct log *log)
{
    uint64_t bytes = 0;
    for (uint32_t i = log->segment_count; i > 0 && log->segments[i - 1]->unsynced; i--)
        bytes += unwritten_of(log->segments[i - 1]);
    return bytes;
}

bool log_sync_begin_range(struct log *log, uint64_t bytes, struct log_sync *sync)
{
    ASSERT(!log->sync_under_way && bytes > 0);
    struct segment *oldest = NULL;
    for (uint32_t i = log->segment_count; i > 0 && log->segments[i - 1]->unsynced; i--) {
        if (unwritten_of(log->segments[i - 1]) > 0)
            oldest = log->segments[i - 1];
    }
    if (log->failed || oldest == NULL)
        return false;
    uint64_t size = unwritten_of(oldest) < bytes ? unwritten_of(oldest) : bytes;
    if (size > page_bytes()) /* The next append would make the last page dirty again. */
        size -= (oldest->sync_bytes + size) % page_bytes();
    *sync = (struct log_sync){.log = log,
                              .end_offset = -1,
                              .segments = {segment_ref(oldest)},
                              .segment_count = 1,
                              .reach.base_offset = -1,
                              .range_at = oldest->sync_bytes,
                              .range_size = size};
    oldest->sync_bytes += size;
    log->sync_under_way = true;
    return true;
}

bool log_sync_lacks_ticket(const struct log_sync *sync)
{
    return sync->log->ticket == 0 && !sync->parent;
}

void log_sync_add_ticket(struct log_sync *sync, uint64_t ticket)
{
    ASSERT(log_sync_lacks_ticket(sync));
    sync->ticket = ticket;
    sync->directory = true;
}

enum file_step { FILE_SYNC, FILE_WRITE_BACK_START, FILE_WRITE_BACK };

static enum error file_run(struct storage_file *file, enum file_step step)
{
    if (step == FILE_SYNC)
        return storage_sync(file);
    return storage_write_back(file, step == FILE_WRITE_BACK);
}

/* Files that the monitor has open, or replaces. */
static enum error path_run(struct storage *storage, const char *path, enum file_step step)
{
    struct storage_file *file;
    enum error error = ERROR_OUT_OF_MEMORY;
    /* A log whose sync fails is failed for good: a shortage is given the time to pass. */
    for (int tries = 0; error_is_shortage(error) && tries < OPEN_TRIES; tries++)
        error = storage_open(storage, path, STORAGE_READ, &file);
    if (error == ERROR_NOT_FOUND) /* Deleted meanwhile. */
        return ERROR_NONE;
    if (error != ERROR_NONE)
        return error;
    error = file_run(file, step);
    storage_close(file);
    return error;
}

static enum error indexes_run(const struct file_place *place, enum file_step step)
{
    static const char *const suffixes[] = {OFFSET_INDEX_SUFFIX, TIME_INDEX_SUFFIX,
                                           LINE_INDEX_SUFFIX};
    char path[FILE_PATH_BYTES];
    enum error error = ERROR_NONE;
    for (int i = 0; error == ERROR_NONE && i < 3; i++) {
        file_path(place, suffixes[i], path);
        error = path_run(place->storage, path, step);
    }
    return error;
}

/* No record depends on these files yet, so their failure costs only the resume point. */
static void resume_files_run(struct log_sync *sync, enum file_step step)
{
    const struct log *log = sync->log;
    char path[FILE_PATH_BYTES];
    if (sync->resume_indexes && sync->resume_error == ERROR_NONE)
        sync->resume_error = indexes_run(
            &(struct file_place){log->storage, log->directory, sync->resume->seal.base_offset},
            step);
    if (sync->resume_list && sync->resume_error == ERROR_NONE) {
        file_path_in(log->directory, SEGMENT_LIST_FILE_NAME, path);
        sync->resume_error = path_run(log->storage, path, step);
    }
}

/* A log without a ticket is synced in place, so a failure here is not the log's. */
static void ticket_run(struct log_sync *sync, enum file_step step)
{
    const struct log *log = sync->log;
    char path[FILE_PATH_BYTES];
    if (sync->ticket == 0)
        return;
    file_path_in(log->directory, TICKET_FILE_NAME, path);
    enum error error = ERROR_NONE;
    if (!sync->ticket_written)
        error = journal_ticket_write(log->storage, log->directory, sync->ticket);
    sync->ticket_written = true;
    if (error != ERROR_NONE || path_run(log->storage, path, step) != ERROR_NONE)
        sync->ticket = 0;
}

/* The small files beside the segments. */
static enum error notes_run(const struct log_sync *sync, enum file_step step)
{
    const struct log *log = sync->log;
    char path[FILE_PATH_BYTES];
    enum error error = ERROR_NONE;
    if (sync->parent) {
        file_path_in(log->directory, METADATA_FILE_NAME, path);
        error = path_run(log->storage, path, step);
    }
    if (error == ERROR_NONE && sync->list) {
        file_path_in(log->directory, SEGMENT_LIST_FILE_NAME, path);
        error = path_run(log->storage, path, step);
    }
    if (error == ERROR_NONE && sync->epochs) {
        file_path_in(log->directory, EPOCH_FILE_NAME, path);
        error = path_run(log->storage, path, step);
    }
    return error;
}

static enum error segment_run(const struct log_sync *sync, uint32_t place, enum file_step step)
{
    const struct segment *segment = sync->segments[place];
    enum error error = ERROR_NONE;
    /* A file that rests has nothing unsynced: the segment is here for its indexes. */
    if (segment->file != NULL)
        error = file_run(segment->file, step);
    uint32_t mask = step == FILE_SYNC ? sync->index_mask : sync->index_mask & ~sync->empty_mask;
    if (error != ERROR_NONE || (mask & 1u << place) == 0)
        return error;
    return indexes_run(&segment->place, step);
}

static enum error parent_sync(const struct log *log)
{
    char parent[FILE_PATH_BYTES] = "";
    const char *slash = strrchr(log->directory, '/');
    if (slash != NULL && (size_t)(slash - log->directory) < sizeof parent)
        memcpy(parent, log->directory, (size_t)(slash - log->directory));
    return storage_sync_directory(log->storage, parent);
}

enum error log_names_sync(const struct log *log)
{
    char path[FILE_PATH_BYTES];
    file_path_in(log->directory, METADATA_FILE_NAME, path);
    enum error error = path_run(log->storage, path, FILE_SYNC);
    if (error == ERROR_NONE)
        error = storage_sync_directory(log->storage, log->directory);
    return error == ERROR_NONE ? parent_sync(log) : error;
}

void log_sync_run(struct log_sync *sync)
{
    if (sync->range_size > 0) {
        sync->error =
            storage_write_back_range(sync->segments[0]->file, sync->range_at, sync->range_size);
        return;
    }
    resume_files_run(sync, FILE_WRITE_BACK_START); /* They share the segment's commit. */
    ticket_run(sync, FILE_SYNC);
    enum error error = notes_run(sync, FILE_SYNC);
    for (uint32_t i = 0; i < sync->segment_count && error == ERROR_NONE; i++)
        error = segment_run(sync, i, FILE_SYNC);
    if (error == ERROR_NONE && sync->directory)
        error = storage_sync_directory(sync->log->storage, sync->log->directory);
    if (error == ERROR_NONE && sync->parent)
        error = parent_sync(sync->log);
    sync->error = error;
    resume_files_run(sync, FILE_SYNC);
    log_sync_conclude(sync);
}

void log_sync_write_back(struct log_sync *sync, bool wait)
{
    enum file_step step = wait ? FILE_WRITE_BACK : FILE_WRITE_BACK_START;
    ticket_run(sync, step);
    if (sync->error == ERROR_NONE)
        sync->error = notes_run(sync, step);
    for (uint32_t i = 0; i < sync->segment_count && sync->error == ERROR_NONE; i++)
        sync->error = segment_run(sync, i, step);
    resume_files_run(sync, step);
}

bool log_has_failed(const struct log *log)
{
    return log->failed;
}

void log_fail(struct log *log)
{
    log->failed = true;
}

enum error log_sync_end(struct log *log, struct log_sync *sync)
{
    ASSERT(log->sync_under_way);
    log->sync_under_way = false;
    log->epochs_syncing = false;
    log_resume_end(log, sync);
    log->list_is_stale |= sync->index_mask != 0; /* The recovery point moves. */
    for (uint32_t i = 0; i < sync->segment_count; i++) {
        /* After a truncation meanwhile it may not be sealed any more, or anew. */
        if ((sync->index_mask & 1u << i) != 0 && sync->error == ERROR_NONE &&
            log->sync_clip == INT64_MAX)
            sync->segments[i]->indexes_unsynced = false;
        segment_unref(sync->segments[i]);
    }
    log_synced_indexes_pass(log);
    sync->segment_count = 0;
    if (sync->error != ERROR_NONE) {
        log->failed = true;
        if (sync->error == ERROR_NOT_FOUND) /* Its directory is gone, not its topic. */
            sync->error = ERROR_STORAGE;
        return sync->error;
    }
    int64_t end = sync->end_offset < log->sync_clip ? sync->end_offset : log->sync_clip;
    if (end > log->end_offset)
        end = log->end_offset;
    if (end > log->synced_offset)
        log->synced_offset = end;
    /* The list notes the first sync of a segment. */
    log->list_is_stale |=
        log->durable.base_offset != sync->reach.base_offset && sync->reach.base_offset >= 0;
    if (sync->ticket != 0)
        log->ticket = sync->ticket;
    if (log->sync_clip == INT64_MAX)
        log_durable_advance(log, sync->reach);
    return ERROR_NONE;
}
