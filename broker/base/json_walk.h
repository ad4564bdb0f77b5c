/* SPDX-License-Identifier: Apache-2.0 */
/* Finds where the parts of a JSON text end. It is quick because it checks nothing: any bytes are
 * safe, but only schema/json_scan.h says whether they are JSON. Pure. */
#ifndef BROKER_BASE_JSON_WALK_H
#define BROKER_BASE_JSON_WALK_H

#include "base/slice.h"

static inline bool byte_is_blank(uint8_t byte)
{
    return byte == ' ' || byte == '\n' || byte == '\r' || byte == '\t';
}

static inline bool byte_is_json_mark(uint8_t byte)
{
    return byte == ',' || byte == ':' || byte == '{' || byte == '}' || byte == '[' || byte == ']';
}

/* The place behind the value whose first byte is at `at`, which lies before `end`. A stray mark
 * counts as a value. NULL: a string, an array or an object is not closed. */
const uint8_t *json_value_end(const uint8_t *at, const uint8_t *end);

/* These two skip blanks, and then take at least one byte off the text, unless it has ended. A part
 * that is not closed reaches to the end. */

/* A string with its quotes, a mark, or a word such as a number. */
struct slice json_token_take(struct slice *text);
struct slice json_value_take(struct slice *text);

/* False: the next token is not this mark, and the text stays as it is. */
static inline bool json_mark_take(struct slice *text, uint8_t mark)
{
    size_t at = 0;
    while (at < text->size && byte_is_blank(text->data[at]))
        at++;
    if (at == text->size || text->data[at] != mark)
        return false;
    *text = slice_from(text->data + at + 1, text->size - at - 1);
    return true;
}

#endif
