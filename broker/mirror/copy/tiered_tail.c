/* SPDX-License-Identifier: Apache-2.0 */
/* Sets the tail of a tiered log aside for a rewind. A truncation copies only the local segments,
 * because it cannot wait for the bucket.
 *
 *   read the log --> append to set-aside/NAME/MS/records.tmp --> rename to OFFSET.log
 *        ^---------------------'
 *
 * The result is a tail as in log/set_aside.h. The log is cut only afterwards. */
#include "base/assertion.h"
#include "base/report.h"
#include "handle/cluster/disk_level.h"
#include "log/segment.h"
#include "log/set_aside.h"
#include "log/tier.h"
#include "mirror/copy/copying.h"
#include "mirror/copy/evidence.h"

#include <inttypes.h>
#include <stdio.h>

enum {
    ROUND_BYTES = 8 << 20,
    MARGIN_FACTOR = 3 /* Times the free space at which a disk counts as full. */
};

/* The pool thread owns it while the copying is busy. */
struct tiered_tail {
    struct copying *copying;
    struct storage *storage;
    struct work work;
    enum { TAIL_GROWS, TAIL_STORED, TAIL_REMOVED } state;
    enum error error;
    int64_t first_offset; /* It names the file. */
    int64_t next_offset;
    uint64_t size;
    struct log_slice slice;
    char parent[SET_ASIDE_PATH_BYTES], directory[SET_ASIDE_PATH_BYTES];
    char unfinished[SET_ASIDE_PATH_BYTES];
};

/* ---- on the pool ---- */

static void remove_run(struct work *work)
{
    struct tiered_tail *tail = container_of(work, struct tiered_tail, work);
    /* The log still has the records, so a left-over only wastes space until it is discarded. */
    (void)storage_remove(tail->storage, tail->unfinished);
    (void)storage_remove_empty(tail->storage, tail->directory);
    (void)storage_remove_empty(tail->storage, tail->parent);
    tail->state = TAIL_REMOVED;
}

/* Reads the slice, whose last batch may be cut short. *ret_size counts the whole batches. */
static enum error batches_load(struct tiered_tail *tail, uint8_t *bytes, size_t *ret_size)
{
    const struct log_slice *slice = &tail->slice;
    struct slice run = slice_from(bytes, 0);
    enum error error = storage_read(slice->file, slice->position, bytes, slice->size, &run.size);
    if (error != ERROR_NONE)
        return error;
    *ret_size = 0;
    for (struct batch_header header; run_next(&run, &header); *ret_size += header.size) {
        if (!batch_crc_valid(header.bytes, header.size) ||
            batch_last_offset(&header) < tail->next_offset)
            return ERROR_CORRUPT_MESSAGE;
        tail->next_offset = batch_last_offset(&header) + 1;
    }
    return *ret_size > 0 ? ERROR_NONE : ERROR_CORRUPT_MESSAGE;
}

/* The last directory must be new, so that no earlier tail is replaced. */
static enum error directories_make(const struct tiered_tail *tail)
{
    enum error error = set_aside_make(tail->storage);
    if (error == ERROR_NONE)
        error = storage_make_directory(tail->storage, tail->parent);
    return error == ERROR_NONE || error == ERROR_EXISTS
               ? storage_make_directory(tail->storage, tail->directory)
               : error;
}

static enum error batches_append(struct tiered_tail *tail, const uint8_t *bytes, size_t size)
{
    struct storage_file *file = NULL;
    bool is_new = tail->size == 0;
    enum error error = is_new ? directories_make(tail) : ERROR_NONE;
    if (error == ERROR_NONE)
        error = storage_open(tail->storage, tail->unfinished,
                             STORAGE_WRITE | (is_new ? STORAGE_CREATE : 0), &file);
    if (error == ERROR_NONE)
        error = storage_write(file, tail->size, bytes, size);
    if (error == ERROR_NONE)
        error = storage_sync(file);
    storage_close(file);
    tail->size += size;
    return error;
}

static void append_run(struct work *work)
{
    struct tiered_tail *tail = container_of(work, struct tiered_tail, work);
    size_t size = 0;
    uint8_t *bytes = memory_allocate_raw(tail->slice.size);
    tail->error = bytes == NULL ? ERROR_OUT_OF_MEMORY : batches_load(tail, bytes, &size);
    if (tail->error == ERROR_NONE)
        tail->error = batches_append(tail, bytes, size);
    memory_free(bytes);
    if (tail->error != ERROR_NONE)
        remove_run(work);
}

static enum error file_finish(const struct tiered_tail *tail)
{
    const char *changed[] = {tail->directory, tail->parent, SET_ASIDE_DIRECTORY};
    char path[SET_ASIDE_PATH_BYTES];
    (void)snprintf(path, sizeof path, "%.350s/%020" PRId64 LOG_SUFFIX, tail->directory,
                   tail->first_offset);
    enum error error = storage_rename(tail->storage, tail->unfinished, path);
    for (size_t i = 0; error == ERROR_NONE && i < sizeof changed / sizeof changed[0]; i++)
        error = storage_sync_directory(tail->storage, changed[i]);
    return error;
}

static void finish_run(struct work *work)
{
    struct tiered_tail *tail = container_of(work, struct tiered_tail, work);
    tail->error = tail->size == 0 ? ERROR_NONE : file_finish(tail);
    tail->state = TAIL_STORED;
    if (tail->error != ERROR_NONE)
        remove_run(work);
}

