/* SPDX-License-Identifier: Apache-2.0 */
/* Avro's types as shapes, and its datums as cells. A shape's source is an avro_type. */
#include "table/fill.h"

#include "base/varint.h"
#include "schema/avro/avro_type.h"
#include "table/logical.h"

/* ---- shapes ---- */

static void find_roots(struct shapes *shapes)
{
    static const struct avro_type bare_bytes = {.kind = AVRO_BYTES};
    const struct avro_type *type = avro_of(shapes->schema)->type;
    if (type->kind == AVRO_BYTES) /* As in avro_decode, it has no logical type. */
        type = &bare_bytes;
    shapes_add_roots(shapes, type->kind == AVRO_UNION ? type->count : 1);
    for (uint32_t i = 0; i < shapes->root_count; i++) {
        const struct avro_type *own = type->kind == AVRO_UNION ? type->branches[i] : type;
        shapes->roots[i].shape.source = own;
        shapes->roots[i].full_name = slice_of(avro_type_name(own));
    }
}

/* Whether a union has several branches besides null. */
static inline bool is_choice(const struct avro_type *type)
{
    return type->count > 2 || (type->count == 2 && type->branches[0]->kind != AVRO_NULL &&
                               type->branches[1]->kind != AVRO_NULL);
}

static uint32_t null_branch(const struct avro_type *type)
{
    uint32_t index = 0;
    while (index < type->count && type->branches[index]->kind != AVRO_NULL)
        index++;
    return index;
}

/* The short name, unless another branch has it too. */
static struct slice branch_name(const struct avro_type *type, const struct avro_type *branch)
{
    const char *name = avro_short_name(avro_type_name(branch));
    for (uint32_t i = 0; i < type->count; i++) {
        const struct avro_type *other = type->branches[i];
        if (other != branch && strcmp(avro_short_name(avro_type_name(other)), name) == 0)
            return slice_of(avro_type_name(branch));
    }
    return slice_of(name);
}

static void describe_choice(struct shapes *shapes, struct shape *shape,
                            const struct avro_type *type)
{
    enum { BRANCHES_MAX = 256 };
    if (type->count > BRANCHES_MAX)
        return;
    uint32_t null = null_branch(type);
    (void)shape_branch(shapes, shape, COLUMN_STRUCT, type->count - (null < type->count),
                       SLICE_NULL);
    for (uint32_t i = 0; i < shape->count; i++) {
        shape->children[i].source = type->branches[i + (i >= null)];
        shape->children[i].name = branch_name(type, shape->children[i].source);
    }
}

static struct column_type scalar_type(const struct avro_type *type)
{
    static const enum column_kind plain[AVRO_KINDS] = {
        [AVRO_BOOLEAN] = COLUMN_BOOLEAN, [AVRO_INT] = COLUMN_INT32,
        [AVRO_LONG] = COLUMN_INT64,      [AVRO_FLOAT] = COLUMN_FLOAT,
        [AVRO_DOUBLE] = COLUMN_DOUBLE,   [AVRO_BYTES] = COLUMN_BYTES,
        [AVRO_STRING] = COLUMN_STRING,   [AVRO_ENUM] = COLUMN_STRING,
        [AVRO_FIXED] = COLUMN_BYTES};
    static const enum column_kind logical[] = {[AVRO_UUID] = COLUMN_UUID,
                                               [AVRO_DATE] = COLUMN_DATE,
                                               [AVRO_TIME] = COLUMN_TIME,
                                               [AVRO_TIMESTAMP] = COLUMN_TIMESTAMP,
                                               [AVRO_LOCAL_TIMESTAMP] = COLUMN_LOCAL_TIMESTAMP};
    if (type->logical == AVRO_DECIMAL)
        return (struct column_type){COLUMN_DECIMAL, type->precision, .scale = type->scale};
    if (type->logical != AVRO_PLAIN)
        return (struct column_type){logical[type->logical], .scale = type->scale,
                                    .plain = plain[type->kind]};
    if (type->kind == AVRO_STRING && jvalue_is_text(jvalue_get(type->json, "logicalType"), "uuid"))
        return (struct column_type){.kind = COLUMN_UUID, .plain = COLUMN_STRING};
    return (struct column_type){.kind = plain[type->kind]};
}

