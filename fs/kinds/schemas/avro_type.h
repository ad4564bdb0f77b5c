/* SPDX-License-Identifier: Apache-2.0 */
/* A parsed schema, for avro_parse.c and avro_match.c. */
#ifndef FS_SCHEMAS_AVRO_TYPE_H
#define FS_SCHEMAS_AVRO_TYPE_H

#include "base/arena.h"
#include "base/json_document.h"
#include "fs/kinds/schemas/avro.h"

enum avro_kind {
    AVRO_NULL,
    AVRO_BOOLEAN,
    AVRO_INT,
    AVRO_LONG,
    AVRO_FLOAT,
    AVRO_DOUBLE,
    AVRO_BYTES,
    AVRO_STRING,
    AVRO_PRIMITIVES, /* How many those are. */
    AVRO_RECORD = AVRO_PRIMITIVES,
    AVRO_ENUM,
    AVRO_FIXED,
    AVRO_ARRAY,
    AVRO_MAP,
    AVRO_UNION,
    AVRO_KINDS
};

struct avro_type;

struct avro_field {
    const char *name;
    const json_t *aliases; /* NULL: none. */
    const struct avro_type *type;
    const json_t *otherwise; /* Its default; NULL: none. */
};

struct avro_type {
    enum avro_kind kind;
    const char *name;      /* Of a named type, in full: "shop.Order". */
    const char *space;     /* Its namespace; "": none. */
    const json_t *aliases; /* NULL: none. */
    uint32_t count;        /* Of the next, or of the symbols. */
    struct avro_field *fields;
    const struct avro_type **branches; /* Of a union; of an array or a map the one in it. */
    const json_t *symbols;
    const char *otherwise; /* The symbol that stands for unknown ones; NULL: none. */
    json_int_t size;       /* Of a fixed. */
    struct avro_type *next_named;
};

struct avro {
    struct arena arena;
    json_t *json;
    const struct avro_type *type;
    struct avro_type *named;
};

extern const char *const avro_kind_names[AVRO_KINDS];

/* "Order" of "shop.Order". */
const char *avro_short_name(const char *name);

#endif
