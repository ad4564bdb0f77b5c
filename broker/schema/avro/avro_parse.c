/* SPDX-License-Identifier: Apache-2.0 */
/* JSON into types. A name that is used before its definition gets an empty type, which the
 * definition fills. A name may be defined again in the same way. */
#include "schema/avro/avro_type.h"

#include "base/assertion.h"
#include "schema/number.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

enum { NAME_BYTES_MAX = 1024, UNDEFINED_MAX = 10000 };

struct parser {
    struct avro *schema;
    enum error error;
    struct schema_problem *problem;
    const struct schema_path *path; /* The field whose type is being read. */
    int depth;
    uint32_t undefined_count; /* Names that were used and have no definition yet. */
    /* Unions with such a name, and repeated definitions. They are checked at the end. */
    struct avro_type *unfinished;
};

const char *const avro_kind_names[AVRO_KINDS] = {
    "null",   "boolean", "int",  "long",  "float", "double", "bytes",
    "string", "record",  "enum", "fixed", "array", "map",    "union",
};

static const struct avro_type primitives[AVRO_PRIMITIVES] = {
    {.kind = AVRO_NULL},  {.kind = AVRO_BOOLEAN}, {.kind = AVRO_INT},   {.kind = AVRO_LONG},
    {.kind = AVRO_FLOAT}, {.kind = AVRO_DOUBLE},  {.kind = AVRO_BYTES}, {.kind = AVRO_STRING},
};

static const struct avro_type *type_parse(struct parser *parser, const struct jvalue *json,
                                          const char *space);

/* The first reason stays. */
__attribute__((format(printf, 2, 3))) static void *refuse(struct parser *parser, const char *format,
                                                          ...)
{
    va_list arguments;
    char reason[SCHEMA_REASON_BYTES];
    if (parser->error != ERROR_NONE)
        return NULL;
    va_start(arguments, format);
    (void)vsnprintf(reason, sizeof reason, format, arguments);
    va_end(arguments);
    parser->error = schema_refuse_at(parser->problem, ERROR_MALFORMED, parser->path, "%s", reason);
    return NULL;
}

static void *allocate(struct parser *parser, size_t count, size_t size)
{
    void *room = arena_allocate_array(&parser->schema->arena, count, size);
    if (room == NULL && parser->error == ERROR_NONE)
        parser->error = ERROR_OUT_OF_MEMORY;
    return room;
}

/* Older releases stored such schemas, although Java's parser refuses them. */
static void note_flaw(struct parser *parser, const char *reason)
{
    struct schema_problem problem;
    struct avro *avro = parser->schema;
    if (avro->schema.flaw != NULL)
        return;
    (void)schema_refuse_at(&problem, ERROR_MALFORMED, parser->path, "%s", reason);
    char *flaw = allocate(parser, 1, sizeof problem.reason);
    if (flaw != NULL)
        avro->schema.flaw = memcpy(flaw, problem.reason, strlen(problem.reason));
}

static void finish_later(struct parser *parser, struct avro_type *type)
{
    type->next_unfinished = parser->unfinished;
    parser->unfinished = type;
    parser->schema->needs_reprint = true;
}

bool avro_json_integer(const struct jvalue *value, int64_t *ret_integer)
{
    struct number number;
    __int128_t integer = 0;
    bool is_integer = number_parse(jvalue_number(value), &number) && number.is_plain &&
                      number_to_integer(jvalue_number(value), &integer) &&
                      integer == (int64_t)integer;
    *ret_integer = is_integer ? (int64_t)integer : 0;
    return is_integer;
}

/* ---- names ---- */

const char *avro_short_name(const char *name)
{
    const char *dot = strrchr(name, '.');
    return dot == NULL ? name : dot + 1;
}

const char *avro_type_name(const struct avro_type *type)
{
    return type->name != NULL ? type->name : avro_kind_names[type->kind];
}

/* Java takes the letters of every script. */
static bool is_word(struct slice word)
{
    for (size_t i = 0; i < word.size; i++) {
        uint8_t letter = word.data[i];
        bool is_letter = (letter >= 'a' && letter <= 'z') || (letter >= 'A' && letter <= 'Z') ||
                         letter == '_' || letter > 0x7f;
        if (!is_letter && (i == 0 || letter < '0' || letter > '9'))
            return false;
    }
    return word.size > 0;
}

