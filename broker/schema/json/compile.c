/* SPDX-License-Identifier: Apache-2.0 */
/* A JSON Schema's keywords into nodes. Every subschema is compiled first, so that all `$id`s and
 * anchors are known, and then each `$ref` is resolved. Nothing is ever fetched. */
#include "schema/json/node.h"

#include "schema/json/uri.h"
#include "schema/json_print.h"

#include <stdio.h>

enum { PATTERN_BYTES_MAX = 8192, PATTERNS_MAX = 20000, COMPILED_BYTES_MAX = 64 << 20 };

/* A document, or a subschema with an `$id`: the base of the references in it. */
struct scope {
    const char *uri;
    const json_t *root;
    bool is_recent; /* 2019-09 or later: the siblings of `$ref` count. */
};

/* A compiled subschema by its JSON, or a scope or an anchor by its URI. */
struct known {
    UT_hash_handle hh;
    const json_t *json;
    struct scope scope;
    struct json_node node;
    const char *ref; /* Not resolved yet. */
};

struct compiler {
    struct json_schema *schema;
    struct known *nodes, *places;
    uint32_t pattern_count;
    enum error error;
    struct schema_problem *problem;
};

static const struct json_node *compile(struct compiler *compiler, const json_t *json,
                                       struct scope scope, const struct schema_path *path);

static bool refuse(struct compiler *compiler, const struct schema_path *path, const char *keyword,
                   const char *expected)
{
    struct schema_path step = {.parent = path, .name = slice_of(keyword)};
    if (compiler->error == ERROR_NONE)
        compiler->error = schema_refuse_at(compiler->problem, ERROR_MALFORMED,
                                           keyword != NULL ? &step : path, "expected %s", expected);
    return false;
}

static void *checked(struct compiler *compiler, void *memory)
{
    if (memory == NULL && compiler->error == ERROR_NONE)
        compiler->error = ERROR_OUT_OF_MEMORY;
    return memory;
}

static void *allocate(struct compiler *compiler, size_t count, size_t size)
{
    return checked(compiler, arena_allocate_array(&compiler->schema->arena, count, size));
}

static void node_init(struct json_node *node, const json_t *json)
{
    node->json = json;
    node->types = json_is_false(json) ? 0 : TYPE_ANY;
    for (int kind = 0; kind < COUNT_KINDS; kind++)
        node->counts[kind].most = INT64_MAX;
    node->counts[COUNT_CONTAINS].least = 1;
}

/* ---- places ---- */

static struct known *place_find(const struct compiler *compiler, const char *uri, size_t size)
{
    struct known *place = NULL;
    HASH_FIND(hh, compiler->places, uri, size, place);
    return place;
}

/* The first one of a URI stays. */
static void place_add(struct compiler *compiler, const char *uri, const json_t *json,
                      struct scope scope)
{
    if (uri == NULL || place_find(compiler, uri, strlen(uri)) != NULL)
        return;
    struct known *place = allocate(compiler, 1, sizeof *place);
    if (place == NULL)
        return;
    place->json = json;
    place->scope = scope;
    HASH_ADD_KEYPTR(hh, compiler->places, uri, strlen(uri), place);
    (void)checked(compiler, place->hh.tbl);
}

static const char *resolve_uri(struct compiler *compiler, const char *base, const char *reference)
{
    if (strlen(reference) > URI_BYTES_MAX || strlen(base) > URI_BYTES_MAX) {
        (void)refuse(compiler, NULL, "$id", "a URI of at most 4096 bytes");
        return NULL;
    }
    return checked(compiler, uri_resolve(&compiler->schema->arena, base, reference));
}

static void take_places(struct compiler *compiler, const json_t *json, struct scope *scope)
{
    const char *draft = json_string_value(json_object_get(json, "$schema"));
    const char *id = json_string_value(json_object_get(json, "$id"));
    if (id == NULL)
        id = json_string_value(json_object_get(json, "id")); /* Draft 4. */
    if (draft != NULL)
        scope->is_recent = strstr(draft, "/draft/20") != NULL;
    const char *uri = id == NULL ? NULL : resolve_uri(compiler, scope->uri, id);
    if (uri != NULL && strchr(uri, '#') == NULL) {
        scope->uri = uri;
        scope->root = json;
    }
    place_add(compiler, uri, json, *scope);
    static const char *const anchors[] = {"$anchor", "$dynamicAnchor"};
    for (size_t i = 0; i < 2; i++) {
        const char *name = json_string_value(json_object_get(json, anchors[i]));
        if (name == NULL)
            continue;
        struct slice anchor = arena_format(&compiler->schema->arena, "%s#%s", scope->uri, name);
        place_add(compiler, checked(compiler, (void *)anchor.data), json, *scope);
    }
}

