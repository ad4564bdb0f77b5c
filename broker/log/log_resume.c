/* SPDX-License-Identifier: Apache-2.0 */
/* When a log's resume point is written, believed and removed. */
#include "log/log_resume.h"

#include "base/assertion.h"
#include "base/crc32c.h"
#include "base/memory.h"
#include "log/check/segment_check.h"
#include "log/producer_budget.h"

enum {
    STEP_BYTES = 16 << 20,
    STEPS_IN_A_SEGMENT_MIN = 4,
    WANTED_STEP_DIVISOR = 16,
    /* A point grows with the producers, and must stay far smaller than the scan that it saves. */
    STEP_BYTES_A_PRODUCER = 1024,
    UNCOUNTED_PRODUCERS = 100,
    TAIL_BYTES = 4096,
};

static enum error tail_crc_read(const struct log *log, const struct seal *seal, uint32_t *ret_crc)
{
    char path[FILE_PATH_BYTES];
    uint8_t bytes[TAIL_BYTES];
    size_t wanted = seal->size < sizeof bytes ? seal->size : sizeof bytes, size;
    struct storage_file *file;
    file_path(&(struct file_place){log->storage, log->directory, seal->base_offset}, LOG_SUFFIX,
              path);
    enum error error = storage_open(log->storage, path, STORAGE_READ, &file);
    if (error != ERROR_NONE)
        return error;
    error = storage_read(file, seal->size - wanted, bytes, wanted, &size);
    storage_close(file);
    if (error != ERROR_NONE)
        return error;
    *ret_crc = crc32c(0, bytes, size);
    return size == wanted ? ERROR_NONE : ERROR_MALFORMED;
}

static struct log_resume resume_of(const struct resume_point *point)
{
    struct log_resume resume = {.offset = point->seal.next_offset,
                                .base_offset = point->seal.base_offset,
                                .position = point->seal.size};
    for (int i = 0; i < RESUME_SPARSE_INDEXES; i++)
        resume.synced_entries += point->sparse[i].file_count;
    return resume;
}

/* ---- with a sync ---- */

static int64_t step_bytes(const struct log *log)
{
    int64_t step = log->config.segment_bytes / STEPS_IN_A_SEGMENT_MIN;
    if (step <= 0 || step > STEP_BYTES)
        step = STEP_BYTES;
    if (log->resume.is_wanted)
        step /= WANTED_STEP_DIVISOR;
    int64_t least = ((int64_t)log->producers.count - UNCOUNTED_PRODUCERS) * STEP_BYTES_A_PRODUCER;
    return step > least ? step : least;
}

static bool has_grown_soundly(const struct log *log, int64_t bytes)
{
    const struct segment *active = log_active(log);
    int64_t from = log->resume.base_offset == active->place.base_offset ? log->resume.position : 0;
    return (int64_t)active->size_bytes - from > bytes && !log->failed && !log_damaged(log) &&
           !segment_has_holes(active) && !active->distrusted && !active->is_suspect &&
           !segment_index_has_failed(active);
}

bool log_resume_is_due(const struct log *log)
{
    return has_grown_soundly(log, step_bytes(log));
}

void log_resume_want(struct log *log)
{
    if (log->resume.has_failed) /* A retry at each sync would never end on a full disk. */
        log->resume.position = 0;
    log->resume.is_wanted = true;
    log->resume.is_wanted = log_resume_is_due(log);
}

void log_resume_begin(struct log *log, struct log_sync *sync)
{
    /* If the list of segments is lost, only this point proves that the earlier ones were synced. */
    if (!has_grown_soundly(log, log->resume.follows_roll ? 0 : step_bytes(log)))
        return;
    struct resume_point *point = memory_new(sizeof *point);
    if (resume_point_make(log, point) != ERROR_NONE) {
        memory_free(point);
        return;
    }
    struct log_resume before = log->resume;
    log->resume = resume_of(point);
    bool is_first =
        before.position == 0 || before.has_failed || before.base_offset != log->resume.base_offset;
    sync->resume = point;
    sync->resume_indexes = log->resume.synced_entries != (is_first ? 0 : before.synced_entries);
    /* Without their seals, a recovery would scan the earlier segments. */
    sync->resume_list = is_first && !sync->list;
}

static enum error point_write(const struct log *log, struct resume_point *point)
{
    char path[FILE_PATH_BYTES];
    struct storage_file *file;
    uint32_t tail_crc;
    enum error error = tail_crc_read(log, &point->seal, &tail_crc);
    if (error != ERROR_NONE)
        return error;
    resume_point_finish(point, tail_crc);
    file_path_in(log->directory, RESUME_POINT_FILE_NAME, path);
    error = storage_open(log->storage, path, STORAGE_WRITE | STORAGE_CREATE, &file);
    if (error != ERROR_NONE)
        return error;
    error = storage_write(file, 0, point->bytes, point->size);
    if (error == ERROR_NONE) /* No client waits for it, because the last point stays valid. */
        error = storage_write_back(file, false);
    storage_close(file);
    return error;
}

