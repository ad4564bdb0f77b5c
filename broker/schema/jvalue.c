/* SPDX-License-Identifier: Apache-2.0 */
/* json_scan checks and counts the text. A second pass then writes the values, one behind the other,
 * into a block of the counted size. A word has 4 bytes and is not aligned.
 *
 *     number   kind, text, NUL
 *     string   kind, size, bytes, NUL
 *     array    kind, count, end, elements, the offset of each element
 *     object   kind, count, end, names and values, the names' offsets by name, the same in order
 *
 * `end` and the offsets count from the container's kind. */
#include "schema/jvalue.h"

#include "base/assertion.h"
#include "base/escape.h"
#include "schema/json_scan.h"

#include <stdlib.h>

#define WORD sizeof(uint32_t)
#define COUNT_AT 1
#define END_AT (1 + WORD)
#define STRING_HEAD (1 + WORD)
#define CONTAINER_HEAD (1 + 2 * WORD)

static size_t word_get(const void *base, size_t offset)
{
    uint32_t word;
    memcpy(&word, (const uint8_t *)base + offset, WORD);
    return word;
}

static void word_put(void *base, size_t offset, size_t value)
{
    uint32_t word = (uint32_t)value;
    memcpy((uint8_t *)base + offset, &word, WORD);
}

/* ---- reading ---- */

struct slice jvalue_string(const struct jvalue *value)
{
    if (!jvalue_is(value, JVALUE_STRING))
        return SLICE_NULL;
    return slice_from(value + STRING_HEAD, word_get(value, COUNT_AT));
}

struct slice jvalue_number(const struct jvalue *value)
{
    return jvalue_is(value, JVALUE_NUMBER) ? slice_of((const char *)(value + 1)) : SLICE_NULL;
}

struct slice jvalue_number_or_string(const struct jvalue *value)
{
    return jvalue_is(value, JVALUE_NUMBER) ? jvalue_number(value) : jvalue_string(value);
}

static inline size_t size_of(const struct jvalue *value)
{
    if (value->kind >= JVALUE_ARRAY)
        return word_get(value, END_AT);
    if (value->kind == JVALUE_STRING)
        return STRING_HEAD + word_get(value, COUNT_AT) + 1;
    return value->kind == JVALUE_NUMBER ? jvalue_number(value).size + 2 : 1;
}

/* Follows the offset that lies so many words before the container's end. */
static const struct jvalue *child(const struct jvalue *container, size_t words)
{
    return container + word_get(container, word_get(container, END_AT) - words * WORD);
}

size_t jvalue_length(const struct jvalue *array)
{
    return jvalue_is(array, JVALUE_ARRAY) ? word_get(array, COUNT_AT) : 0;
}

const struct jvalue *jvalue_at(const struct jvalue *array, size_t index)
{
    size_t count = jvalue_length(array);
    return index < count ? child(array, count - index) : NULL;
}

size_t jvalue_member_count(const struct jvalue *object)
{
    return jvalue_is(object, JVALUE_OBJECT) ? word_get(object, COUNT_AT) : 0;
}

static inline struct jvalue_member member_in(const struct jvalue *object, size_t tables,
                                             size_t index)
{
    size_t count = jvalue_member_count(object);
    ASSERT(index < count);
    const struct jvalue *key = child(object, tables * count - index);
    return (struct jvalue_member){jvalue_string(key), key, key + size_of(key)};
}

struct jvalue_member jvalue_member(const struct jvalue *object, size_t index)
{
    return member_in(object, 1, index);
}

struct jvalue_member jvalue_sorted_member(const struct jvalue *object, size_t index)
{
    return member_in(object, 2, index);
}

const struct jvalue *jvalue_find(const struct jvalue *object, struct slice name)
{
    for (size_t low = 0, high = jvalue_member_count(object); low < high;) {
        size_t middle = (low + high) / 2;
        struct jvalue_member member = jvalue_sorted_member(object, middle);
        int order = slice_compare(name, member.name);
        if (order == 0)
            return member.value;
        if (order < 0)
            high = middle;
        else
            low = middle + 1;
    }
    return NULL;
}