/* A name of Connect counts only on the type that its converter writes for it. */
static bool describe_logical(struct shape *shape, const struct avro_type *type)
{
    struct shape named = *shape;
    struct slice name = type->kind == AVRO_RECORD
                            ? slice_of(type->name)
                            : jvalue_string(jvalue_get(type->json, "connect.name"));
    if (type->logical != AVRO_PLAIN ||
        !logical_of_connect(name, jvalue_get(type->json, "connect.parameters"), &named))
        return false;
    bool fits = scalar_type(type).kind ==
                (named.type.kind == COLUMN_DECIMAL ? COLUMN_BYTES : named.type.plain);
    if (named.spelling == SPELLED_IN_PARTS)
        fits = type->kind == AVRO_RECORD && type->count == 2 &&
               type->fields[0].type->kind == AVRO_INT && type->fields[1].type->kind == AVRO_BYTES;
    if (fits)
        *shape = named;
    return fits;
}

static void describe(struct shapes *shapes, struct shape *shape)
{
    static const struct avro_type map_key = {.kind = AVRO_STRING};
    const struct avro_type *type = shape->source;
    if (type->kind == AVRO_UNION && type->count > 0 && !is_choice(type))
        type = type->branches[type->count == 2 && null_branch(type) == 0];
    if (describe_logical(shape, type))
        return;
    if (type->kind == AVRO_UNION) {
        describe_choice(shapes, shape, type);
    } else if (type->kind == AVRO_RECORD) {
        (void)shape_branch(shapes, shape, COLUMN_STRUCT, type->count,
                           slice_from(&type, sizeof(void *)));
        for (uint32_t i = 0; i < shape->count; i++) {
            shape->children[i].name = type->fields[i].name;
            shape->children[i].source = type->fields[i].type;
        }
    } else if (type->kind == AVRO_ARRAY) {
        if (shape_branch(shapes, shape, COLUMN_LIST, 1, SLICE_NULL))
            shape->children[0].source = type->branches[0];
    } else if (type->kind != AVRO_MAP) {
        shape->type = scalar_type(type);
    } else if (shape_branch(shapes, shape, COLUMN_MAP, 2, SLICE_NULL)) {
        shape->children[0].source = &map_key;
        shape->children[1].source = type->branches[0];
    }
}

/* ---- cells ---- */

struct reader {
    struct filling *filling;
    struct slice rest;
    int64_t steps;
};

static bool read_values(struct reader *reader, const struct shape *shapes, uint32_t count);

static inline bool take_long(struct reader *reader, int64_t *ret_value)
{
    size_t used = varlong_read(reader->rest.data, reader->rest.size, ret_value);
    reader->rest = slice_from(reader->rest.data + used, reader->rest.size - used);
    return used > 0;
}

static inline bool take_index(struct reader *reader, const struct avro_type *type,
                              int64_t *ret_index)
{
    return take_long(reader, ret_index) && *ret_index >= 0 && *ret_index < type->count;
}

static inline bool take_bytes(struct reader *reader, int64_t size, struct slice *ret_bytes)
{
    if ((uint64_t)size > reader->rest.size)
        return false;
    *ret_bytes = slice_from(reader->rest.data, (size_t)size);
    reader->rest = slice_from(reader->rest.data + size, reader->rest.size - (size_t)size);
    return true;
}

static bool read_json(struct reader *reader, const struct shape *shape,
                      const struct avro_type *type)
{
    return avro_decode_part(type, &reader->rest, &reader->steps, fill_scratch(reader->filling)) &&
           fill_json(reader->filling, shape);
}

static bool read_scale_and_count(struct reader *reader, const struct shape *shape)
{
    int64_t scale, size;
    struct slice bytes;
    if (!take_long(reader, &scale) || scale != (int32_t)scale || !take_long(reader, &size) ||
        !take_bytes(reader, size, &bytes))
        return false;
    fill_unscaled(reader->filling, shape, bytes, (int32_t)scale);
    return true;
}

static bool read_bytes(struct reader *reader, const struct shape *shape,
                       const struct avro_type *type)
{
    int64_t size = type->size;
    struct slice bytes;
    if ((type->kind != AVRO_FIXED && !take_long(reader, &size)) ||
        !take_bytes(reader, size, &bytes))
        return false;
    if (shape->type.kind == COLUMN_DECIMAL) {
        fill_unscaled(reader->filling, shape, bytes, shape->type.scale);
        return bytes.size <= AVRO_DECIMAL_BYTES_MAX || type->logical != AVRO_DECIMAL;
    }
    if (type->kind == AVRO_STRING && !text_is_utf8(bytes))
        return false;
    if (shape->type.plain == COLUMN_STRING)
        fill_string(reader->filling, shape, bytes);
    else if (type->logical == AVRO_UUID)
        fill_uuid(reader->filling, shape, bytes);
    else
        cells_add_bytes(&reader->filling->cells, shape->column, bytes);
    return true;
}

