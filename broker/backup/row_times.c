/* SPDX-License-Identifier: Apache-2.0 */
/* A manifest has the timestamps of its pieces. Those of a tail are only in its batches. */
#include "backup/row_times.h"

#include "backup/transfers.h"
#include "base/memory.h"
#include "record/batch.h"

static void time_take(struct row_times *times, int64_t timestamp_ms, int64_t offset)
{
    if (timestamp_ms > times->limit_ms && times->young_offset < 0)
        times->young_offset = offset;
    times->has_old |= timestamp_ms >= 0 && timestamp_ms <= times->limit_ms;
}

static enum error pieces_await(struct procedure *self, struct row_times *times,
                               struct failure *failure)
{
    struct manifest_load load = {.bucket = times->bucket, .head = times->row->manifest};
    enum error error = manifest_load_await(self, &load, failure);
    for (uint32_t i = 0; error == ERROR_NONE && i < load.manifest->piece_count; i++) {
        const struct log_piece *piece = &load.manifest->pieces[i];
        bool is_cut = piece->end_offset > times->end_offset;
        if (piece->end_offset > times->row->start_offset &&
            piece->base_offset < times->end_offset && (!is_cut || times->takes_cut_piece))
            time_take(times, piece->largest_timestamp,
                      (is_cut ? times->end_offset : piece->end_offset) - 1);
    }
    manifest_free(load.manifest);
    return error;
}

/* The newest tail that is known to have some of the records. NULL: none has. */
static const struct tail_name *tail_choose(const struct row_times *times)
{
    const struct checkpoint *checkpoint = times->checkpoint;
    const struct checkpoint_span *best = NULL;
    uint32_t first = 0;
    for (const struct checkpoint_row *row = checkpoint->rows; row < times->row; row++)
        first += row->span_count;
    for (uint32_t i = first; i < first + times->row->span_count && i < checkpoint->span_count;
         i++) {
        const struct checkpoint_span *span = &checkpoint->spans[i];
        if (span->base_offset < times->end_offset &&
            (best == NULL || span->end_offset > best->end_offset))
            best = span;
    }
    if (best == NULL)
        return NULL;
    return &checkpoint
                ->tails[best->end_offset <= times->end_offset ? best->last_tail : best->first_tail];
}

/* The caller ends the request. */
static enum error range_await(struct procedure *self, const struct row_times *times,
                              const struct tail_name *tail, uint64_t position, size_t size,
                              struct bucket_request *get, struct failure *failure)
{
    char key[BUCKET_KEY_BYTES];
    object_key(OBJECT_TAIL, &times->checkpoint->name.generation, &tail->id, key);
    bucket_request_init(get, times->bucket, BUCKET_GET, key);
    get->is_range = true;
    get->position = position;
    get->size = size;
    enum error error = bucket_await(self, get);
    *failure = get->failure;
    return error;
}

static enum error extent_await(struct procedure *self, struct row_times *times,
                               const struct tail_name *tail, const struct tail_extent *extent,
                               struct failure *failure)
{
    struct bucket_request get;
    struct batch_header batch;
    int64_t floor = checkpoint_row_floor(times->row);
    enum error error =
        range_await(self, times, tail, extent->position, extent->size, &get, failure);
    for (size_t at = 0; error == ERROR_NONE && at < get.body->size; at += batch.size) {
        error = batch_header_read(get.body->data + at, get.body->size - at, &batch);
        if (error != ERROR_NONE) {
            error = ERROR_CORRUPT_MESSAGE;
            break;
        }
        /* The older tails are not read, so their records count as young as these. */
        if (batch.record_count > 0 && batch.base_offset < times->end_offset &&
            batch.base_offset >= times->row->start_offset - batch.last_offset_delta)
            time_take(times, batch.max_timestamp, floor);
    }
    bucket_request_done(&get);
    return error;
}

static enum error tail_await(struct procedure *self, struct row_times *times,
                             struct failure *failure)
{
    const struct tail_name *tail = tail_choose(times);
    struct tail_extent *extents = NULL;
    uint32_t count = 0;
    struct bucket_request get;
    if (tail == NULL)
        return ERROR_NONE;
    enum error error =
        range_await(self, times, tail, tail_index_position(tail), tail->index_bytes, &get, failure);
    if (error == ERROR_NONE)
        error =
            tail_index_decode(tail, slice_from(get.body->data, get.body->size), &extents, &count);
    bucket_request_done(&get);
    for (uint32_t i = 0; error == ERROR_NONE && i < count; i++)
        if (uuid_equals(&extents[i].topic_id, &times->row->topic_id) &&
            extents[i].partition == times->row->partition)
            error = extent_await(self, times, tail, &extents[i], failure);
    memory_free(extents);
    return error;
}

static enum error unless_damage(enum error error, struct failure *failure)
{
    if (error != ERROR_NOT_FOUND && error != ERROR_CORRUPT_MESSAGE && error != ERROR_MALFORMED)
        return error;
    *failure = (struct failure){0};
    return ERROR_NONE;
}

enum error row_times_await(struct procedure *self, struct row_times *times,
                           struct failure *ret_failure)
{
    enum error error = ERROR_NONE;
    *ret_failure = (struct failure){0};
    times->has_old = false;
    times->young_offset = -1;
    if (times->row->start_offset < times->row->manifest.end_offset)
        error = unless_damage(pieces_await(self, times, ret_failure), ret_failure);
    if (error == ERROR_NONE && times->young_offset < 0 &&
        checkpoint_row_floor(times->row) < times->end_offset)
        error = unless_damage(tail_await(self, times, ret_failure), ret_failure);
    return error;
}
