/* SPDX-License-Identifier: Apache-2.0 */
/* A schema as a finite tree in the terms of columns. A named type is spelled out wherever it is
 * used, level by level. A part that is recursive, too deep or beyond the limit is one JSON value.
 */
#ifndef BROKER_TABLE_SHAPE_H
#define BROKER_TABLE_SHAPE_H

#include "base/arena.h"
#include "schema/schema.h"
#include "table/notation.h"
#include "table/parquet/column.h"

enum { SHAPES_MAX = 4000, SHAPE_DEPTH_MAX = 16, SHAPE_ROOTS_MAX = 1000 };

/* A decimal has this scale if its schema gives none, or needs over 38 digits. */
enum { DECIMAL_OPEN_SCALE = 18 };

/* A proposed decimal has at least so many digits before the point, for later and larger values. The
 * others are left for later decimals, so that a reader can join exports without rounding. */
enum { DECIMAL_PROPOSED_WHOLE = DECIMAL_DIGITS_MAX - DECIMAL_OPEN_SCALE };

/* How records write a value that their format has no type for. */
enum spelling {
    SPELLED_PLAINLY,
    SPELLED_IN_TICKS,    /* As a count in the type's scale. JSON has a decimal's count in base64. */
    SPELLED_IN_SECONDS,  /* As text, or as seconds since 1970. */
    SPELLED_IN_PARTS,    /* As a struct, such as that of a scale and a count. */
    SPELLED_FREELY,      /* Any JSON value counts as its text. */
    SPELLED_IN_QUOTES,   /* A double in a string, as from CSV. "NaN" marks a missing value there. */
    SPELLED_AMBIGUOUSLY, /* The versions differ, so a record without an id is not understood. */
};

struct shape {
    struct slice name; /* Null for the elements of a list, and the keys and values of a map. */
    struct column_type type; /* A decimal has its precision and scale as they are declared. */
    enum spelling spelling;
    struct notation notation;
    bool is_chosen; /* "x-topicfs-type" gives the type, which replaces that of earlier versions. */
    bool is_inferred;      /* A proposal has set that keyword, and not the user. */
    bool has_wrong_choice; /* That keyword names no type. */
    bool is_required;      /* A JSON Schema demands the field. */
    const void *source;    /* The format's own description. */
    struct shape *parent;
    struct shape *children; /* The fields; the element; or the key and the value. */
    uint32_t count;
    struct slice identity; /* See shape_branch. */
    struct shape *next;    /* In the queue of shapes to describe. */
    /* From layout_bind. NULL: no column can hold its values. A JSON column takes the whole value,
     * and the children have none. */
    const struct column *column;
};

/* One type that a whole record can have: a message, or a branch of a union. */
struct shape_root {
    struct shape shape;
    struct slice full_name;
    /* Set for a message that is probably only a part of others. It gets a struct of this name. */
    struct slice inner_name;
};

/* They point into their schema. */
struct shapes {
    const struct schema *schema;
    struct arena arena;
    struct shape_root *roots;
    uint32_t root_count;
    uint32_t count;
    int64_t steps;      /* Left for the format's searches. */
    int64_t name_steps; /* Left for the searches among required names. */
    struct shape *last;
    bool failed;
};

struct filling;

struct table_format {
    /* Calls shapes_add_roots, and sets the source and the names of each. */
    void (*find_roots)(struct shapes *shapes);
    /* Sets the type, which is JSON so far, or calls shape_branch. */
    void (*describe)(struct shapes *shapes, struct shape *shape);
    /* Adds the datum's cells. False: it cannot be decoded, or the filling has an error. */
    bool (*fill)(struct filling *filling, const struct shapes *shapes, struct schema_datum datum);
};

extern const struct table_format table_avro, table_protobuf, table_json;

const struct table_format *table_format_of(const struct schema *schema);

/* OUT_OF_MEMORY. Call shapes_done in any case. */
enum error shapes_init(struct shapes *shapes, const struct schema *schema);
void shapes_done(struct shapes *shapes);

/* `root_count` may end up lower than `count`. */
void shapes_add_roots(struct shapes *shapes, uint32_t count);

/* Makes the shape a struct, a list or a map. The caller then sets the source and the name of each
 * child. The shape stays JSON, with a count of 0, at a limit or below a shape of the same
 * `identity`, which is copied and may be null. Returns whether it has branched. */
bool shape_branch(struct shapes *shapes, struct shape *shape, enum column_kind kind, uint32_t count,
                  struct slice identity);

/* The narrowest type for the values of both. JSON takes all. A decimal is cut to 38 digits. */
struct column_type column_type_widen(struct column_type a, struct column_type b);

#endif
