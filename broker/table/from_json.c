/* SPDX-License-Identifier: Apache-2.0 */
/* JSON Schema as shapes. Several subschemas can describe one value, through
 * $ref, allOf, anyOf, oneOf, then and else. A shape's identity lists those that describe its
 * children. */
#include "table/json_cells.h"

#include "schema/json/node.h"
#include "table/logical.h"

enum { NODES_MAX = 256, COMBINED_DEPTH_MAX = 32 };

/* The subschemas of one value. */
struct nodes {
    const struct json_node *each[NODES_MAX];
    uint32_t count;
    bool is_cut_off;
};

static void find_roots(struct shapes *shapes)
{
    const struct json_node *root = ((const struct json_schema *)shapes->schema)->root;
    struct slice title = jvalue_string(jvalue_get(root->json, "title"));
    shapes_add_roots(shapes, 1);
    if (shapes->root_count > 0) {
        shapes->roots[0].shape.source = root;
        shapes->roots[0].full_name = slice_is_null(title) ? SLICE_EMPTY : title;
    }
}

/* Adds the node and those that it combines. Returns the types that it allows. */
static unsigned gather(struct shapes *shapes, struct nodes *nodes, const struct json_node *node,
                       int depth)
{
    if (node == NULL)
        return TYPE_ANY;
    uint32_t at = 0;
    while (at < nodes->count && nodes->each[at] != node)
        at++;
    shapes->steps -= 1 + at / 16;
    nodes->is_cut_off |= shapes->steps < 0 || depth > COMBINED_DEPTH_MAX || at == NODES_MAX;
    if (nodes->is_cut_off)
        return TYPE_ANY;
    if (node->is_only_ref)
        return gather(shapes, nodes, node->parts[PART_REF], depth + 1);
    if (at == nodes->count)
        nodes->each[nodes->count++] = node;
    unsigned types = node->types & gather(shapes, nodes, node->parts[PART_REF], depth + 1);
    for (enum json_list list = LIST_ALL_OF; list <= LIST_ONE_OF; list++) {
        unsigned all = TYPE_ANY;
        unsigned any = node->lists[list].count == 0 ? TYPE_ANY : 0;
        for (uint32_t i = 0; i < node->lists[list].count && !nodes->is_cut_off; i++) {
            unsigned own = gather(shapes, nodes, node->lists[list].each[i].node, depth + 1);
            all &= own;
            any |= own;
        }
        types &= list == LIST_ALL_OF ? all : any;
    }
    (void)gather(shapes, nodes, node->parts[PART_THEN], depth + 1);
    (void)gather(shapes, nodes, node->parts[PART_ELSE], depth + 1);
    return types;
}

/* A subschema without a type mostly refines another one, so it does not widen the types. */
static unsigned gather_child(struct shapes *shapes, struct nodes *nodes, const struct shape *shape)
{
    const struct shape *parent = shape->parent;
    const struct json_node *const *above = (const void *)parent->identity.data;
    unsigned types = 0;
    for (size_t i = 0; i < parent->identity.size / sizeof(void *); i++) {
        const struct json_node *node =
            above[i]->parts[parent->type.kind == COLUMN_LIST ? PART_ITEMS : PART_ADDITIONAL];
        if (parent->type.kind == COLUMN_STRUCT) {
            const struct json_entry *entry =
                json_entry_find(&above[i]->lists[LIST_PROPERTIES], shape->name);
            node = entry == NULL ? NULL : entry->node;
        }
        unsigned own = gather(shapes, nodes, node, 0);
        types |= own == TYPE_ANY ? 0 : own;
    }
    return types == 0 ? TYPE_ANY : types;
}

static bool has_list(const struct nodes *nodes, enum json_list list)
{
    for (uint32_t i = 0; i < nodes->count; i++) {
        if (nodes->each[i]->lists[list].count > 0)
            return true;
    }
    return false;
}

/* Keeps the nodes that describe the children of this kind of shape, and returns its identity. */
static struct slice keep_parents(struct nodes *nodes, enum column_kind kind)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < nodes->count; i++) {
        const struct json_node *node = nodes->each[i];
        const struct json_node *part =
            node->parts[kind == COLUMN_LIST ? PART_ITEMS : PART_ADDITIONAL];
        if (kind == COLUMN_STRUCT ? node->lists[LIST_PROPERTIES].count > 0
                                  : part != NULL && jvalue_member_count(part->json) > 0)
            nodes->each[count++] = node;
    }
    nodes->count = count;
    return slice_from(nodes->each, count * sizeof(void *));
}

