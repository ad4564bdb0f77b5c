/* SPDX-License-Identifier: Apache-2.0 */
/* Converts values to the types of their columns, and notes those that do not fit. */
#include "table/fill.h"

#include "schema/avro/avro_type.h"

enum { DAY_SECONDS = 86400 };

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

static int by_bytes(const void *a, const void *b)
{
    return slice_compare(*(const struct slice *)a, *(const struct slice *)b);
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
        qsort(keys, count, sizeof *keys, by_bytes);
    for (size_t i = 1; i < count; i++) {
        if (slice_equals(keys[i - 1], keys[i])) {
            explain(filling, map, "the map has a key twice");
            filling->error = ERROR_INVALID_RECORD;
            return false;
        }
    }
    return true;
}

static __int128_t power_of_ten(int32_t exponent)
{
    static const int32_t powers[] = {1, 10, 100, 1000, 10000, 100000, 1000000, 10000000};
    __int128_t power = powers[exponent % 8];
    for (; exponent >= 8; exponent -= 8)
        power *= 100000000;
    return power;
}

static void fill_decimal(struct filling *filling, const struct shape *shape, __int128_t value)
{
    const struct column *column = shape->column;
    int32_t shift =
        column->type.scale - (shape->type.kind == COLUMN_DECIMAL ? shape->type.scale : 0);
    __int128_t limit = power_of_ten(column->type.precision - shift);
    if (value >= limit || value <= -limit) {
        fill_missing(filling, shape, "the decimal has more digits than its precision");
        return;
    }
    value *= power_of_ten(shift);
    uint8_t bytes[COLUMN_FIXED_BYTES];
    store_be64(bytes, (uint64_t)(value >> 64));
    store_be64(bytes + 8, (uint64_t)value);
    if (column_physical(column) == PHYSICAL_FIXED)
        cells_add_bytes(&filling->cells, column, slice_from(bytes, sizeof bytes));
    else
        cells_add_integer(&filling->cells, column, (int64_t)value);
}

static void fill_ticks(struct filling *filling, const struct shape *shape, __int128_t ticks)
{
    struct column_type type = shape->column->type;
    bool fits = ticks == (int64_t)ticks;
    if (type.kind == COLUMN_TIME)
        fits = ticks >= 0 && ticks < DAY_SECONDS * power_of_ten(type.scale);
    else if (type.scale < 9)
        fits = fits &&
               fill_takes_milliseconds(type.scale == 3 ? (int64_t)ticks : (int64_t)ticks / 1000);
    if (fits)
        cells_add_integer(&filling->cells, shape->column, (int64_t)ticks);
    else
        fill_missing(filling, shape, "the time is out of its column's range");
}

void fill_number(struct filling *filling, const struct shape *shape, __int128_t value)
{
    const struct column *column = shape->column;
    if (column->type.kind == COLUMN_DECIMAL) {
        fill_decimal(filling, shape, value);
    } else if (column->type.kind == COLUMN_DOUBLE) {
        cells_add_real(&filling->cells, column, (double)value);
        if ((__int128_t)(double)value != value)
            fill_partly(filling);
    } else if (column->type.scale > 0) {
        fill_ticks(filling, shape, value * power_of_ten(column->type.scale - shape->type.scale));
    } else {
        cells_add_integer(&filling->cells, column, (int64_t)value);
    }
}

void fill_real_bits(struct filling *filling, const struct shape *shape, uint64_t bits)
{
    float narrow;
    double wide;
    memcpy(&narrow, &(uint32_t){(uint32_t)bits}, sizeof narrow);
    memcpy(&wide, &bits, sizeof wide);
    cells_add_real(&filling->cells, shape->column,
                   shape->type.kind == COLUMN_FLOAT ? narrow : wide);
}

void fill_time(struct filling *filling, const struct shape *shape, struct calendar_time time)
{
    int32_t tick = shape->column->type.scale == 9 ? 1 : 1000;
    if (time.nanoseconds % tick != 0)
        fill_partly(filling);
    fill_ticks(filling, shape,
               (__int128_t)time.seconds * (1000000000 / tick) + time.nanoseconds / tick);
}

void fill_string(struct filling *filling, const struct shape *shape, struct slice text)
{
    static const struct avro_type date = {.logical = AVRO_DATE};
    uint8_t uuid[COLUMN_FIXED_BYTES];
    struct calendar_time time;
    int64_t days;
    switch (shape->column->type.kind) {
    case COLUMN_UUID:
        if (avro_uuid_parse(text, uuid))
            cells_add_bytes(&filling->cells, shape->column, slice_from(uuid, sizeof uuid));
        else
            fill_missing(filling, shape, "expected a UUID");
        break;
    case COLUMN_DATE:
        if (avro_time_parse(&date, text, &days))
            cells_add_integer(&filling->cells, shape->column, days);
        else
            fill_missing(filling, shape, "expected a date such as 2026-08-23");
        break;
    case COLUMN_TIMESTAMP:
        if (calendar_parse(text, &time))
            fill_time(filling, shape, time);
        else
            fill_missing(filling, shape, "expected a time such as 2026-08-23T10:00:00Z");
        break;
    default:
        if (fill_has_room(filling,
                          text.size)) /* One byte can stand for a long symbol of an enum. */
            cells_add_bytes(&filling->cells, shape->column, text);
    }
}
