/* SPDX-License-Identifier: Apache-2.0 */
/* The record under way. */
#include "fs/formats/blob.h"

#include "base/memory.h"
#include "fs/formats/lines.h"

static enum error refuse(struct lines *lines, enum error error)
{
    lines_drop_kept(lines);
    lines->refusing = error;
    return error;
}

enum error blob_put(const struct blob *blob, struct lines *lines, uint64_t position, bool appends,
                    struct slice piece, size_t size_max)
{
    if (lines->refusing != ERROR_NONE)
        return lines->refusing;
    uint64_t at = appends ? lines->kept_size : position - blob->begin;
    if (!appends && position < blob->begin)
        return ERROR_NOT_PERMITTED;
    if (at > size_max || piece.size > size_max - at)
        return refuse(lines, ERROR_MESSAGE_TOO_LARGE);
    if (lines_put_at(lines, (size_t)at, piece) != ERROR_NONE)
        return refuse(lines, ERROR_OUT_OF_MEMORY);
    return ERROR_NONE;
}

enum error blob_resize(const struct blob *blob, struct lines *lines, uint64_t size, size_t size_max)
{
    if (size == blob->begin) {
        lines_drop_kept(lines);
        lines->refusing = ERROR_NONE;
        return ERROR_NONE;
    }
    if (size > blob->begin && size - blob->begin < lines->kept_size) {
        lines->kept_size = (size_t)(size - blob->begin);
        lines->turn++;
        return ERROR_NONE;
    }
    return blob_put(blob, lines, size, false, SLICE_EMPTY, size_max);
}

void blob_end(struct blob *blob, const struct lines *lines)
{
    blob->begin += lines->kept_size;
    blob_done(blob);
}

void blob_done(struct blob *blob)
{
    memory_free((void *)blob->key.data);
    blob->key = SLICE_NULL;
}
