/* SPDX-License-Identifier: Apache-2.0 */
/* Shared by the C files of the Protobuf format. */
#ifndef BROKER_SCHEMA_PROTOBUF_PROTOBUF_H
#define BROKER_SCHEMA_PROTOBUF_PROTOBUF_H

#include "base/arena.h"
#include "base/calendar.h"
#include "schema/path.h"
#include "schema/protobuf/descriptor.h"

enum { PROTOBUF_ARENA_BYTES_MAX = 512 << 20 };

struct protobuf_schema {
    struct schema schema;
    struct arena arena;
    struct protobuf_file file;
};

static inline const struct protobuf_file *protobuf_of(const struct schema *schema)
{
    return &((const struct protobuf_schema *)schema)->file;
}

enum protobuf_wire {
    PROTOBUF_WIRE_VARINT,
    PROTOBUF_WIRE_FIXED64,
    PROTOBUF_WIRE_LENGTH,
    PROTOBUF_WIRE_GROUP,
    PROTOBUF_WIRE_GROUP_END,
    PROTOBUF_WIRE_FIXED32,
};

struct protobuf_type_row {
    const char *name;
    const char *readers; /* The types of its group, which read each other's records. */
    enum protobuf_wire wire;
    uint8_t bits; /* Integers only. */
    bool is_signed;
};

extern const struct protobuf_type_row protobuf_types[PROTOBUF_TYPE_END];

static inline bool protobuf_is_number(const struct protobuf_field *field)
{
    enum protobuf_wire wire = protobuf_types[field->type].wire;
    return wire != PROTOBUF_WIRE_LENGTH && wire != PROTOBUF_WIRE_GROUP;
}

static inline bool protobuf_is_map(const struct protobuf_field *field)
{
    return field->is_repeated && field->message != NULL && field->message->is_map_entry;
}

static inline struct slice protobuf_field_name(const struct protobuf_field *field)
{
    return slice_from(field->name, field->name_size);
}

/* ---- protobuf_schema.c. Each look-up gives NULL if there is no such thing. ---- */

const struct protobuf_name *protobuf_name_find(struct protobuf_names names, struct slice text);
const struct protobuf_field *protobuf_field_find(const struct protobuf_message *message,
                                                 uint32_t number);
const struct protobuf_constant *protobuf_constant_find(const struct protobuf_enum *type,
                                                       int32_t number);
const struct protobuf_message *protobuf_message_find(const struct protobuf_file *file,
                                                     struct slice name);
/* By the type URL of an Any. */
const struct protobuf_message *protobuf_message_of_url(const struct protobuf_file *file,
                                                       struct slice url);

/* ---- protobuf_scan.c ---- */

/* One occurrence of a field in a record. */
struct protobuf_item {
    const uint8_t *data; /* NULL: a single number. */
    uint64_t value;      /* The number, or the size of `data`. */
    uint32_t field;      /* The index in its message. */
    uint32_t order;
};

enum {
    PROTOBUF_ITEMS_INLINE = 128,
    PROTOBUF_ITEMS_MAX = 4 << 20,
    PROTOBUF_REPLACED = 1 << 30, /* Added to `field`: a later member of its oneof counts instead. */
};

/* The items of all messages that are being read, as a stack. It moves when it grows. */
struct protobuf_scanner {
    struct protobuf_item *items;
    uint32_t count;
    uint32_t capacity;
    int64_t steps;
    int depth;
    bool refuses_unknown;
    bool has_unknown; /* The message of the last scan has a field that the schema lacks. */
    struct schema_problem *problem;
    struct protobuf_item first_items[PROTOBUF_ITEMS_INLINE];
};

struct protobuf_run {
    uint32_t first;
    uint32_t end;
};

/* Starts with `bytes` as item 0. */
void protobuf_scanner_init(struct protobuf_scanner *scanner, struct slice bytes,
                           struct schema_problem *problem);
void protobuf_scanner_done(struct protobuf_scanner *scanner);
/* Merges the items of `parts` into one message, and pushes its items, sorted by field and then by
 * order. It checks all of the message but the insides of its nested ones. */
enum error protobuf_scan(struct protobuf_scanner *scanner, const struct protobuf_message *message,
                         struct protobuf_run parts, const struct schema_path *path);
/* Appends the fields of `bytes` that `message` lacks, up to the first damaged field. */
void protobuf_unknown_copy(const struct protobuf_message *message, struct slice bytes, int depth,
                           struct text *unknown);
/* Takes a varint or a fixed number from the front. False: it is cut off or too long. */
bool protobuf_number_take(struct slice *bytes, enum protobuf_wire wire, uint64_t *ret_value);

/* ---- numbering.c ---- */

/* Takes the indexes out of the datum. NULL: they name no message. */
const struct protobuf_message *protobuf_message_take(const struct protobuf_file *file,
                                                     struct schema_datum *datum);

/* ---- protobuf_strings.c: the well-known types that are strings in JSON ---- */

/* A Timestamp or a Duration, in quotes. False: it is out of range, and nothing was added. */
bool protobuf_time_print(enum protobuf_form form, struct calendar_time time, struct text *json);
bool protobuf_time_parse(enum protobuf_form form, struct slice text,
                         struct calendar_time *ret_time);
/* Whether a path of a FieldMask comes back from its JSON form. */
bool protobuf_mask_is_printable(struct slice path);
void protobuf_mask_print(struct slice path, struct text *json);
/* False: it is no path in lowerCamelCase. */
bool protobuf_mask_parse(struct slice text, struct text *path);

/* ---- the operations ---- */

enum error protobuf_reads(const struct schema *reader, const struct schema *writer, unsigned flags,
                          struct text *reasons);
enum error protobuf_decode(const struct schema *schema, struct schema_datum datum,
                           struct text *json, struct schema_problem *problem);
enum error protobuf_validate(const struct schema *schema, struct schema_datum datum,
                             struct schema_problem *problem);
enum error protobuf_name(const struct schema *schema, struct schema_datum datum, struct text *name,
                         struct schema_problem *problem);
enum error protobuf_encode(const struct schema *schema, struct slice json, struct slice message,
                           struct text *bytes, struct schema_problem *problem);

#endif
