/* SPDX-License-Identifier: Apache-2.0 */
/* Reads a segment's files to check them. */
#include "log/check/segment_check.h"

#include "base/crc32c.h"
#include "base/disk_wait.h"
#include "base/memory.h"

enum {
    WINDOW_BYTES = 96 << 10, /* It stays in the processor's cache until it is summed. */
    LOAD_BYTES_MAX = 16 << 20,
};

/* ---- headers ---- */

enum error segment_headers_sum(struct segment *segment, uint64_t position, uint64_t limit,
                               struct header_sum *ret_sum)
{
    struct segment_scan scan;
    struct batch_header header;
    enum error error;
    *ret_sum = (struct header_sum){.next_offset = segment->place.base_offset};
    segment_scan_init(&scan, segment, position, limit, segment->place.base_offset);
    while ((error = segment_scan_next(&scan, &header, &position)) == ERROR_NONE) {
        ret_sum->value += segment_header_term(&header);
        ret_sum->has_gaps =
            ret_sum->has_gaps || segment_batch_has_gap(&header, ret_sum->next_offset);
        ret_sum->next_offset = batch_last_offset(&header) + 1;
    }
    return error == ERROR_NOT_FOUND ? ERROR_NONE : error;
}

enum error segment_headers_below(struct segment *segment, uint64_t position, struct sum *ret_sum)
{
    struct header_sum cut;
    *ret_sum = (struct sum){.is_known = position == 0};
    if (position == 0 || !segment->headers.is_known)
        return ERROR_NONE;
    enum error error = segment_headers_sum(segment, position, segment->size_bytes, &cut);
    if (error == ERROR_NONE)
        *ret_sum = (struct sum){.value = segment->headers.value - cut.value, .is_known = true};
    return error == ERROR_CORRUPT_MESSAGE ? ERROR_NONE : error;
}

enum error segment_headers_check(struct segment *segment)
{
    if (segment->headers.state == SUM_UNCHECKED) {
        struct header_sum sum;
        enum error error = segment_headers_sum(segment, 0, segment->size_bytes, &sum);
        if (error != ERROR_NONE && error != ERROR_CORRUPT_MESSAGE)
            return error;
        if (error != ERROR_NONE || sum.next_offset > segment->next_offset)
            segment->headers.state = SUM_FAILED;
        else
            sum_judge(&segment->headers, sum.value);
        if (segment->headers.state == SUM_PASSED)
            segment->has_gaps = sum.has_gaps || sum.next_offset != segment->next_offset;
    }
    if (segment->headers.state == SUM_PASSED)
        return ERROR_NONE;
    return segment_suspect(segment, segment->is_suspect ? segment->suspect_position : 0);
}

/* ---- batches ---- */

struct window {
    struct segment *segment;
    uint64_t limit; /* Reading ahead stops here. */
    uint64_t at;
    size_t size;
    uint8_t bytes[WINDOW_BYTES];
};

/* The bytes from `position` on, at least `least` of them. The caller will need those up to `end`.
 */
static enum error window_read(struct window *window, uint64_t position, size_t least, uint64_t end,
                              struct slice *ret_bytes)
{
    if (position + least > window->at + window->size) {
        uint64_t left = (end > window->limit ? end : window->limit) - position;
        window->at = position;
        enum error error = storage_read(window->segment->file, position, window->bytes,
                                        left < WINDOW_BYTES ? left : WINDOW_BYTES, &window->size);
        if (error != ERROR_NONE)
            return error;
        if (window->size < least)
            return ERROR_CORRUPT_MESSAGE;
    }
    size_t skipped = (size_t)(position - window->at);
    *ret_bytes = slice_from(window->bytes + skipped, window->size - skipped);
    return ERROR_NONE;
}

static enum error header_read(struct window *window, uint64_t position,
                              struct batch_header *ret_header)
{
    const struct segment *segment = window->segment;
    struct slice bytes;
    enum error error =
        window_read(window, position, BATCH_HEADER_BYTES, position + BATCH_HEADER_BYTES, &bytes);
    if (error != ERROR_NONE)
        return error;
    bool fits = batch_header_peek(bytes.data, BATCH_HEADER_BYTES, ret_header) == ERROR_NONE &&
                ret_header->size <= segment->size_bytes - position &&
                ret_header->last_offset_delta >= 0 &&
                ret_header->base_offset >= segment->place.base_offset &&
                ret_header->base_offset < segment->next_offset - ret_header->last_offset_delta;
    return fits ? ERROR_NONE : ERROR_CORRUPT_MESSAGE;
}

static enum error crc_check(struct window *window, uint64_t position,
                            const struct batch_header *header)
{
    uint32_t crc = 0;
    uint64_t end = position + header->size;
    for (uint64_t at = position + BATCH_ATTRIBUTES_AT; at < end;) {
        struct slice bytes;
        enum error error = window_read(window, at, 1, end, &bytes);
        if (error != ERROR_NONE)
            return error;
        size_t size = bytes.size < end - at ? bytes.size : (size_t)(end - at);
        crc = crc32c(crc, bytes.data, size);
        at += size;
    }
    return crc == header->crc ? ERROR_NONE : ERROR_CORRUPT_MESSAGE;
}

