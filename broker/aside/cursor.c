/* SPDX-License-Identifier: Apache-2.0 */
/* Cuts the bytes of a log into checked batches. */
#include "aside/cursor.h"

#include "base/list.h"

/* A longer batch has a damaged length. */
enum { BATCH_BYTES_MAX = 256 << 20, MEMORY_READ_BYTES = 1 << 16 };

#define OFFSET_MAX (INT64_C(1) << 62)

static struct slice unused(const struct aside_cursor *cursor)
{
    return cursor->bytes.size == 0
               ? SLICE_EMPTY
               : slice_from(cursor->bytes.bytes + cursor->used, cursor->bytes.size - cursor->used);
}

/* False: there were no more bytes. */
static bool read_more(struct aside_cursor *cursor, int64_t at)
{
    struct text *bytes = &cursor->bytes;
    size_t kept = bytes->size - cursor->used;
    if (kept > 0 && cursor->used > 0)
        memmove(bytes->bytes, bytes->bytes + cursor->used, kept);
    bytes->size = kept;
    cursor->used = 0;
    cursor->error = cursor->log->read(cursor->log, cursor->segment, at, bytes);
    if (cursor->error == ERROR_NONE && bytes->failed)
        cursor->error = ERROR_OUT_OF_MEMORY;
    cursor->position += (int64_t)(bytes->size - kept);
    return cursor->error == ERROR_NONE && bytes->size > kept;
}

static bool batch_take(struct aside_cursor *cursor)
{
    struct slice rest = unused(cursor);
    if (batch_header_read(rest.data, rest.size, &cursor->batch) != ERROR_NONE)
        return false;
    cursor->used += cursor->batch.size;
    return true;
}

/* The checksum does not cover the base offset. */
static bool is_sound(const struct batch_header *batch, int64_t lowest_offset)
{
    return batch->base_offset >= lowest_offset && batch->base_offset < OFFSET_MAX &&
           batch->last_offset_delta >= 0 && batch_crc_valid(batch->bytes, batch->size);
}

static bool live_batch(struct aside_cursor *cursor)
{
    if (cursor->next_offset >= cursor->log->end_offset)
        return false;
    bool is_whole = batch_take(cursor);
    if (!is_whole) {
        cursor->used = cursor->bytes.size; /* An answer may end in a part of a batch. */
        if (!read_more(cursor, cursor->next_offset))
            return false;
        is_whole = batch_take(cursor);
    }
    if (!is_whole || !is_sound(&cursor->batch, 0) ||
        batch_last_offset(&cursor->batch) < cursor->next_offset)
        cursor->error = ERROR_CORRUPT_MESSAGE;
    return cursor->error == ERROR_NONE && cursor->batch.base_offset < cursor->log->end_offset;
}

static bool segment_has(struct aside_cursor *cursor, size_t size)
{
    while (unused(cursor).size < size) {
        if (!read_more(cursor, cursor->position))
            return false;
    }
    return true;
}

/* Behind a damaged header no batch of the segment can be found with certainty. */
static bool segment_batch(struct aside_cursor *cursor)
{
    struct batch_header header;
    return segment_has(cursor, BATCH_HEADER_BYTES) &&
           batch_header_peek(unused(cursor).data, BATCH_HEADER_BYTES, &header) == ERROR_NONE &&
           header.size <= BATCH_BYTES_MAX && segment_has(cursor, header.size) && batch_take(cursor);
}

static bool copy_batch(struct aside_cursor *cursor)
{
    while (cursor->error == ERROR_NONE && cursor->segment < cursor->log->segment_count) {
        if (!segment_batch(cursor)) {
            cursor->damage_count += unused(cursor).size > 0;
            cursor->used = cursor->bytes.size;
            cursor->position = cursor->segment_offset = 0;
            cursor->segment++;
        } else if (!is_sound(&cursor->batch, cursor->segment_offset)) {
            cursor->damage_count++;
        } else {
            /* Segments overlap after a compaction that a crash has cut short. */
            cursor->segment_offset = batch_last_offset(&cursor->batch) + 1;
            if (cursor->segment_offset > cursor->next_offset)
                return true;
            if (cursor->segment_offset <= cursor->from && cursor->next_offset == cursor->from)
                cursor->damage_count = 0;
        }
    }
    return false;
}