/* NULL for anything but a string that can be a name or a namespace. */
static const char *name_text(const struct jvalue *value)
{
    const char *text = jvalue_text(value);
    size_t size = jvalue_string(value).size;
    return text != NULL && size <= NAME_BYTES_MAX && strlen(text) == size ? text : NULL;
}

static void name_join(const char *space, const char *name, char ret_full[2 * NAME_BYTES_MAX + 2])
{
    bool is_full = space[0] == '\0' || strchr(name, '.') != NULL;
    (void)snprintf(ret_full, 2 * NAME_BYTES_MAX + 2, "%s%s%s", is_full ? "" : space,
                   is_full ? "" : ".", name + (name[0] == '.' && name[1] != '.'));
}

/* This and the next are not inlined: their buffers would lie in every frame of the recursion. */
__attribute__((noinline)) struct avro_type *avro_named_find(const struct avro *avro,
                                                            const char *space, const char *name)
{
    char full[2 * NAME_BYTES_MAX + 2];
    struct avro_type *type = NULL;
    name_join(space, name, full);
    HASH_FIND(hh, avro->named, full, strlen(full), type);
    return type;
}

__attribute__((noinline)) static struct avro_type *named_add(struct parser *parser,
                                                             const char *space, const char *name)
{
    char full[2 * NAME_BYTES_MAX + 2];
    struct arena *arena = &parser->schema->arena;
    struct avro_type *type = allocate(parser, 1, sizeof *type);
    if (type == NULL)
        return NULL;
    name_join(space, name, full);
    size_t size = (size_t)(avro_short_name(full) - full);
    type->name = (const char *)arena_copy(arena, slice_of(full)).data;
    type->space = (const char *)arena_copy(arena, slice_from(full, size - (size > 0))).data;
    type->number = HASH_COUNT(parser->schema->named);
    if (type->name != NULL && type->space != NULL)
        HASH_ADD_KEYPTR(hh, parser->schema->named, type->name, strlen(type->name), type);
    if (type->hh.tbl != NULL)
        return type;
    parser->error = ERROR_OUT_OF_MEMORY;
    return NULL;
}

static const struct avro_type *forward_name_add(struct parser *parser, const char *space,
                                                const char *name)
{
    char place[SCHEMA_PATH_BYTES];
    if (parser->undefined_count == UNDEFINED_MAX)
        return refuse(parser, "more than %d names are used before their definitions",
                      UNDEFINED_MAX);
    struct avro_type *type = named_add(parser, space, name);
    if (type == NULL)
        return NULL;
    parser->undefined_count++;
    parser->schema->needs_reprint = true;
    type->first_use = (const char *)arena_format(&parser->schema->arena, "%s%s\"%.60s\"",
                                                 schema_path_text(parser->path, place),
                                                 parser->path != NULL ? ": " : "", name)
                          .data;
    if (type->first_use != NULL)
        return type;
    parser->error = ERROR_OUT_OF_MEMORY;
    return NULL;
}

static const struct avro_type *name_resolve(struct parser *parser, const struct jvalue *json,
                                            const char *space)
{
    const char *name = name_text(json);
    if (name == NULL)
        return refuse(parser, "the name of a type has at most %d bytes", NAME_BYTES_MAX);
    for (int kind = 0; kind < AVRO_PRIMITIVES; kind++) {
        if (strcmp(name, avro_kind_names[kind]) == 0)
            return &primitives[kind];
    }
    const struct avro_type *found = avro_named_find(parser->schema, space, name);
    if (found != NULL)
        return found;
    HASH_FIND(hh, parser->schema->named, name, strlen(name), found);
    return found != NULL && found->json != NULL ? found : forward_name_add(parser, space, name);
}

static void aliases_check(struct parser *parser, const struct jvalue *object)
{
    const struct jvalue *aliases = jvalue_get(object, "aliases");
    bool is_good = aliases == NULL || jvalue_is(aliases, JVALUE_ARRAY);
    for (size_t i = 0; i < jvalue_length(aliases); i++)
        is_good &= jvalue_is(jvalue_at(aliases, i), JVALUE_STRING);
    if (!is_good)
        note_flaw(parser, "\"aliases\" must be an array of names");
}

static int by_name(const void *a, const void *b)
{
    return slice_compare((*(const struct avro_field *const *)a)->name,
                         (*(const struct avro_field *const *)b)->name);
}

