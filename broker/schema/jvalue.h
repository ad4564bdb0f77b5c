/* SPDX-License-Identifier: Apache-2.0 */
/* A JSON value, read exactly: a number keeps its text, and a string or a name may hold any
 * character. A document is one block of at most 7 times the size of its text. It never changes.
 * Pure.
 *
 * Every accessor takes NULL and values of another kind, and then gives NULL, 0 or a null slice. */
#ifndef BROKER_SCHEMA_JVALUE_H
#define BROKER_SCHEMA_JVALUE_H

#include "base/arena.h"
#include "schema/schema.h"

enum jvalue_kind {
    JVALUE_ABSENT, /* The kind of NULL. */
    JVALUE_NULL,
    JVALUE_FALSE,
    JVALUE_TRUE,
    JVALUE_NUMBER,
    JVALUE_STRING,
    JVALUE_ARRAY,
    JVALUE_OBJECT,
};

/* The content follows this byte. */
struct jvalue {
    uint8_t kind;
};

/* For two members with one name. */
enum jvalue_repeats { JVALUE_REFUSE_REPEATS, JVALUE_KEEP_LAST /* In the place of the first. */ };

/* The value lies in the arena, and does not point into the text. MALFORMED has a problem, and also
 * stands for a text that is too deep or too large. OUT_OF_MEMORY. */
enum error jvalue_parse(struct slice text, enum jvalue_repeats repeats, int depth_max,
                        struct arena *arena, const struct jvalue **ret_value,
                        struct schema_problem *problem);

static inline enum jvalue_kind jvalue_kind(const struct jvalue *value)
{
    return value == NULL ? JVALUE_ABSENT : (enum jvalue_kind)value->kind;
}

static inline bool jvalue_is(const struct jvalue *value, enum jvalue_kind kind)
{
    return jvalue_kind(value) == kind;
}

static inline bool jvalue_is_boolean(const struct jvalue *value)
{
    return jvalue_is(value, JVALUE_TRUE) || jvalue_is(value, JVALUE_FALSE);
}

/* A NUL follows each of these three slices. The string is UTF-8, without its escapes. */
struct slice jvalue_string(const struct jvalue *value);
/* As it was written, for number.h. */
struct slice jvalue_number(const struct jvalue *value);
/* Either of the two: many writers put large numbers in quotes. */
struct slice jvalue_number_or_string(const struct jvalue *value);

/* The string up to its first NUL. */
static inline const char *jvalue_text(const struct jvalue *value)
{
    return (const char *)jvalue_string(value).data;
}

static inline bool jvalue_is_text(const struct jvalue *value, const char *text)
{
    return slice_equals_text(jvalue_string(value), text);
}

/* ---- arrays ---- */

size_t jvalue_length(const struct jvalue *array);
const struct jvalue *jvalue_at(const struct jvalue *array, size_t index);

/* ---- objects ---- */

struct jvalue_member {
    struct slice name;        /* A NUL follows it. */
    const struct jvalue *key; /* The name as a string. */
    const struct jvalue *value;
};

size_t jvalue_member_count(const struct jvalue *object);
/* In the order of the text, and in the order of the names' bytes. `index` is below the count. */
struct jvalue_member jvalue_member(const struct jvalue *object, size_t index);
struct jvalue_member jvalue_sorted_member(const struct jvalue *object, size_t index);
/* A binary search. */
const struct jvalue *jvalue_find(const struct jvalue *object, struct slice name);

static inline const struct jvalue *jvalue_get(const struct jvalue *object, const char *name)
{
    return jvalue_find(object, slice_of(name));
}

#endif
