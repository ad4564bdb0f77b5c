/* SPDX-License-Identifier: Apache-2.0 */
/* Schema resolution (Avro 1.12; Java: SchemaCompatibility): can this reader read what that writer
 * writes? Records that contain themselves are compared once. */
#include "schema/avro/avro_type.h"

#include <stdarg.h>
#include <stdio.h>

enum {
    COMPARISONS_MAX = 10000000,
    PAIRS_MAX = 500000,
    DEPTH_MAX = 5 * SCHEMA_DEPTH_MAX,
    REASONS_MAX = 10
};

struct pair {
    UT_hash_handle hh;
    uintptr_t types[2]; /* The reader's and the writer's. */
    bool differs;
    bool is_told;
};

struct matcher {
    struct pair *seen;
    uint32_t comparisons, depth, reason_count;
    enum error error; /* Other than a difference. */
    struct text *reasons;
    const struct schema_path *path;
    bool is_quiet; /* A branch of a union is only tried. */
};

static bool reads(struct matcher *matcher, const struct avro_type *reader,
                  const struct avro_type *writer);

__attribute__((format(printf, 2, 3))) static bool differ(struct matcher *matcher,
                                                         const char *format, ...)
{
    va_list arguments;
    char reason[SCHEMA_REASON_BYTES];
    struct schema_problem problem;
    if (matcher->is_quiet || matcher->error != ERROR_NONE || matcher->reason_count == REASONS_MAX)
        return false;
    va_start(arguments, format);
    (void)vsnprintf(reason, sizeof reason, format, arguments);
    va_end(arguments);
    (void)schema_refuse_at(&problem, ERROR_INVALID_RECORD, matcher->path, "%s", reason);
    text_add(matcher->reasons, "%s\n", problem.reason);
    matcher->reason_count++;
    return false;
}

static bool count_comparison(struct matcher *matcher)
{
    if (matcher->error == ERROR_NONE &&
        (++matcher->comparisons > COMPARISONS_MAX || matcher->depth > DEPTH_MAX ||
         HASH_COUNT(matcher->seen) > PAIRS_MAX))
        matcher->error = ERROR_TOO_LARGE;
    return matcher->error == ERROR_NONE;
}

/* ---- names ---- */

static bool is_named_alike(struct matcher *matcher, const struct avro_type *reader,
                           const struct avro_type *writer)
{
    const struct jvalue *aliases = jvalue_get(reader->json, "aliases");
    const char *short_name = avro_short_name(writer->name);
    if (strcmp(avro_short_name(reader->name), short_name) == 0)
        return true;
    /* An alias without a namespace is in that of its type. */
    bool is_same_space = strcmp(reader->space, writer->space) == 0;
    for (size_t i = 0; i < jvalue_length(aliases) && count_comparison(matcher); i++) {
        const struct jvalue *alias = jvalue_at(aliases, i);
        if (jvalue_is_text(alias, writer->name) ||
            (is_same_space && jvalue_is_text(alias, short_name)))
            return true;
    }
    return false;
}

static bool names_match(struct matcher *matcher, const struct avro_type *reader,
                        const struct avro_type *writer)
{
    return is_named_alike(matcher, reader, writer) ||
           differ(matcher,
                  "%s \"%.60s\" was called \"%.60s\"; keep the name, or add it to \"aliases\"",
                  avro_kind_names[reader->kind], reader->name, writer->name);
}

/* ---- types ---- */

/* NULL: the writer has no such field. `ret_other` is a second one that an alias names, or NULL. */
static const struct avro_field *field_find(struct matcher *matcher, const struct avro_type *writer,
                                           const struct avro_field *wanted,
                                           const struct avro_field **ret_other)
{
    const struct jvalue *aliases = jvalue_get(wanted->json, "aliases");
    const struct avro_field *found = avro_field_find(writer, wanted->name);
    *ret_other = NULL;
    for (size_t i = 0; count_comparison(matcher) && found != wanted && i < jvalue_length(aliases);
         i++) {
        const struct avro_field *named =
            avro_field_find(writer, jvalue_string(jvalue_at(aliases, i)));
        if (found == NULL)
            found = named;
        else if (named != NULL && named != found)
            *ret_other = named;
    }
    return found;
}

static bool fields_match(struct matcher *matcher, const struct avro_type *reader,
                         const struct avro_type *writer)
{
    bool all_match = true;
    struct schema_path path = {.parent = matcher->path};
    matcher->path = &path;
    for (uint32_t i = 0; i < reader->count && (all_match || !matcher->is_quiet); i++) {
        const struct avro_field *field = &reader->fields[i];
        const struct avro_field *other;
        const struct avro_field *written = field_find(matcher, writer, field, &other);
        path.name = field->name;
        if (other != NULL)
            all_match = differ(
                matcher, "the field stands for two written fields; remove the alias \"%.60s\"",
                (const char *)other->name.data);
        else if (written != NULL)
            all_match &= reads(matcher, field->type, written->type);
        else if (field->otherwise == NULL)
            all_match = differ(matcher,
                               "field \"%.60s\" of \"%.60s\" is new and has no default; with a "
                               "\"default\" it may be missing from the records that are read",
                               (const char *)field->name.data, reader->name);
    }
    matcher->path = path.parent;
    return all_match;
}

