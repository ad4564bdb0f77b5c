/* SPDX-License-Identifier: Apache-2.0 */
/* Begins and rolls back a datum, and notes the values that do not fit. */
#include "table/fill.h"

#include "schema/path.h"

#include <stdlib.h>

static void explain(struct filling *filling, const struct shape *shape, const char *why)
{
    struct schema_path steps[SHAPE_DEPTH_MAX + 1];
    size_t count = 0;
    for (; shape != NULL && shape->parent != NULL; shape = shape->parent, count++) {
        steps[count] = (struct schema_path){.name = shape->name, .index = SCHEMA_ANY_INDEX};
        if (count > 0)
            steps[count - 1].parent = &steps[count];
    }
    (void)schema_refuse_at(&filling->problem, ERROR_INVALID_RECORD, count > 0 ? steps : NULL, "%s",
                           why);
}

void fill_missing(struct filling *filling, const struct shape *shape, const char *why)
{
    if (filling->fit != FIT_MISSING)
        explain(filling, shape, why);
    filling->fit = FIT_MISSING;
}

void fill_unexpected(struct filling *filling, const struct shape *shape)
{
    static const char *const reasons[COLUMN_KINDS] = {
        [COLUMN_NULL] = "the schema allows only null",
        [COLUMN_BOOLEAN] = "expected true or false",
        [COLUMN_INT32] = "expected an integer of 32 bits",
        [COLUMN_INT64] = "expected an integer of 64 bits",
        [COLUMN_DECIMAL] = "expected a decimal number",
        [COLUMN_DOUBLE] = "expected a number",
        [COLUMN_STRING] = "expected a string",
        [COLUMN_UUID] = "expected a UUID",
        [COLUMN_DATE] = "expected a date such as 2026-08-23",
        [COLUMN_TIME] = "expected a time of day such as 10:00:00",
        [COLUMN_TIMESTAMP] = "expected a time such as 2026-08-23T10:00:00Z",
        [COLUMN_LOCAL_TIMESTAMP] = "expected a time such as 2026-08-23T10:00:00",
    };
    const char *reason = reasons[shape->column->type.kind];
    fill_missing(filling, shape,
                 reason != NULL ? reason : "the value has another type than its schema gives");
}

const struct shape *fill_root(struct filling *filling, const struct shape_root *root)
{
    filling->root = root;
    filling->size_max = filling->cells.size + FILL_BYTES_MAX;
    if (root == NULL) {
        fill_missing(filling, NULL, "the table has no columns for this type");
        return NULL;
    }
    if (!slice_is_null(root->inner_name) && root->shape.column != NULL)
        cells_add(&filling->cells, root->shape.column->parent);
    return &root->shape;
}

void fill_roll_back(struct filling *filling)
{
    const struct shape *shape = filling->root == NULL ? NULL : &filling->root->shape;
    if (shape == NULL || shape->column == NULL)
        return;
    if (!slice_is_null(filling->root->inner_name))
        cells_roll_back(&filling->cells, shape->column->parent);
    else if (shape->column->parent != NULL)
        cells_roll_back(&filling->cells, shape->column);
    for (uint32_t i = 0; shape->column->parent == NULL && i < shape->count; i++) {
        if (shape->children[i].column != NULL)
            cells_roll_back(&filling->cells, shape->children[i].column);
    }
}

bool fill_has_room(struct filling *filling, size_t size)
{
    if (filling->cells.size + size <= filling->size_max)
        return true;
    filling->error = schema_refuse(&filling->problem, ERROR_TOO_LARGE,
                                   "the record has more than %d bytes as columns", FILL_BYTES_MAX);
    return false;
}

bool fill_json(struct filling *filling, const struct shape *shape)
{
    struct slice json = slice_from(filling->scratch.bytes, filling->scratch.size);
    if (filling->scratch.failed || !fill_has_room(filling, json.size))
        return false;
    if (shape->column != NULL) {
        cells_add_bytes(&filling->cells, shape->column, json);
    } else {
        filling->size_max -= json.size; /* Bounds the work for values that are left out. */
        fill_missing(filling, shape, "the table has no column of this name and type");
    }
    return true;
}

size_t fill_keys_size(const struct filling *filling, const struct shape *map)
{
    return filling->cells.columns[map->children[0].column->index].values.size;
}

/* Readers take the first of two equal keys, take the last, or fail. */
bool fill_check_keys(struct filling *filling, const struct shape *map, size_t start)
{
    const struct column *column = map->children[0].column;
    const struct text *values = &filling->cells.columns[column->index].values;
    struct text *list = fill_scratch(filling);
    bool has_lengths = column_physical(column) >= PHYSICAL_BYTES;
    while (start < values->size) {
        const char *at = values->bytes + start;
        struct slice key = slice_from(at, has_lengths ? 4 + load_le32(at) : sizeof(int64_t));
        text_add_bytes(list, &key, sizeof key);
        start += key.size;
    }
    struct slice *keys = (struct slice *)list->bytes;
    size_t count = list->size / sizeof *keys;
    if (count > 1)
        qsort(keys, count, sizeof *keys, slice_order);
    for (size_t i = 1; i < count; i++) {
        if (slice_equals(keys[i - 1], keys[i])) {
            explain(filling, map, "the map has a key twice");
            filling->error = ERROR_INVALID_RECORD;
            return false;
        }
    }
    return true;
}
