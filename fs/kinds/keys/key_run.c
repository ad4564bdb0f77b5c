/* SPDX-License-Identifier: Apache-2.0 */
/* Writes runs, and reads them with their checksums. */
#include "fs/kinds/keys/key_run.h"

#include "base/crc32c.h"
#include "base/polite.h"
#include "base/search.h"

enum { BLOCK_BYTES = 4096, WRITE_BYTES = 128 << 10, READ_BYTES = 64 << 10 };

struct fence {
    uint64_t last_order;
    uint64_t position;
    uint32_t size;
    uint32_t checksum;
};

static const struct fence *fences_of(const struct key_run *run)
{
    return (const void *)run->fences.bytes;
}

static enum error damage_note(struct failure *failure)
{
    return failure_because(failure, ERROR_STALE, "a file of the key index is damaged");
}

static enum error bytes_read(const struct key_run *run, uint64_t position, size_t size,
                             struct text *text, struct failure *failure)
{
    text->size = 0;
    if (!text_reserve(text, size))
        return ERROR_OUT_OF_MEMORY;
    text->size = size;
    enum error error = derived_file_read(run->file, position, text->bytes, size, failure);
    return error == ERROR_NONE ? ERROR_NONE : ERROR_STALE;
}

enum error key_run_open(struct key_run *run, struct derived_cache *cache, const char *name,
                        struct failure *failure)
{
    size_t size = run->head.block_count * sizeof(struct fence);
    enum error error = derived_file_open(cache, name, &run->file, failure);
    if (error != ERROR_NONE)
        return error;
    if (derived_file_size(run->file) != run->head.row_bytes + size)
        return damage_note(failure);
    error = bytes_read(run, run->head.row_bytes, size, &run->fences, failure);
    if (error == ERROR_NONE && crc32c(0, run->fences.bytes, size) != run->head.fences_checksum)
        return damage_note(failure);
    return error;
}

void key_run_close(struct key_run *run)
{
    derived_file_close(run->file);
    text_done(&run->fences);
    *run = (struct key_run){0};
}

/* ---- writing ---- */

static enum error block_end(struct key_run_writer *writer, bool is_last)
{
    struct key_run *run = &writer->run;
    struct text *unwritten = &writer->unwritten;
    size_t size = writer->block_bytes, held = unwritten->size;
    const struct fence fence = {writer->last_order, run->head.row_bytes, (uint32_t)size,
                                crc32c(0, unwritten->bytes + held - size, size)};
    text_add_bytes(&run->fences, &fence, sizeof fence);
    if (run->fences.failed)
        return ERROR_OUT_OF_MEMORY;
    run->head.block_count++;
    run->head.row_bytes += size;
    writer->block_bytes = 0;
    polite_offer();
    if (held < WRITE_BYTES && !is_last)
        return ERROR_NONE;
    unwritten->size = 0;
    return derived_file_write(run->file, run->head.row_bytes - held, unwritten->bytes, held,
                              writer->failure);
}

enum error key_run_add(struct key_run_writer *writer, const uint8_t *row)
{
    enum error error = writer->block_bytes < BLOCK_BYTES ? ERROR_NONE : block_end(writer, false);
    text_add_bytes(&writer->unwritten, row, key_row_size(row));
    writer->block_bytes += key_row_size(row);
    writer->last_order = key_row_order(row);
    return writer->unwritten.failed ? ERROR_OUT_OF_MEMORY : error;
}

enum error key_run_finish(struct key_run_writer *writer, enum error error)
{
    struct key_run *run = &writer->run;
    if (error == ERROR_NONE && writer->block_bytes > 0)
        error = block_end(writer, true);
    if (error == ERROR_NONE && run->fences.size > 0) {
        run->head.fences_checksum = crc32c(0, run->fences.bytes, run->fences.size);
        error = derived_file_write(run->file, run->head.row_bytes, run->fences.bytes,
                                   run->fences.size, writer->failure);
    }
    text_done(&writer->unwritten);
    if (error != ERROR_NONE)
        key_run_close(run);
    return error;
}

/* ---- reading ---- */

/* A look-up needs one block. The reads of a merge grow. */
static enum error blocks_read(struct key_cursor *cursor, struct failure *failure)
{
    uint32_t left = cursor->run->head.block_count - cursor->next, count = 0;
    size_t size = 0;
    cursor->at = NULL;
    if (left == 0)
        return ERROR_NONE;
    const struct fence *fences = fences_of(cursor->run) + cursor->next;
    while (count < left && count <= cursor->span && size < READ_BYTES)
        size += fences[count++].size;
    enum error error = bytes_read(cursor->run, fences->position, size, &cursor->blocks, failure);
    if (error != ERROR_NONE)
        return error;
    const uint8_t *bytes = (const uint8_t *)cursor->blocks.bytes;
    for (uint32_t i = 0; i < count; bytes += fences[i++].size)
        if (crc32c(0, bytes, fences[i].size) != fences[i].checksum)
            return damage_note(failure);
    cursor->next += count;
    cursor->span = count;
    cursor->at = (const uint8_t *)cursor->blocks.bytes;
    polite_offer();
    return ERROR_NONE;
}

enum error key_cursor_next(struct key_cursor *cursor, struct failure *failure)
{
    enum error error = ERROR_NONE;
    const struct key_rows *rows = cursor->rows;
    if (rows != NULL) {
        cursor->at = cursor->next < rows->count ? key_rows_at(rows, cursor->next++) : NULL;
    } else {
        cursor->at += key_row_size(cursor->at);
        if (cursor->at == (const uint8_t *)cursor->blocks.bytes + cursor->blocks.size)
            error = blocks_read(cursor, failure);
    }
    if (cursor->at != NULL)
        key_row_read(cursor->at, &cursor->row);
    return error;
}

enum error key_cursor_seek(struct key_cursor *cursor, uint64_t order, struct failure *failure)
{
    if (cursor->rows != NULL) {
        cursor->next = key_rows_seek(cursor->rows, order);
        return key_cursor_next(cursor, failure);
    }
    cursor->next = lower_bound(i, cursor->next, cursor->run->head.block_count,
                               fences_of(cursor->run)[i].last_order < order);
    enum error error = blocks_read(cursor, failure);
    if (cursor->at == NULL)
        return error;
    while (key_row_order(cursor->at) < order) /* The block's last row ends this. */
        cursor->at += key_row_size(cursor->at);
    key_row_read(cursor->at, &cursor->row);
    return ERROR_NONE;
}