/* As for `$schema`, the path alone names the draft. */
static bool is_metaschema(const char *uri)
{
    static const char *const paths[] = {"/draft-04/schema", "/draft-06/schema", "/draft-07/schema",
                                        "/draft/2019-09/", "/draft/2020-12/"};
    bool is_found = false;
    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++)
        is_found |= strstr(uri, paths[i]) != NULL;
    return is_found;
}

/* The metaschemas are not built in. A whole one takes any schema, and a part of one any value. */
static const struct json_node *metaschema_node(struct compiler *compiler, const char *fragment)
{
    struct json_node *node = allocate(compiler, 1, sizeof *node);
    if (node != NULL) {
        node_init(node, json_true());
        node->types = fragment[0] == '\0' ? TYPE_OBJECT | TYPE_BOOLEAN : TYPE_ANY;
    }
    return node;
}

/* A reference's name is taken as it is written, too: it need not be a URI. */
static void resolve(struct compiler *compiler, struct known *known)
{
    const char *uri = resolve_uri(compiler, known->scope.uri, known->ref);
    if (uri == NULL)
        return;
    const char *fragment = uri + strcspn(uri, "#");
    bool is_pointer = fragment[0] == '\0' || fragment[1] == '/';
    const struct known *place =
        place_find(compiler, uri, is_pointer ? (size_t)(fragment - uri) : strlen(uri));
    if (place == NULL && is_pointer)
        place = place_find(compiler, known->ref, strcspn(known->ref, "#"));
    struct known own = place != NULL ? *place : (struct known){0};
    if (known->ref[0] == '#' && is_pointer)
        own = (struct known){.json = known->scope.root, .scope = known->scope};
    const json_t *target = is_pointer ? uri_follow_pointer(own.json, fragment) : own.json;
    if (own.json == NULL && is_metaschema(uri)) {
        known->node.parts[PART_REF] = metaschema_node(compiler, fragment);
        return;
    }
    if (target == NULL) {
        compiler->error = schema_refuse(
            compiler->problem, ERROR_MALFORMED,
            "\"$ref\": \"%.100s\" is neither in the schema nor among its references", known->ref);
        return;
    }
    struct schema_path path = {.name = slice_of(known->ref)};
    known->node.parts[PART_REF] = compile(compiler, target, own.scope, &path);
}

/* ---- keywords ---- */

static const pcre2_code *compile_pattern(struct compiler *compiler, const char *text,
                                         const struct schema_path *path, const char *keyword)
{
    char why[REGEX_WHY_BYTES];
    char expected[REGEX_WHY_BYTES + 40];
    if (text == NULL || strlen(text) > PATTERN_BYTES_MAX ||
        ++compiler->pattern_count > PATTERNS_MAX) {
        (void)refuse(compiler, path, keyword, "at most 20000 patterns, each of at most 8192 bytes");
        return NULL;
    }
    /* One anchored match has one limit of steps, where a search would have it for each start. */
    struct slice whole = arena_format(&compiler->schema->arena, "(?s:.*?)(?:%s)(?s:.*+)", text);
    struct json_pattern *pattern = allocate(compiler, 1, sizeof *pattern);
    if (checked(compiler, (void *)whole.data) == NULL || pattern == NULL)
        return NULL;
    /* A possessive repeat is one step, however many characters it takes. */
    const uint32_t options = PCRE2_ALT_BSUX | PCRE2_DOLLAR_ENDONLY | PCRE2_NO_AUTO_POSSESS;
    enum error error = regex_compile(whole, options, &pattern->code, why);
    if (error == ERROR_OUT_OF_MEMORY)
        return checked(compiler, NULL);
    if (error != ERROR_NONE) {
        (void)snprintf(expected, sizeof expected, "a regular expression: %s", why);
        (void)refuse(compiler, path, keyword, expected);
        return NULL;
    }
    pattern->next = compiler->schema->patterns;
    compiler->schema->patterns = pattern;
    size_t size = 0;
    (void)pcre2_pattern_info(pattern->code, PCRE2_INFO_SIZE, &size);
    compiler->schema->schema.memory_bytes += size;
    if (compiler->schema->schema.memory_bytes > COMPILED_BYTES_MAX)
        (void)refuse(compiler, path, keyword, "patterns that compile to at most 64 MiB in all");
    return pattern->code;
}