static bool records_match(struct matcher *matcher, const struct avro_type *reader,
                          const struct avro_type *writer)
{
    const uintptr_t addresses[2] = {(uintptr_t)reader, (uintptr_t)writer};
    uint8_t
        types[sizeof addresses]; /* The lint cannot follow uthash through the bytes of a word. */
    memcpy(types, addresses, sizeof types);
    struct pair *pair;
    if (!names_match(matcher, reader, writer))
        return false;
    HASH_FIND(hh, matcher->seen, types, sizeof types, pair);
    /* Compared, or being compared further up. A difference is walked again to tell it, once. */
    if (pair != NULL && (!pair->differs || pair->is_told || matcher->is_quiet))
        return !pair->differs;
    if (pair == NULL) {
        pair = memory_new(sizeof *pair);
        memcpy(pair->types, types, sizeof types);
        HASH_ADD(hh, matcher->seen, types, sizeof types, pair);
    }
    if (pair->hh.tbl == NULL) {
        memory_free(pair);
        matcher->error = ERROR_OUT_OF_MEMORY;
        return false;
    }
    pair->is_told = !matcher->is_quiet;
    pair->differs |= !fields_match(matcher, reader, writer);
    return !pair->differs;
}

static bool enums_match(struct matcher *matcher, const struct avro_type *reader,
                        const struct avro_type *writer)
{
    if (!names_match(matcher, reader, writer))
        return false;
    for (uint32_t i = 0; !reader->has_default && i < writer->count && count_comparison(matcher);
         i++) {
        if (avro_field_find(reader, writer->fields[i].name) == NULL)
            return differ(matcher,
                          "enum \"%.60s\" has lost \"%.60s\" and has no default; keep the symbol, "
                          "or give the enum a \"default\"",
                          reader->name, (const char *)writer->fields[i].name.data);
    }
    return true;
}

/* A reader may be wider than what was written. */
static bool is_promoted(enum avro_kind reader, enum avro_kind writer)
{
    if (writer >= AVRO_INT && writer <= AVRO_FLOAT)
        return reader > writer && reader <= AVRO_DOUBLE;
    return (reader == AVRO_BYTES && writer == AVRO_STRING) ||
           (reader == AVRO_STRING && writer == AVRO_BYTES);
}

static bool kinds_differ(struct matcher *matcher, enum avro_kind reader, enum avro_kind writer)
{
    static const char *const wider[AVRO_KINDS] = {[AVRO_INT] = ", long, float, double",
                                                  [AVRO_LONG] = ", float, double",
                                                  [AVRO_FLOAT] = ", double",
                                                  [AVRO_BYTES] = ", string",
                                                  [AVRO_STRING] = ", bytes"};
    return differ(matcher, "%s cannot be read as %s; it can as %s%s or a union with that",
                  avro_kind_names[writer], avro_kind_names[reader], avro_kind_names[writer],
                  wider[writer] != NULL ? wider[writer] : "");
}

static bool any_branch_reads(struct matcher *matcher, const struct avro_type *reader,
                             const struct avro_type *writer)
{
    bool was_quiet = matcher->is_quiet;
    bool is_read = false;
    const struct avro_type *nearest = NULL;
    matcher->is_quiet = true;
    for (uint32_t i = 0; !is_read && i < reader->count; i++) {
        const struct avro_type *branch = reader->branches[i];
        is_read = reads(matcher, branch, writer);
        if (branch->kind == writer->kind &&
            (writer->name == NULL || is_named_alike(matcher, branch, writer)))
            nearest = branch;
    }
    matcher->is_quiet = was_quiet;
    if (is_read || was_quiet)
        return is_read;
    if (nearest != NULL) /* The branch's own differences say more. */
        return reads(matcher, nearest, writer);
    return differ(matcher, "no branch of a union takes \"%.60s\"; keep that branch",
                  avro_type_name(writer));
}

static bool elements_match(struct matcher *matcher, const struct avro_type *reader,
                           const struct avro_type *writer)
{
    struct schema_path path = {.parent = matcher->path, .index = SCHEMA_ANY_INDEX};
    matcher->path = &path;
    bool is_read = reads(matcher, reader->branches[0], writer->branches[0]);
    matcher->path = path.parent;
    return is_read;
}

static bool types_match(struct matcher *matcher, const struct avro_type *reader,
                        const struct avro_type *writer)
{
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
               kinds_differ(matcher, reader->kind, writer->kind);
    switch (reader->kind) {
    case AVRO_RECORD:
        return records_match(matcher, reader, writer);
    case AVRO_ENUM:
        return enums_match(matcher, reader, writer);
    case AVRO_FIXED:
        return names_match(matcher, reader, writer) &&
               (reader->size == writer->size ||
                differ(matcher, "fixed \"%.60s\" has another size; keep %lld", reader->name,
                       (long long)writer->size));
    case AVRO_ARRAY:
    case AVRO_MAP:
        return elements_match(matcher, reader, writer);
    default:
        return true;
    }
}

static bool reads(struct matcher *matcher, const struct avro_type *reader,
                  const struct avro_type *writer)
{
    matcher->depth++;
    bool is_read = count_comparison(matcher) && types_match(matcher, reader, writer);
    matcher->depth--;
    return is_read;
}

enum error avro_reads(const struct schema *reader, const struct schema *writer, unsigned flags,
                      struct text *reasons)
{
    struct matcher matcher = {.reasons = reasons};
    struct pair *pair;
    struct pair *next;
    (void)flags;
    bool is_read = reads(&matcher, avro_of(reader)->type, avro_of(writer)->type);
    HASH_ITER(hh, matcher.seen, pair, next)
    {
        HASH_DEL(matcher.seen, pair);
        memory_free(pair);
    }
    if (matcher.error == ERROR_TOO_LARGE)
        text_add(reasons,
                 "the two schemas are too large to be compared; the limits are %d steps, %d pairs "
                 "of types and %d levels\n",
                 COMPARISONS_MAX, PAIRS_MAX, DEPTH_MAX);
    if (matcher.error != ERROR_NONE)
        return matcher.error;
    return is_read ? ERROR_NONE : ERROR_INVALID_RECORD;
}
