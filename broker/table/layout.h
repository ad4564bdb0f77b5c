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
};

struct layout_name;

struct table_layout {
    atomic_uint holds;
    uint64_t fingerprint;
    struct arena arena;
    struct layout_name *names;
    uint32_t column_count;
    bool failed;
    struct column root;
    struct layout_side key, value;
    struct column *partition, *offset, *timestamp, *tombstone, *error;
    struct column *header, *header_key, *header_key_bytes, *header_value, *header_value_bytes;
};

/* Sets the column of each shape. */
void layout_bind(const struct table_layout *layout, const struct layout_side *side,
                 struct shapes *shapes);

#endif
