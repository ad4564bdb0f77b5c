/* SPDX-License-Identifier: Apache-2.0 */
/* The table of formats, and the checks that all of them share. */
#include "schema/formats.h"

#include "base/account.h"
#include "base/assertion.h"
#include "base/numbers.h"

#include <stdarg.h>
#include <stdio.h>

static const char *const names[SCHEMA_FORMAT_COUNT] = {
    [SCHEMA_AVRO] = "AVRO", [SCHEMA_PROTOBUF] = "PROTOBUF", [SCHEMA_JSON] = "JSON"};

static const struct schema_ops *const formats[SCHEMA_FORMAT_COUNT] = {
    [SCHEMA_AVRO] = &avro_ops,
    [SCHEMA_PROTOBUF] = &protobuf_ops,
    [SCHEMA_JSON] = &json_schema_ops,
};

const char *schema_format_name(enum schema_format format)
{
    return names[format];
}

bool schema_format_find(struct slice name, enum schema_format *ret_format)
{
    for (int format = 0; format < SCHEMA_FORMAT_COUNT; format++) {
        if (slice_equals_text(name, names[format])) {
            *ret_format = (enum schema_format)format;
            return true;
        }
    }
    return false;
}

/* Ordinary texts of many small fields take this much. Protobuf's library allocates outside the
 * arena, so only this figure keeps it within the limit. */
static const size_t bytes_per_byte[SCHEMA_FORMAT_COUNT] = {
    [SCHEMA_AVRO] = 8, [SCHEMA_PROTOBUF] = 200, [SCHEMA_JSON] = 8};

size_t schema_parse_bytes(enum schema_format format, size_t text_bytes)
{
    return bytes_per_byte[format] * text_bytes;
}

size_t schema_arena_bytes(size_t most)
{
    enum { LEAST_BYTES = 1 << 20 };
    return (size_t)clamp((int64_t)account_share(ACCOUNT_TABLES), LEAST_BYTES, (int64_t)most);
}

static enum error check_sizes(struct slice text, const struct schema_source *references,
                              uint32_t reference_count, size_t *ret_size,
                              struct schema_problem *problem)
{
    if (text.size > SCHEMA_BYTES_MAX)
        return schema_refuse(problem, ERROR_TOO_LARGE, "the schema has %zu bytes; the limit is %d",
                             text.size, SCHEMA_BYTES_MAX);
    if (reference_count > SCHEMA_REFERENCES_MAX)
        return schema_refuse(problem, ERROR_TOO_LARGE,
                             "the schema refers to %u others; the limit is %d", reference_count,
                             SCHEMA_REFERENCES_MAX);
    size_t size = text.size;
    for (uint32_t i = 0; i < reference_count; i++)
        size += references[i].text.size;
    if (size > SCHEMA_CLOSURE_BYTES_MAX)
        return schema_refuse(problem, ERROR_TOO_LARGE,
                             "the schema and its references have %zu bytes; the limit is %d", size,
                             SCHEMA_CLOSURE_BYTES_MAX);
    *ret_size = size;
    return ERROR_NONE;
}

enum error schema_parse(enum schema_format format, struct slice text,
                        const struct schema_source *references, uint32_t reference_count,
                        struct schema **ret_schema, struct schema_problem *problem)
{
    *problem = (struct schema_problem){0};
    size_t size = 0;
    enum error error = check_sizes(text, references, reference_count, &size, problem);
    if (error != ERROR_NONE)
        return error;
    size_t bytes = schema_parse_bytes(format, size);
    if (!account_may_load(bytes))
        return ERROR_OUT_OF_MEMORY;
    account_add(ACCOUNT_CACHES, bytes);
    error = formats[format]->parse(text, references, reference_count, ret_schema, problem);
    account_set(ACCOUNT_CACHES, &bytes, error == ERROR_NONE ? (*ret_schema)->memory_bytes : 0);
    if (error != ERROR_NONE)
        return error;
    (*ret_schema)->ops = formats[format];
    atomic_init(&(*ret_schema)->holds, 1);
    return ERROR_NONE;
}

struct schema *schema_hold(struct schema *schema)
{
    atomic_fetch_add_explicit(&schema->holds, 1, memory_order_relaxed);
    return schema;
}

void schema_release(struct schema *schema)
{
    if (schema == NULL || atomic_fetch_sub_explicit(&schema->holds, 1, memory_order_acq_rel) != 1)
        return;
    account_give(ACCOUNT_CACHES, schema->memory_bytes);
    schema->ops->free(schema);
}

enum schema_format schema_format_of(const struct schema *schema)
{
    return schema->ops->format;
}

static enum error finish(struct text *text, size_t size_before, enum error error)
{
    if (text->failed)
        error = ERROR_OUT_OF_MEMORY;
    if (error != ERROR_NONE && text->bytes != NULL) {
        text->size = size_before;
        text->bytes[size_before] = '\0';
    }
    return error;
}

enum error schema_print(const struct schema *schema, enum schema_form form, struct text *text)
{
    size_t size = text->size;
    if (form == SCHEMA_FORM_RESOLVED && schema_format_of(schema) != SCHEMA_AVRO)
        form = SCHEMA_FORM_STORED;
    return finish(text, size, schema->ops->print(schema, form, text));
}

enum error schema_reads(const struct schema *reader, const struct schema *writer, unsigned flags,
                        struct text *reasons)
{
    enum error error = ERROR_INVALID_RECORD;
    if (reader->ops == writer->ops)
        error = reader->ops->reads(reader, writer, flags, reasons);
    else
        text_add(reasons, "a schema of type %s cannot read records of type %s\n",
                 names[reader->ops->format], names[writer->ops->format]);
    return reasons->failed ? ERROR_OUT_OF_MEMORY : error;
}

enum error schema_decode(const struct schema *schema, struct schema_datum datum, struct text *json,
                         struct schema_problem *problem)
{
    size_t size = json->size;
    return finish(json, size, schema->ops->decode(schema, datum, json, problem));
}

enum error schema_validate(const struct schema *schema, struct schema_datum datum,
                           struct schema_problem *problem)
{
    return schema->ops->validate(schema, datum, problem);
}

enum error schema_encode(const struct schema *schema, struct slice json, struct slice message,
                         struct text *bytes, struct schema_problem *problem)
{
    size_t size = bytes->size;
    return finish(bytes, size, schema->ops->encode(schema, json, message, bytes, problem));
}

enum error schema_name(const struct schema *schema, struct schema_datum datum, struct text *name,
                       struct schema_problem *problem)
{
    size_t size = name->size;
    return finish(name, size, schema->ops->name(schema, datum, name, problem));
}
