/* SPDX-License-Identifier: Apache-2.0 */
/* A segment's batches for whoever reads all of them: the cleaner. */
#include "log/cleaning_state.h"

#include "base/memory.h"

enum error batch_source_open(struct batch_source *source, const struct file_place *place,
                             uint64_t size_bytes, struct sum headers)
{
    batch_source_close(source);
    enum error error = segment_open(place, 0, &source->segment);
    if (error != ERROR_NONE)
        return error;
    source->position = 0;
    source->limit = size_bytes;
    source->headers = headers;
    source->offset_min = place->base_offset;
    source->window_at = 0;
    source->window_size = 0;
    return ERROR_NONE;
}

/* Makes the next `size` bytes lie in the window. */
static enum error window_need(struct batch_source *source, size_t buffer_bytes, size_t size)
{
    if (source->position >= source->window_at &&
        source->position + size <= source->window_at + source->window_size)
        return ERROR_NONE;
    uint64_t left = source->limit - source->position;
    if (size > left)
        return ERROR_CORRUPT_MESSAGE;
    size_t wanted = size > buffer_bytes ? size : buffer_bytes;
    if (source->window_capacity < wanted) {
        uint8_t *window = memory_allocate_raw(wanted);
        if (window == NULL)
            return ERROR_OUT_OF_MEMORY;
        memory_free(source->window);
        source->window = window;
        source->window_capacity = wanted;
    }
    if (wanted > left)
        wanted = (size_t)left;
    source->window_at = source->position;
    enum error error = storage_read(source->segment->file, source->position, source->window, wanted,
                                    &source->window_size);
    if (error != ERROR_NONE)
        source->window_size = 0;
    return error == ERROR_NONE && source->window_size < size ? ERROR_CORRUPT_MESSAGE : error;
}

enum error batch_source_next(struct batch_source *source, size_t buffer_bytes,
                             struct batch_header *ret_header)
{
    if (source->position == source->limit) /* A changed offset must not get a new seal. */
        return source->headers.is_known && source->headers.value != 0 ? ERROR_CORRUPT_MESSAGE
                                                                      : ERROR_NOT_FOUND;
    struct batch_header header;
    enum error error = window_need(source, buffer_bytes, BATCH_HEADER_BYTES);
    if (error == ERROR_NONE)
        error = batch_header_peek(source->window + (source->position - source->window_at),
                                  BATCH_HEADER_BYTES, &header);
    if (error == ERROR_NONE)
        error = window_need(source, buffer_bytes, header.size);
    if (error != ERROR_NONE)
        return error;
    const uint8_t *bytes = source->window + (source->position - source->window_at);
    error = batch_header_read(bytes, header.size, &header);
    if (error == ERROR_NONE &&
        (!batch_crc_valid(bytes, header.size) || header.base_offset < source->offset_min ||
         header.last_offset_delta < 0))
        error = ERROR_CORRUPT_MESSAGE;
    if (error != ERROR_NONE)
        return error;
    source->position += header.size;
    source->headers.value -= segment_header_term(&header);
    source->offset_min = batch_last_offset(&header) + 1;
    *ret_header = header;
    return ERROR_NONE;
}

void batch_source_close(struct batch_source *source)
{
    segment_unref(source->segment);
    source->segment = NULL;
}

void batch_source_done(struct batch_source *source)
{
    batch_source_close(source);
    memory_free(source->window);
    *source = (struct batch_source){0};
}
