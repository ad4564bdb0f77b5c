/* SPDX-License-Identifier: Apache-2.0 */
/* Puts a text reader at a place, and tells where it is. */
#include "fs/kinds/records/text_reader.h"

#include "base/assertion.h"
#include "log/shared_start.h"

void text_reader_begin(struct text_reader *reader, const struct mark *mark, uint64_t position)
{
    reader->sequential = true;
    reader->text_position = mark->text;
    reader->next_position = position;
    reader->output_position = mark->position;
    reader->marked_position = mark->position;
    reader->latest = (struct mark){0};
    reader->counted_from = mark->offset;
    reader->restarts = false;
    reader->measures = false;
    reader->shown_offset = mark->offset;
    reader->anchor = (struct text_anchor){.offset = mark->offset, .moves = UINT32_MAX};
}

void text_reader_place(struct text_reader *reader, const struct text_source *source,
                       uint64_t position)
{
    struct mark mark = {.position = 0, .text = source->base, .offset = source->first_offset};
    if (source->format != NULL)
        marks_find(source->marks, source->base, position, &mark);
    else if (position > 0)
        mark = (struct mark){position, source->base + position - source->surplus, -1};
    text_reader_begin(reader, &mark, position);
    /* On a replica that has compacted less, the base lies in the middle of the text. */
    if (mark.position == 0 && mark.offset < 0 && source->is_compacted)
        reader->anchor.offset = source->start_offset;
}

bool text_reader_has_own_positions(const struct text_reader *reader,
                                   const struct text_source *source)
{
    if (!reader->sequential || reader->is_seeking || format_is_stored(source->format))
        return false;
    if (source->format != NULL)
        return reader->marked_position == UINT64_MAX;
    return reader->text_position - source->base + source->surplus != reader->next_position;
}

bool text_reader_mark(const struct text_reader *reader, bool has_format, struct mark *ret_mark)
{
    bool is_begun = reader->located && reader->next_offset >= 0 && reader->skip_bytes == 0;
    uint64_t rest = reader->newline_due ? reader->value.size + !has_format : 0;
    *ret_mark = (struct mark){
        .position = (has_format ? reader->output_position : reader->next_position) + rest,
        .text = reader->text_position + (has_format ? 0 : rest),
        .offset = is_begun ? reader->next_offset : reader->anchor.offset,
    };
    return reader->sequential;
}

bool text_reader_rest(struct text_reader *reader, struct block_pool *pool)
{
    struct text rest = {0};
    bool is_within_a_line = reader->newline_due;
    if (!reader->located && is_within_a_line)
        return true;
    if (reader->skip_bytes > 0)
        return false;
    /* The record may be gone when the reader goes on, and half a line must not meet another. */
    if (is_within_a_line)
        text_add_bytes(&rest, reader->value.data, reader->value.size);
    if (rest.failed)
        return false;
    if (reader->located && reader->next_offset >= 0)
        reader->anchor = (struct text_anchor){.offset = reader->next_offset, .moves = UINT32_MAX};
    text_reader_unlocate(reader, pool);
    reader->line = rest;
    reader->value = rest.size == 0 ? SLICE_EMPTY : slice_from(rest.bytes, rest.size);
    reader->newline_due = is_within_a_line;
    return true;
}

bool text_reader_is_at_deleted(const struct text_reader *reader)
{
    return reader->located && !reader->is_seeking && reader->skip_bytes == 0 &&
           reader->next_offset >= 0 &&
           reader->next_offset < log_slice_deleted_below(&reader->window.slice);
}

enum error text_reader_resume(struct text_reader *reader, bool has_format, const struct mark *mark,
                              struct slice before, uint64_t position)
{
    uint64_t begin = mark->position - before.size;
    ASSERT(before.size <= mark->position && position >= begin);
    text_reader_begin(reader, mark, position);
    if (!has_format)
        reader->text_position += position - mark->position;
    if (position > mark->position) {
        reader->anchor.offset = has_format ? mark->offset : -1;
        reader->is_seeking = true;
        return ERROR_NONE;
    }
    size_t given = (size_t)(position - begin);
    if (given > 0)
        text_trail_add(&reader->trail, begin, before.data, given);
    if (given == before.size)
        return ERROR_NONE;
    text_add_bytes(&reader->line, before.data + given, before.size - given);
    if (reader->line.failed)
        return ERROR_OUT_OF_MEMORY;
    /* A reader of values adds the last newline itself. */
    reader->value = slice_from(reader->line.bytes, reader->line.size - !has_format);
    reader->newline_due = true;
    reader->output_position = position;
    return ERROR_NONE;
}