/* ---- building, from a text whose grammar is right ---- */

struct builder {
    struct slice text;
    const uint8_t *at, *end;
    uint8_t *out;
    enum jvalue_repeats repeats;
    struct schema_problem *problem;
};

static bool build(struct builder *builder);

static uint8_t next_token(struct builder *builder)
{
    while (*builder->at <= ' ' || *builder->at == ',' || *builder->at == ':')
        builder->at++;
    return *builder->at;
}

static inline bool build_string(struct builder *builder)
{
    uint8_t *head = builder->out;
    builder->out += STRING_HEAD;
    for (builder->at++;;) {
        size_t size = plain_run(builder->at, (size_t)(builder->end - builder->at), '"');
        const uint8_t *mark = builder->at + size;
        builder->out = mempcpy(builder->out, builder->at, size);
        builder->at = mark + 1;
        if (*mark == '"')
            break;
        size = unescape_json(&builder->at, builder->end, builder->out);
        if (size == 0) {
            (void)json_refuse_at(builder->text, mark, "half of a surrogate pair is no character",
                                 builder->problem);
            return false;
        }
        builder->out += size;
    }
    *head = JVALUE_STRING;
    word_put(head, COUNT_AT, (size_t)(builder->out - head) - STRING_HEAD);
    *builder->out++ = '\0';
    return true;
}

static inline struct slice name_at(const void *object, const void *word)
{
    return jvalue_string((const struct jvalue *)object + word_get(word, 0));
}

static int by_offset(const void *a, const void *b)
{
    return (word_get(a, 0) > word_get(b, 0)) - (word_get(a, 0) < word_get(b, 0));
}

static int by_name(const void *a, const void *b, void *object)
{
    int order = slice_compare(name_at(object, a), name_at(object, b));
    return order != 0 ? order : by_offset(a, b);
}

/* Of the members with one name, the last takes the place of the first. `table` has the offsets by
 * name and as much room again. Leaves the offsets in order, and returns their count. */
static size_t drop_repeats(const uint8_t *object, uint8_t *table, size_t count)
{
    const uint8_t *sorted = memcpy(table + count * WORD, table, count * WORD);
    size_t kept = 0;
    /* Pairs of the first and the last offset overwrite only words that were read. */
    for (size_t i = 0; i < count; i++, kept++) {
        size_t first = word_get(sorted, i * WORD);
        while (i + 1 < count && slice_equals(name_at(object, sorted + i * WORD),
                                             name_at(object, sorted + (i + 1) * WORD)))
            i++;
        word_put(table, (2 * kept + 1) * WORD, word_get(sorted, i * WORD));
        word_put(table, 2 * kept * WORD, first);
    }
    qsort(table, kept, 2 * WORD, by_offset);
    for (size_t i = 0; i < kept; i++)
        word_put(table, i * WORD, word_get(table, (2 * i + 1) * WORD));
    return kept;
}

/* Most objects are small, and their names differ in the first bytes. Then numbers are sorted, which
 * is far faster than qsort. False: it is no such object, and the table is unchanged. */
static bool sort_by_first_bytes(const uint8_t *object, uint8_t *table, size_t count)
{
    enum { FEW = 32, NAME_BYTES = 6, OFFSET_BITS = 16 };
    uint64_t keys[FEW];
    if (count > FEW || table - object > UINT16_MAX)
        return false;
    for (size_t i = 0; i < count; i++) {
        struct slice name = name_at(object, table + i * WORD);
        uint64_t key = word_get(table, i * WORD);
        size_t at = i;
        for (size_t k = 0; k < NAME_BYTES && k < name.size; k++)
            key |= (uint64_t)name.data[k] << (56 - 8 * k);
        for (; at > 0 && keys[at - 1] >> OFFSET_BITS > key >> OFFSET_BITS; at--)
            keys[at] = keys[at - 1];
        if (at > 0 && keys[at - 1] >> OFFSET_BITS == key >> OFFSET_BITS)
            return false;
        keys[at] = key;
    }
    for (size_t i = 0; i < count; i++)
        word_put(table, i * WORD, (uint16_t)keys[i]);
    return true;
}