void log_sync_conclude(struct log_sync *sync)
{
    if (sync->resume != NULL && sync->error == ERROR_NONE && sync->resume_error == ERROR_NONE)
        sync->resume_error = point_write(sync->log, sync->resume);
}

void log_resume_end(struct log *log, struct log_sync *sync)
{
    if (sync->resume == NULL)
        return;
    log->resume.has_failed = sync->resume_error != ERROR_NONE;
    resume_point_done(sync->resume);
    memory_free(sync->resume);
    sync->resume = NULL;
}

/* ---- removing ---- */

static enum error point_remove(struct log *log)
{
    char path[FILE_PATH_BYTES];
    file_path_in(log->directory, RESUME_POINT_FILE_NAME, path);
    enum error error = storage_remove(log->storage, path);
    if (error == ERROR_NONE || error == ERROR_NOT_FOUND)
        error = storage_sync_directory(log->storage, log->directory);
    if (error == ERROR_NONE)
        log->resume = (struct log_resume){0};
    return error;
}

enum error log_resume_drop(struct log *log, int64_t offset)
{
    return log->resume.offset > 0 && log->resume.offset >= offset ? point_remove(log) : ERROR_NONE;
}

void log_resume_outdate(struct log *log, const struct segment *segment)
{
    if (log->resume.base_offset == segment->place.base_offset)
        log->resume.position = 0;
}

/* ---- resuming ---- */

static enum error point_check(const struct log *log, const struct resume_point *point,
                              int64_t start)
{
    uint32_t crc;
    if (!resume_point_has_epochs(point, &log->epochs, start))
        return ERROR_MALFORMED;
    enum error error = tail_crc_read(log, &point->seal, &crc);
    return error == ERROR_NONE && crc != point->tail_crc ? ERROR_MALFORMED : error;
}

enum error log_resume_open(struct log *log, bool is_of_era, int64_t start_offset,
                           struct resume_point *ret_point)
{
    *ret_point = (struct resume_point){0};
    if (log->directory_made)
        return ERROR_NONE;
    enum error error = resume_point_read(log->storage, log->directory, ret_point);
    if (error == ERROR_NOT_FOUND)
        return ERROR_NONE;
    if (error == ERROR_NONE)
        error = is_of_era ? point_check(log, ret_point, start_offset) : ERROR_MALFORMED;
    if (error == ERROR_NONE) {
        log->resume = resume_of(ret_point);
        return ERROR_NONE;
    }
    resume_point_done(ret_point);
    /* The scan meets an error of the segment again. */
    return error_is_shortage(error) ? error : point_remove(log);
}

/* The checks are those of a segment that was closed cleanly at the point. */
static enum error segment_resume(struct segment *segment, const struct resume_point *point)
{
    struct sparse_index *indexes[] = {&segment->offsets, &segment->times, &segment->lines};
    segment->indexes_unsynced = true;
    enum error error =
        transaction_index_resume(&segment->aborted, &segment->place, point->aborted.file_count);
    if (error == ERROR_NONE)
        error = resume_point_add_aborted(point, &segment->aborted);
    for (int i = 0; error == ERROR_NONE && i < RESUME_SPARSE_INDEXES; i++)
        error = sparse_index_resume(indexes[i], &segment->place, point->sparse[i].file_count,
                                    point->sparse[i].later);
    if (error != ERROR_NONE)
        return error;
    segment->size_bytes = point->seal.size;
    segment->text_bytes = point->seal.text_bytes;
    error = segment_learn_tail(segment);
    if (error != ERROR_NONE)
        return error;
    return segment_seal_adopt(segment, &point->seal) ? ERROR_NONE : ERROR_MALFORMED;
}

static enum error producers_replace(struct log *log, const struct resume_point *point)
{
    producer_state_clear(&log->producers);
    return resume_point_add_producers(point, &log->producers);
}

enum error log_resume_apply(struct log *log, struct segment *segment,
                            const struct resume_point *point, bool *ret_fits)
{
    ASSERT(point->seal.base_offset == segment->place.base_offset);
    enum error error = segment_resume(segment, point);
    *ret_fits = error == ERROR_NONE;
    if (!*ret_fits) /* The scan replaces an index that cannot be read. */
        return error_is_shortage(error) ? error : ERROR_NONE;
    error = resume_point_add_ended(point, log);
    return error == ERROR_NONE ? producers_replace(log, point) : error;
}

enum error log_resume_producers(struct log *log, int64_t *offset)
{
    struct resume_point point;
    if (log->resume.offset <= *offset || log->resume.offset > log->end_offset)
        return ERROR_NONE;
    enum error error = resume_point_read(log->storage, log->directory, &point);
    if (error != ERROR_NONE) /* The caller replays more batches. */
        return error_is_shortage(error) ? error : ERROR_NONE;
    if (point.seal.next_offset == log->resume.offset) {
        error = producers_replace(log, &point);
        log_producers_shed(log); /* The budget may have been lowered. */
        *offset = log->resume.offset;
    }
    resume_point_done(&point);
    return error;
}