static unsigned type_named(const json_t *name)
{
    char text[JSON_TYPES_BYTES];
    for (unsigned type = 1; type < TYPE_ANY; type <<= 1) {
        if (json_equals_text(name, json_types_text(type, text)))
            return type == TYPE_FRACTION ? TYPE_NUMBER : type;
    }
    return 0;
}

static void take_types(struct compiler *compiler, struct json_node *node,
                       const struct schema_path *path)
{
    const json_t *type = json_object_get(node->json, "type");
    unsigned types = type == NULL ? TYPE_ANY : type_named(type);
    for (size_t i = 0; i < json_array_size(type) && (i == 0 || types != 0); i++) {
        unsigned one = type_named(json_array_get(type, i));
        types = one == 0 ? 0 : types | one;
    }
    if (types == 0)
        (void)refuse(compiler, path, "type",
                     "null, boolean, integer, number, string, array or object, or a list of them");
    node->enumeration = json_object_get(node->json, "enum");
    node->constant = json_object_get(node->json, "const");
    if (node->enumeration != NULL && !json_is_array(node->enumeration))
        (void)refuse(compiler, path, "enum", "an array");
    unsigned listed = node->enumeration != NULL ? 0 : TYPE_ANY;
    for (size_t i = 0; i < json_array_size(node->enumeration); i++)
        listed |= json_type_of(json_array_get(node->enumeration, i));
    node->types =
        types & listed & (node->constant != NULL ? json_type_of(node->constant) : TYPE_ANY);
}

/* In draft 4 the exclusive keyword is a boolean beside the other. `sign` points inwards. */
static struct json_bound take_bound(struct compiler *compiler, const json_t *json,
                                    const char *const keywords[2], int sign,
                                    const struct schema_path *path)
{
    const json_t *value = json_object_get(json, keywords[0]);
    const json_t *exclusive = json_object_get(json, keywords[1]);
    if (value != NULL && !json_is_number(value))
        (void)refuse(compiler, path, keywords[0], "a number");
    if (exclusive != NULL && !json_is_number(exclusive) && !json_is_boolean(exclusive))
        (void)refuse(compiler, path, keywords[1], "a number");
    if (json_is_number(exclusive) &&
        (value == NULL || sign * json_number_compare(exclusive, value) >= 0))
        return (struct json_bound){exclusive, true};
    return (struct json_bound){value, json_is_true(exclusive)};
}

static void take_numbers(struct compiler *compiler, struct json_node *node,
                         const struct schema_path *path)
{
    static const char *const lower[] = {"minimum", "exclusiveMinimum"};
    static const char *const upper[] = {"maximum", "exclusiveMaximum"};
    node->minimum = take_bound(compiler, node->json, lower, 1, path);
    node->maximum = take_bound(compiler, node->json, upper, -1, path);
    node->multiple_of = json_object_get(node->json, "multipleOf");
    if (node->multiple_of != NULL && json_number_value(node->multiple_of) <= 0)
        (void)refuse(compiler, path, "multipleOf", "a number above 0");
    for (int kind = 0; kind < COUNT_KINDS; kind++) {
        int64_t *ends[] = {&node->counts[kind].least, &node->counts[kind].most};
        for (int end = 0; end < 2; end++) {
            const json_t *count = json_object_get(node->json, json_count_keywords[kind][end]);
            double number = json_number_value(count);
            if (count != NULL && (json_type_of(count) != TYPE_INTEGER || number < 0))
                (void)refuse(compiler, path, json_count_keywords[kind][end], "a whole number");
            else if (count != NULL && number < (double)INT32_MAX)
                *ends[end] = (int64_t)number;
            else if (count != NULL)
                *ends[end] = INT64_MAX;
        }
    }
}

