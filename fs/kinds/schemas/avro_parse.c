/* SPDX-License-Identifier: Apache-2.0 */
/* JSON into types. Names are resolved as they come, so a type is known only behind its definition.
 */
#include "fs/kinds/schemas/avro_type.h"

#include "base/memory.h"

#include <stdarg.h>
#include <stdio.h>

enum { DEPTH_MAX = 100, ARENA_BYTES_MAX = 128 << 20 };

struct parser {
    struct avro *schema;
    enum error error;
    char *reason;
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
    if (parser->error != ERROR_NONE)
        return NULL;
    va_start(arguments, format);
    (void)vsnprintf(parser->reason, AVRO_REASON_BYTES, format, arguments);
    va_end(arguments);
    parser->error = ERROR_MALFORMED;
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

const char *avro_short_name(const char *name)
{
    const char *dot = strrchr(name, '.');
    return dot == NULL ? name : dot + 1;
}

static bool is_word(const char *at, size_t size)
{
    for (size_t i = 0; i < size; i++) {
        char letter = at[i];
        bool is_letter =
            (letter >= 'a' && letter <= 'z') || (letter >= 'A' && letter <= 'Z') || letter == '_';
        if (!is_letter && (i == 0 || letter < '0' || letter > '9'))
            return false;
    }
    return size > 0;
}

/* Words with dots between them. */
static bool is_name(const char *name)
{
    for (;; name++) {
        size_t size = strcspn(name, ".");
        if (!is_word(name, size))
            return false;
        name += size;
        if (*name == '\0')
            return true;
    }
}

static const char *name_join(struct parser *parser, const char *space, const char *name)
{
    if (space[0] == '\0' || strchr(name, '.') != NULL)
        return name;
    struct slice joined = arena_format(&parser->schema->arena, "%s.%s", space, name);
    if (slice_is_null(joined))
        parser->error = ERROR_OUT_OF_MEMORY;
    return (const char *)joined.data;
}

static const struct avro_type *named_find(const struct parser *parser, const char *name)
{
    const struct avro_type *type = parser->schema->named;
    while (type != NULL && strcmp(type->name, name) != 0)
        type = type->next_named;
    return type;
}

static const struct avro_type *name_resolve(struct parser *parser, const char *name,
                                            const char *space)
{
    for (int kind = 0; kind < AVRO_PRIMITIVES; kind++) {
        if (strcmp(name, avro_kind_names[kind]) == 0)
            return &primitives[kind];
    }
    const char *full = name_join(parser, space, name);
    const struct avro_type *found = full == NULL ? NULL : named_find(parser, full);
    if (found == NULL && full != NULL)
        found = named_find(parser, name);
    return found != NULL ? found : refuse(parser, "\"%.60s\" is no type that is known here", name);
}

/* Takes name, namespace and aliases; from then on the type can be named. */
static bool name_take(struct parser *parser, struct avro_type *type, const json_t *json,
                      const char *space)
{
    const char *name = json_string_value(json_object_get(json, "name"));
    const json_t *own_space = json_object_get(json, "namespace");
    if (name == NULL || !is_name(name))
        return refuse(parser, "%s \"%.60s\": a name is letters, digits and '_'",
                      avro_kind_names[type->kind], name == NULL ? "" : name) != NULL;
    if (json_is_string(own_space))
        space = json_string_value(own_space);
    type->name = name_join(parser, space, name);
    if (type->name == NULL)
        return false;
    const char *short_name = avro_short_name(type->name);
    size_t size = short_name == type->name ? 0 : (size_t)(short_name - type->name) - 1;
    struct slice copy = arena_copy(&parser->schema->arena, slice_from(type->name, size));
    if (slice_is_null(copy)) {
        parser->error = ERROR_OUT_OF_MEMORY;
        return false;
    }
    type->space = (const char *)copy.data;
    type->aliases = json_object_get(json, "aliases");
    if (named_find(parser, type->name) != NULL)
        return refuse(parser, "\"%.60s\" is defined twice", type->name) != NULL;
    type->next_named = parser->schema->named;
    parser->schema->named = type;
    return true;
}

/* ---- defaults ---- */

static bool fits(const struct avro_type *type, const json_t *value);

static bool record_fits(const struct avro_type *type, const json_t *value)
{
    for (uint32_t i = 0; i < type->count; i++) {
        const json_t *field = json_object_get(value, type->fields[i].name);
        if (field == NULL ? type->fields[i].otherwise == NULL : !fits(type->fields[i].type, field))
            return false;
    }
    return json_is_object(value);
}

static bool all_fit(const struct avro_type *type, const json_t *value)
{
    size_t index;
    const char *key;
    json_t *element;
    json_array_foreach(value, index, element)
    {
        if (!fits(type, element))
            return false;
    }
    json_object_foreach((json_t *)(uintptr_t)value, key, element)
    {
        if (!fits(type, element))
            return false;
    }
    return true;
}

static bool symbol_is_known(const struct avro_type *type, const char *symbol)
{
    for (uint32_t i = 0; symbol != NULL && i < type->count; i++) {
        if (strcmp(json_string_value(json_array_get(type->symbols, i)), symbol) == 0)
            return true;
    }
    return false;
}

/* Whether a field of this type may have this default. Values nest no deeper than their JSON. */
static bool fits(const struct avro_type *type, const json_t *value)
{
    switch (type->kind) {
    case AVRO_NULL:
        return json_is_null(value);
    case AVRO_BOOLEAN:
        return json_is_boolean(value);
    case AVRO_INT:
        return json_is_integer(value) && json_integer_value(value) >= INT32_MIN &&
               json_integer_value(value) <= INT32_MAX;
    case AVRO_LONG:
        return json_is_integer(value);
    case AVRO_FLOAT:
    case AVRO_DOUBLE:
        return json_is_number(value);
    case AVRO_BYTES:
    case AVRO_STRING:
    case AVRO_FIXED:
        return json_is_string(value);
    case AVRO_ENUM:
        return symbol_is_known(type, json_string_value(value));
    case AVRO_RECORD:
        return record_fits(type, value);
    case AVRO_ARRAY:
        return json_is_array(value) && all_fit(type->branches[0], value);
    case AVRO_MAP:
        return json_is_object(value) && all_fit(type->branches[0], value);
    default:
        for (uint32_t i = 0; i < type->count; i++) {
            if (fits(type->branches[i], value))
                return true;
        }
        return false;
    }
}

/* ---- types ---- */

static bool field_parse(struct parser *parser, const struct avro_type *record, uint32_t index,
                        const json_t *json)
{
    struct avro_field *field = &record->fields[index];
    field->name = json_string_value(json_object_get(json, "name"));
    if (field->name == NULL || !is_word(field->name, strlen(field->name)))
        return refuse(parser, "%.60s: field %u has no name of letters, digits and '_'",
                      record->name, index + 1) != NULL;
    for (uint32_t i = 0; i < index; i++) {
        if (strcmp(record->fields[i].name, field->name) == 0)
            return refuse(parser, "%.60s: field \"%.60s\" is there twice", record->name,
                          field->name) != NULL;
    }
    const json_t *type = json_object_get(json, "type");
    if (type == NULL)
        return refuse(parser, "%.60s: field \"%.60s\" has no type", record->name, field->name) !=
               NULL;
    field->type = type_parse(parser, type, record->space);
    field->aliases = json_object_get(json, "aliases");
    field->otherwise = json_object_get(json, "default");
    if (field->type == NULL)
        return false;
    return field->otherwise == NULL || fits(field->type, field->otherwise) ||
           refuse(parser, "%.60s: the default of field \"%.60s\" is no %s", record->name,
                  field->name, avro_kind_names[field->type->kind]) != NULL;
}

static const struct avro_type *record_parse(struct parser *parser, struct avro_type *type,
                                            const json_t *json)
{
    const json_t *fields = json_object_get(json, "fields");
    if (!json_is_array(fields))
        return refuse(parser, "record \"%.60s\" has no fields", type->name);
    size_t count = json_array_size(fields);
    type->fields = allocate(parser, count, sizeof *type->fields);
    if (type->fields == NULL)
        return NULL;
    for (uint32_t i = 0; i < count; i++) {
        if (!field_parse(parser, type, i, json_array_get(fields, i)))
            return NULL;
        type->count = i + 1; /* A default of the type itself may have those so far. */
    }
    return type;
}

static const struct avro_type *enum_parse(struct parser *parser, struct avro_type *type,
                                          const json_t *json)
{
    const json_t *otherwise = json_object_get(json, "default");
    type->symbols = json_object_get(json, "symbols");
    if (!json_is_array(type->symbols))
        return refuse(parser, "enum \"%.60s\" has no symbols", type->name);
    for (uint32_t i = 0; i < json_array_size(type->symbols); i++) {
        const char *symbol = json_string_value(json_array_get(type->symbols, i));
        if (symbol == NULL || !is_word(symbol, strlen(symbol)))
            return refuse(parser, "enum \"%.60s\": a symbol is letters, digits and '_'",
                          type->name);
        if (symbol_is_known(type, symbol))
            return refuse(parser, "enum \"%.60s\": symbol \"%.60s\" is there twice", type->name,
                          symbol);
        type->count = i + 1;
    }
    type->otherwise = json_string_value(otherwise);
    if (otherwise != NULL && !symbol_is_known(type, type->otherwise))
        return refuse(parser, "enum \"%.60s\": its default is none of its symbols", type->name);
    return type;
}

static const struct avro_type *fixed_parse(struct parser *parser, struct avro_type *type,
                                           const json_t *json)
{
    const json_t *size = json_object_get(json, "size");
    type->size = json_integer_value(size);
    if (!json_is_integer(size) || type->size < 0)
        return refuse(parser, "fixed \"%.60s\" has no size", type->name);
    return type;
}

static const struct avro_type *container_parse(struct parser *parser, struct avro_type *type,
                                               const json_t *json, const char *space)
{
    const char *key = type->kind == AVRO_ARRAY ? "items" : "values";
    const json_t *inner = json_object_get(json, key);
    if (inner == NULL)
        return refuse(parser, "%s without \"%s\"", avro_kind_names[type->kind], key);
    type->branches = allocate(parser, 1, sizeof(struct avro_type *));
    if (type->branches == NULL)
        return NULL;
    type->count = 1;
    type->branches[0] = type_parse(parser, inner, space);
    return type->branches[0] == NULL ? NULL : type;
}

static bool is_same_branch(const struct avro_type *a, const struct avro_type *b)
{
    return a->kind == b->kind && (a->name == NULL || strcmp(a->name, b->name) == 0);
}

static const struct avro_type *union_parse(struct parser *parser, const json_t *json,
                                           const char *space)
{
    size_t count = json_array_size(json);
    struct avro_type *type = allocate(parser, 1, sizeof *type);
    if (type != NULL)
        type->branches = allocate(parser, count, sizeof(struct avro_type *));
    if (type == NULL || type->branches == NULL)
        return NULL;
    type->kind = AVRO_UNION;
    for (; type->count < count; type->count++) {
        const struct avro_type *branch =
            type_parse(parser, json_array_get(json, type->count), space);
        if (branch == NULL)
            return NULL;
        if (branch->kind == AVRO_UNION)
            return refuse(parser, "a union within a union");
        for (uint32_t i = 0; i < type->count; i++) {
            if (is_same_branch(type->branches[i], branch))
                return refuse(parser, "a union has \"%.60s\" twice",
                              branch->name != NULL ? branch->name : avro_kind_names[branch->kind]);
        }
        type->branches[type->count] = branch;
    }
    return type;
}

/* {"type": ...} */
static const struct avro_type *object_parse(struct parser *parser, const json_t *json,
                                            const char *space)
{
    const json_t *inner = json_object_get(json, "type");
    const char *word = json_string_value(inner);
    if (inner == NULL)
        return refuse(parser, "an object without \"type\"");
    if (word == NULL)
        return type_parse(parser, inner, space);
    int kind = AVRO_RECORD;
    while (kind < AVRO_UNION && strcmp(word, avro_kind_names[kind]) != 0)
        kind++;
    if (strcmp(word, "error") == 0) /* A record that a protocol may throw. */
        kind = AVRO_RECORD;
    if (kind == AVRO_UNION)
        return name_resolve(parser, word, space);
    struct avro_type *type = allocate(parser, 1, sizeof *type);
    if (type == NULL)
        return NULL;
    type->kind = (enum avro_kind)kind;
    if (kind == AVRO_ARRAY || kind == AVRO_MAP)
        return container_parse(parser, type, json, space);
    if (!name_take(parser, type, json, space))
        return NULL;
    if (kind == AVRO_RECORD)
        return record_parse(parser, type, json);
    return kind == AVRO_ENUM ? enum_parse(parser, type, json) : fixed_parse(parser, type, json);
}

static const struct avro_type *type_parse(struct parser *parser, const json_t *json,
                                          const char *space)
{
    const struct avro_type *type;
    if (parser->depth == DEPTH_MAX)
        return refuse(parser, "types nest deeper than %d", DEPTH_MAX);
    parser->depth++;
    if (json_is_string(json))
        type = name_resolve(parser, json_string_value(json), space);
    else if (json_is_array(json))
        type = union_parse(parser, json, space);
    else if (json_is_object(json))
        type = object_parse(parser, json, space);
    else
        type = refuse(parser, "a type is a name, an object or an array of them");
    parser->depth--;
    return type;
}

/* ---- the whole ---- */

static enum error json_refused(const json_error_t *failure, bool *ret_is_cut_off, char *reason)
{
    enum json_error_code code = json_error_code(failure);
    *ret_is_cut_off = code == json_error_premature_end_of_input;
    (void)snprintf(reason, AVRO_REASON_BYTES, "no JSON, line %d, column %d: %s", failure->line,
                   failure->column, failure->text);
    return ERROR_MALFORMED;
}

enum error avro_parse(struct slice text, struct avro **ret_schema, bool *ret_is_cut_off,
                      char reason[AVRO_REASON_BYTES])
{
    struct json_document document;
    struct avro *schema = memory_allocate(sizeof *schema);
    reason[0] = '\0';
    *ret_schema = NULL;
    *ret_is_cut_off = false;
    if (schema == NULL)
        return ERROR_OUT_OF_MEMORY;
    arena_init(&schema->arena, ARENA_BYTES_MAX);
    struct parser parser = {.schema = schema, .reason = reason};
    parser.error = json_document_parse(text, JSON_REJECT_DUPLICATES | JSON_DECODE_ANY,
                                       JSON_PARSER_MAX_DEPTH, &schema->arena, &document);
    schema->json = document.root;
    if (parser.error == ERROR_MALFORMED)
        parser.error = json_refused(&document.problem, ret_is_cut_off, reason);
    else if (parser.error == ERROR_NONE)
        schema->type = type_parse(&parser, schema->json, "");
    if (parser.error != ERROR_NONE) {
        avro_free(schema);
        return parser.error;
    }
    *ret_schema = schema;
    return ERROR_NONE;
}

void avro_free(struct avro *schema)
{
    if (schema == NULL)
        return;
    arena_done(&schema->arena);
    memory_free(schema);
}

char *avro_text(const struct avro *schema)
{
    size_t flags = JSON_COMPACT | JSON_ENCODE_ANY;
    size_t size = json_dumpb(schema->json, NULL, 0, flags);
    char *text = size == 0 ? NULL : memory_allocate(size + 1);
    if (text != NULL && json_dumpb(schema->json, text, size, flags) != size) {
        memory_free(text);
        return NULL;
    }
    return text;
}
