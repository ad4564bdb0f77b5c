/* SPDX-License-Identifier: Apache-2.0 */
/* Merges the shapes of schemas into columns, names them, and finds the columns of a schema. */
#include "table/layout.h"

#include "base/list.h"
#include "base/table.h"
#include "schema/json/node.h"
#include "schema/proposed.h"
#include "table/parquet/metadata.h"

#include <isa-l/crc64.h>
#include <zstd.h>

/* Raise it with any change to the bytes of a file. The release is in the fingerprint too, because
 * files hold the decoders' JSON and their reasons. */
enum { WRITER_VERSION = 6 };

enum { SUFFIX_BYTES_MAX = 8 };

/* A column is known by the name of its field, and by its name in the file without case. */
enum name_space { FIELD_NAMES, FILE_NAMES };

struct name_key {
    uint32_t parent;
    uint8_t space;
    uint8_t name[LAYOUT_NAME_BYTES_MAX + SUFFIX_BYTES_MAX];
};

struct layout_name {
    UT_hash_handle hh;
    struct column *column;
    uint8_t key[];
};

static struct layout_column *whole_of(const struct column *column)
{
    return container_of(column, struct layout_column, column);
}

/* Spark also ignores the case of other letters. These are the Latin, Greek and Cyrillic ones. */
static void fold_two_bytes(uint8_t *bytes)
{
    static const struct {
        unsigned first, last, distance; /* With a distance of 1, the cases alternate. */
    } capitals[] = {{0xc0, 0xde, 32},  {0x100, 0x137, 1},  {0x139, 0x148, 1},  {0x14a, 0x177, 1},
                    {0x179, 0x17e, 1}, {0x391, 0x3ab, 32}, {0x400, 0x40f, 80}, {0x410, 0x42f, 32}};
    unsigned code = (bytes[0] & 0x1fU) << 6 | (bytes[1] & 0x3fU), small = code;
    for (size_t i = 0; i < sizeof capitals / sizeof capitals[0]; i++) {
        if (code >= capitals[i].first && code <= capitals[i].last &&
            (capitals[i].distance > 1 || (code - capitals[i].first) % 2 == 0))
            small = code + capitals[i].distance;
    }
    bytes[0] = (uint8_t)(0xc0 | small >> 6);
    bytes[1] = (uint8_t)(0x80 | (small & 0x3f));
}

static unsigned key_fill(struct name_key *key, const struct column *parent, enum name_space space,
                         struct slice name)
{
    *key = (struct name_key){.parent = parent->index, .space = (uint8_t)space};
    for (size_t i = 0; i < name.size; i++) {
        bool is_folded = space == FILE_NAMES && name.data[i] >= 'A' && name.data[i] <= 'Z';
        key->name[i] = is_folded ? name.data[i] | 0x20 : name.data[i];
        if (space == FILE_NAMES && parent->is_portable && i > 0 && name.data[i - 1] >> 5 == 6)
            fold_two_bytes(&key->name[i - 1]);
    }
    return (unsigned)(offsetof(struct name_key, name) + name.size);
}

static struct column *name_find(const struct table_layout *layout, const struct column *parent,
                                enum name_space space, struct slice name)
{
    struct name_key key;
    struct layout_name *found;
    if (name.size > sizeof key.name)
        return NULL;
    unsigned size = key_fill(&key, parent, space, name);
    HASH_FIND(hh, layout->names, &key, size, found);
    return found == NULL ? NULL : found->column;
}

static void name_add(struct table_layout *layout, struct column *column, enum name_space space)
{
    struct name_key key;
    unsigned size = key_fill(&key, column->parent, space, column->name);
    struct layout_name *entry = arena_allocate(&layout->arena, sizeof *entry + size);
    if (entry != NULL) {
        entry->column = column;
        memcpy(entry->key, &key, size);
        HASH_ADD_KEYPTR(hh, layout->names, entry->key, size, entry);
    }
    layout->failed |= entry == NULL || entry->hh.tbl == NULL;
}