const struct avro_field *avro_field_find(const struct avro_type *type, struct slice name)
{
    const struct avro_field *key = &(struct avro_field){.name = name};
    const struct avro_field **found =
        bsearch(&key, type->sorted, type->count, sizeof *type->sorted, by_name);
    return found == NULL ? NULL : *found;
}

static const struct avro_type *fields_sort(struct parser *parser, struct avro_type *type)
{
    type->sorted = allocate(parser, type->count, sizeof *type->sorted);
    if (type->sorted == NULL)
        return NULL;
    for (uint32_t i = 0; i < type->count; i++)
        type->sorted[i] = &type->fields[i];
    qsort(type->sorted, type->count, sizeof *type->sorted, by_name);
    for (uint32_t i = 1; i < type->count; i++) {
        if (by_name(&type->sorted[i - 1], &type->sorted[i]) == 0)
            return refuse(parser, "%s \"%.60s\": %s \"%.60s\" is there twice",
                          avro_kind_names[type->kind], type->name,
                          type->kind == AVRO_ENUM ? "symbol" : "field",
                          (const char *)type->sorted[i]->name.data);
    }
    return type;
}

/* ---- types ---- */

static const char *order_parse(struct parser *parser, const struct jvalue *json)
{
    static const char *const orders[] = {"ascending", "descending", "ignore"};
    const char *order = name_text(json);
    for (size_t i = 0; order != NULL && i < sizeof orders / sizeof orders[0]; i++) {
        if (strcasecmp(order, orders[i]) == 0)
            return i == 0 ? NULL : orders[i];
    }
    if (json != NULL)
        note_flaw(parser, "\"order\" must be ascending, descending or ignore");
    return NULL;
}

static bool field_parse(struct parser *parser, const struct avro_type *record, uint32_t index,
                        const struct jvalue *json)
{
    struct avro_field *field = &record->fields[index];
    field->name = jvalue_string(jvalue_get(json, "name"));
    if (!is_word(field->name))
        return refuse(parser, "%.60s: field %u has no name of letters, digits and '_'",
                      record->name, index + 1) != NULL;
    const struct jvalue *type = jvalue_get(json, "type");
    if (type == NULL)
        return refuse(parser, "%.60s: field \"%.60s\" has no type", record->name,
                      (const char *)field->name.data) != NULL;
    struct schema_path path = {.parent = parser->path, .name = field->name};
    parser->path = &path;
    field->type = type_parse(parser, type, record->space);
    field->order = order_parse(parser, jvalue_get(json, "order"));
    aliases_check(parser, json);
    parser->path = path.parent;
    field->json = json;
    field->otherwise = jvalue_get(json, "default");
    return field->type != NULL;
}

static const struct avro_type *record_parse(struct parser *parser, struct avro_type *type)
{
    const struct jvalue *fields = jvalue_get(type->json, "fields");
    if (!jvalue_is(fields, JVALUE_ARRAY))
        return refuse(parser, "record \"%.60s\" has no fields", type->name);
    type->count = (uint32_t)jvalue_length(fields);
    type->fields = allocate(parser, type->count, sizeof *type->fields);
    if (type->fields == NULL)
        return NULL;
    for (uint32_t i = 0; i < type->count; i++) {
        if (!field_parse(parser, type, i, jvalue_at(fields, i)))
            return NULL;
    }
    return fields_sort(parser, type);
}

static const struct avro_type *enum_parse(struct parser *parser, struct avro_type *type)
{
    const struct jvalue *otherwise = jvalue_get(type->json, "default");
    const struct jvalue *symbols = jvalue_get(type->json, "symbols");
    if (!jvalue_is(symbols, JVALUE_ARRAY))
        return refuse(parser, "enum \"%.60s\" has no symbols", type->name);
    type->count = (uint32_t)jvalue_length(symbols);
    type->fields = allocate(parser, type->count, sizeof *type->fields);
    if (type->fields == NULL)
        return NULL;
    for (uint32_t i = 0; i < type->count; i++) {
        type->fields[i].name = jvalue_string(jvalue_at(symbols, i));
        if (!is_word(type->fields[i].name))
            return refuse(parser, "enum \"%.60s\": a symbol is letters, digits and '_'",
                          type->name);
    }
    if (fields_sort(parser, type) == NULL)
        return NULL;
    type->has_default = jvalue_is(otherwise, JVALUE_STRING);
    if (type->has_default && avro_field_find(type, jvalue_string(otherwise)) == NULL)
        return refuse(parser, "enum \"%.60s\": its default is none of its symbols", type->name);
    return type;
}