static void walk_end(struct aside_cursor *cursor)
{
    if (cursor->is_walking)
        record_walk_done(&cursor->walk);
    cursor->is_walking = false;
}

void aside_cursor_init(struct aside_cursor *cursor, struct aside_log *log, int64_t from)
{
    if (from < aside_log_start(log))
        from = aside_log_start(log);
    *cursor = (struct aside_cursor){.log = log, .from = from, .next_offset = from};
    codec_context_init(&cursor->codecs);
    while (cursor->segment + 1 < log->segment_count && log->segments[cursor->segment + 1] <= from)
        cursor->segment++;
}

bool aside_cursor_batch(struct aside_cursor *cursor)
{
    walk_end(cursor);
    bool has_batch = cursor->error == ERROR_NONE &&
                     (cursor->log->segments == NULL ? live_batch(cursor) : copy_batch(cursor));
    if (has_batch)
        cursor->next_offset = batch_last_offset(&cursor->batch) + 1;
    else
        cursor->batch = (struct batch_header){0};
    return has_batch;
}

bool aside_cursor_record(struct aside_cursor *cursor)
{
    if (cursor->error != ERROR_NONE || cursor->batch.record_count == 0)
        return false;
    if (!cursor->is_walking)
        (void)record_walk_init(&cursor->walk, &cursor->batch, &cursor->codecs,
                               CODEC_DECOMPRESSED_BYTES_MAX); /* The walk keeps the error. */
    cursor->is_walking = true;
    while (record_walk_next(&cursor->walk, &cursor->record)) {
        if (cursor->record.offset >= cursor->from)
            return true;
    }
    cursor->error = cursor->walk.error;
    return false;
}

bool aside_cursor_next(struct aside_cursor *cursor)
{
    while (!aside_cursor_record(cursor)) {
        if (!aside_cursor_batch(cursor))
            return false;
    }
    return true;
}

enum error aside_cursor_done(struct aside_cursor *cursor)
{
    walk_end(cursor);
    text_done(&cursor->bytes);
    codec_context_done(&cursor->codecs);
    return cursor->error;
}

/* ---- a log in memory ---- */

static enum error memory_read(struct aside_log *log, uint32_t segment, int64_t at,
                              struct text *bytes)
{
    struct slice all = container_of(log, struct aside_memory_log, log)->bytes;
    struct batch_header header = {0};
    size_t position = log->segments == NULL ? 0 : (size_t)at;
    (void)segment;
    while (log->segments == NULL && position < all.size &&
           batch_header_read(all.data + position, all.size - position, &header) == ERROR_NONE &&
           batch_last_offset(&header) < at)
        position += header.size;
    size_t most = header.size + MEMORY_READ_BYTES;
    if (position < all.size)
        text_add_bytes(bytes, all.data + position,
                       all.size - position < most ? all.size - position : most);
    return ERROR_NONE;
}

void aside_memory_log_init(struct aside_memory_log *memory, struct slice bytes, bool is_live)
{
    struct aside_log *log = &memory->log;
    struct batch_header header;
    *memory = (struct aside_memory_log){.log.read = memory_read, .bytes = bytes};
    for (size_t at = 0;
         at < bytes.size &&
         batch_header_read(bytes.data + at, bytes.size - at, &header) == ERROR_NONE &&
         is_sound(&header, 0);
         at += header.size) {
        if (at == 0)
            log->start_offset = memory->base_offset = header.base_offset;
        log->stable_offset = log->end_offset = batch_last_offset(&header) + 1;
    }
    log->segments = is_live ? NULL : &memory->base_offset;
    log->segment_count = !is_live;
}