/* NULL: the layout has failed. `parent` may then be NULL too. */
static struct column *column_add(struct table_layout *layout, struct column *parent,
                                 struct slice name, enum column_kind kind)
{
    struct layout_column *whole = arena_new(&layout->arena, sizeof *whole);
    name = arena_copy(&layout->arena, name);
    if (parent == NULL || slice_is_null(name)) {
        layout->failed = true;
        return NULL;
    }
    struct column *column = &whole->column;
    whole->field_name = name;
    whole->is_late = layout->adds_late;
    *column = (struct column){.name = name,
                              .type.kind = kind,
                              .is_portable = parent->is_portable,
                              .index = layout->column_count++,
                              .parent = parent};
    *(parent->last == NULL ? &parent->first : &parent->last->next) = column;
    parent->last = column;
    return column;
}

/* A column of the table itself. It takes its name before any field can. */
static struct column *own_add(struct table_layout *layout, const char *name, enum column_kind kind)
{
    struct column *column = column_add(layout, &layout->root.column, slice_of(name), kind);
    if (column != NULL)
        name_add(layout, column, FILE_NAMES);
    return column;
}

/* ---- merging ---- */

/* NULL: the field gets no column. */
static struct column *field_of(struct table_layout *layout, struct column *parent,
                               struct slice name)
{
    if (parent == NULL || name.size > LAYOUT_NAME_BYTES_MAX ||
        memchr(name.data, '\0', name.size) != NULL)
        return NULL;
    struct column *column = name_find(layout, parent, FIELD_NAMES, name);
    if (column != NULL || layout->column_count >= LAYOUT_COLUMNS_MAX)
        return column;
    column = column_add(layout, parent, name, COLUMN_NULL);
    if (column != NULL)
        name_add(layout, column, FIELD_NAMES);
    return column;
}

/* Returns the column of a list's elements or of a map's values. */
static struct column *entries_add(struct table_layout *layout, struct column *column, bool is_map)
{
    struct column *entries =
        column_add(layout, column, slice_of(is_map ? "key_value" : "list"), COLUMN_ENTRIES);
    struct column *key = is_map ? column_add(layout, entries, slice_of("key"), COLUMN_NULL) : NULL;
    if (key != NULL)
        key->is_required = true;
    return column_add(layout, entries, slice_of(is_map ? "value" : "element"), COLUMN_NULL);
}

enum origin { FROM_OTHER_FORMAT, FROM_JSON, FROM_PROPOSAL };

static enum origin origin_of(const struct schema *schema)
{
    if (schema_format_of(schema) != SCHEMA_JSON)
        return FROM_OTHER_FORMAT;
    return schema_text_is_proposed(((const struct json_schema *)schema)->text) ? FROM_PROPOSAL
                                                                               : FROM_JSON;
}

/* A producer that declares a string does not contradict a proposal that has found numbers or dates
 * in those strings. So queries keep working when the producer registers its schema. */
static bool keeps_proposed_type(const struct layout_column *column, const struct shape *shape)
{
    enum column_kind kind = column->column.type.kind;
    if (!column->is_refined || !column->is_declared || shape->is_chosen ||
        shape->spelling != SPELLED_PLAINLY)
        return false;
    bool are_alike = (kind <= COLUMN_DOUBLE && shape->type.kind <= COLUMN_DOUBLE) ||
                     (column_is_time(kind) && column_is_time(shape->type.kind));
    return !are_alike || (column->is_chosen && !column->is_inferred);
}

static void note_spelling(struct layout_column *column, const struct shape *shape)
{
    if (shape->is_chosen || column->json_spelling == SPELLED_PLAINLY || column->is_chosen) {
        column->json_type = shape->type;
        column->json_spelling = shape->spelling;
    } else if (shape->spelling != SPELLED_PLAINLY &&
               (shape->spelling != column->json_spelling ||
                shape->type.scale != column->json_type.scale)) {
        column->json_spelling = SPELLED_AMBIGUOUSLY;
    }
}