static const struct avro_type *fixed_parse(struct parser *parser, struct avro_type *type)
{
    if (!avro_json_integer(jvalue_get(type->json, "size"), &type->size) || type->size < 0)
        return refuse(parser, "fixed \"%.60s\" has no size", type->name);
    avro_logical_take(type);
    return type;
}

/* Returns the first type of this name. A further definition is only compared with it. */
static const struct avro_type *named_parse(struct parser *parser, const struct jvalue *json,
                                           enum avro_kind kind, const char *space)
{
    const char *name = name_text(jvalue_get(json, "name"));
    const struct jvalue *own_space = jvalue_get(json, "namespace");
    if (jvalue_is(own_space, JVALUE_STRING))
        space = name_text(own_space);
    if (name == NULL || space == NULL || !is_word(slice_of(avro_short_name(name))))
        return refuse(parser, "%s \"%.60s\": a name is letters, digits and '_', at most %d bytes",
                      avro_kind_names[kind], name == NULL ? "" : name, NAME_BYTES_MAX);
    struct avro_type *first = avro_named_find(parser->schema, space, name);
    if (first == NULL)
        first = named_add(parser, space, name);
    struct avro_type *type =
        first != NULL && first->json != NULL ? allocate(parser, 1, sizeof *type) : first;
    if (type == NULL)
        return NULL;
    if (type != first) {
        type->name = first->name;
        type->space = first->space;
        finish_later(parser, type);
    }
    parser->undefined_count -= type->first_use != NULL;
    type->first_use = NULL;
    type->kind = kind;
    type->json = json;
    aliases_check(parser, json);
    const struct avro_type *parsed = kind == AVRO_RECORD ? record_parse(parser, type)
                                     : kind == AVRO_ENUM ? enum_parse(parser, type)
                                                         : fixed_parse(parser, type);
    return parsed != NULL ? first : NULL;
}

/* The first definition is printed once, however often it is repeated. */
static void repetition_check(struct parser *parser, const struct avro_type *type)
{
    struct text text = {0};
    struct avro_type *first = NULL;
    HASH_FIND(hh, parser->schema->named, type->name, strlen(type->name), first);
    ASSERT(first != NULL);
    if (slice_is_null(first->definition)) {
        avro_print_definition(first, &text);
        first->definition = arena_copy(&parser->schema->arena, slice_from(text.bytes, text.size));
        text.size = 0;
    }
    avro_print_definition(type, &text);
    if (text.failed || slice_is_null(first->definition))
        parser->error = ERROR_OUT_OF_MEMORY;
    else if (!slice_equals(first->definition, slice_from(text.bytes, text.size)))
        (void)refuse(parser, "\"%.60s\" is defined twice, in different ways", type->name);
    text_done(&text);
}

static const struct avro_type *container_parse(struct parser *parser, struct avro_type *type,
                                               const char *space)
{
    const char *key = type->kind == AVRO_ARRAY ? "items" : "values";
    const struct jvalue *inner = jvalue_get(type->json, key);
    if (inner == NULL)
        return refuse(parser, "%s without \"%s\"", avro_kind_names[type->kind], key);
    type->branches = allocate(parser, 1, sizeof(struct avro_type *));
    if (type->branches == NULL)
        return NULL;
    type->count = 1;
    type->branches[0] = type_parse(parser, inner, space);
    return type->branches[0] == NULL ? NULL : type;
}

static int by_branch(const void *a, const void *b)
{
    const struct avro_type *first = *(const struct avro_type *const *)a;
    const struct avro_type *second = *(const struct avro_type *const *)b;
    if (first->kind != second->kind)
        return first->kind < second->kind ? -1 : 1;
    return (first->number > second->number) - (first->number < second->number);
}

