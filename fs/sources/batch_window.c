/* SPDX-License-Identifier: Apache-2.0 */
/* Reads a slice in large pieces, and checks each batch. */
#include "fs/sources/batch_window.h"

#include "base/disk_wait.h"
#include "base/memory.h"
#include "log/check/damage.h"

#include <string.h>

/* One read of the segment: small enough to stay in the second-level cache until its values are
 * copied, large enough that the call does not count. */
enum { READ_BYTES = 256 << 10 };

static void window_free(struct batch_window *window, struct block_pool *pool)
{
    if (window->capacity == pool->block_size)
        block_pool_give(pool, window->bytes);
    else
        memory_free(window->bytes);
    window->bytes = NULL;
    window->capacity = 0;
    window->begin = 0;
    window->end = 0;
}

struct batch_window batch_window_of_log(const struct log_text_location *location)
{
    return (struct batch_window){.slice = location->slice,
                                 .slice_begin = location->slice.position,
                                 .holes = location->holes,
                                 .hole_count = location->hole_count,
                                 .is_dense = log_slice_is_dense(&location->slice),
                                 .next_offset = location->slice.base_offset};
}

enum error batch_window_hold(struct batch_window *window, struct buffer *frame, struct slice bytes,
                             struct batch_run *ret_run)
{
    struct batch_run run = {.first_size = bytes.size > 0 ? BATCH_HEADER_BYTES : 0};
    while (bytes.size - run.size >= BATCH_HEADER_BYTES) {
        struct batch_header header;
        enum error error = batch_header_peek(bytes.data + run.size, bytes.size - run.size, &header);
        if (error != ERROR_NONE)
            return error;
        if (run.size == 0)
            run.first_size = header.size;
        if (header.size > bytes.size - run.size)
            break;
        run.size += header.size;
        /* The offsets come from outside, so the sum may wrap. */
        run.end_offset =
            (int64_t)((uint64_t)header.base_offset + (uint64_t)header.last_offset_delta + 1);
        run.last_epoch = header.leader_epoch;
    }
    run.needed = run.size > 0 ? 0 : run.first_size;
    window->frame = run.size > 0 ? buffer_ref(frame) : NULL;
    window->held = bytes.data;
    window->slice.size = run.size;
    window->end_offset = run.end_offset;
    *ret_run = run;
    return ERROR_NONE;
}

void batch_window_take(struct batch_window *window, struct batch_window *from)
{
    from->bytes = window->bytes;
    from->capacity = window->capacity;
    *window = *from;
    *from = (struct batch_window){0};
}

void batch_window_close(struct batch_window *window)
{
    log_slice_release(&window->slice);
    buffer_unref(window->frame);
    memory_free(window->holes);
    batch_window_take(window, &(struct batch_window){0});
}

void batch_window_done(struct batch_window *window, struct block_pool *pool)
{
    batch_window_close(window);
    window_free(window, pool);
}

/* Makes room for `size` bytes, and moves the unparsed bytes to the front. */
static enum error window_reserve(struct batch_window *window, struct block_pool *pool, size_t size)
{
    size_t held = window->end - window->begin;
    if (window->capacity >= size) {
        if (held > 0 && window->begin > 0)
            memmove(window->bytes, window->bytes + window->begin, held);
    } else {
        bool pooled = size <= pool->block_size;
        uint8_t *bytes = pooled ? block_pool_take(pool) : memory_allocate_raw(size);
        if (bytes == NULL)
            return ERROR_OUT_OF_MEMORY;
        if (held > 0)
            memcpy(bytes, window->bytes + window->begin, held);
        window_free(window, pool);
        window->bytes = bytes;
        window->capacity = pooled ? pool->block_size : size;
    }
    window->begin = 0;
    window->end = held;
    return ERROR_NONE;
}

/* Makes the next `size` bytes of the segment lie in the window. */
static enum error window_need(struct batch_window *window, struct block_pool *pool, size_t size,
                              bool may_wait)
{
    size_t held = window->end - window->begin;
    if (held >= size)
        return ERROR_NONE;
    if (size - held > window->slice.size)
        return ERROR_CORRUPT_MESSAGE;
    enum error error = window_reserve(window, pool, size);
    if (error != ERROR_NONE)
        return error;
    size_t wanted = size - held > READ_BYTES ? size - held : READ_BYTES;
    if (wanted > window->slice.size)
        wanted = window->slice.size;
    if (wanted > window->capacity - window->end)
        wanted = window->capacity - window->end;
    size_t got = 0;
    if (!may_wait)
        disk_wait_forbid();
    error = storage_read(window->slice.file, window->slice.position, window->bytes + window->end,
                         wanted, &got);
    (void)disk_wait_allow();
    if (error != ERROR_NONE)
        return error;
    window->end += got;
    window->slice.position += got;
    window->slice.size -= got;
    return window->end >= size ? ERROR_NONE : ERROR_CORRUPT_MESSAGE;
}