/* Returns whether the shape's type has become part of the column's. */
static bool merge_type(struct layout_column *whole, const struct shape *shape, enum origin origin)
{
    struct column_type *type = &whole->column.type;
    bool was_guess = !whole->is_declared;
    whole->is_declared |= origin != FROM_PROPOSAL && shape->type.kind != COLUMN_NULL;
    if (origin != FROM_OTHER_FORMAT && keeps_proposed_type(whole, shape)) {
        whole->is_inferred |= !whole->is_chosen;
        whole->is_chosen = true;
        return false;
    }
    if (origin != FROM_OTHER_FORMAT)
        note_spelling(whole, shape);
    if (shape->type.kind == COLUMN_NULL)
        return false;
    if (column_is_time(shape->type.kind) && whole->first_time.kind == COLUMN_NULL)
        whole->first_time = shape->type;
    /* A guess gives way to a type that contradicts it. Otherwise the column would be JSON. */
    bool replaces = shape->is_chosen || (was_guess && whole->column.first == NULL &&
                                         column_type_widen(*type, shape->type).kind == COLUMN_JSON);
    if (replaces) {
        *type = (struct column_type){0};
        whole->is_chosen = shape->is_chosen;
        whole->is_inferred = shape->is_inferred;
        whole->notation = shape->notation;
        whole->is_refined = false;
    }
    *type = column_type_widen(*type, shape->type);
    whole->is_refined |=
        origin == FROM_PROPOSAL && (shape->is_chosen || (was_guess && column_is_time(type->kind)));
    return true;
}

static void merge(struct table_layout *layout, struct column *column, const struct shape *shape,
                  enum origin origin)
{
    if (column == NULL || layout->failed)
        return;
    struct layout_column *whole = whole_of(column);
    if (origin != FROM_OTHER_FORMAT) {
        whole->json_count++;
        whole->has_wrong_choice = shape->has_wrong_choice;
        whole->required_count += shape->is_required;
    }
    if (!merge_type(whole, shape, origin))
        return;
    enum column_kind kind = column->type.kind;
    for (uint32_t i = 0; kind == COLUMN_STRUCT && i < shape->count; i++)
        merge(layout, field_of(layout, column, shape->children[i].name), &shape->children[i],
              origin);
    if (kind != COLUMN_LIST && kind != COLUMN_MAP)
        return;
    if (column->first == NULL && entries_add(layout, column, kind == COLUMN_MAP) == NULL)
        return;
    struct column *child = column->first->first;
    for (uint32_t i = 0; child != NULL; i++, child = child->next) {
        merge(layout, child, &shape->children[i], origin);
        if (child->is_required && child->type.kind == COLUMN_JSON)
            column->type.kind = COLUMN_JSON;
    }
}

static void merge_root(struct table_layout *layout, struct layout_side *side,
                       const struct shape_root *root, enum origin origin)
{
    bool is_key = side == &layout->key;
    if (!slice_is_null(root->inner_name)) {
        if (side->messages == NULL)
            side->messages = own_add(layout, is_key ? "_key_messages" : "_messages", COLUMN_STRUCT);
        merge(layout, field_of(layout, side->messages, root->inner_name), &root->shape, origin);
    } else if (side->fields != NULL && root->shape.type.kind == COLUMN_STRUCT) {
        merge(layout, side->fields, &root->shape, origin);
    } else if (root->shape.type.kind != COLUMN_NULL) {
        if (side->whole == NULL)
            side->whole = own_add(layout, "_value", COLUMN_NULL);
        merge(layout, side->whole, &root->shape, origin);
    }
}

/* Frees the text. */
static void fingerprint_add(struct table_layout *layout, struct text *text)
{
    text_add(text, "\n%zu\n", text->size);
    layout->failed |= text->failed;
    if (!text->failed)
        layout->fingerprint =
            crc64_ecma_refl(layout->fingerprint, (const uint8_t *)text->bytes, text->size);
    text_done(text);
}