/* With several subschemas, a record may follow one that lacks the field. */
static bool is_required(struct shapes *shapes, const struct nodes *nodes, struct slice name)
{
    const struct jvalue *names = nodes->count == 1 ? nodes->each[0]->required : NULL;
    for (size_t i = 0; i < jvalue_length(names) && shapes->name_steps-- > 0; i++) {
        if (slice_equals(jvalue_string(jvalue_at(names, i)), name))
            return true;
    }
    return false;
}

/* Each name gets one field, in the order of the text. */
static void describe_properties(struct shapes *shapes, struct shape *shape, struct nodes *nodes)
{
    struct slice identity = keep_parents(nodes, COLUMN_STRUCT);
    struct text names = {0};
    for (uint32_t i = 0; i < nodes->count; i++) {
        const struct jvalue *properties = jvalue_get(nodes->each[i]->json, "properties");
        for (size_t k = 0; k < jvalue_member_count(properties) && shapes->steps >= 0; k++) {
            struct slice name = jvalue_member(properties, k).name;
            uint32_t first = 0;
            while (first < i &&
                   json_entry_find(&nodes->each[first]->lists[LIST_PROPERTIES], name) == NULL)
                first++;
            shapes->steps -= 1 + first;
            if (first == i)
                text_add_bytes(&names, &name, sizeof name);
        }
    }
    uint32_t count = (uint32_t)(names.size / sizeof(struct slice));
    shapes->failed |= names.failed;
    if (shapes->steps >= 0 && shape_branch(shapes, shape, COLUMN_STRUCT, count, identity)) {
        for (uint32_t i = 0; i < count; i++) {
            shape->children[i].name = ((const struct slice *)names.bytes)[i];
            shape->children[i].is_required = is_required(shapes, nodes, shape->children[i].name);
        }
    }
    text_done(&names);
}

/* Whether all subschemas that ask for a string give it this format. */
static bool has_format(const struct nodes *nodes, const char *format)
{
    bool is_found = false;
    for (uint32_t i = 0; i < nodes->count; i++) {
        const struct json_node *node = nodes->each[i];
        const struct jvalue *own = jvalue_get(node->json, "format");
        if (jvalue_is_text(own, format))
            is_found = true;
        else if (own != NULL || (node->types != TYPE_ANY && (node->types & TYPE_STRING)))
            return false;
    }
    return is_found;
}

static struct column_type string_type(const struct nodes *nodes)
{
    if (has_format(nodes, "date-time"))
        return (struct column_type){.kind = COLUMN_TIMESTAMP, .scale = 6, .plain = COLUMN_STRING};
    if (has_format(nodes, "date"))
        return (struct column_type){.kind = COLUMN_DATE, .plain = COLUMN_STRING};
    if (has_format(nodes, "uuid"))
        return (struct column_type){.kind = COLUMN_UUID, .plain = COLUMN_STRING};
    return (struct column_type){.kind = COLUMN_STRING};
}

static bool is_bare(const struct jvalue *subschema, const char *type)
{
    return jvalue_member_count(subschema) == 1 &&
           jvalue_is_text(jvalue_get(subschema, "type"), type);
}

/* Pydantic declares a Decimal as a number or a string, under a title. It may add a pattern, which
 * varies with its release, the schema's mode and the limits on digits. */
static bool is_pydantic_decimal(const struct json_node *node)
{
    static const struct {
        const char *start, *part;
    } forms[] = {
        {"^(?!^[-+.]*$)[+-]?0*", ""},
        {"^[+-]?(?:(?:[0-9]+\\.?[0-9]*|\\.[0-9]+)(?:[eE][+-]?[0-9]+)?)$", ""},
        {"^[+-]?(?:", "|(?:[0-9]+\\.?[0-9]*|\\.[0-9]+)[eE][+-]?[0-9]+)$"},
        {"^-?(?:", "|0E[+-][1-9][0-9]*"},
    };
    for (size_t i = 0; node->pattern != NULL && i < sizeof forms / sizeof forms[0]; i++) {
        const char *pattern = (const char *)node->pattern->text.data;
        if (strncmp(pattern, forms[i].start, strlen(forms[i].start)) == 0 &&
            strstr(pattern, forms[i].part) != NULL)
            return true;
    }
    const struct jvalue *branches = jvalue_get(node->json, "anyOf");
    return jvalue_get(node->json, "title") != NULL &&
           jvalue_is_text(jvalue_get(jvalue_at(branches, 0), "type"), "number") &&
           is_bare(jvalue_at(branches, 1), "string");
}

