/* SPDX-License-Identifier: Apache-2.0 */
/* JSON Schema as shapes, and JSON as cells. Several subschemas can describe one value, through
 * $ref, allOf, anyOf, oneOf, then and else. A shape's identity lists those that describe its
 * children. */
#include "table/fill.h"

#include "schema/json/node.h"
#include "schema/jvalue_print.h"

#include <math.h>

enum { NODES_MAX = 256, COMBINED_DEPTH_MAX = 32 };

/* ---- shapes ---- */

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
        for (uint32_t i = 0; i < count; i++)
            shape->children[i].name = ((const struct slice *)names.bytes)[i];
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
    types &= ~(unsigned)TYPE_NULL;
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

/* ---- cells ---- */

static bool read_value(struct filling *filling, const struct shape *shape,
                       const struct jvalue *value);

static void read_number(struct filling *filling, const struct shape *shape, struct slice text)
{
    __int128_t integer;
    double real;
    if (shape->column->type.kind != COLUMN_DOUBLE) {
        if (number_to_integer(text, &integer) && integer == (int64_t)integer)
            fill_integer(filling, shape, (int64_t)integer);
        else
            fill_missing(filling, shape, "expected an integer of 64 bits");
        return;
    }
    if (number_to_real(text, false, &real) != NUMBER_KEPT)
        fill_partly(filling);
    if (isfinite(real))
        cells_add_real(&filling->cells, shape->column, real);
    else
        fill_missing(filling, shape, "the number is too large for a double");
}

static bool read_struct(struct filling *filling, const struct shape *shape,
                        const struct jvalue *object)
{
    size_t left = jvalue_member_count(object);
    fill_begin(filling, shape);
    for (uint32_t i = 0; i < shape->count && left > 0; i++) {
        const struct jvalue *member = jvalue_find(object, shape->children[i].name);
        if (member != NULL && !read_value(filling, &shape->children[i], member))
            return false;
        left -= member != NULL;
    }
    if (left > 0)
        fill_partly(filling);
    return true;
}

/* An array has no members, and an object no length. */
static bool read_entries(struct filling *filling, const struct shape *shape,
                         const struct jvalue *value)
{
    fill_begin(filling, shape);
    for (size_t i = 0; i < jvalue_length(value); i++) {
        if (!fill_entry(filling, shape) ||
            !read_value(filling, shape->children, jvalue_at(value, i)))
            return false;
    }
    for (size_t i = 0; i < jvalue_member_count(value); i++) {
        struct jvalue_member member = jvalue_member(value, i);
        if (!fill_entry(filling, shape) || !read_value(filling, &shape->children[0], member.key) ||
            !read_value(filling, &shape->children[1], member.value))
            return false;
    }
    return true;
}

static bool read_value(struct filling *filling, const struct shape *shape,
                       const struct jvalue *value)
{
    enum column_kind kind = shape->type.plain != COLUMN_NULL ? shape->type.plain : shape->type.kind;
    enum jvalue_kind found = jvalue_kind(value);
    if (found == JVALUE_NULL)
        return true;
    if (fill_wants_json(shape)) {
        jvalue_print(fill_scratch(filling), value, JVALUE_JAVA_DECIMAL, false);
        return fill_json(filling, shape);
    }
    if (kind == COLUMN_STRUCT && found == JVALUE_OBJECT)
        return read_struct(filling, shape, value);
    if ((kind == COLUMN_MAP && found == JVALUE_OBJECT) ||
        (kind == COLUMN_LIST && found == JVALUE_ARRAY))
        return read_entries(filling, shape, value);
    if (kind == COLUMN_STRING && found == JVALUE_STRING)
        fill_string(filling, shape, jvalue_string(value));
    else if ((kind == COLUMN_INT64 || kind == COLUMN_DOUBLE) && found == JVALUE_NUMBER)
        read_number(filling, shape, jvalue_number(value));
    else if (kind == COLUMN_BOOLEAN && jvalue_is_boolean(value))
        fill_integer(filling, shape, found == JVALUE_TRUE);
    else
        fill_missing(filling, shape, "the value has another type than its schema gives");
    return true;
}

static bool fill(struct filling *filling, const struct shapes *shapes, struct schema_datum datum)
{
    const struct jvalue *value;
    arena_reset(&filling->arena);
    filling->error = jvalue_parse(datum.bytes, JVALUE_KEEP_LAST, SCHEMA_DEPTH_MAX, &filling->arena,
                                  &value, &filling->problem);
    if (filling->error != ERROR_NONE)
        return false;
    if (jvalue_is(value, JVALUE_NULL)) /* Its row would look like that of an empty object. */
        fill_partly(filling);
    return read_value(filling, fill_root(filling, shapes->roots), value);
}

const struct table_format table_json = {find_roots, describe, fill};
