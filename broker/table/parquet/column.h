/* SPDX-License-Identifier: Apache-2.0 */
/* The columns of a Parquet file, as a tree. Only its leaves have values.
 *
 *   STRUCT ─► fields      LIST ─► ENTRIES ─► element      MAP ─► ENTRIES ─► key, value */
#ifndef BROKER_TABLE_PARQUET_COLUMN_H
#define BROKER_TABLE_PARQUET_COLUMN_H

#include "base/slice.h"

enum { DECIMAL_DIGITS_MAX = 38, COLUMN_FIXED_BYTES = 16 };

enum column_kind {
    COLUMN_NULL, /* It never has a value. */
    COLUMN_BOOLEAN,
    COLUMN_INT32,
    COLUMN_INT64,
    COLUMN_UINT64,
    COLUMN_DECIMAL,
    COLUMN_FLOAT,
    COLUMN_DOUBLE,
    COLUMN_STRING,
    COLUMN_BYTES,
    COLUMN_JSON,
    COLUMN_UUID,
    COLUMN_DATE,
    COLUMN_TIME,
    COLUMN_TIMESTAMP,
    COLUMN_LOCAL_TIMESTAMP,
    COLUMN_STRUCT,
    COLUMN_LIST,
    COLUMN_MAP,
    COLUMN_ENTRIES,
    COLUMN_KINDS
};

struct column_type {
    enum column_kind kind;
    int32_t precision; /* The digits of a decimal. */
    int32_t scale;     /* The digits behind the point, of a decimal or of seconds. */
    /* How the records store a time, a UUID or a decimal. NULL: in no single plain type. */
    enum column_kind plain;
};

struct column {
    struct slice name;
    struct column_type type;
    bool is_required; /* Only the key of a map is. */
    bool is_portable; /* It has a type and values that all readers take. */
    uint32_t index;   /* Unique in the tree. The root has 0. */
    struct column *parent, *first, *last, *next;
};

static inline bool column_is_time(enum column_kind kind)
{
    return kind >= COLUMN_DATE && kind <= COLUMN_LOCAL_TIMESTAMP;
}

/* The kind that the file declares. */
static inline enum column_kind column_stored_kind(const struct column *column)
{
    enum column_kind kind = column->type.kind;
    return column->is_portable &&
                   (kind == COLUMN_JSON || kind == COLUMN_UUID || kind == COLUMN_TIME)
               ? COLUMN_STRING
               : kind;
}

/* The numbers are those of the format. */
enum physical_type {
    PHYSICAL_BOOLEAN = 0,
    PHYSICAL_INT32 = 1,
    PHYSICAL_INT64 = 2,
    PHYSICAL_FLOAT = 4,
    PHYSICAL_DOUBLE = 5,
    PHYSICAL_BYTES = 6,
    PHYSICAL_FIXED = 7,
};

static inline enum physical_type column_physical(const struct column *leaf)
{
    switch (column_stored_kind(leaf)) {
    case COLUMN_BOOLEAN:
        return PHYSICAL_BOOLEAN;
    case COLUMN_INT32:
    case COLUMN_DATE:
        return PHYSICAL_INT32;
    case COLUMN_TIME:
        return leaf->type.scale == 3 ? PHYSICAL_INT32 : PHYSICAL_INT64;
    case COLUMN_INT64:
    case COLUMN_UINT64:
    case COLUMN_TIMESTAMP:
    case COLUMN_LOCAL_TIMESTAMP:
        return PHYSICAL_INT64;
    case COLUMN_DECIMAL:
        return leaf->type.precision <= 9    ? PHYSICAL_INT32
               : leaf->type.precision <= 18 ? PHYSICAL_INT64
                                            : PHYSICAL_FIXED;
    case COLUMN_FLOAT:
        return PHYSICAL_FLOAT;
    case COLUMN_DOUBLE:
        return PHYSICAL_DOUBLE;
    case COLUMN_UUID:
        return PHYSICAL_FIXED;
    default:
        return PHYSICAL_BYTES;
    }
}

#endif
