/* SPDX-License-Identifier: Apache-2.0 */
/* Records that a follower keeps before it truncates its log. */
#include "log/set_aside.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "log/log_state.h"

#include <inttypes.h>
#include <stdio.h>

enum { COPY_BYTES = 1 << 20, DEPTH = 3 };

/* The file that is written, and the buffer for it. */
struct copy {
    struct storage_file *file;
    uint64_t size;
    uint8_t *buffer;
};

static enum error copy_segment(struct copy *copy, struct segment *segment, uint64_t position)
{
    enum error error = segment_wake(segment);
    while (error == ERROR_NONE && position < segment->size_bytes) {
        uint64_t left = segment->size_bytes - position;
        size_t wanted = left < COPY_BYTES ? (size_t)left : COPY_BYTES;
        size_t size = 0;
        error = storage_read(segment->file, position, copy->buffer, wanted, &size);
        if (error == ERROR_NONE && size < wanted)
            error = ERROR_CORRUPT_MESSAGE;
        if (error == ERROR_NONE)
            error = storage_write(copy->file, copy->size, copy->buffer, size);
        position += size;
        copy->size += size;
    }
    return error;
}

static enum error copy_tail(struct log *log, const struct log_point *from, const char *path)
{
    struct copy copy = {.buffer = memory_allocate(COPY_BYTES)};
    if (copy.buffer == NULL)
        return ERROR_OUT_OF_MEMORY;
    enum error error = storage_open(log->storage, path,
                                    STORAGE_WRITE | STORAGE_CREATE | STORAGE_EXCLUSIVE, &copy.file);
    uint32_t first = log_segment_index(log, from->segment->place.base_offset);
    for (uint32_t i = first; error == ERROR_NONE && i < log->segment_count; i++)
        error = copy_segment(&copy, log->segments[i], i == first ? from->position : 0);
    if (error == ERROR_NONE)
        error = storage_sync(copy.file);
    storage_close(copy.file);
    memory_free(copy.buffer);
    return error;
}

enum error set_aside_tail(struct log *log, int64_t offset, int64_t wall_clock_ms,
                          char ret_path[SET_ASIDE_PATH_BYTES])
{
    ASSERT(offset < log->end_offset);
    struct log_point from;
    struct batch_header header;
    int64_t first = offset > log->start_offset ? offset : log->start_offset;
    enum error error = log_locate(log, first, NULL, &from, &header);
    if (error != ERROR_NONE)
        return error;
    char paths[DEPTH + 1][SET_ASIDE_PATH_BYTES] = {"", SET_ASIDE_DIRECTORY};
    (void)snprintf(paths[2], sizeof paths[2], SET_ASIDE_DIRECTORY "/%.300s", log->directory);
    (void)snprintf(paths[3], sizeof paths[3], "%.320s/%" PRId64, paths[2], wall_clock_ms);
    (void)snprintf(ret_path, SET_ASIDE_PATH_BYTES, "%.350s/%020" PRId64 LOG_SUFFIX, paths[DEPTH],
                   header.base_offset > log->start_offset ? header.base_offset : log->start_offset);
    for (int i = 1; error == ERROR_NONE && i <= DEPTH; i++) {
        error = storage_make_directory(log->storage, paths[i]);
        /* The last one must be new: it is removed after an error. */
        if (error == ERROR_EXISTS && i < DEPTH)
            error = ERROR_NONE;
    }
    if (error != ERROR_NONE)
        return error;
    /* A part of the tail must never pass for all of it. */
    char unfinished[SET_ASIDE_PATH_BYTES + sizeof ".tmp"];
    (void)snprintf(unfinished, sizeof unfinished, "%s.tmp", ret_path);
    error = copy_tail(log, &from, unfinished);
    if (error == ERROR_NONE)
        error = storage_rename(log->storage, unfinished, ret_path);
    for (int i = DEPTH; error == ERROR_NONE && i >= 0; i--)
        error = storage_sync_directory(log->storage, paths[i]);
    if (error != ERROR_NONE) /* The log still has the records, so a left-over only wastes space. */
        (void)storage_remove(log->storage, paths[DEPTH]);
    return error == ERROR_NOT_FOUND ? ERROR_STORAGE : error; /* A file is gone, not the records. */
}

enum error set_aside_make(struct storage *storage)
{
    enum error error = storage_make_directory(storage, SET_ASIDE_DIRECTORY);
    return error == ERROR_NONE || error == ERROR_EXISTS ? storage_sync_directory(storage, "")
                                                        : error;
}

static void note_entry(void *context, const struct storage_entry *entry)
{
    (void)entry;
    *(bool *)context = true;
}

enum error set_aside_look(struct storage *storage, bool *ret_any)
{
    bool any = false;
    enum error error = storage_list(storage, SET_ASIDE_DIRECTORY, note_entry, &any);
    if (error != ERROR_NONE && error != ERROR_NOT_FOUND)
        return error;
    *ret_any = any;
    return ERROR_NONE;
}