/* Only the offsets of an aborted batch can vouch for those of the batch behind it. */
static enum error aborted_batch_count(struct batch_window *window, struct block_pool *pool,
                                      bool may_wait, size_t *size)
{
    struct batch_header header;
    enum error error = window_need(window, pool, BATCH_HEADER_BYTES, may_wait);
    if (error == ERROR_NONE)
        error = batch_header_peek(window->bytes + window->begin, BATCH_HEADER_BYTES, &header);
    if (error != ERROR_NONE)
        return error;
    if (header.base_offset != window->next_offset || header.size > *size)
        return ERROR_CORRUPT_MESSAGE;
    window->next_offset = batch_last_offset(&header) + 1;
    *size = header.size;
    return ERROR_NONE;
}

/* Skips the aborted batches that come next. A slice may end among them. */
static enum error holes_skip(struct batch_window *window, struct block_pool *pool, bool may_wait)
{
    while (window->hole_next < window->hole_count &&
           (window->end > window->begin || window->slice.size > 0)) {
        const struct log_hole *hole = &window->holes[window->hole_next];
        uint64_t at = window->slice.position - (window->end - window->begin) - window->slice_begin;
        uint64_t next = (uint64_t)hole->position + window->hole_skipped;
        if (next != at)
            return next > at ? ERROR_NONE : ERROR_CORRUPT_MESSAGE;
        size_t size = hole->size - window->hole_skipped;
        enum error error =
            window->is_dense ? aborted_batch_count(window, pool, may_wait, &size) : ERROR_NONE;
        if (error != ERROR_NONE)
            return error;
        size_t held = window->end - window->begin;
        size_t in_window = size < held ? size : held;
        size_t unread = size - in_window;
        if (unread > window->slice.size)
            unread = window->slice.size;
        window->begin += in_window;
        window->slice.position += unread;
        window->slice.size -= unread;
        window->hole_skipped += (uint32_t)size;
        if (window->hole_skipped == hole->size) {
            window->hole_next++;
            window->hole_skipped = 0;
        }
    }
    return ERROR_NONE;
}

/* A response lies in memory already, so its batches need no copy. */
static enum error held_next(struct batch_window *window, struct batch_header *ret_header)
{
    const uint8_t *bytes = window->held + window->slice.position;
    enum error error = batch_header_peek(bytes, window->slice.size, ret_header);
    if (error == ERROR_NONE && ret_header->size > window->slice.size)
        error = ERROR_CORRUPT_MESSAGE;
    if (error == ERROR_NONE)
        error = batch_header_read(bytes, ret_header->size, ret_header);
    if (error == ERROR_NONE && !batch_crc_valid(bytes, ret_header->size))
        error = ERROR_CORRUPT_MESSAGE;
    if (error != ERROR_NONE)
        return error;
    window->slice.position += ret_header->size;
    window->slice.size -= ret_header->size;
    return ERROR_NONE;
}

enum error batch_window_next(struct batch_window *window, struct block_pool *pool, bool may_wait,
                             struct batch_header *ret_header)
{
    enum error error = holes_skip(window, pool, may_wait);
    if (error != ERROR_NONE)
        return error;
    if (window->end == window->begin && window->slice.size == 0)
        return ERROR_NOT_FOUND;
    if (window->frame != NULL)
        return held_next(window, ret_header);
    error = window_need(window, pool, BATCH_HEADER_BYTES, may_wait);
    if (error == ERROR_NONE)
        error = batch_header_peek(window->bytes + window->begin, BATCH_HEADER_BYTES, ret_header);
    if (error == ERROR_NONE)
        error = window_need(window, pool, ret_header->size, may_wait);
    if (error != ERROR_NONE)
        return error;
    const uint8_t *bytes = window->bytes + window->begin;
    error = batch_header_read(bytes, ret_header->size, ret_header);
    if (error == ERROR_NONE && !batch_crc_valid(bytes, ret_header->size))
        error = ERROR_CORRUPT_MESSAGE;
    if (error != ERROR_NONE)
        return error;
    if (window->is_dense && ret_header->base_offset != window->next_offset)
        return ERROR_CORRUPT_MESSAGE;
    window->next_offset = batch_last_offset(ret_header) + 1;
    window->begin += ret_header->size;
    return ERROR_NONE;
}
