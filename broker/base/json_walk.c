/* SPDX-License-Identifier: Apache-2.0 */
/* Strings hold most bytes of a record, so they are passed eight bytes at a time. */
#include "base/json_walk.h"

#include "base/byteorder.h"

/* The next quote or backslash, or `end`. A borrow out of a byte says that the byte was zero. */
static inline const uint8_t *special_find(const uint8_t *at, const uint8_t *end)
{
    static const uint64_t ones = UINT64_MAX / 255, signs = UINT64_MAX / 255 * 128;
    for (; end - at >= 8; at += 8) {
        uint64_t word = load_le64(at), quotes = word ^ ones * '"', backslashes = word ^ ones * '\\';
        uint64_t found = ((quotes - ones) | (backslashes - ones)) & ~word & signs;
        if (found != 0)
            return at + __builtin_ctzll(found) / 8;
    }
    while (at < end && *at != '"' && *at != '\\')
        at++;
    return at;
}

/* `at` is behind the opening quote. */
static inline const uint8_t *string_end(const uint8_t *at, const uint8_t *end)
{
    for (; (at = special_find(at, end)) < end; at += 2) {
        if (*at == '"')
            return at + 1;
        if (end - at < 2)
            break;
    }
    return NULL;
}

/* An opening bracket ends no word, so that 1{} does not pass for two values. */
static inline const uint8_t *token_end(const uint8_t *at, const uint8_t *end)
{
    if (*at == '"')
        return string_end(at + 1, end);
    if (byte_is_json_mark(*at++))
        return at;
    while (at < end && !byte_is_blank(*at) && *at != ',' && *at != ':' && *at != '}' && *at != ']')
        at++;
    return at;
}

const uint8_t *json_value_end(const uint8_t *at, const uint8_t *end)
{
    enum { SQUARE_TO_CURLY = '{' - '[' };
    if (*at != '{' && *at != '[')
        return token_end(at, end);
    for (size_t depth = 0; at != NULL && at < end;) {
        uint8_t byte = *at++;
        if (byte == '"')
            at = string_end(at, end);
        else if ((byte | SQUARE_TO_CURLY) == '{')
            depth++;
        else if ((byte | SQUARE_TO_CURLY) == '}' && --depth == 0)
            return at;
    }
    return NULL;
}

static inline struct slice take(struct slice *text, bool is_whole_value)
{
    if (text->size == 0)
        return SLICE_EMPTY;
    const uint8_t *at = text->data, *end = at + text->size;
    while (at < end && byte_is_blank(*at))
        at++;
    const uint8_t *behind = at == end        ? end
                            : is_whole_value ? json_value_end(at, end)
                                             : token_end(at, end);
    if (behind == NULL)
        behind = end;
    *text = slice_from(behind, (size_t)(end - behind));
    return slice_from(at, (size_t)(behind - at));
}

struct slice json_token_take(struct slice *text)
{
    return take(text, false);
}

struct slice json_value_take(struct slice *text)
{
    return take(text, true);
}
