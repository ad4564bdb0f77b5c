/* SPDX-License-Identifier: Apache-2.0 */
/* TextRead: a mount that has no replica of a partition reads its file from the leader, as whole
 * batches straight from the segment. */
#include "base/memory.h"
#include "handle/handlers.h"
#include "handle/nodes/text_partition.h"
#include "log/check/damage.h"
#include "log/repair/hole_text.h"
#include "log/text_era.h"
#include "partition/check/found.h"
#include "partition/repair/repairing.h"
#include "partition/tiering.h"
#include "wire/api_text_read.h"

/* As much as one answer may hold, whatever is asked for. */
enum { TEXT_READ_BYTES_MAX = 64 << 20 };
/* Other reads of the same node wait behind this one. */
enum { BUCKET_WAIT_MS = 250 };

static void release_segment(void *holder)
{
    segment_unref(holder);
}

/* The response was never encoded. */
static void text_read_drop(struct request *request)
{
    const struct text_read_response *response = request->response;
    if (response == NULL)
        return;
    for (uint32_t i = 0; i < response->records.parts_count; i++)
        response->records.release(response->records.parts[i].holder);
}

/* The slice is the response's afterwards, or released. */
static void fill_records(struct request *request, struct log_slice *slice)
{
    struct text_read_response *response = request->response;
    if (slice->size == 0) {
        log_slice_release(slice);
        return;
    }
    struct records_part *part = arena_new(&request->arena, sizeof *part);
    *part = (struct records_part){.file = slice->file,
                                  .position = slice->position,
                                  .size = slice->size,
                                  .holder = slice->segment};
    response->records.parts = part;
    response->records.parts_count = 1;
    response->records.release = release_segment;
}

/* Frees the location's holes. After an error its slice is released. */
static enum error fill_holes(struct request *request, struct log_text_location *location)
{
    struct text_read_response *response = request->response;
    uint32_t count = location->hole_count;
    if (count == 0)
        return ERROR_NONE;
    response->holes = arena_allocate_array(&request->arena, count, sizeof *response->holes);
    for (uint32_t i = 0; response->holes != NULL && i < count; i++)
        response->holes[response->holes_count++] = (struct text_read_response_hole){
            (int32_t)location->holes[i].position, (int32_t)location->holes[i].size};
    memory_free(location->holes);
    if (response->holes != NULL)
        return ERROR_NONE;
    log_slice_release(&location->slice);
    return ERROR_OUT_OF_MEMORY;
}

static enum log_view view_of(const struct text_read_request *body)
{
    return body->read_uncommitted ? LOG_VIEW_ALL : LOG_VIEW_COMMITTED;
}

/* Finds the reader's offset in the text. If that lies in a hole, its old position may be another
 * record's by now. */
static enum error position_find(struct log *log, const struct text_read_request *body,
                                struct log_lookup *lookup, struct text_read_response *response)
{
    uint64_t found;
    response->position = -1;
    if (body->offset < 0)
        return ERROR_NONE;
    enum error error = log_view_of_offset(log, view_of(body), body->offset, lookup, &found);
    if (error == ERROR_NONE)
        response->position = (int64_t)found;
    if (log_lookup_is_pending(lookup))
        return ERROR_PENDING;
    return error == ERROR_CORRUPT_MESSAGE || error == ERROR_OUT_OF_MEMORY ? error : ERROR_NONE;
}

static enum error text_read(struct request *request, struct partition *partition)
{
    const struct text_read_request *body = request->body;
    struct text_read_response *response = request->response;
    struct log_text_location location = {0};
    struct log *log;
    enum error error = partition_check_leader(partition, body->leader_epoch);
    if (error != ERROR_NONE || !partition_has_log(partition))
        return error;
    struct log_lookup *lookup = &request->lookup;
    error = partition_need_log(partition, lookup);
    if (error == ERROR_NONE)
        error = partition_log(partition, &log);
    if (error == ERROR_NONE)
        error = position_find(log, body, lookup, response);
    if (error != ERROR_NONE)
        return error;
    uint64_t start = log_view_start(log, view_of(body));
    uint64_t position = (uint64_t)(response->position >= 0 ? response->position : body->position);
    response->text_era = log_text_era(log);
    response->is_below_start = body->offset >= 0 && body->offset < log_start_offset(log);
    if (response->is_below_start && position > start)
        position = start;
    size_t size_max =
        body->max_bytes < TEXT_READ_BYTES_MAX ? (size_t)body->max_bytes : TEXT_READ_BYTES_MAX;
    error =
        log_view_locate(log, view_of(body), position < start ? start : position, lookup, &location);
    if (error == ERROR_NONE && location.slice.size == 0)
        error = partition_end_error(partition, view_of(body));
    if (error == ERROR_NONE && body->counted_from >= 0 &&
        log_holes_move_text(log, view_of(body), body->counted_from,
                            location.slice.size > 0 ? location.slice.base_offset : INT64_MAX)) {
        log_slice_release(&location.slice);
        return ERROR_CORRUPT_MESSAGE;
    }
    if (error == ERROR_NONE && body->takes_holes)
        error = log_view_extend(log, view_of(body), size_max, &location);
    if (error == ERROR_NONE)
        error = fill_holes(request, &location);
    if (location.slice.size > size_max)
        location.slice.size = size_max;
    if (error == ERROR_NONE)
        error = log_slice_check(log, lookup, &location.slice);
    if (error != ERROR_NONE)
        return error;
    int64_t shifted_ns =
        partition_text_shifted_ns(partition, view_of(body), position, &location.slice);
    if (shifted_ns != 0)
        response->shift_age_ns = executor_monotonic_ns(request->broker->executor) - shifted_ns;
    response->text_start = (int64_t)log_view_start(log, view_of(body));
    response->batch_position = (int64_t)location.text_position;
    fill_records(request, &location.slice);
    return ERROR_NONE;
}

static enum error text_read_watched(struct request *request, struct partition *partition)
{
    struct text_read_response *response = request->response;
    struct piece_watch watch = piece_watch_begin(request->broker->partitions, &request->lookup);
    enum error error = text_read(request, partition);
    const struct failure *miss = piece_watch_miss(&watch);
    if (error == ERROR_NONE || miss == NULL)
        return error;
    if (request_bucket_wait_ms(request) >= BUCKET_WAIT_MS && piece_watch_leave(&watch, NULL))
        error = ERROR_REQUEST_TIMED_OUT;
    struct slice trouble = arena_copy(&request->arena, slice_of(miss->where));
    if (!slice_is_null(trouble))
        response->bucket_trouble = trouble;
    return error;
}

void handle_text_read(struct request *request)
{
    const struct text_read_request *body = request->body;
    struct text_read_response *response = request_response(request);
    request->drop_response = text_read_drop;
    response->records.data = SLICE_EMPTY;
    struct partition *partition = NULL;
    enum error error =
        text_partition_find(request, ACL_READ, &body->topic_id, body->partition_index, &partition);
    if (body->position < 0 || body->max_bytes <= 0)
        error = ERROR_INVALID_REQUEST;
    if (error == ERROR_NONE)
        error = partition_client_error(partition, text_read_watched(request, partition));
    response->error_code = error_to_kafka(error);
    request_end_attempt(request, true, handle_text_read);
}
