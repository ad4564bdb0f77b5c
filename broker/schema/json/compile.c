/* SPDX-License-Identifier: Apache-2.0 */
/* A JSON Schema's keywords into nodes. Every subschema is compiled first, so that all `$id`s and
 * anchors are known, and then each `$ref` is resolved. Nothing is ever fetched. */
#include "schema/json/node.h"

#include "schema/json/uri.h"

#include <stdio.h>

enum { PATTERN_BYTES_MAX = 8192, PATTERNS_MAX = 20000, COMPILED_BYTES_MAX = 64 << 20 };

/* A document, or a subschema with an `$id`: the base of the references in it. */
struct base {
    const char *uri;
    const struct jvalue *root;
};

/* A `$ref` is tried against these in turn. Stored schemas and those that were written for Java's
 * validator may need the later ones. */
enum base_rule {
    BASE_SPECIFIED,
    BASE_EVERY_ID, /* Also an `$id` beside `$ref`, and the `id` of another draft. */
    BASE_DOCUMENT,
    BASE_RULES
};

struct scope {
    struct base bases[BASE_RULES];
    bool is_draft_4;
    bool is_recent; /* 2019-09 or later: the siblings of `$ref` count. */
};

/* A compiled subschema by its JSON, or a scope or an anchor by its URI. */
struct known {
    UT_hash_handle hh;
    const struct jvalue *json;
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

static const struct json_node *compile(struct compiler *compiler, const struct jvalue *json,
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

static void node_init(struct json_node *node, const struct jvalue *json)
{
    node->json = json;
    node->types = jvalue_is(json, JVALUE_FALSE) ? 0 : TYPE_ANY;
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
static void place_add(struct compiler *compiler, const char *uri, const struct jvalue *json,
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

static void take_id(struct compiler *compiler, const struct jvalue *json, struct scope *scope)
{
    const char *own = jvalue_text(jvalue_get(json, scope->is_draft_4 ? "id" : "$id"));
    const char *any = jvalue_text(jvalue_get(json, "$id"));
    if (any == NULL)
        any = jvalue_text(jvalue_get(json, "id"));
    bool is_root = json == scope->bases[BASE_DOCUMENT].root;
    bool is_hidden = !is_root && !scope->is_recent && jvalue_get(json, "$ref") != NULL;
    const char *uris[BASE_RULES] = {is_hidden ? NULL : own, any, is_root ? any : NULL};
    for (int rule = 0; rule < BASE_RULES; rule++) {
        if (uris[rule] != NULL)
            uris[rule] = resolve_uri(compiler, scope->bases[rule].uri, uris[rule]);
        if (uris[rule] != NULL && strchr(uris[rule], '#') == NULL)
            scope->bases[rule] = (struct base){uris[rule], json};
    }
    for (int rule = 0; rule < BASE_RULES; rule++)
        place_add(compiler, uris[rule], json, *scope);
}

static void take_places(struct compiler *compiler, const struct jvalue *json, struct scope *scope)
{
    const char *draft = jvalue_text(jvalue_get(json, "$schema"));
    if (draft != NULL) {
        scope->is_recent = strstr(draft, "/draft/20") != NULL;
        scope->is_draft_4 = strstr(draft, "/draft-04/") != NULL;
    }
    take_id(compiler, json, scope);
    static const char *const anchors[] = {"$anchor", "$dynamicAnchor"};
    for (size_t i = 0; i < 2; i++) {
        const char *name = jvalue_text(jvalue_get(json, anchors[i]));
        for (int rule = 0; name != NULL && rule < BASE_DOCUMENT; rule++) {
            struct slice anchor =
                arena_format(&compiler->schema->arena, "%s#%s", scope->bases[rule].uri, name);
            place_add(compiler, checked(compiler, (void *)anchor.data), json, *scope);
        }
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
        node_init(node, NULL);
        node->types = fragment[0] == '\0' ? TYPE_OBJECT | TYPE_BOOLEAN : TYPE_ANY;
    }
    return node;
}

/* Confluent also finds "#/$defs/NAME" under `definitions`. */
static const struct jvalue *pointer_follow(const struct jvalue *root, const char *fragment)
{
    static const char defs[] = "#/$defs";
    const struct jvalue *target = uri_follow_pointer(root, fragment);
    if (target != NULL || strncmp(fragment, defs, strlen(defs)) != 0 ||
        fragment[strlen(defs)] != '/')
        return target;
    return uri_follow_pointer(jvalue_get(root, "definitions"), fragment + strlen(defs));
}

/* A reference's name is taken as it is written, too: it need not be a URI. NULL: none is found. */
static const struct json_node *resolve_against(struct compiler *compiler, const struct known *known,
                                               struct base base)
{
    const char *uri = resolve_uri(compiler, base.uri, known->ref);
    if (uri == NULL)
        return NULL;
    const char *fragment = uri + strcspn(uri, "#");
    bool is_pointer = fragment[0] == '\0' || fragment[1] == '/';
    const struct known *place =
        place_find(compiler, uri, is_pointer ? (size_t)(fragment - uri) : strlen(uri));
    if (place == NULL && is_pointer)
        place = place_find(compiler, known->ref, strcspn(known->ref, "#"));
    struct known own = place != NULL ? *place : (struct known){0};
    if (known->ref[0] == '#' && is_pointer)
        own = (struct known){.json = base.root, .scope = known->scope};
    if (own.json == NULL)
        return is_metaschema(uri) ? metaschema_node(compiler, fragment) : NULL;
    const struct jvalue *target = is_pointer ? pointer_follow(own.json, fragment) : own.json;
    struct schema_path path = {.name = slice_of(known->ref)};
    return target == NULL ? NULL : compile(compiler, target, own.scope, &path);
}

static void resolve(struct compiler *compiler, struct known *known)
{
    for (int rule = 0; rule < BASE_RULES; rule++) {
        known->node.parts[PART_REF] = resolve_against(compiler, known, known->scope.bases[rule]);
        if (known->node.parts[PART_REF] != NULL || compiler->error != ERROR_NONE)
            return;
    }
    compiler->error = schema_refuse(
        compiler->problem, ERROR_MALFORMED,
        "\"$ref\": \"%.100s\" is neither in the schema nor among its references", known->ref);
}

/* ---- keywords ---- */

static const struct json_pattern *compile_pattern(struct compiler *compiler, struct slice text,
                                                  const struct schema_path *path,
                                                  const char *keyword)
{
    char expected[REGEX_WHY_BYTES + 40];
    if (slice_is_null(text) || text.size > PATTERN_BYTES_MAX ||
        ++compiler->pattern_count > PATTERNS_MAX) {
        (void)refuse(compiler, path, keyword, "at most 20000 patterns, each of at most 8192 bytes");
        return NULL;
    }
    struct json_pattern *pattern = allocate(compiler, 1, sizeof *pattern);
    if (pattern == NULL)
        return NULL;
    enum error error = json_pattern_compile(pattern, text);
    if (error == ERROR_OUT_OF_MEMORY)
        return checked(compiler, NULL);
    if (error != ERROR_NONE) {
        (void)snprintf(expected, sizeof expected, "a regular expression: %s", pattern->why);
        (void)refuse(compiler, path, keyword, expected);
        return NULL;
    }
    pattern->next = compiler->schema->patterns;
    compiler->schema->patterns = pattern;
    size_t size = 0;
    if (pattern->code != NULL)
        (void)pcre2_pattern_info(pattern->code, PCRE2_INFO_SIZE, &size);
    compiler->schema->schema.memory_bytes += size;
    if (compiler->schema->schema.memory_bytes > COMPILED_BYTES_MAX)
        (void)refuse(compiler, path, keyword, "patterns that compile to at most 64 MiB in all");
    else if (compiler->schema->schema.memory_bytes > compiler->schema->arena.limit_bytes)
        return checked(compiler, NULL);
    return pattern;
}

static unsigned type_named(const struct jvalue *name)
{
    char text[JSON_TYPES_BYTES];
    for (unsigned type = 1; type < TYPE_ANY; type <<= 1) {
        if (jvalue_is_text(name, json_types_text(type, text)))
            return type == TYPE_FRACTION ? TYPE_NUMBER : type;
    }
    return 0;
}

static void take_types(struct compiler *compiler, struct json_node *node,
                       const struct schema_path *path)
{
    const struct jvalue *type = jvalue_get(node->json, "type");
    unsigned types = type == NULL ? TYPE_ANY : type_named(type);
    for (size_t i = 0; i < jvalue_length(type) && (i == 0 || types != 0); i++) {
        unsigned one = type_named(jvalue_at(type, i));
        types = one == 0 ? 0 : types | one;
    }
    if (types == 0)
        (void)refuse(compiler, path, "type",
                     "null, boolean, integer, number, string, array or object, or a list of them");
    node->enumeration = jvalue_get(node->json, "enum");
    node->constant = jvalue_get(node->json, "const");
    if (node->enumeration != NULL && !jvalue_is(node->enumeration, JVALUE_ARRAY))
        (void)refuse(compiler, path, "enum", "an array");
    unsigned listed = node->enumeration != NULL ? 0 : TYPE_ANY;
    for (size_t i = 0; i < jvalue_length(node->enumeration); i++)
        listed |= json_type_of(jvalue_at(node->enumeration, i));
    node->types =
        types & listed & (node->constant != NULL ? json_type_of(node->constant) : TYPE_ANY);
}

/* In draft 4 the exclusive keyword is a boolean beside the other. `sign` points inwards. */
static struct json_bound take_bound(struct compiler *compiler, const struct jvalue *json,
                                    const char *const keywords[2], int sign,
                                    const struct schema_path *path)
{
    const struct jvalue *value = jvalue_get(json, keywords[0]);
    const struct jvalue *exclusive = jvalue_get(json, keywords[1]);
    if (value != NULL && !jvalue_is(value, JVALUE_NUMBER))
        (void)refuse(compiler, path, keywords[0], "a number");
    if (exclusive != NULL && !jvalue_is(exclusive, JVALUE_NUMBER) && !jvalue_is_boolean(exclusive))
        (void)refuse(compiler, path, keywords[1], "a number");
    if (jvalue_is(exclusive, JVALUE_NUMBER) &&
        (value == NULL || sign * json_number_compare(exclusive, value, &(int64_t){0}) >= 0))
        return (struct json_bound){exclusive, true};
    return (struct json_bound){value, jvalue_is(exclusive, JVALUE_TRUE)};
}

static void take_numbers(struct compiler *compiler, struct json_node *node,
                         const struct schema_path *path)
{
    static const char *const lower[] = {"minimum", "exclusiveMinimum"};
    static const char *const upper[] = {"maximum", "exclusiveMaximum"};
    node->minimum = take_bound(compiler, node->json, lower, 1, path);
    node->maximum = take_bound(compiler, node->json, upper, -1, path);
    node->multiple_of = jvalue_get(node->json, "multipleOf");
    struct number factor = json_number_of(node->multiple_of, &(int64_t){0});
    if (node->multiple_of != NULL && (factor.count == 0 || factor.is_negative))
        (void)refuse(compiler, path, "multipleOf", "a number above 0");
}

static void take_counts(struct compiler *compiler, struct json_node *node,
                        const struct schema_path *path)
{
    static const unsigned types[COUNT_KINDS] = {TYPE_STRING, TYPE_ARRAY, TYPE_OBJECT, TYPE_ARRAY};
    for (int kind = 0; kind < COUNT_KINDS; kind++) {
        int64_t *ends[] = {&node->counts[kind].least, &node->counts[kind].most};
        for (int end = 0; end < 2 && (node->types & types[kind]); end++) {
            const struct jvalue *count = jvalue_get(node->json, json_count_keywords[kind][end]);
            __int128_t number;
            if (count == NULL)
                continue;
            bool is_small = number_to_integer(jvalue_number(count), &number) && number < INT32_MAX;
            if (json_type_of(count) != TYPE_INTEGER || number < 0)
                (void)refuse(compiler, path, json_count_keywords[kind][end], "a whole number");
            *ends[end] = is_small ? (int64_t)number : INT64_MAX;
        }
    }
}

static void take_required(struct compiler *compiler, struct json_node *node,
                          const struct jvalue *names, const struct schema_path *path,
                          const char *keyword)
{
    bool is_good = names == NULL || jvalue_is(names, JVALUE_ARRAY);
    for (size_t i = 0; i < jvalue_length(names); i++)
        is_good = is_good && jvalue_is(jvalue_at(names, i), JVALUE_STRING);
    if (is_good)
        node->required = names;
    else
        (void)refuse(compiler, path, keyword, "an array of names");
}

static void take_entry(struct compiler *compiler, struct json_entry *entry, enum json_list list,
                       const struct jvalue *json, struct scope scope,
                       const struct schema_path *path)
{
    if (list == LIST_PATTERNS)
        entry->pattern = compile_pattern(compiler, entry->name, path, NULL);
    if (list < LIST_DEPENDENT || (list == LIST_DEPENDENT && !jvalue_is(json, JVALUE_ARRAY))) {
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
    const struct jvalue *json = jvalue_get(known->json, keyword);
    bool has_names = list >= LIST_PROPERTIES;
    size_t count = has_names ? jvalue_member_count(json) : jvalue_length(json);
    if (json != NULL &&
        (has_names ? !jvalue_is(json, JVALUE_OBJECT) : !jvalue_is(json, JVALUE_ARRAY)))
        (void)refuse(compiler, path, keyword, has_names ? "an object" : "an array of schemas");
    if (count == 0)
        return (struct json_entries){0};
    struct json_entries entries = {.each = allocate(compiler, count, sizeof *entries.each)};
    struct schema_path step = {.parent = path, .name = slice_of(keyword)};
    for (; entries.count < count && compiler->error == ERROR_NONE; entries.count++) {
        struct json_entry *entry = &entries.each[entries.count];
        entry->name = has_names ? jvalue_sorted_member(json, entries.count).name : SLICE_NULL;
        struct schema_path inner = {&step, entry->name, entries.count};
        take_entry(compiler, entry, list,
                   has_names ? jvalue_sorted_member(json, entries.count).value
                             : jvalue_at(json, entries.count),
                   known->scope, &inner);
    }
    return entries;
}

static void take_subschemas(struct compiler *compiler, struct known *known,
                            const struct schema_path *path)
{
    struct json_node *node = &known->node;
    bool is_tuple = jvalue_is(jvalue_get(node->json, "items"), JVALUE_ARRAY); /* Before 2020-12. */
    for (int part = PART_NOT; part < PART_COUNT; part++) {
        const char *keyword =
            part == PART_ITEMS && is_tuple ? "additionalItems" : json_part_keywords[part];
        const struct jvalue *json = jvalue_get(node->json, keyword);
        struct schema_path step = {.parent = path, .name = slice_of(keyword)};
        if (json != NULL)
            node->parts[part] = compile(compiler, json, known->scope, &step);
    }
    for (int list = 0; list < LIST_COUNT; list++) {
        const char *keyword = json_list_keywords[list];
        if (list == LIST_PREFIX && is_tuple)
            keyword = "items";
        if (list == LIST_DEPENDENT && jvalue_get(node->json, keyword) == NULL)
            keyword = "dependencies";
        node->lists[list] = take_list(compiler, known, (enum json_list)list, keyword, path);
    }
}

static void take_keywords(struct compiler *compiler, struct known *known,
                          const struct schema_path *path)
{
    static const char *const refs[] = {"$recursiveRef", "$dynamicRef", "$ref"};
    struct json_node *node = &known->node;
    const struct jvalue *json = known->json;
    take_places(compiler, json, &known->scope);
    (void)take_list(compiler, known, LIST_PROPERTIES, "$defs", path);
    (void)take_list(compiler, known, LIST_PROPERTIES, "definitions", path);
    for (size_t i = 0; i < sizeof refs / sizeof refs[0]; i++) {
        const struct jvalue *ref = jvalue_get(json, refs[i]);
        if (jvalue_is(ref, JVALUE_STRING))
            known->ref = jvalue_text(ref);
        else if (ref != NULL)
            (void)refuse(compiler, path, refs[i], "a string");
    }
    node->is_only_ref =
        known->ref != NULL && (!known->scope.is_recent || jvalue_member_count(json) == 1);
    if (node->is_only_ref)
        return;
    take_types(compiler, node, path);
    /* Keywords for other types have no effect. Java does not read them, so a string may still have
     * the "required": true of draft 3. */
    take_counts(compiler, node, path);
    if (node->types & TYPE_NUMBER)
        take_numbers(compiler, node, path);
    if (node->types & TYPE_OBJECT)
        take_required(compiler, node, jvalue_get(json, "required"), path, "required");
    node->is_unique = jvalue_is(jvalue_get(json, "uniqueItems"), JVALUE_TRUE);
    const struct jvalue *pattern = jvalue_get(json, "pattern");
    if (pattern != NULL && (node->types & TYPE_STRING))
        node->pattern = compile_pattern(compiler, jvalue_string(pattern), path, "pattern");
    take_subschemas(compiler, known, path);
}

/* It recurses only as deep as the JSON is nested: references wait for resolve. */
static const struct json_node *compile(struct compiler *compiler, const struct jvalue *json,
                                       struct scope scope, const struct schema_path *path)
{
    struct known *known = NULL;
    HASH_FIND_PTR(compiler->nodes, &json, known);
    if (known != NULL)
        return &known->node;
    if (!jvalue_is(json, JVALUE_OBJECT) && !jvalue_is_boolean(json))
        (void)refuse(compiler, path, NULL, "a schema: an object, true or false");
    if (compiler->error != ERROR_NONE || (known = allocate(compiler, 1, sizeof *known)) == NULL)
        return NULL;
    known->json = json;
    known->scope = scope;
    node_init(&known->node, json);
    HASH_ADD_PTR(compiler->nodes, json, known);
    if (checked(compiler, known->hh.tbl) != NULL && jvalue_is(json, JVALUE_OBJECT))
        take_keywords(compiler, known, path);
    return &known->node;
}

static const struct json_node *compile_document(struct compiler *compiler, struct slice name,
                                                struct slice text)
{
    struct arena *arena = &compiler->schema->arena;
    struct base base = {.uri = checked(compiler, (void *)arena_copy(arena, name).data)};
    if (text.size >= 3 && memcmp(text.data, "\xef\xbb\xbf", 3) == 0)
        text = slice_from(text.data + 3, text.size - 3);
    if (compiler->error == ERROR_NONE)
        compiler->error = jvalue_parse(text, JVALUE_KEEP_LAST, SCHEMA_DEPTH_MAX, arena, &base.root,
                                       compiler->problem);
    if (compiler->error != ERROR_NONE)
        return NULL;
    struct scope scope = {.bases = {base, base, base}};
    place_add(compiler, base.uri, base.root, scope);
    struct schema_path path = {.name = name};
    return compile(compiler, base.root, scope, name.size > 0 ? &path : NULL);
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
