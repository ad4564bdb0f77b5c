/* SPDX-License-Identifier: Apache-2.0 */
/* A parsed schema of any format: its text, its compatibility with another, and its records as JSON.
 * A schema never changes, so any thread may use it. */
#ifndef BROKER_SCHEMA_SCHEMA_H
#define BROKER_SCHEMA_SCHEMA_H

#include "base/error.h"
#include "base/slice.h"
#include "base/text.h"

#include <stdatomic.h>

enum {
    SCHEMA_BYTES_MAX = 4 << 20,          /* One schema's text. */
    SCHEMA_CLOSURE_BYTES_MAX = 32 << 20, /* With all that it refers to. */
    SCHEMA_REFERENCES_MAX = 2000,        /* Direct and indirect. */
    SCHEMA_DEPTH_MAX = 200,              /* Nesting in a schema, and in a record. */
    SCHEMA_DECODED_BYTES_MAX = 64 << 20, /* One record as JSON. */
    SCHEMA_REASON_BYTES = 400,
};

enum schema_format { SCHEMA_AVRO, SCHEMA_PROTOBUF, SCHEMA_JSON, SCHEMA_FORMAT_COUNT };

/* "AVRO", "PROTOBUF", "JSON". */
const char *schema_format_name(enum schema_format format);
bool schema_format_find(struct slice name, enum schema_format *ret_format);

/* Why a schema or a record was refused. It names the path of the field, and what would do. */
struct schema_problem {
    char reason[SCHEMA_REASON_BYTES];
    bool is_cut_off; /* Parsing only: more text could mend it. */
};

/* Sets the reason, and returns `error`. */
enum error schema_refuse(struct schema_problem *problem, enum error error, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* A schema that is referred to, under the name by which it is imported. */
struct schema_source {
    struct slice name;
    struct slice text;
};

/* A record's key or value, without its schema id. */
struct schema_datum {
    struct slice bytes;
    /* Null if the id stood in front of `bytes`. Otherwise the bytes behind the id in the record's
     * header. Protobuf's path to the message comes first in whichever of the two follows the id. */
    struct slice header_rest;
    /* A budget that several records share, or NULL. Validating a record takes its steps from
     * it, and leaves it below 0 if it runs out: TOO_LARGE. A record keeps its own limit too. */
    int64_t *steps;
};

enum schema_form {
    SCHEMA_FORM_STORED,     /* As a registry keeps and shows it. */
    SCHEMA_FORM_NORMAL,     /* As it is kept with normalize=true. */
    SCHEMA_FORM_IDENTITY,   /* Equal for schemas that are one to a registry. It is never shown. */
    SCHEMA_FORM_SERIALIZED, /* Protobuf: the descriptor in base64. Others: as stored. */
    SCHEMA_FORM_RESOLVED,   /* Avro: with the types of its references. Others: as stored. */
};

struct schema_ops;

/* The first field of a format's own struct. */
struct schema {
    const struct schema_ops *ops;
    atomic_uint holds;
    size_t memory_bytes; /* About what it occupies. The account counts it as a cache. */
    /* Why it should not be registered anew, although other registries hold such schemas and its
     * records can be read: a default of the wrong type, for one. NULL: it is sound. */
    const char *flaw;
    /* Protobuf: records name some message by other indexes in the normal form than in this text. */
    bool normal_moves_messages;
};

/* `references` is all that the schema needs, each behind those that it needs itself. MALFORMED and
 * TOO_LARGE have a problem. OUT_OF_MEMORY. */
enum error schema_parse(enum schema_format format, struct slice text,
                        const struct schema_source *references, uint32_t reference_count,
                        struct schema **ret_schema, struct schema_problem *problem);
/* About the memory that parsing so many bytes of text takes. */
size_t schema_parse_bytes(enum schema_format format, size_t text_bytes);
struct schema *schema_hold(struct schema *schema);
void schema_release(struct schema *schema); /* Accepts NULL. */
enum schema_format schema_format_of(const struct schema *schema);

/* Appends the text. TOO_LARGE: the resolved form would nest too deeply. OUT_OF_MEMORY. */
enum error schema_print(const struct schema *schema, enum schema_form form, struct text *text);

enum { SCHEMA_LENIENT = 1 }; /* compatibilityPolicy LENIENT. */

/* Whether `reader` takes all that `writer` writes. INVALID_RECORD: it does not, and `reasons` has
 * one line for each of the first differences. TOO_LARGE: no verdict, with a line. OUT_OF_MEMORY. */
enum error schema_reads(const struct schema *reader, const struct schema *writer, unsigned flags,
                        struct text *reasons);

/* For the next four, INVALID_RECORD and TOO_LARGE have a problem, and after any error the text has
 * the size that it had before. */

/* Appends one JSON value without a newline. The same datum always gives the same bytes. */
enum error schema_decode(const struct schema *schema, struct schema_datum datum, struct text *json,
                         struct schema_problem *problem);
/* Whether a deserializer would take the datum, all of it, and it meets the schema's constraints. */
enum error schema_validate(const struct schema *schema, struct schema_datum datum,
                           struct schema_problem *problem);
/* Appends the bytes that follow the id, for the text of one JSON value. `message` names one of a
 * Protobuf file's messages; null: the first. */
enum error schema_encode(const struct schema *schema, struct slice json, struct slice message,
                         struct text *bytes, struct schema_problem *problem);
/* Appends the full name of the datum's record or message, or the title of a JSON schema. */
enum error schema_name(const struct schema *schema, struct schema_datum datum, struct text *name,
                       struct schema_problem *problem);

/* ---- for the formats ---- */

/* The limit for the arena of one parsing or comparison: `most`, or less if memory is short. */
size_t schema_arena_bytes(size_t most);

/* The steps for one record, whose own limit is `most`. */
static inline int64_t schema_steps_grant(struct schema_datum datum, int64_t most)
{
    return datum.steps != NULL && *datum.steps < most ? *datum.steps : most;
}

static inline void schema_steps_spend(struct schema_datum datum, int64_t spent)
{
    if (datum.steps != NULL)
        *datum.steps -= spent;
}

/* The functions above check the limits on text and references, compare formats, and cut the text
 * back after an error. They also turn a text that has failed into OUT_OF_MEMORY. */
struct schema_ops {
    enum schema_format format;
    enum error (*parse)(struct slice text, const struct schema_source *references,
                        uint32_t reference_count, struct schema **ret_schema,
                        struct schema_problem *problem);
    void (*free)(struct schema *schema);
    enum error (*print)(const struct schema *schema, enum schema_form form, struct text *text);
    enum error (*reads)(const struct schema *reader, const struct schema *writer, unsigned flags,
                        struct text *reasons);
    enum error (*decode)(const struct schema *schema, struct schema_datum datum, struct text *json,
                         struct schema_problem *problem);
    enum error (*validate)(const struct schema *schema, struct schema_datum datum,
                           struct schema_problem *problem);
    enum error (*encode)(const struct schema *schema, struct slice json, struct slice message,
                         struct text *bytes, struct schema_problem *problem);
    enum error (*name)(const struct schema *schema, struct schema_datum datum, struct text *name,
                       struct schema_problem *problem);
};

#endif
