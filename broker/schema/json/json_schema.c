/* SPDX-License-Identifier: Apache-2.0 */
/* JSON Schema as a format of schema.h. A record is a JSON text itself. */
#include "schema/json/node.h"

#include "schema/formats.h"
#include "schema/json_print.h"
#include "schema/json_scan.h"
#include "schema/jvalue_print.h"

static const struct jvalue *json_of(const struct schema *schema)
{
    return ((const struct json_schema *)schema)->root->json;
}

static enum error json_schema_decode(const struct schema *schema, struct schema_datum datum,
                                     struct text *json, struct schema_problem *problem)
{
    (void)schema;
    return json_compact(datum.bytes, json, problem);
}

static void json_schema_free(struct schema *schema)
{
    struct json_schema *own = (struct json_schema *)schema;
    for (const struct json_pattern *pattern = own->patterns; pattern != NULL;
         pattern = pattern->next)
        pcre2_code_free(pattern->code);
    arena_done(&own->arena);
    memory_free(own);
}

static enum error json_schema_parse(struct slice text, const struct schema_source *references,
                                    uint32_t reference_count, struct schema **ret_schema,
                                    struct schema_problem *problem)
{
    struct json_schema *own = memory_new(sizeof *own);
    arena_init(&own->arena, schema_arena_bytes(JSON_ARENA_BYTES_MAX));
    enum error error = json_schema_compile(own, text, references, reference_count, problem);
    if (error == ERROR_NONE) {
        /* The copy keeps the spelling of strings, which the tree has lost. */
        struct text compact = {0};
        size_t mark = text.data[0] == 0xef ? 3 : 0;
        struct schema_datum datum = {.bytes = slice_from(text.data + mark, text.size - mark)};
        error = json_schema_decode(NULL, datum, &compact, problem);
        own->text = arena_copy(&own->arena, slice_from(compact.bytes, compact.size));
        if (error == ERROR_NONE && slice_is_null(own->text))
            error = ERROR_OUT_OF_MEMORY;
        text_done(&compact);
    }
    if (error != ERROR_NONE) {
        json_schema_free(&own->schema);
        return error;
    }
    own->schema.memory_bytes += own->arena.used_bytes + ARENA_BLOCK_BYTES;
    *ret_schema = &own->schema;
    return ERROR_NONE;
}

static enum error json_schema_print(const struct schema *schema, enum schema_form form,
                                    struct text *text)
{
    struct slice own = ((const struct json_schema *)schema)->text;
    /* Java's client keeps the order of members, and spells strings and numbers anew. */
    if (form == SCHEMA_FORM_NORMAL || form == SCHEMA_FORM_IDENTITY)
        jvalue_print(text, json_of(schema), JVALUE_JAVA_DECIMAL, form == SCHEMA_FORM_NORMAL);
    else
        text_add_bytes(text, own.data, own.size);
    return ERROR_NONE;
}

static enum error json_schema_encode(const struct schema *schema, struct slice json,
                                     struct slice message, struct text *bytes,
                                     struct schema_problem *problem)
{
    struct schema_datum datum = {.bytes = json};
    (void)message;
    enum error error = json_schema_validate(schema, datum, problem);
    return error == ERROR_NONE ? json_schema_decode(schema, datum, bytes, problem) : error;
}

static enum error json_schema_name(const struct schema *schema, struct schema_datum datum,
                                   struct text *name, struct schema_problem *problem)
{
    const char *title = jvalue_text(jvalue_get(json_of(schema), "title"));
    (void)datum;
    if (title == NULL)
        return schema_refuse(problem, ERROR_INVALID_RECORD, "the schema has no \"title\"");
    json_print_word(name, title);
    return ERROR_NONE;
}

const struct schema_ops json_schema_ops = {.format = SCHEMA_JSON,
                                           .parse = json_schema_parse,
                                           .free = json_schema_free,
                                           .print = json_schema_print,
                                           .reads = json_schema_reads,
                                           .decode = json_schema_decode,
                                           .validate = json_schema_validate,
                                           .encode = json_schema_encode,
                                           .name = json_schema_name};
