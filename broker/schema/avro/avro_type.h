/* SPDX-License-Identifier: Apache-2.0 */
/* A parsed Avro schema (specification 1.12), for this folder and broker/table. */
#ifndef BROKER_SCHEMA_AVRO_TYPE_H
#define BROKER_SCHEMA_AVRO_TYPE_H

#include "base/arena.h"
#include "base/table.h"
#include "schema/jvalue.h"
#include "schema/path.h"

enum { AVRO_ARENA_BYTES_MAX = 512 << 20 };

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

enum avro_logical {
    AVRO_PLAIN,
    AVRO_DECIMAL,
    AVRO_UUID, /* Only of a fixed: a string needs no other form. */
    AVRO_DATE,
    AVRO_TIME,
    AVRO_TIMESTAMP,
    AVRO_LOCAL_TIMESTAMP,
};

/* The JSON shapes of a type's values, as bits. */
enum avro_shape {
    SHAPE_NULL = 1,
    SHAPE_BOOLEAN = 2,
    SHAPE_INTEGER = 4,
    SHAPE_REAL = 8,
    SHAPE_STRING = 16,
    SHAPE_ARRAY = 32,
    SHAPE_OBJECT = 64,
};

struct avro_type;

/* A field of a record, or a symbol of an enum. */
struct avro_field {
    struct slice name; /* A NUL follows it. It needs no escapes in JSON. */
    const struct avro_type *type;
    const struct jvalue *json;
    const struct jvalue *otherwise; /* Its default; NULL: none. */
    const char *order;              /* "descending" or "ignore"; NULL: ascending. */
};

struct avro_type {
    enum avro_kind kind;
    enum avro_logical logical;
    int32_t scale;             /* The digits behind the point, of a decimal or of seconds. */
    int32_t precision;         /* A decimal's digits. */
    const struct jvalue *json; /* The object that defines it; NULL for a bare name and a union. */
    const char *name;          /* A named type's full name: "shop.Order". */
    const char *space;         /* The namespace; "": none. */
    uint32_t count;            /* Counts fields or branches. */
    struct avro_field *fields;
    const struct avro_field **sorted;  /* The fields by name. */
    const struct avro_type **branches; /* Of a union; of an array or a map the one in it. */
    unsigned named_shapes; /* Branches of a union with these shapes are shown with their name. */
    bool has_reals_and_strings; /* Among the branches of a union. */
    bool has_times_and_numbers;
    bool has_default;        /* An enum has a symbol that stands for unknown ones. */
    int64_t size;            /* The length in bytes of an Avro "fixed" type. */
    uint32_t number;         /* Named types count from 0, those of references first. */
    struct slice definition; /* From avro_print_definition, once the name is defined again. */
    const char *first_use;   /* While a used name has no definition: where it stands. */
    struct avro_type *next_unfinished; /* See struct parser. */
    UT_hash_handle hh;
};

struct avro {
    struct schema schema;
    struct arena arena;
    const struct jvalue *json;
    const struct avro_type *type;
    struct avro_type *named;
    uint32_t referenced_count; /* Named types with a lower number are defined elsewhere. */
    /* The text uses a name before its definition, or defines it twice. Only Java's Avro 1.12 reads
     * that, so the stored form is printed from the types. */
    bool needs_reprint;
};

static inline const struct avro *avro_of(const struct schema *schema)
{
    return (const struct avro *)schema;
}

static inline unsigned avro_shape_of(const struct avro_type *type)
{
    static const uint8_t shapes[AVRO_KINDS] = {
        [AVRO_NULL] = SHAPE_NULL,    [AVRO_BOOLEAN] = SHAPE_BOOLEAN, [AVRO_INT] = SHAPE_INTEGER,
        [AVRO_LONG] = SHAPE_INTEGER, [AVRO_FLOAT] = SHAPE_REAL,      [AVRO_DOUBLE] = SHAPE_REAL,
        [AVRO_BYTES] = SHAPE_STRING, [AVRO_STRING] = SHAPE_STRING,   [AVRO_RECORD] = SHAPE_OBJECT,
        [AVRO_ENUM] = SHAPE_STRING,  [AVRO_FIXED] = SHAPE_STRING,    [AVRO_ARRAY] = SHAPE_ARRAY,
        [AVRO_MAP] = SHAPE_OBJECT};
    return type->logical != AVRO_PLAIN ? SHAPE_STRING : shapes[type->kind];
}