/* Turns the offsets in order into an object's two tables. */
static bool index_names(struct builder *builder, uint8_t *object, size_t *count)
{
    uint8_t *table = builder->out;
    memcpy(table + *count * WORD, table, *count * WORD);
    if (sort_by_first_bytes(object, table, *count))
        return true;
    qsort_r(table, *count, WORD, by_name, object);
    for (size_t i = 1; i < *count; i++) {
        struct slice name = name_at(object, table + i * WORD);
        if (!slice_equals(name, name_at(object, table + (i - 1) * WORD)))
            continue;
        if (builder->repeats == JVALUE_REFUSE_REPEATS) {
            (void)schema_refuse(builder->problem, ERROR_MALFORMED,
                                "an object has the duplicate member \"%.60s\"",
                                (const char *)name.data);
            return false;
        }
        *count = drop_repeats(object, table, *count);
        return index_names(builder, object, count);
    }
    return true;
}

static bool build_container(struct builder *builder, bool is_object)
{
    uint8_t *head = builder->out;
    size_t count = 0;
    builder->out += CONTAINER_HEAD;
    for (builder->at++; next_token(builder) != (is_object ? '}' : ']'); count++) {
        if ((is_object && !build_string(builder)) || !build(builder))
            return false;
    }
    builder->at++;
    for (size_t i = 0, offset = CONTAINER_HEAD; i < count; i++) {
        word_put(builder->out, i * WORD, offset);
        offset += size_of((const struct jvalue *)head + offset);
        if (is_object)
            offset += size_of((const struct jvalue *)head + offset);
    }
    if (is_object && !index_names(builder, head, &count))
        return false;
    builder->out += count * WORD * (is_object ? 2 : 1);
    *head = is_object ? JVALUE_OBJECT : JVALUE_ARRAY;
    word_put(head, COUNT_AT, count);
    word_put(head, END_AT, (size_t)(builder->out - head));
    return true;
}

static bool build(struct builder *builder)
{
    uint8_t first = next_token(builder);
    if (first == '"')
        return build_string(builder);
    if (first == '{' || first == '[')
        return build_container(builder, first == '{');
    if (first == 't' || first == 'f' || first == 'n') {
        *builder->out++ = first == 't' ? JVALUE_TRUE : first == 'f' ? JVALUE_FALSE : JVALUE_NULL;
        builder->at += first == 'f' ? strlen("false") : strlen("true");
        return true;
    }
    *builder->out++ = JVALUE_NUMBER;
    while (builder->at<builder->end && * builder->at> ' ' && *builder->at != ',' &&
           *builder->at != ']' && *builder->at != '}')
        *builder->out++ = *builder->at++;
    *builder->out++ = '\0';
    return true;
}

enum error jvalue_parse(struct slice text, enum jvalue_repeats repeats, int depth_max,
                        struct arena *arena, const struct jvalue **ret_value,
                        struct schema_problem *problem)
{
    struct json_counts counts;
    *ret_value = NULL;
    if (json_scan(text, depth_max, &counts, problem) != ERROR_NONE)
        return ERROR_MALFORMED;
    /* A value adds its kind and its offset. A NUL takes the place of the mark behind the value, and
     * quotes and brackets pay for a part of the heads. */
    size_t size = text.size + counts.values * (1 + WORD) + counts.strings * (WORD - 2) +
                  counts.containers * (2 * WORD - 2);
    if (arena->used_bytes + size > arena->limit_bytes)
        return schema_refuse(problem, ERROR_MALFORMED,
                             "the document is too large: parsing may take %zu bytes of memory",
                             arena->limit_bytes);
    uint8_t *block = arena_allocate(arena, size);
    if (block == NULL)
        return ERROR_OUT_OF_MEMORY;
    struct builder builder = {text, text.data, text.data + text.size, block, repeats, problem};
    if (!build(&builder))
        return ERROR_MALFORMED;
    ASSERT(builder.out <= block + size);
    *ret_value = (const struct jvalue *)block;
    return ERROR_NONE;
}