/* Returns whether the records can have types of several names. */
static bool merge_schemas(struct table_layout *layout, struct layout_side *side,
                          struct table_schemas list)
{
    struct slice name = SLICE_NULL;
    bool has_several = false;
    side->has_schemas = list.count > 0;
    for (uint32_t i = 0; i < list.count && !layout->failed; i++) {
        struct shapes shapes;
        struct text text = {0};
        enum origin origin = origin_of(list.schemas[i]);
        layout->adds_late = i > 0 && origin == FROM_PROPOSAL;
        layout->failed |= shapes_init(&shapes, list.schemas[i]) != ERROR_NONE;
        for (uint32_t k = 0; k < shapes.root_count && !layout->failed; k++) {
            has_several |= !slice_is_null(name) && !slice_equals(name, shapes.roots[k].full_name);
            name = shapes.roots[k].full_name;
            merge_root(layout, side, &shapes.roots[k], origin);
        }
        shapes_done(&shapes);
        text_add(&text, "%d %d ", side == &layout->key, schema_format_of(list.schemas[i]));
        layout->failed |= schema_print(list.schemas[i], SCHEMA_FORM_STORED, &text) != ERROR_NONE;
        fingerprint_add(layout, &text);
    }
    layout->adds_late = false;
    return has_several;
}

/* ---- the finished tree ---- */

/* ClickHouse joins the names of a path with dots, and ends that of a null flag with "null". */
static bool is_usable(const struct column *column, struct slice name)
{
    if (name.size == 0 || !column->is_portable)
        return name.size > 0;
    return memchr(name.data, '.', name.size) == NULL &&
           (column->parent->parent == NULL || !slice_equals_text(name, "null"));
}

static void rename_apart(struct table_layout *layout, struct column *column)
{
    char room[LAYOUT_NAME_BYTES_MAX + SUFFIX_BYTES_MAX] = "";
    size_t size = column->name.size;
    struct slice name = slice_from(memcpy(room, column->name.data, size), size);
    for (char *dot = room; column->is_portable && (dot = strchr(dot, '.')) != NULL;)
        *dot = '_';
    for (unsigned number = 2;
         !is_usable(column, name) || name_find(layout, column->parent, FILE_NAMES, name) != NULL;
         number++)
        name.size = size + (size_t)snprintf(room + size, SUFFIX_BYTES_MAX, "_%u", number);
    column->name = arena_copy(&layout->arena, name);
    layout->failed |= slice_is_null(column->name);
    name_add(layout, column, FILE_NAMES);
}

static void settle(struct table_layout *layout, struct column *column)
{
    /* Parquet has no struct without fields. */
    if (column->type.kind == COLUMN_STRUCT && column->first == NULL)
        column->type.kind = COLUMN_JSON;
    if (column->type.kind < COLUMN_STRUCT)
        column->first = column->last = NULL;
    /* Spark reads no nanoseconds. */
    if (column->is_portable && column->type.kind >= COLUMN_TIMESTAMP && column->type.scale == 9)
        column->type.scale = 6;
    /* Two rounds, so that a suffix never takes the name of another field. */
    for (struct column *child = column->first; child != NULL; child = child->next) {
        if (!whole_of(child)->is_late && is_usable(child, child->name) &&
            name_find(layout, column, FILE_NAMES, child->name) == NULL)
            name_add(layout, child, FILE_NAMES);
    }
    for (struct column *child = column->first; child != NULL; child = child->next) {
        if (name_find(layout, column, FILE_NAMES, child->name) != child)
            rename_apart(layout, child);
        settle(layout, child);
    }
}