/* Connect's converter puts a logical name into the title. */
static bool describe_logical(const struct jvalue *root, struct shape *shape,
                             const struct nodes *nodes, unsigned types)
{
    bool is_numeric = (types | TYPE_NUMBER) == TYPE_NUMBER;
    uint32_t typed_count = 0, string_count = 0;
    for (uint32_t i = 0; i < nodes->count; i++) {
        const struct json_node *node = nodes->each[i];
        typed_count += node->types != TYPE_ANY && node->types != TYPE_NULL;
        string_count += node->types != TYPE_ANY && (node->types & TYPE_STRING);
        const struct jvalue *choice = jvalue_get(node->json, LOGICAL_KEYWORD);
        shape->is_chosen = logical_of_keyword(jvalue_string(choice), shape);
        shape->has_wrong_choice |= choice != NULL && !shape->is_chosen;
        if (shape->is_chosen)
            shape->notation = notation_of_keywords(node->json);
        shape->is_inferred = logical_is_inferred(root, node->json);
        if (shape->is_inferred && shape->type.kind == COLUMN_DOUBLE && (types & TYPE_STRING) &&
            typed_count > 0)
            shape->spelling = SPELLED_IN_QUOTES;
        if (shape->is_chosen && is_numeric && column_is_time(shape->type.kind))
            shape->type.plain = COLUMN_INT64;
        if (shape->is_chosen)
            return true;
    }
    for (uint32_t i = 0; i < nodes->count; i++) {
        const struct jvalue *json = nodes->each[i]->json;
        if (typed_count == 1 && logical_of_connect(jvalue_string(jvalue_get(json, "title")),
                                                   jvalue_get(json, "connect.parameters"), shape))
            return true;
        if (string_count == 1 && (types | TYPE_NUMBER) == (TYPE_NUMBER | TYPE_STRING) &&
            is_pydantic_decimal(nodes->each[i])) {
            shape->type = (struct column_type){COLUMN_DECIMAL, DECIMAL_DIGITS_MAX,
                                               DECIMAL_OPEN_SCALE, COLUMN_STRING};
            return true;
        }
    }
    return false;
}

static void describe(struct shapes *shapes, struct shape *shape)
{
    static const struct json_node map_key = {.types = TYPE_STRING};
    struct nodes nodes = {0};
    if (shape->source == &map_key) {
        shape->type.kind = COLUMN_STRING;
        return;
    }
    unsigned types = shape->parent == NULL ? gather(shapes, &nodes, shape->source, 0)
                                           : gather_child(shapes, &nodes, shape);
    if (nodes.is_cut_off)
        return;
    if (types == TYPE_ANY && has_list(&nodes, LIST_PROPERTIES))
        types = TYPE_OBJECT;
    /* A proposal marks a list in this way where it may not demand an array. */
    if (types == TYPE_ANY && nodes.count > 0 &&
        jvalue_is_text(jvalue_get(nodes.each[0]->json, INFERRED_KEYWORD), "list"))
        types = TYPE_ARRAY;
    types &= ~(unsigned)TYPE_NULL;
    if (describe_logical(((const struct json_schema *)shapes->schema)->root->json, shape, &nodes,
                         types))
        return;
    if (types == 0) {
        shape->type.kind = COLUMN_NULL;
    } else if (types == TYPE_BOOLEAN) {
        shape->type.kind = COLUMN_BOOLEAN;
    } else if ((types | TYPE_NUMBER) == TYPE_NUMBER) {
        shape->type.kind = types == TYPE_INTEGER ? COLUMN_INT64 : COLUMN_DOUBLE;
    } else if (types == TYPE_STRING) {
        shape->type = string_type(&nodes);
    } else if (types == TYPE_ARRAY && !has_list(&nodes, LIST_PREFIX)) {
        (void)shape_branch(shapes, shape, COLUMN_LIST, 1, keep_parents(&nodes, COLUMN_LIST));
    } else if (types == TYPE_OBJECT && has_list(&nodes, LIST_PROPERTIES)) {
        describe_properties(shapes, shape, &nodes);
    } else if (types == TYPE_OBJECT && !has_list(&nodes, LIST_PATTERNS)) {
        struct slice identity = keep_parents(&nodes, COLUMN_MAP);
        if (nodes.count > 0 && shape_branch(shapes, shape, COLUMN_MAP, 2, identity))
            shape->children[0].source = &map_key;
    }
}

static bool fill(struct filling *filling, const struct shapes *shapes, struct schema_datum datum)
{
    const struct jvalue *value;
    arena_reset(&filling->arena);
    filling->error = jvalue_parse(datum.bytes, JVALUE_KEEP_LAST, SCHEMA_DEPTH_MAX, &filling->arena,
                                  &value, &filling->problem);
    return filling->error == ERROR_NONE && json_cells_add(filling, shapes->roots, value);
}

const struct table_format table_json = {find_roots, describe, fill};