static void take_required(struct compiler *compiler, struct json_node *node, const json_t *names,
                          const struct schema_path *path, const char *keyword)
{
    bool is_good = names == NULL || json_is_array(names);
    for (size_t i = 0; i < json_array_size(names); i++)
        is_good = is_good && json_is_string(json_array_get(names, i));
    if (is_good)
        node->required = names;
    else
        (void)refuse(compiler, path, keyword, "an array of names");
}

static void take_entry(struct compiler *compiler, struct json_entry *entry, enum json_list list,
                       const json_t *json, struct scope scope, const struct schema_path *path)
{
    if (list == LIST_PATTERNS)
        entry->pattern = compile_pattern(compiler, entry->name, path, NULL);
    if (list < LIST_DEPENDENT || (list == LIST_DEPENDENT && !json_is_array(json))) {
        entry->node = compile(compiler, json, scope, path);
        return;
    }
    struct json_node *node = allocate(compiler, 1, sizeof *node);
    if (node != NULL) {
        node_init(node, json);
        take_required(compiler, node, json, path, NULL);
    }
    entry->node = node;
}

static struct json_entries take_list(struct compiler *compiler, const struct known *known,
                                     enum json_list list, const char *keyword,
                                     const struct schema_path *path)
{
    const json_t *json = json_object_get(known->json, keyword);
    bool has_names = list >= LIST_PROPERTIES;
    size_t count = has_names ? json_object_size(json) : json_array_size(json);
    if (json != NULL && (has_names ? !json_is_object(json) : !json_is_array(json)))
        (void)refuse(compiler, path, keyword, has_names ? "an object" : "an array of schemas");
    if (count == 0)
        return (struct json_entries){0};
    struct json_entries entries = {.each = allocate(compiler, count, sizeof *entries.each)};
    const char **names =
        has_names ? (const char **)checked(compiler, (void *)json_sorted_names(json)) : NULL;
    struct schema_path step = {.parent = path, .name = slice_of(keyword)};
    for (; entries.count < count && compiler->error == ERROR_NONE; entries.count++) {
        struct json_entry *entry = &entries.each[entries.count];
        entry->name = names != NULL ? names[entries.count] : NULL;
        struct schema_path inner = {&step, slice_of(entry->name), entries.count};
        take_entry(compiler, entry, list,
                   has_names ? json_object_get(json, entry->name)
                             : json_array_get(json, entries.count),
                   known->scope, &inner);
    }
    memory_free((void *)names);
    return entries;
}

static void take_subschemas(struct compiler *compiler, struct known *known,
                            const struct schema_path *path)
{
    struct json_node *node = &known->node;
    bool is_tuple = json_is_array(json_object_get(node->json, "items")); /* Before 2020-12. */
    for (int part = PART_NOT; part < PART_COUNT; part++) {
        const char *keyword =
            part == PART_ITEMS && is_tuple ? "additionalItems" : json_part_keywords[part];
        const json_t *json = json_object_get(node->json, keyword);
        struct schema_path step = {.parent = path, .name = slice_of(keyword)};
        if (json != NULL)
            node->parts[part] = compile(compiler, json, known->scope, &step);
    }
    for (int list = 0; list < LIST_COUNT; list++) {
        const char *keyword = json_list_keywords[list];
        if (list == LIST_PREFIX && is_tuple)
            keyword = "items";
        if (list == LIST_DEPENDENT && json_object_get(node->json, keyword) == NULL)
            keyword = "dependencies";
        node->lists[list] = take_list(compiler, known, (enum json_list)list, keyword, path);
    }
}

static void take_keywords(struct compiler *compiler, struct known *known,
                          const struct schema_path *path)
{
    static const char *const refs[] = {"$recursiveRef", "$dynamicRef", "$ref"};
    struct json_node *node = &known->node;
    const json_t *json = known->json;
    take_places(compiler, json, &known->scope);
    (void)take_list(compiler, known, LIST_PROPERTIES, "$defs", path);
    (void)take_list(compiler, known, LIST_PROPERTIES, "definitions", path);
    for (size_t i = 0; i < sizeof refs / sizeof refs[0]; i++) {
        const json_t *ref = json_object_get(json, refs[i]);
        if (json_is_string(ref))
            known->ref = json_string_value(ref);
        else if (ref != NULL)
            (void)refuse(compiler, path, refs[i], "a string");
    }
    node->is_only_ref =
        known->ref != NULL && (!known->scope.is_recent || json_object_size(json) == 1);
    if (node->is_only_ref)
        return;
    take_types(compiler, node, path);
    take_numbers(compiler, node, path);
    take_required(compiler, node, json_object_get(json, "required"), path, "required");
    node->is_unique = json_is_true(json_object_get(json, "uniqueItems"));
    node->pattern_text = json_string_value(json_object_get(json, "pattern"));
    if (json_object_get(json, "pattern") != NULL)
        node->pattern = compile_pattern(compiler, node->pattern_text, path, "pattern");
    take_subschemas(compiler, known, path);
}