/* Makes the shape through which plain JSON fills the column, which may be NULL. */
static void plain_describe(struct table_layout *layout, const struct column *column,
                           struct shape *shape)
{
    const struct layout_column *whole = column == NULL ? NULL : whole_of(column);
    if (whole == NULL || whole->json_count == 0 || layout->failed)
        return;
    bool is_struct = column->type.kind == COLUMN_STRUCT;
    const struct column *first =
        is_struct || column->first == NULL ? column->first : column->first->first;
    uint32_t count = 0;
    for (const struct column *child = first; child != NULL; child = child->next)
        count += whole_of(child)->json_count > 0;
    shape->column = column;
    shape->type = count > 0 ? column->type : whole->json_type;
    shape->spelling = whole->json_spelling;
    shape->is_chosen = whole->is_chosen;
    shape->is_inferred = whole->is_inferred;
    shape->notation = whole->notation;
    shape->has_wrong_choice = whole->has_wrong_choice;
    if (count == 0)
        return;
    shape->children = arena_allocate_array(&layout->arena, count, sizeof *shape->children);
    layout->failed |= shape->children == NULL;
    for (const struct column *child = first; child != NULL && shape->children != NULL;
         child = child->next) {
        if (whole_of(child)->json_count == 0)
            continue;
        struct shape *field = &shape->children[shape->count++];
        field->parent = shape;
        field->name = is_struct ? whole_of(child)->field_name : SLICE_NULL;
        field->is_required = whole_of(child)->required_count == whole->json_count;
        plain_describe(layout, child, field);
    }
}

static void headers_add(struct table_layout *layout)
{
    struct column *header = entries_add(layout, own_add(layout, "_headers", COLUMN_LIST), false);
    if (header == NULL)
        return;
    header->type.kind = COLUMN_STRUCT;
    layout->header = header;
    layout->header_key = column_add(layout, header, slice_of("key"), COLUMN_STRING);
    layout->header_value = column_add(layout, header, slice_of("value"), COLUMN_STRING);
    layout->header_key_bytes = column_add(layout, header, slice_of("key_bytes"), COLUMN_BYTES);
    layout->header_value_bytes = column_add(layout, header, slice_of("value_bytes"), COLUMN_BYTES);
}

static void columns_add(struct table_layout *layout, struct table_schemas keys,
                        struct table_schemas values)
{
    struct layout_side *key = &layout->key;
    struct layout_side *value = &layout->value;
    layout->partition = own_add(layout, "_partition", COLUMN_INT32);
    layout->offset = own_add(layout, "_offset", COLUMN_INT64);
    layout->timestamp = own_add(layout, "_timestamp", COLUMN_TIMESTAMP);
    key->whole = own_add(layout, "_key", keys.count > 0 ? COLUMN_NULL : COLUMN_STRING);
    if (layout->timestamp == NULL || key->whole == NULL)
        return;
    layout->timestamp->type.scale = 3;
    value->fields = &layout->root.column;
    if (merge_schemas(layout, value, values))
        value->type = own_add(layout, "_type", COLUMN_STRING);
    value->text = own_add(layout, "_text", COLUMN_STRING);
    value->json = own_add(layout, "_json", COLUMN_JSON);
    value->bytes = own_add(layout, "_bytes", COLUMN_BYTES);
    value->schema_id = own_add(layout, "_schema_id", COLUMN_INT32);
    layout->tombstone = own_add(layout, "_tombstone", COLUMN_BOOLEAN);
    headers_add(layout);
    if (merge_schemas(layout, key, keys))
        key->type = own_add(layout, "_key_type", COLUMN_STRING);
    key->text = key->whole;
    if (key->whole->type.kind != COLUMN_STRING)
        key->text = own_add(layout, "_key_text", COLUMN_STRING);
    if (keys.count > 0) {
        key->json = own_add(layout, "_key_json", COLUMN_JSON);
        key->schema_id = own_add(layout, "_key_schema_id", COLUMN_INT32);
    }
    key->bytes = own_add(layout, "_key_bytes", COLUMN_BYTES);
    layout->error = own_add(layout, "_error", COLUMN_STRING);
}

enum error table_layout_new(struct table_schemas keys, struct table_schemas values,
                            enum table_types types, struct table_layout **ret_layout)
{
    struct table_layout *layout = memory_new(sizeof *layout);
    atomic_init(&layout->holds, 1);
    arena_init(&layout->arena, SIZE_MAX / 2); /* The limits on columns and names bound it. */
    layout->root.column = (struct column){.name = slice_of("record"), .type.kind = COLUMN_STRUCT};
    layout->column_count = 1;
    layout->root.column.is_portable = types == TABLE_TYPES_PORTABLE;
    columns_add(layout, keys, values);
    settle(layout, &layout->root.column);
    plain_describe(layout, layout->value.fields, &layout->value.plain_fields.shape);
    plain_describe(layout, layout->value.whole, &layout->value.plain_whole.shape);
    if (layout->key.whole != layout->key.text)
        plain_describe(layout, layout->key.whole, &layout->key.plain_whole.shape);

