/* SPDX-License-Identifier: Apache-2.0 */
/* JSON into types. Names are resolved as they come, so a type is known only behind its definition.
 */
#include "schema/avro/avro_type.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

enum { NAME_BYTES_MAX = 1024 };

struct parser {
    struct avro *schema;
    enum error error;
    struct schema_problem *problem;
    const struct schema_path *path; /* The field whose type is being read. */
    int depth;
};

const char *const avro_kind_names[AVRO_KINDS] = {
    "null",   "boolean", "int",  "long",  "float", "double", "bytes",
    "string", "record",  "enum", "fixed", "array", "map",    "union",
};

static const struct avro_type primitives[AVRO_PRIMITIVES] = {
    {.kind = AVRO_NULL},  {.kind = AVRO_BOOLEAN}, {.kind = AVRO_INT},   {.kind = AVRO_LONG},
    {.kind = AVRO_FLOAT}, {.kind = AVRO_DOUBLE},  {.kind = AVRO_BYTES}, {.kind = AVRO_STRING},
};

static const struct avro_type *type_parse(struct parser *parser, const json_t *json,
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

/* ---- names ---- */

struct slice avro_json_text(const json_t *value)
{
    return slice_from(json_string_value(value), json_string_length(value));
}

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
static const char *name_text(const json_t *value)
{
    const char *text = json_string_value(value);
    size_t size = json_string_length(value);
    return text != NULL && size <= NAME_BYTES_MAX && strlen(text) == size ? text : NULL;
}

static void name_join(const char *space, const char *name, char ret_full[2 * NAME_BYTES_MAX + 2])
{
    bool is_full = space[0] == '\0' || strchr(name, '.') != NULL;
    (void)snprintf(ret_full, 2 * NAME_BYTES_MAX + 2, "%s%s%s", is_full ? "" : space,
                   is_full ? "" : ".", name + (name[0] == '.'));
}

static const struct avro_type *named_find(const struct parser *parser, const char *name)
{
    const struct avro_type *type = NULL;
    HASH_FIND(hh, parser->schema->named, name, strlen(name), type);
    return type;
}

/* Not inlined: its buffer would lie in every frame of the recursion. */
__attribute__((noinline)) static const struct avro_type *
name_resolve(struct parser *parser, const json_t *json, const char *space)
{
    char full[2 * NAME_BYTES_MAX + 2];
    const char *name = name_text(json);
    if (name == NULL)
        return refuse(parser, "the name of a type has at most %d bytes", NAME_BYTES_MAX);
    for (int kind = 0; kind < AVRO_PRIMITIVES; kind++) {
        if (strcmp(name, avro_kind_names[kind]) == 0)
            return &primitives[kind];
    }
    name_join(space, name, full);
    const struct avro_type *found = named_find(parser, full);
    if (found == NULL)
        found = named_find(parser, name);
    return found != NULL ? found : refuse(parser, "\"%.60s\" is no type that is known here", name);
}

/* Takes name and namespace; from then on the type can be named. */
__attribute__((noinline)) static bool name_take(struct parser *parser, struct avro_type *type,
                                                const char *space)
{
    char full[2 * NAME_BYTES_MAX + 2];
    struct arena *arena = &parser->schema->arena;
    const char *name = name_text(json_object_get(type->json, "name"));
    const json_t *own_space = json_object_get(type->json, "namespace");
    if (json_is_string(own_space))
        space = name_text(own_space);
    if (name == NULL || space == NULL || !is_word(slice_of(avro_short_name(name))))
        return refuse(parser, "%s \"%.60s\": a name is letters, digits and '_', at most %d bytes",
                      avro_kind_names[type->kind], name == NULL ? "" : name,
                      NAME_BYTES_MAX) != NULL;
    name_join(space, name, full);
    if (named_find(parser, full) != NULL)
        return refuse(parser, "\"%.60s\" is defined twice", full) != NULL;
    size_t size = (size_t)(avro_short_name(full) - full);
    type->name = (const char *)arena_copy(arena, slice_of(full)).data;
    type->space = (const char *)arena_copy(arena, slice_from(full, size - (size > 0))).data;
    type->number = HASH_COUNT(parser->schema->named);
    if (type->name != NULL && type->space != NULL)
        HASH_ADD_KEYPTR(hh, parser->schema->named, type->name, strlen(type->name), type);
    if (type->hh.tbl == NULL)
        parser->error = ERROR_OUT_OF_MEMORY;
    return type->hh.tbl != NULL;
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

static bool field_parse(struct parser *parser, const struct avro_type *record, uint32_t index,
                        const json_t *json)
{
    struct avro_field *field = &record->fields[index];
    field->name = avro_json_text(json_object_get(json, "name"));
    if (!is_word(field->name))
        return refuse(parser, "%.60s: field %u has no name of letters, digits and '_'",
                      record->name, index + 1) != NULL;
    const json_t *type = json_object_get(json, "type");
    if (type == NULL)
        return refuse(parser, "%.60s: field \"%.60s\" has no type", record->name,
                      (const char *)field->name.data) != NULL;
    struct schema_path path = {.parent = parser->path, .name = field->name};
    parser->path = &path;
    field->type = type_parse(parser, type, record->space);
    parser->path = path.parent;
    field->json = json;
    field->otherwise = json_object_get(json, "default");
    return field->type != NULL;
}

static const struct avro_type *record_parse(struct parser *parser, struct avro_type *type)
{
    const json_t *fields = json_object_get(type->json, "fields");
    if (!json_is_array(fields))
        return refuse(parser, "record \"%.60s\" has no fields", type->name);
    type->count = (uint32_t)json_array_size(fields);
    type->fields = allocate(parser, type->count, sizeof *type->fields);
    if (type->fields == NULL)
        return NULL;
    for (uint32_t i = 0; i < type->count; i++) {
        if (!field_parse(parser, type, i, json_array_get(fields, i)))
            return NULL;
    }
    return fields_sort(parser, type);
}

static const struct avro_type *enum_parse(struct parser *parser, struct avro_type *type)
{
    const json_t *otherwise = json_object_get(type->json, "default");
    const json_t *symbols = json_object_get(type->json, "symbols");
    if (!json_is_array(symbols))
        return refuse(parser, "enum \"%.60s\" has no symbols", type->name);
    type->count = (uint32_t)json_array_size(symbols);
    type->fields = allocate(parser, type->count, sizeof *type->fields);
    if (type->fields == NULL)
        return NULL;
    for (uint32_t i = 0; i < type->count; i++) {
        type->fields[i].name = avro_json_text(json_array_get(symbols, i));
        if (!is_word(type->fields[i].name))
            return refuse(parser, "enum \"%.60s\": a symbol is letters, digits and '_'",
                          type->name);
    }
    if (fields_sort(parser, type) == NULL)
        return NULL;
    type->has_default = otherwise != NULL && !json_is_null(otherwise);
    if (type->has_default && avro_field_find(type, avro_json_text(otherwise)) == NULL)
        return refuse(parser, "enum \"%.60s\": its default is none of its symbols", type->name);
    return type;
}

static const struct avro_type *fixed_parse(struct parser *parser, struct avro_type *type)
{
    const json_t *size = json_object_get(type->json, "size");
    type->size = json_integer_value(size);
    if (!json_is_integer(size) || type->size < 0)
        return refuse(parser, "fixed \"%.60s\" has no size", type->name);
    avro_logical_take(type);
    return type;
}

static const struct avro_type *container_parse(struct parser *parser, struct avro_type *type,
                                               const char *space)
{
    const char *key = type->kind == AVRO_ARRAY ? "items" : "values";
    const json_t *inner = json_object_get(type->json, key);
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

static const struct avro_type *union_parse(struct parser *parser, const json_t *json,
                                           const char *space)
{
    size_t count = json_array_size(json);
    struct avro_type *type = allocate(parser, 1, sizeof *type);
    if (type != NULL)
        type->branches = allocate(parser, 2 * count, sizeof(struct avro_type *));
    if (type == NULL || type->branches == NULL)
        return NULL;
    const struct avro_type **sorted = type->branches + count;
    unsigned shapes = 0;
    type->kind = AVRO_UNION;
    for (; type->count < count; type->count++) {
        const struct avro_type *branch =
            type_parse(parser, json_array_get(json, type->count), space);
        if (branch == NULL)
            return NULL;
        if (branch->kind == AVRO_UNION)
            return refuse(parser, "a union within a union");
        type->branches[type->count] = sorted[type->count] = branch;
        /* A bare value would not say which branch it is. A named one is an object itself. */
        if (shapes & avro_shape_of(branch))
            type->named_shapes |= avro_shape_of(branch) | SHAPE_OBJECT;
        shapes |= avro_shape_of(branch);
    }
    type->has_reals_and_strings = (shapes & SHAPE_REAL) && (shapes & SHAPE_STRING);
    qsort(sorted, count, sizeof(struct avro_type *), by_branch);
    for (size_t i = 1; i < count; i++) {
        if (by_branch(&sorted[i - 1], &sorted[i]) == 0)
            return refuse(parser, "a union has \"%.60s\" twice", avro_type_name(sorted[i]));
    }
    return type;
}

/* {"type": ...} */
static const struct avro_type *object_parse(struct parser *parser, const json_t *json,
                                            const char *space)
{
    const json_t *inner = json_object_get(json, "type");
    if (inner == NULL)
        return refuse(parser, "an object without \"type\"");
    int kind = 0;
    while (kind < AVRO_UNION && !json_equals_text(inner, avro_kind_names[kind]))
        kind++;
    if (json_equals_text(inner, "error")) /* A record that a protocol may throw. */
        kind = AVRO_RECORD;
    if (kind == AVRO_UNION)
        return type_parse(parser, inner, space);
    struct avro_type *type = allocate(parser, 1, sizeof *type);
    if (type == NULL)
        return NULL;
    type->kind = (enum avro_kind)kind;
    type->json = json;
    if (kind < AVRO_PRIMITIVES) {
        avro_logical_take(type);
        return type;
    }
    if (kind == AVRO_ARRAY || kind == AVRO_MAP)
        return container_parse(parser, type, space);
    if (!name_take(parser, type, space))
        return NULL;
    if (kind == AVRO_RECORD)
        return record_parse(parser, type);
    return kind == AVRO_ENUM ? enum_parse(parser, type) : fixed_parse(parser, type);
}

static const struct avro_type *type_parse(struct parser *parser, const json_t *json,
                                          const char *space)
{
    const struct avro_type *type;
    if (parser->depth == SCHEMA_DEPTH_MAX)
        return refuse(parser, "types nest deeper than %d", SCHEMA_DEPTH_MAX);
    parser->depth++;
    if (json_is_string(json))
        type = name_resolve(parser, json, space);
    else if (json_is_array(json))
        type = union_parse(parser, json, space);
    else if (json_is_object(json))
        type = object_parse(parser, json, space);
    else
        type = refuse(parser, "a type is a name, an object or an array of them");
    parser->depth--;
    return type;
}

enum error avro_parse_types(struct avro *avro, const json_t *json, struct schema_problem *problem)
{
    struct parser parser = {.schema = avro, .problem = problem};
    avro->json = json;
    avro->type = type_parse(&parser, json, "");
    return parser.error;
}
