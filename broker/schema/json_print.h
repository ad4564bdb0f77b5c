/* SPDX-License-Identifier: Apache-2.0 */
/* Appends JSON values to a text. The output does not depend on the locale. Pure. */
#ifndef BROKER_SCHEMA_JSON_PRINT_H
#define BROKER_SCHEMA_JSON_PRINT_H

#include "base/text.h"

/* As text_room, without a call while there is room: a record has dozens of small pieces. */
static inline char *json_print_room(struct text *text, size_t size)
{
    return text->capacity - text->size > size ? text->bytes + text->size : text_room(text, size);
}

/* The text now ends at `end`, which lies in that room. */
static inline void json_print_end(struct text *text, char *end)
{
    text->size = (size_t)(end - text->bytes);
    *end = '\0';
}

static inline void json_print_word(struct text *text, const char *word)
{
    size_t size = strlen(word);
    char *out = json_print_room(text, size);
    if (out != NULL)
        json_print_end(text, mempcpy(out, word, size));
}

/* `bytes` must be UTF-8. */
void json_print_string(struct text *text, struct slice bytes);
/* The same for any bytes. False: they are not UTF-8, and nothing is added. */
bool json_print_if_utf8(struct text *text, struct slice bytes);
void json_print_integer(struct text *text, int64_t value);
/* As a string. */
void json_print_base64(struct text *text, struct slice bytes);
/* With the fewest digits that read back the same. The strings "NaN", "Infinity" and "-Infinity"
 * stand for those values. */
void json_print_double(struct text *text, double value);
void json_print_float(struct text *text, float value);

#endif