/* ---- inside the monitor ---- */

static void fail(struct copying *copying, enum error error)
{
    copying_fail(copying,
                 "node %d cannot set the tiered records aside: %s. A rewind with --accept records "
                 "leaves them in the backup",
                 copying->copier->broker->node_id, error_text(error));
}

static void stored_report(const struct tiered_tail *tail)
{
    char text[SET_ASIDE_PATH_BYTES + 100];
    (void)snprintf(text, sizeof text,
                   "a rewind has moved the offsets %" PRId64 " to %" PRId64 " to %s",
                   tail->first_offset, tail->next_offset - 1, tail->directory);
    progress_report(tail->copying, REPORT_WARNING, "records_set_aside", text);
}

static void work_ended(struct work *work)
{
    struct tiered_tail *tail = container_of(work, struct tiered_tail, work);
    struct copying *copying = tail->copying;
    log_slice_release(&tail->slice);
    copying_operation_ended(copying, ERROR_NONE);
    if (tail->error != ERROR_NONE)
        fail(copying, tail->error);
    if (tail->state == TAIL_STORED && tail->size > 0)
        stored_report(tail);
    if (tail->state == TAIL_REMOVED)
        (void)tiered_tail_drop(copying);
}

static void work_start(struct tiered_tail *tail, void (*run)(struct work *work))
{
    ASSERT(!tail->copying->is_busy);
    tail->copying->is_busy = true;
    tail->work = (struct work){.run = run, .done = work_ended};
    executor_work_as(tail->copying->copier->broker->executor, WORK_COLD, &tail->work);
}

static enum error tail_begin(struct copying *copying, int64_t offset)
{
    struct broker *broker = copying->copier->broker;
    const struct catalog_topic *topic =
        catalog_topic_find_id(broker->catalog, &copying->name.topic_id);
    if (topic == NULL)
        return ERROR_UNKNOWN_TOPIC_ID;
    struct tiered_tail *tail = copying->tail = memory_new(sizeof *tail);
    *tail =
        (struct tiered_tail){.copying = copying, .storage = broker->storage, .next_offset = offset};
    char path[SET_ASIDE_PATH_BYTES];
    size_t size = (size_t)snprintf(path, sizeof path, SET_ASIDE_DIRECTORY "/%.300s-%d",
                                   topic->directory, copying->name.index);
    memcpy(tail->parent, path, size);
    size += (size_t)snprintf(path + size, sizeof path - size, "/%" PRId64,
                             executor_wall_clock_ms(broker->executor));
    memcpy(tail->directory, path, size);
    (void)snprintf(tail->unfinished, sizeof tail->unfinished, "%.350s/records.tmp", path);
    return ERROR_NONE;
}

/* A tiered log may be far larger than the disk, and a full disk would stop the other topics. */
static enum error room_check(const struct tiered_tail *tail, const struct log *log)
{
    struct storage_space space;
    uint32_t count;
    uint64_t bytes = 0;
    const struct log_piece *pieces = log_pieces(log, &count);
    for (uint32_t i = count; i > 0 && pieces[i - 1].end_offset > tail->next_offset; i--)
        bytes += pieces[i - 1].batch_bytes;
    enum error error = storage_space(tail->storage, &space);
    if (error != ERROR_NONE || bytes == 0 || space.total_bytes == 0)
        return error;
    return space.free_bytes < bytes + MARGIN_FACTOR * disk_full_bytes(space.total_bytes)
               ? ERROR_DISK_FULL
               : ERROR_NONE;
}

static enum error round_start(struct tiered_tail *tail)
{
    struct copying *copying = tail->copying;
    struct log *log = copying_log(copying);
    int64_t start = copying->offsets.log_start_offset;
    if (tail->next_offset < start)
        tail->next_offset = start;
    enum error error = room_check(tail, log);
    if (error == ERROR_NONE)
        error = log_read(log, tail->next_offset, ROUND_BYTES, true, LOG_READ_END, &copying->lookup,
                         &tail->slice);
    if (error != ERROR_NONE)
        return error;
    if (tail->size == 0)
        tail->first_offset = tail->slice.base_offset > start ? tail->slice.base_offset : start;
    (void)snprintf(copying->trouble, sizeof copying->trouble,
                   "the rewind has set the tiered records aside up to offset %" PRId64,
                   tail->next_offset);
    work_start(tail, tail->slice.size > 0 ? append_run : finish_run);
    return ERROR_NONE;
}

bool tiered_tail_store(struct copying *copying, int64_t offset)
{
    enum error error = copying->tail == NULL ? tail_begin(copying, offset) : ERROR_NONE;
    if (error == ERROR_NONE && copying->tail->state == TAIL_STORED)
        return true;
    if (error == ERROR_NONE)
        error = round_start(copying->tail);
    if (error != ERROR_NONE && error != ERROR_PENDING)
        fail(copying, error);
    return false;
}

bool tiered_tail_drop(struct copying *copying)
{
    struct tiered_tail *tail = copying->tail;
    if (tail != NULL && tail->state == TAIL_GROWS && tail->size > 0) {
        work_start(tail, remove_run);
        return false;
    }
    memory_free(tail);
    copying->tail = NULL;
    return true;
}
