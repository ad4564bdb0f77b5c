/* SPDX-License-Identifier: Apache-2.0 */
/* Schema resolution (Avro 1.12; Java: SchemaCompatibility): can this reader read what that writer
 * writes? Records that contain themselves are compared once. */
#include "fs/kinds/schemas/avro_type.h"

#include "base/table.h"

#include <stdarg.h>
#include <stdio.h>

enum { COMPARISONS_MAX = 1000000 };

struct pair {
    UT_hash_handle hh;
    const struct avro_type *types[2]; /* The reader's and the writer's. */
};

struct matcher {
    struct pair *seen;
    uint32_t comparisons;
    enum error error; /* Other than a difference. */
    char *reason;     /* The first difference. */
    bool is_quiet;    /* A branch of a union is only tried. */
};

static bool reads(struct matcher *matcher, const struct avro_type *reader,
                  const struct avro_type *writer);

__attribute__((format(printf, 2, 3))) static bool differ(struct matcher *matcher,
                                                         const char *format, ...)
{
    va_list arguments;
    if (matcher->is_quiet || matcher->reason[0] != '\0')
        return false;
    va_start(arguments, format);
    (void)vsnprintf(matcher->reason, AVRO_REASON_BYTES, format, arguments);
    va_end(arguments);
    return false;
}

/* ---- names ---- */

static bool is_alias(const json_t *aliases, const char *name, const char *space)
{
    for (size_t i = 0; i < json_array_size(aliases); i++) {
        const char *alias = json_string_value(json_array_get(aliases, i));
        size_t size = strlen(space);
        if (alias == NULL)
            continue;
        if (strcmp(alias, name) == 0)
            return true;
        /* One without a namespace is in that of its type. */
        if (strchr(alias, '.') == NULL && size > 0 && strncmp(name, space, size) == 0 &&
            name[size] == '.' && strcmp(name + size + 1, alias) == 0)
            return true;
    }
    return false;
}

static bool names_match(struct matcher *matcher, const struct avro_type *reader,
                        const struct avro_type *writer)
{
    return strcmp(avro_short_name(reader->name), avro_short_name(writer->name)) == 0 ||
           is_alias(reader->aliases, writer->name, reader->space) ||
           differ(matcher, "%s \"%.60s\" was called \"%.60s\"", avro_kind_names[reader->kind],
                  reader->name, writer->name);
}

/* ---- types ---- */

/* NULL: the writer has no such field. */
static const struct avro_field *field_find(const struct avro_type *writer,
                                           const struct avro_field *wanted)
{
    for (uint32_t i = 0; i < writer->count; i++) {
        const char *name = writer->fields[i].name;
        if (strcmp(name, wanted->name) == 0 || is_alias(wanted->aliases, name, ""))
            return &writer->fields[i];
    }
    return NULL;
}

static bool fields_match(struct matcher *matcher, const struct avro_type *reader,
                         const struct avro_type *writer)
{
    for (uint32_t i = 0; i < reader->count; i++) {
        const struct avro_field *field = &reader->fields[i];
        const struct avro_field *written = field_find(writer, field);
        if (written == NULL && field->otherwise == NULL)
            return differ(matcher, "field \"%.60s\" of \"%.60s\" is new and has no default",
                          field->name, reader->name);
        if (written != NULL && !reads(matcher, field->type, written->type))
            return false;
    }
    return true;
}

static bool records_match(struct matcher *matcher, const struct avro_type *reader,
                          const struct avro_type *writer)
{
    const struct avro_type *const types[2] = {reader, writer};
    struct pair *pair;
    if (!names_match(matcher, reader, writer))
        return false;
    HASH_FIND(hh, matcher->seen, types, sizeof types, pair);
    if (pair != NULL) /* Compared, or being compared further up. */
        return true;
    pair = memory_allocate(sizeof *pair);
    if (pair != NULL) {
        memcpy(pair->types, types, sizeof types);
        HASH_ADD(hh, matcher->seen, types, sizeof types, pair);
    }
    if (pair == NULL || pair->hh.tbl == NULL) {
        memory_free(pair);
        matcher->error = ERROR_OUT_OF_MEMORY;
        return false;
    }
    if (fields_match(matcher, reader, writer))
        return true;
    HASH_DEL(matcher->seen, pair); /* They differ wherever they meet again. */
    memory_free(pair);
    return false;
}