/* Most batches follow the one before and have the epoch that the log knows for their offsets. Only
 * the sum of all headers can vouch for the others. */
static enum error place_check(struct segment *segment, const struct batch_range *range,
                              const struct batch_header *header)
{
    bool follows = range->offset < 0 || header->base_offset == range->offset;
    if (header->base_offset < range->offset || (!follows && segment_is_dense(segment)))
        return ERROR_CORRUPT_MESSAGE;
    bool has_epoch =
        range->epochs.count == 0 ||
        epoch_cache_at(&range->epochs, batch_last_offset(header)) == header->leader_epoch;
    return follows && has_epoch && !segment->has_gaps ? ERROR_NONE : segment_headers_check(segment);
}

static enum error batches_check(struct window *window, struct batch_range *range)
{
    struct segment *segment = window->segment;
    for (uint64_t first = range->position; range->position < range->limit;) {
        struct batch_header header;
        if (segment_hole_at(segment, range->position) != NULL)
            return ERROR_CORRUPT_MESSAGE;
        enum error error = header_read(window, range->position, &header);
        if (error == ERROR_NONE && range->position > first &&
            header.size > range->limit - range->position)
            break;
        if (error == ERROR_NONE)
            error = crc_check(window, range->position, &header);
        if (error == ERROR_NONE)
            error = place_check(segment, range, &header);
        if (error == ERROR_CORRUPT_MESSAGE || error == ERROR_STORAGE)
            (void)segment_suspect(segment, range->position);
        if (error != ERROR_NONE)
            return error;
        range->position += header.size;
        range->offset = batch_last_offset(&header) + 1;
    }
    return ERROR_NONE;
}

enum error segment_range_check(struct segment *segment, struct batch_range *range)
{
    size_t size = (size_t)(range->limit - range->position), loaded;
    enum error error = segment_wake(segment);
    /* One large request keeps the disk busier than the reads of the window. Those meet its error
     * again. */
    if (error == ERROR_NONE && size > WINDOW_BYTES && size <= LOAD_BYTES_MAX &&
        !disk_wait_is_forbidden() && !storage_is_cached(segment->file, range->position, size))
        (void)storage_load(segment->file, range->position, size, &loaded);
    if (error != ERROR_NONE)
        return error;
    struct window *window = memory_allocate_raw(sizeof *window);
    if (window == NULL)
        return ERROR_OUT_OF_MEMORY;
    window->segment = segment;
    window->limit = range->limit;
    window->at = window->size = 0;
    if (range->position == 0)
        range->offset = segment->place.base_offset;
    error = batches_check(window, range);
    memory_free(window);
    return error;
}

/* ---- files ---- */

/* *ret_size is -1 for a file that is gone. */
static enum error file_measure(const struct file_place *place, const char *suffix,
                               int64_t *ret_size)
{
    char path[FILE_PATH_BYTES];
    struct storage_file *file;
    uint64_t size = 0;
    file_path(place, suffix, path);
    *ret_size = -1;
    enum error error = storage_open(place->storage, path, STORAGE_READ, &file);
    if (error != ERROR_NONE)
        return error == ERROR_NOT_FOUND ? ERROR_NONE : error;
    error = storage_size(file, &size);
    storage_close(file);
    *ret_size = (int64_t)size;
    return error;
}

enum error segment_stored_size(const struct segment *segment, int64_t *ret_size)
{
    return file_measure(&segment->place, LOG_SUFFIX, ret_size);
}

static enum error index_check(struct sparse_index *index, const struct file_place *place,
                              enum log_check_depth depth)
{
    int64_t size;
    enum error error = file_measure(place, index->suffix, &size);
    if (error == ERROR_NONE && size < (int64_t)index->file_count * index->entry_bytes)
        index->sum.state = SUM_FAILED;
    if (error != ERROR_NONE || depth == LOG_CHECK_SIZES || index->sum.state == SUM_FAILED)
        return error;
    return sparse_index_check(index, place);
}

enum error segment_sparse_check(struct segment *segment, enum log_check_depth depth)
{
    enum error error = index_check(&segment->offsets, &segment->place, depth);
    if (error == ERROR_NONE)
        error = index_check(&segment->times, &segment->place, depth);
    if (error == ERROR_NONE)
        error = index_check(&segment->lines, &segment->place, depth);
    return error;
}

enum error segment_indexes_check(struct segment *segment, enum log_check_depth depth)
{
    enum error error = segment_sparse_check(segment, depth);
    if (error == ERROR_NONE && depth == LOG_CHECK_SUMS)
        error = transaction_index_check(&segment->aborted, &segment->place);
    return error;
}

enum error segment_files_check(struct segment *segment, enum log_check_depth depth)
{
    int64_t size;
    enum error error = segment_stored_size(segment, &size);
    if (error == ERROR_NONE && size < (int64_t)segment_sound_bytes(segment))
        return segment_suspect(segment, size > 0 ? (uint64_t)size : 0);
    if (error == ERROR_NONE)
        error = segment_indexes_check(segment, depth);
    if (error != ERROR_NONE || depth == LOG_CHECK_SIZES)
        return error;
    if (segment->headers.state == SUM_PASSED)
        segment->headers.state = SUM_UNCHECKED;
    return segment_headers_check(segment);
}
