/* SPDX-License-Identifier: Apache-2.0 */
/* The inside of a layout, for the writer. */
#ifndef BROKER_TABLE_LAYOUT_H
#define BROKER_TABLE_LAYOUT_H

#include "table/shape.h"
#include "table/table.h"

enum { LAYOUT_COLUMNS_MAX = 10000, LAYOUT_NAME_BYTES_MAX = 255 };

/* The columns for keys, or those for values. All but `text` and `bytes` may be NULL. */
struct layout_side {
    struct column *fields; /* Takes the fields of a struct. NULL: `whole` takes the struct. */
    struct column *whole;
    struct column *messages; /* Has a field for each inner message. */
    struct column *type, *schema_id, *text, *json, *bytes;
    bool has_schemas;
    /* Plain JSON fills `fields` and `whole` through these. They join all JSON Schemas, because such
     * a record names no version. One that no JSON Schema describes has no column. */
    struct shape_root plain_fields, plain_whole;
};

/* Every column of a layout is one of these. */
struct layout_column {
    struct column column;
    struct column_type first_time; /* The type in the first version where it is a time. */
    struct notation notation;
    bool is_chosen, is_inferred; /* As in a shape. */
    bool is_declared;            /* A schema that is no proposal gives the field a type. */
    bool is_refined; /* A proposal says more about the values than their type in JSON. */
    bool is_late;    /* A later proposal has added it, so it takes no name from an older column. */
    bool has_wrong_choice;        /* The latest JSON Schema has one. */
    uint32_t json_count;          /* So many JSON Schemas have the field, */
    uint32_t required_count;      /* and so many demand it. */
    struct slice field_name;      /* The column's name may have a suffix. */
    struct column_type json_type; /* These two say how plain JSON writes a value. */
    enum spelling json_spelling;
};

struct layout_name;

struct table_layout {
    atomic_uint holds;
    uint64_t fingerprint;
    struct arena arena;
    struct layout_name *names;
    uint32_t column_count;
    bool adds_late; /* While such a proposal is merged. */
    bool failed;
    struct layout_column root;
    struct layout_side key, value;
    struct column *partition, *offset, *timestamp, *tombstone, *error;
    struct column *header, *header_key, *header_key_bytes, *header_value, *header_value_bytes;
};

/* Sets the column of each shape. */
void layout_bind(const struct table_layout *layout, const struct layout_side *side,
                 struct shapes *shapes);

#endif