static bool has_symbol(const struct avro_type *type, const char *symbol)
{
    for (uint32_t i = 0; i < type->count; i++) {
        if (strcmp(json_string_value(json_array_get(type->symbols, i)), symbol) == 0)
            return true;
    }
    return false;
}

static bool enums_match(struct matcher *matcher, const struct avro_type *reader,
                        const struct avro_type *writer)
{
    if (!names_match(matcher, reader, writer))
        return false;
    for (uint32_t i = 0; reader->otherwise == NULL && i < writer->count; i++) {
        const char *symbol = json_string_value(json_array_get(writer->symbols, i));
        if (!has_symbol(reader, symbol))
            return differ(matcher, "enum \"%.60s\" has lost \"%.60s\" and has no default",
                          reader->name, symbol);
    }
    return true;
}

/* A reader may be wider than what was written. */
static bool is_promoted(enum avro_kind reader, enum avro_kind writer)
{
    switch (reader) {
    case AVRO_LONG:
        return writer == AVRO_INT;
    case AVRO_FLOAT:
        return writer == AVRO_INT || writer == AVRO_LONG;
    case AVRO_DOUBLE:
        return writer == AVRO_INT || writer == AVRO_LONG || writer == AVRO_FLOAT;
    case AVRO_BYTES:
        return writer == AVRO_STRING;
    case AVRO_STRING:
        return writer == AVRO_BYTES;
    default:
        return false;
    }
}

static bool any_branch_reads(struct matcher *matcher, const struct avro_type *reader,
                             const struct avro_type *writer)
{
    bool was_quiet = matcher->is_quiet;
    bool is_read = false;
    matcher->is_quiet = true;
    for (uint32_t i = 0; !is_read && i < reader->count; i++)
        is_read = reads(matcher, reader->branches[i], writer);
    matcher->is_quiet = was_quiet;
    return is_read || differ(matcher, "no branch of a union takes \"%.60s\"",
                             writer->name != NULL ? writer->name : avro_kind_names[writer->kind]);
}

static bool reads(struct matcher *matcher, const struct avro_type *reader,
                  const struct avro_type *writer)
{
    if (matcher->error != ERROR_NONE)
        return false;
    if (++matcher->comparisons > COMPARISONS_MAX) {
        matcher->error = ERROR_TOO_LARGE;
        return false;
    }
    if (writer->kind == AVRO_UNION) { /* All that it may have written. */
        for (uint32_t i = 0; i < writer->count; i++) {
            if (!reads(matcher, reader, writer->branches[i]))
                return false;
        }
        return true;
    }
    if (reader->kind == AVRO_UNION)
        return any_branch_reads(matcher, reader, writer);
    if (reader->kind != writer->kind)
        return is_promoted(reader->kind, writer->kind) ||
               differ(matcher, "%s cannot be read as %s", avro_kind_names[writer->kind],
                      avro_kind_names[reader->kind]);
    switch (reader->kind) {
    case AVRO_RECORD:
        return records_match(matcher, reader, writer);
    case AVRO_ENUM:
        return enums_match(matcher, reader, writer);
    case AVRO_FIXED:
        return names_match(matcher, reader, writer) &&
               (reader->size == writer->size ||
                differ(matcher, "fixed \"%.60s\" has another size", reader->name));
    case AVRO_ARRAY:
    case AVRO_MAP:
        return reads(matcher, reader->branches[0], writer->branches[0]);
    default:
        return true;
    }
}

enum error avro_reads(const struct avro *reader, const struct avro *writer,
                      char reason[AVRO_REASON_BYTES])
{
    struct matcher matcher = {.reason = reason};
    struct pair *pair;
    struct pair *next;
    reason[0] = '\0';
    bool is_read = reads(&matcher, reader->type, writer->type);
    HASH_ITER(hh, matcher.seen, pair, next)
    {
        HASH_DEL(matcher.seen, pair);
        memory_free(pair);
    }
    if (matcher.error != ERROR_NONE)
        return matcher.error;
    return is_read ? ERROR_NONE : ERROR_INVALID_RECORD;
}