static inline bool avro_is_time(const struct avro_type *type)
{
    return type->logical >= AVRO_DATE;
}

extern const char *const avro_kind_names[AVRO_KINDS];

/* ---- avro_parse.c ---- */

/* Reads one schema into `avro`, whose named types it may use. */
enum error avro_parse_types(struct avro *avro, const struct jvalue *json,
                            struct schema_problem *problem);
/* "Order" of "shop.Order". */
const char *avro_short_name(const char *name);
/* The type's full name, or that of its kind. */
const char *avro_type_name(const struct avro_type *type);
/* NULL: the record has no such field, or the enum no such symbol. */
const struct avro_field *avro_field_find(const struct avro_type *type, struct slice name);
/* The type that `name` means in this namespace, or NULL. */
struct avro_type *avro_named_find(const struct avro *avro, const char *space, const char *name);
/* False: it is no number of 64 bits without a point and an exponent, and the result is 0. */
bool avro_json_integer(const struct jvalue *value, int64_t *ret_integer);

/* ---- avro_print.c ---- */

/* Appends what must be equal in two definitions of one name. */
void avro_print_definition(const struct avro_type *type, struct text *text);

/* ---- avro_decode.c ---- */

/* How many values a datum of this size may stand for. */
int64_t avro_steps_for(size_t size);
/* Takes one value from the front of `bytes`, and appends it as JSON. False: it is refused. */
bool avro_decode_part(const struct avro_type *type, struct slice *bytes, int64_t *steps,
                      struct text *json);

/* ---- avro_logical.c ---- */

enum { AVRO_DECIMAL_BYTES_MAX = 512, AVRO_DECIMAL_DIGITS_MAX = 1000 };

/* Sets `logical` from the type's attributes. One that does not fit is ignored, as specified. */
void avro_logical_take(struct avro_type *type);
/* Whether the specification has this logical type, also if its values are shown plainly. */
bool avro_logical_is_standard(const struct avro_type *type);
/* A date or a time as a string; as a number if it lies outside the years 0 to 9999 or the day. */
void avro_time_print(const struct avro_type *type, int64_t value, struct text *json);
bool avro_time_is_number(const struct avro_type *type, int64_t value);
bool avro_time_parse(const struct avro_type *type, struct slice text, int64_t *ret_value);
const char *avro_time_example(const struct avro_type *type);
/* Big-endian two's complement of at most AVRO_DECIMAL_BYTES_MAX bytes, as a string. */
void avro_decimal_print(const struct avro_type *type, struct slice bytes, struct text *json);
/* Fills all of `ret_bytes`. False: no number, or more digits than the type has. */
bool avro_decimal_parse(const struct avro_type *type, struct slice text,
                        uint8_t ret_bytes[AVRO_DECIMAL_BYTES_MAX]);
void avro_uuid_print(struct slice bytes, struct text *json);

/* ---- the entries of struct schema_ops ---- */

enum error avro_print(const struct schema *schema, enum schema_form form, struct text *text);
enum error avro_reads(const struct schema *reader, const struct schema *writer, unsigned flags,
                      struct text *reasons);
/* `json` may be NULL. */
enum error avro_decode(const struct schema *schema, struct schema_datum datum, struct text *json,
                       struct schema_problem *problem);
enum error avro_encode(const struct schema *schema, struct slice json, struct slice message,
                       struct text *bytes, struct schema_problem *problem);

/* avro_encode.c: whether each default is a value of its field's type. `steps` is a budget for all
 * records of a schema. INVALID_RECORD and TOO_LARGE have a problem. */
enum error avro_check_defaults(const struct avro_type *record, int64_t *steps,
                               struct schema_problem *problem);

#endif
