/* SPDX-License-Identifier: Apache-2.0 */
/* Expands a schema into shapes, and widens types. */
#include "table/shape.h"

enum { SEARCH_STEPS_MAX = 2000000 };

const struct table_format *table_format_of(const struct schema *schema)
{
    static const struct table_format *const formats[SCHEMA_FORMAT_COUNT] = {
        [SCHEMA_AVRO] = &table_avro,
        [SCHEMA_PROTOBUF] = &table_protobuf,
        [SCHEMA_JSON] = &table_json,
    };
    return formats[schema->ops->format];
}

static void enqueue(struct shapes *shapes, struct shape *shape)
{
    shape->type.kind = COLUMN_JSON;
    shapes->last->next = shape;
    shapes->last = shape;
}

/* Breadth first, so that the limit hits the deepest fields. */
static void describe_roots(struct shapes *shapes, bool are_inner)
{
    struct shape head = {0};
    shapes->last = &head;
    for (uint32_t i = 0; i < shapes->root_count; i++) {
        if (slice_is_null(shapes->roots[i].inner_name) != are_inner)
            enqueue(shapes, &shapes->roots[i].shape);
    }
    for (struct shape *shape = head.next; shape != NULL && !shapes->failed; shape = shape->next)
        table_format_of(shapes->schema)->describe(shapes, shape);
    shapes->last = NULL;
}

enum error shapes_init(struct shapes *shapes, const struct schema *schema)
{
    *shapes = (struct shapes){
        .schema = schema, .steps = SEARCH_STEPS_MAX, .name_steps = SEARCH_STEPS_MAX};
    arena_init(&shapes->arena, SIZE_MAX / 2); /* The limits on shapes bound it. */
    table_format_of(schema)->find_roots(shapes);
    describe_roots(shapes, false);
    describe_roots(shapes, true);
    return shapes->failed ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
}

void shapes_done(struct shapes *shapes)
{
    arena_done(&shapes->arena);
}

void shapes_add_roots(struct shapes *shapes, uint32_t count)
{
    count = count < SHAPE_ROOTS_MAX ? count : SHAPE_ROOTS_MAX;
    shapes->roots = arena_allocate_array(&shapes->arena, count, sizeof *shapes->roots);
    shapes->failed |= shapes->roots == NULL;
    shapes->root_count = shapes->failed ? 0 : count;
}

bool shape_branch(struct shapes *shapes, struct shape *shape, enum column_kind kind, uint32_t count,
                  struct slice identity)
{
    int depth = 0;
    for (const struct shape *above = shape->parent; above != NULL; above = above->parent, depth++) {
        if (identity.size > 0 && slice_equals(identity, above->identity))
            return false;
    }
    if (depth >= SHAPE_DEPTH_MAX || count > SHAPES_MAX - shapes->count)
        return false;
    shape->identity = arena_copy(&shapes->arena, identity);
    shape->children = arena_allocate_array(&shapes->arena, count, sizeof *shape->children);
    if (shape->children == NULL || shape->identity.size != identity.size) {
        shapes->failed = true;
        return false;
    }
    shape->type.kind = kind;
    shape->count = count;
    shapes->count += count;
    for (uint32_t i = 0; i < count; i++) {
        shape->children[i].parent = shape;
        enqueue(shapes, &shape->children[i]);
    }
    return true;
}

static int32_t greater(int32_t a, int32_t b)
{
    return a > b ? a : b;
}

static int32_t whole_digits(struct column_type type)
{
    return type.kind == COLUMN_INT32    ? 10
           : type.kind == COLUMN_INT64  ? 19
           : type.kind == COLUMN_UINT64 ? 20
                                        : type.precision - type.scale;
}

/* Most values are far shorter than their type allows. Text would hold the others too, but sorts
 * wrongly and cannot be added up. */
static struct column_type decimal_of(int32_t whole, int32_t scale, enum column_kind plain)
{
    whole = greater(whole, 0);
    scale = greater(scale, 0);
    if (whole + scale <= DECIMAL_DIGITS_MAX)
        return (struct column_type){COLUMN_DECIMAL, greater(whole + scale, 1), scale, plain};
    int32_t most = greater(DECIMAL_OPEN_SCALE, DECIMAL_DIGITS_MAX - whole);
    return (struct column_type){COLUMN_DECIMAL, DECIMAL_DIGITS_MAX, scale < most ? scale : most,
                                plain};
}

/* `a` is the kind with the lower number. */
static struct column_type widen_numbers(struct column_type a, struct column_type b)
{
    if (b.kind == COLUMN_INT64)
        return b;
    if (b.kind >= COLUMN_FLOAT)
        return (struct column_type){.kind = COLUMN_DOUBLE};
    return decimal_of(greater(whole_digits(a), whole_digits(b)), greater(a.scale, b.scale),
                      a.plain == b.plain ? a.plain : COLUMN_NULL);
}

struct column_type column_type_widen(struct column_type a, struct column_type b)
{
    if (a.kind > b.kind)
        return column_type_widen(b, a);
    if (a.kind == COLUMN_NULL && b.kind == COLUMN_DECIMAL)
        return widen_numbers(b, b);
    bool is_text =
        a.kind == COLUMN_STRING || (a.kind == COLUMN_DECIMAL && a.plain == COLUMN_STRING);
    if (a.kind == COLUMN_NULL || (is_text && (b.kind == COLUMN_STRING || b.kind == COLUMN_BYTES)))
        return b;
    if (a.kind == b.kind && a.kind != COLUMN_DECIMAL) {
        a.plain = a.plain == b.plain && a.scale == b.scale ? a.plain : COLUMN_NULL;
        a.scale = greater(a.scale, b.scale);
        return a;
    }
    if (column_is_time(a.kind) && column_is_time(b.kind) && a.kind != COLUMN_TIME &&
        b.kind != COLUMN_TIME)
        return (struct column_type){.kind = a.kind == COLUMN_DATE ? b.kind : a.kind,
                                    .scale = greater(a.scale, b.scale)};
    if (a.kind >= COLUMN_INT32 && b.kind <= COLUMN_DOUBLE)
        return widen_numbers(a, b);
    if (a.kind < COLUMN_JSON && b.plain != COLUMN_NULL)
        return column_type_widen(a, (struct column_type){.kind = b.plain});
    return (struct column_type){.kind = COLUMN_JSON};
}