static bool read_blocks(struct reader *reader, const struct shape *shape)
{
    bool is_map = shape->type.kind == COLUMN_MAP;
    size_t start = is_map ? fill_keys_size(reader->filling, shape) : 0;
    fill_begin(reader->filling, shape);
    for (int64_t count, size;;) {
        if (!take_long(reader, &count) || (count < 0 && !take_long(reader, &size)))
            return false;
        if (count == 0)
            return !is_map || fill_check_keys(reader->filling, shape, start);
        for (; count != 0; count += count < 0 ? 1 : -1) {
            if (!fill_entry(reader->filling, shape) ||
                !read_values(reader, shape->children, shape->count))
                return false;
        }
    }
}

/* Moves on to the union's branch and its shape, unless the whole union is wanted as JSON. */
static inline bool take_branch(struct reader *reader, const struct shape **shape,
                               const struct avro_type **type)
{
    struct slice start = reader->rest;
    int64_t index;
    if (!take_index(reader, *type, &index))
        return false;
    const struct avro_type *branch = (*type)->branches[index];
    const struct shape *choice = *shape;
    if (branch->kind != AVRO_NULL && is_choice(*type)) {
        if (fill_wants_json(choice)) {
            reader->rest = start;
            return true;
        }
        bool follows_null = index == choice->count || choice->children[index].source != branch;
        fill_begin(reader->filling, choice);
        *shape = &choice->children[index - follows_null];
    }
    *type = branch;
    return true;
}

/* Inlined, because a call would cost as much as most values do. */
static inline __attribute__((always_inline)) bool read_value(struct reader *reader,
                                                             const struct shape *shape)
{
    const struct avro_type *type = shape->source;
    struct filling *filling = reader->filling;
    struct slice bytes;
    int64_t number;
    if (type->kind == AVRO_UNION && !take_branch(reader, &shape, &type))
        return false;
    if (fill_wants_json(shape) && type->kind != AVRO_NULL)
        return read_json(reader, shape, type);
    if (--reader->steps < 0)
        return false;
    switch (type->kind) {
    case AVRO_NULL:
        return true;
    case AVRO_BOOLEAN:
        if (!take_bytes(reader, 1, &bytes))
            return false;
        fill_integer(filling, shape, bytes.data[0]);
        return bytes.data[0] <= 1;
    case AVRO_INT:
    case AVRO_LONG:
        if (!take_long(reader, &number))
            return false;
        fill_integer(filling, shape, number);
        return type->kind == AVRO_LONG || number == (int32_t)number;
    case AVRO_FLOAT:
    case AVRO_DOUBLE:
        if (!take_bytes(reader, type->kind == AVRO_FLOAT ? 4 : 8, &bytes))
            return false;
        fill_real_bits(filling, shape,
                       bytes.size == 4 ? load_le32(bytes.data) : load_le64(bytes.data));
        return true;
    case AVRO_ENUM:
        if (!take_index(reader, type, &number))
            return false;
        fill_string(filling, shape, type->fields[number].name);
        return true;
    case AVRO_RECORD:
        if (shape->spelling == SPELLED_IN_PARTS)
            return read_scale_and_count(reader, shape);
        fill_begin(filling, shape);
        return read_values(reader, shape->children, shape->count);
    case AVRO_ARRAY:
    case AVRO_MAP:
        return read_blocks(reader, shape);
    default:
        return read_bytes(reader, shape, type);
    }
}

static bool read_values(struct reader *reader, const struct shape *shapes, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (!read_value(reader, &shapes[i]))
            return false;
    }
    return true;
}

static bool fill(struct filling *filling, const struct shapes *shapes, struct schema_datum datum)
{
    const struct avro_type *type = avro_of(shapes->schema)->type;
    struct reader reader = {filling, datum.bytes, avro_steps_for(datum.bytes.size)};
    int64_t index = 0;
    if (type->kind == AVRO_UNION && !take_index(&reader, type, &index))
        return false;
    const struct shape *shape =
        fill_root(filling, index < shapes->root_count ? &shapes->roots[index] : NULL);
    if (shape == NULL)
        return true;
    if (type->kind == AVRO_BYTES) { /* As in avro_decode, it has no length. */
        struct avro_type bare = {.kind = AVRO_FIXED, .size = (int64_t)datum.bytes.size};
        struct shape whole = *shape;
        whole.source = &bare;
        return read_values(&reader, &whole, 1);
    }
    return read_values(&reader, shape, 1) && reader.rest.size == 0;
}

const struct table_format table_avro = {find_roots, describe, fill};