/* Needs the kinds of all branches. */
static const struct avro_type *union_finish(struct parser *parser, struct avro_type *type)
{
    const struct avro_type **sorted = type->branches + type->count;
    unsigned shapes = 0;
    bool has_times = false;
    for (uint32_t i = 0; i < type->count; i++) {
        const struct avro_type *branch = sorted[i] = type->branches[i];
        /* A bare value would not say which branch it is. A named one is an object itself. */
        if (shapes & avro_shape_of(branch))
            type->named_shapes |= avro_shape_of(branch) | SHAPE_OBJECT;
        shapes |= avro_shape_of(branch);
        has_times |= avro_is_time(branch);
    }
    type->has_reals_and_strings = (shapes & SHAPE_REAL) && (shapes & SHAPE_STRING);
    type->has_times_and_numbers = has_times && (shapes & (SHAPE_INTEGER | SHAPE_REAL));
    qsort(sorted, type->count, sizeof(struct avro_type *), by_branch);
    for (size_t i = 1; i < type->count; i++) {
        if (by_branch(&sorted[i - 1], &sorted[i]) == 0)
            return refuse(parser, "a union has \"%.60s\" twice", avro_type_name(sorted[i]));
    }
    return type;
}

static const struct avro_type *union_parse(struct parser *parser, const struct jvalue *json,
                                           const char *space)
{
    size_t count = jvalue_length(json);
    struct avro_type *type = allocate(parser, 1, sizeof *type);
    if (type != NULL)
        type->branches = allocate(parser, 2 * count, sizeof(struct avro_type *));
    if (type == NULL || type->branches == NULL)
        return NULL;
    type->kind = AVRO_UNION;
    for (; type->count < count; type->count++) {
        const struct avro_type *branch = type_parse(parser, jvalue_at(json, type->count), space);
        if (branch == NULL)
            return NULL;
        if (branch->kind == AVRO_UNION)
            return refuse(parser, "a union within a union");
        type->branches[type->count] = branch;
    }
    if (parser->undefined_count == 0)
        return union_finish(parser, type);
    finish_later(parser, type);
    return type;
}

/* {"type": ...} */
static const struct avro_type *object_parse(struct parser *parser, const struct jvalue *json,
                                            const char *space)
{
    const struct jvalue *inner = jvalue_get(json, "type");
    if (inner == NULL)
        return refuse(parser, "an object without \"type\"");
    int kind = 0;
    while (kind < AVRO_UNION && !jvalue_is_text(inner, avro_kind_names[kind]))
        kind++;
    if (jvalue_is_text(inner, "error")) /* A record that a protocol may throw. */
        kind = AVRO_RECORD;
    if (kind == AVRO_UNION)
        return type_parse(parser, inner, space);
    if (kind >= AVRO_RECORD && kind <= AVRO_FIXED)
        return named_parse(parser, json, (enum avro_kind)kind, space);
    struct avro_type *type = allocate(parser, 1, sizeof *type);
    if (type == NULL)
        return NULL;
    type->kind = (enum avro_kind)kind;
    type->json = json;
    if (kind < AVRO_PRIMITIVES) {
        avro_logical_take(type);
        return type;
    }
    return container_parse(parser, type, space);
}

static const struct avro_type *type_parse(struct parser *parser, const struct jvalue *json,
                                          const char *space)
{
    const struct avro_type *type;
    if (parser->depth == SCHEMA_DEPTH_MAX)
        return refuse(parser, "types nest deeper than %d", SCHEMA_DEPTH_MAX);
    parser->depth++;
    if (jvalue_is(json, JVALUE_STRING))
        type = name_resolve(parser, json, space);
    else if (jvalue_is(json, JVALUE_ARRAY))
        type = union_parse(parser, json, space);
    else if (jvalue_is(json, JVALUE_OBJECT))
        type = object_parse(parser, json, space);
    else
        type = refuse(parser, "a type is a name, an object or an array of them");
    parser->depth--;
    return type;
}

enum error avro_parse_types(struct avro *avro, const struct jvalue *json,
                            struct schema_problem *problem)
{
    struct parser parser = {.schema = avro, .problem = problem};
    avro->json = json;
    avro->needs_reprint = false;
    avro->schema.flaw = NULL; /* That of a reference does not count. */
    avro->type = type_parse(&parser, json, "");
    for (const struct avro_type *type = avro->named; type != NULL && parser.undefined_count > 0;
         type = type->hh.next) {
        if (type->first_use != NULL)
            (void)refuse(&parser, "%s is no type that is known here", type->first_use);
    }
    for (struct avro_type *type = parser.unfinished; type != NULL && parser.error == ERROR_NONE;
         type = type->next_unfinished) {
        if (type->kind == AVRO_UNION)
            (void)union_finish(&parser, type);
        else
            repetition_check(&parser, type);
    }
    return parser.error;
}