/* It recurses only as deep as the JSON is nested: references wait for resolve. */
static const struct json_node *compile(struct compiler *compiler, const json_t *json,
                                       struct scope scope, const struct schema_path *path)
{
    struct known *known = NULL;
    HASH_FIND_PTR(compiler->nodes, &json, known);
    if (known != NULL)
        return &known->node;
    if (!json_is_object(json) && !json_is_boolean(json))
        (void)refuse(compiler, path, NULL, "a schema: an object, true or false");
    if (compiler->error != ERROR_NONE || (known = allocate(compiler, 1, sizeof *known)) == NULL)
        return NULL;
    known->json = json;
    known->scope = scope;
    node_init(&known->node, json);
    HASH_ADD_PTR(compiler->nodes, json, known);
    if (checked(compiler, known->hh.tbl) != NULL && json_is_object(json))
        take_keywords(compiler, known, path);
    return &known->node;
}

enum error json_text_parse(struct slice text, struct arena *arena, const json_t **ret_value,
                           struct schema_problem *problem)
{
    const size_t flags = JSON_DECODE_ANY | JSON_ALLOW_NUL;
    struct json_document document = {0};
    enum error error = json_document_parse(text, flags, SCHEMA_DEPTH_MAX, arena, &document);
    /* jansson has no integers beyond 64 bits, and bounds such as 2^64 - 1 are common. */
    if (error == ERROR_MALFORMED &&
        json_error_code(&document.problem) == json_error_numeric_overflow)
        error = json_document_parse(text, flags | JSON_DECODE_INT_AS_REAL, SCHEMA_DEPTH_MAX, arena,
                                    &document);
    *ret_value = document.root;
    if (error != ERROR_MALFORMED)
        return error;
    problem->is_cut_off = json_error_code(&document.problem) == json_error_premature_end_of_input;
    return schema_refuse(problem, error, "no JSON, line %d, column %d: %s", document.problem.line,
                         document.problem.column, document.problem.text);
}

static const struct json_node *compile_document(struct compiler *compiler, struct slice name,
                                                struct slice text)
{
    struct arena *arena = &compiler->schema->arena;
    struct scope scope = {.uri = checked(compiler, (void *)arena_copy(arena, name).data)};
    if (text.size >= 3 && memcmp(text.data, "\xef\xbb\xbf", 3) == 0)
        text = slice_from(text.data + 3, text.size - 3);
    if (compiler->error == ERROR_NONE)
        compiler->error = json_text_parse(text, arena, &scope.root, compiler->problem);
    if (compiler->error != ERROR_NONE)
        return NULL;
    place_add(compiler, scope.uri, scope.root, scope);
    struct schema_path path = {.name = name};
    return compile(compiler, scope.root, scope, name.size > 0 ? &path : NULL);
}

enum error json_schema_compile(struct json_schema *schema, struct slice text,
                               const struct schema_source *references, uint32_t reference_count,
                               struct schema_problem *problem)
{
    struct compiler compiler = {.schema = schema, .problem = problem};
    schema->root = compile_document(&compiler, SLICE_EMPTY, text);
    for (uint32_t i = 0; i < reference_count; i++)
        (void)compile_document(&compiler, references[i].name, references[i].text);
    /* Resolving may compile more nodes, which join the end of this list. */
    for (struct known *known = compiler.nodes; known != NULL && compiler.error == ERROR_NONE;
         known = known->hh.next) {
        if (known->ref != NULL)
            resolve(&compiler, known);
    }
    HASH_CLEAR(hh, compiler.nodes);
    HASH_CLEAR(hh, compiler.places);
    return compiler.error;
}
