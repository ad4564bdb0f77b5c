/* SPDX-License-Identifier: Apache-2.0 */
/* Collecting the pieces of a value. */
#include "fs/formats/value.h"

#include "base/typed_text.h"

off_t value_begin_if_lost(const struct value *value)
{
    enum { BEFORE_EVERY_WRITE = -2 };
    return value->failed_size > 0 || value->unplaced > 0 ? BEFORE_EVERY_WRITE : value->begin;
}

void value_refuse(struct value *value, enum error error)
{
    value->begin = value_begin_if_lost(value);
    value->text.size = 0;
    value->text.failed = false;
    value->refused = error;
    value->failed_size = value->unplaced = 0;
    value->is_sealed = false;
}

void value_reset(struct value *value)
{
    value_refuse(value, ERROR_NONE);
    value->is_lost = false;
    value->begin = VALUE_ANYWHERE;
}

void value_fail(struct value *value, enum error error, off_t position, size_t size)
{
    value->refused = error;
    value->failed_at = position;
    value->failed_size = size;
}

void value_interrupt(struct value *value, size_t size)
{
    value->text.size -= size;
    value->failed_size = 0;
    value->refused = ERROR_INTERRUPTED;
}

static enum error refuse(struct value *value, enum error error)
{
    value_refuse(value, error);
    return error;
}

static bool starts_over(const struct value *value, off_t position, bool appends)
{
    return !appends && (value->begin == VALUE_ANYWHERE || position <= value->begin);
}

static bool follows_failure(const struct value *value, off_t position, bool appends)
{
    return value->failed_size > 0 && (appends || position == value->failed_at);
}

bool value_continues_failure(const struct value *value, off_t position, bool appends,
                             struct slice piece)
{
    if (!follows_failure(value, position, appends))
        return false;
    const char *failed = value->text.bytes + value->text.size - value->failed_size;
    return !slice_equals(piece, slice_from(failed, value->failed_size));
}

bool value_stays_refused(const struct value *value, off_t position, bool appends)
{
    return value->refused != ERROR_NONE && value->refused != ERROR_INTERRUPTED &&
           !follows_failure(value, position, appends) &&
           (value->has_lines || !starts_over(value, position, appends));
}

/* The place in the text at which the piece goes; SIZE_MAX: it has none. */
static size_t place_of(struct value *value, off_t position, bool appends, struct slice piece)
{
    size_t size = value->text.size;
    if (value_continues_failure(value, position, appends, piece)) {
        value->unplaced += value->failed_size;
        return size;
    }
    if (follows_failure(value, position, appends)) {
        value->is_sealed = true;
        return size - value->failed_size;
    }
    /* An interrupted piece that continued the first, failed one comes again at the beginning. */
    bool is_resumed = size > 0 && size == value->unplaced && position == value->begin;
    if (!is_resumed && starts_over(value, position, appends)) {
        value_reset(value);
        value->begin = position;
        return 0;
    }
    if (appends)
        return size;
    uint64_t at = (uint64_t)(position - value->begin) + value->unplaced;
    return at > size || (at < size && value->unplaced > 0) ? SIZE_MAX : (size_t)at;
}

enum error value_add(struct value *value, off_t position, bool appends, struct slice piece)
{
    if (value_stays_refused(value, position, appends) ||
        (value->is_sealed && value_continues_failure(value, position, appends, piece)))
        return value->refused;
    size_t at = place_of(value, position, appends, piece);
    if (at == SIZE_MAX)
        return refuse(value, ERROR_INVALID_REQUEST);
    value->refused = ERROR_NONE;
    value->failed_size = 0;
    size_t bytes_max = value->bytes_max == 0 ? VALUE_TEXT_BYTES_MAX : value->bytes_max;
    if (piece.size > bytes_max - at)
        return refuse(value, ERROR_MESSAGE_TOO_LARGE);
    if (at < value->outlined) {
        value->outline = (struct outline){0};
        value->outlined = value->checked_size = 0;
    }
    value->text.size = at;
    text_add_bytes(&value->text, piece.data, piece.size);
    return value->text.failed ? refuse(value, ERROR_OUT_OF_MEMORY) : ERROR_NONE;
}

bool value_schema_is_due(struct value *value)
{
    enum { ALWAYS_BYTES = 1024 }; /* A person who types hears of a mistake in its line. */
    size_t size = value->text.size;
    bool had_ended = value->outline.has_ended;
    while (value->outlined < size)
        outline_take(&value->outline, (uint8_t)value->text.bytes[value->outlined++]);
    if (size > ALWAYS_BYTES && size < 2 * value->checked_size &&
        value->outline.has_ended == had_ended)
        return false;
    value->checked_size = size;
    return true;
}

bool value_piece_is_full(size_t size)
{
    /* The kernel cuts a large write at a page of the caller's memory, after 32 pages or more. */
    enum { BUFFER_UNIT_BYTES = 512 /* That of dd. */, CUT_BYTES_MIN = 31 * 4096 };
    return size % BUFFER_UNIT_BYTES == 0 || size >= CUT_BYTES_MIN;
}

size_t value_due_size(struct value *value, enum value_kind kind, size_t piece_size,
                      bool seems_whole)
{
    struct slice text = slice_from(value->text.bytes, value->text.size), found;
    size_t new_size = piece_size < text.size ? piece_size : text.size;
    if (seems_whole || value_is_line(value) ||
        (new_size > 0 && typed_has_nul(slice_from(text.data + text.size - new_size, new_size))))
        return kind != VALUE_SCHEMA || value_schema_is_due(value) ? text.size : 0;
    if (text.size == 0)
        return 0;
    if (kind == VALUE_SCHEMA) /* The end of its JSON shows even in a full buffer. */
        return value_schema_is_due(value) && value->outline.has_ended ? text.size : 0;
    const uint8_t *newline = memrchr(text.data, '\n', text.size);
    size_t ended = newline == NULL ? 0 : (size_t)(newline + 1 - text.data);
    struct slice rest = slice_from(text.data + ended, text.size - ended);
    /* Two bytes may be the start of a byte order mark. */
    bool may_be_mark = rest.size <= 2 && rest.data[0] == 0xef;
    if (kind == VALUE_DOCUMENT ? typed_has_inner_return(typed_without_mark(rest))
                               : !may_be_mark && value_find(text, kind, &found) != NULL)
        return text.size;
    /* More follows a full buffer, and a check for each would cost the square of the size. */
    bool has_new_line = piece_size > rest.size && !value_piece_is_full(piece_size);
    return kind == VALUE_DOCUMENT && has_new_line ? ended : 0;
}

const char *value_find(struct slice text, enum value_kind kind, struct slice *ret_value)
{
    struct slice line = SLICE_EMPTY;
    struct slice second;
    struct typed_text reader =
        typed_text_start(text, kind <= VALUE_ORDER ? TYPED_SETTINGS : TYPED_DATA);
    if (kind >= VALUE_DOCUMENT) {
        *ret_value = typed_without_mark(text);
        return reader.problem;
    }
    bool has_line = typed_text_next(&reader, &line);
    if (!has_line && reader.has_comment)
        line = SLICE_NULL;
    *ret_value = kind <= VALUE_ORDER ? typed_without_comment(line) : line;
    if (has_line && typed_text_next(&reader, &second))
        return "a value is one line: open the file again to write another";
    return reader.problem;
}

void value_done(struct value *value)
{
    text_done(&value->text);
}