    struct text text = {0};
    text_add(&text, "%d %d %u ", WRITER_VERSION, types, ZSTD_versionNumber());
    parquet_describe_file(&layout->root.column, &(struct text){0}, 0, 0, &text);
    fingerprint_add(layout, &text);
    if (layout->failed) {
        table_layout_release(layout);
        return ERROR_OUT_OF_MEMORY;
    }
    *ret_layout = layout;
    return ERROR_NONE;
}

struct table_layout *table_layout_hold(struct table_layout *layout)
{
    atomic_fetch_add_explicit(&layout->holds, 1, memory_order_relaxed);
    return layout;
}

void table_layout_release(struct table_layout *layout)
{
    if (layout == NULL || atomic_fetch_sub_explicit(&layout->holds, 1, memory_order_acq_rel) > 1)
        return;
    HASH_CLEAR(hh, layout->names);
    arena_done(&layout->arena);
    memory_free(layout);
}

uint64_t table_layout_fingerprint(const struct table_layout *layout)
{
    return layout->fingerprint;
}

/* ---- binding ---- */

static bool column_takes(const struct column *column, const struct shape *shape, bool is_json)
{
    const struct layout_column *whole = whole_of(column);
    if (is_json && whole->is_chosen && column->first == NULL)
        return true;
    /* Times that are kept as plain numbers must have one unit. */
    if (column->type.kind <= COLUMN_DOUBLE && column_is_time(shape->type.kind) &&
        shape->type.scale != whole->first_time.scale)
        return false;
    return column_type_widen(column->type, shape->type).kind == column->type.kind;
}

static void bind_shape(const struct table_layout *layout, const struct column *column,
                       struct shape *shape, bool is_json)
{
    if (column == NULL || !column_takes(column, shape, is_json))
        return;
    struct column_type type = column->type;
    /* The latest choice also reads the records of earlier versions. */
    if (is_json && whole_of(column)->is_chosen) {
        shape->is_chosen = true;
        shape->is_inferred = whole_of(column)->is_inferred;
        shape->notation = whole_of(column)->notation;
        shape->has_wrong_choice = whole_of(column)->has_wrong_choice;
        if (shape->spelling == SPELLED_PLAINLY &&
            whole_of(column)->json_spelling != SPELLED_AMBIGUOUSLY && shape->count == 0 &&
            column->first == NULL) {
            shape->type = whole_of(column)->json_type;
            shape->spelling = whole_of(column)->json_spelling;
        }
    }
    for (uint32_t i = 0; i < shape->count && type.kind >= COLUMN_STRUCT; i++) {
        struct shape *child = &shape->children[i];
        if (type.kind == COLUMN_STRUCT)
            bind_shape(layout, name_find(layout, column, FIELD_NAMES, child->name), child, is_json);
        else
            bind_shape(layout, i == 0 ? column->first->first : column->first->last, child, is_json);
        if (type.kind == COLUMN_MAP && shape->children[0].column == NULL)
            return;
    }
    shape->column = column;
}

void layout_bind(const struct table_layout *layout, const struct layout_side *side,
                 struct shapes *shapes)
{
    bool is_json = schema_format_of(shapes->schema) == SCHEMA_JSON;
    for (uint32_t i = 0; i < shapes->root_count; i++) {
        struct shape_root *root = &shapes->roots[i];
        bool has_fields = side->fields != NULL && root->shape.type.kind == COLUMN_STRUCT;
        if (slice_is_null(root->inner_name))
            bind_shape(layout, has_fields ? side->fields : side->whole, &root->shape, is_json);
        else if (side->messages != NULL)
            bind_shape(layout, name_find(layout, side->messages, FIELD_NAMES, root->inner_name),
                       &root->shape, is_json);
    }
}
