/* SPDX-License-Identifier: Apache-2.0 */
/* libFuzzer target: a schema of Avro or JSON Schema, and behind a NUL a datum or its JSON. A schema
 * that is taken reads what it writes itself, and its normal form is its own normal form. A datum
 * that is encoded can be decoded. */
#include "base/assertion.h"
#include "schema/schema.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct slice bytes_of(const struct text *text)
{
    return text->size == 0 ? SLICE_EMPTY : slice_from(text->bytes, text->size);
}

static void check_forms(const struct schema *schema)
{
    struct text texts[3] = {0};
    struct schema *again;
    struct schema_problem problem;
    enum error error = schema_reads(schema, schema, 0, &texts[0]);
    ASSERT(error == ERROR_NONE || error == ERROR_TOO_LARGE);
    ASSERT(schema_print(schema, SCHEMA_FORM_NORMAL, &texts[1]) == ERROR_NONE);
    ASSERT(schema_parse(schema_format_of(schema), bytes_of(&texts[1]), NULL, 0, &again, &problem) ==
           ERROR_NONE);
    ASSERT(schema_print(again, SCHEMA_FORM_NORMAL, &texts[2]) == ERROR_NONE);
    ASSERT(slice_equals(bytes_of(&texts[1]), bytes_of(&texts[2])));
    schema_release(again);
    for (int i = 0; i < 3; i++)
        text_done(&texts[i]);
}

static void check_codec(const struct schema *schema, struct slice input)
{
    struct text json = {0};
    struct text bytes = {0};
    struct schema_problem problem;
    struct schema_datum datum = {.bytes = input};
    if (schema_decode(schema, datum, &json, &problem) == ERROR_NONE) {
        ASSERT(schema_format_of(schema) == SCHEMA_JSON ||
               schema_validate(schema, datum, &problem) == ERROR_NONE);
        ASSERT(text_is_utf8(bytes_of(&json)));
        input = bytes_of(&json);
    }
    if (schema_encode(schema, input, SLICE_NULL, &bytes, &problem) == ERROR_NONE) {
        datum.bytes = bytes_of(&bytes);
        ASSERT(schema_validate(schema, datum, &problem) != ERROR_INVALID_RECORD);
    }
    text_done(&json);
    text_done(&bytes);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct schema *schema;
    struct schema_problem problem;
    const uint8_t *end = size == 0 ? NULL : memchr(data, '\0', size);
    size_t text_size = end == NULL ? size : (size_t)(end - data);
    for (enum schema_format format = SCHEMA_AVRO; format <= SCHEMA_JSON;
         format += SCHEMA_JSON - SCHEMA_AVRO) {
        if (schema_parse(format, slice_from(data, text_size), NULL, 0, &schema, &problem) !=
            ERROR_NONE)
            continue;
        check_forms(schema);
        if (end != NULL)
            check_codec(schema, slice_from(end + 1, size - text_size - 1));
        schema_release(schema);
    }
    return 0;
}
