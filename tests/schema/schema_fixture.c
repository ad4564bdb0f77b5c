/* SPDX-License-Identifier: Apache-2.0 */
/* Checks of schemas and their records. */
#include "schema/schema_fixture.h"

#include "base/memory.h"

const char *json(const char *text)
{
    static char rooms[8][1024];
    static unsigned next;
    char *room = rooms[next++ % 8];
    size_t size = strlen(text) + 1;
    assert_true(size <= sizeof rooms[0]);
    for (size_t i = 0; i < size; i++)
        room[i] = (char)(text[i] == '\'' ? '"' : text[i]);
    return room;
}

struct schema *parsed(enum schema_format format, const char *text)
{
    struct schema *schema = NULL;
    struct schema_problem problem;
    if (schema_parse(format, slice_of(text), NULL, 0, &schema, &problem) != ERROR_NONE)
        fail_msg("%.300s: %s", text, problem.reason);
    return schema;
}

void assert_printed(const struct schema *schema, enum schema_form form, const char *expected)
{
    struct text text = {0};
    assert_int_equal(schema_print(schema, form, &text), ERROR_NONE);
    assert_string_equal(text.bytes, expected);
    text_done(&text);
}

void assert_identity(enum schema_format format, const char *first, const char *second, bool is_same)
{
    struct text texts[2] = {0};
    for (int i = 0; i < 2; i++) {
        struct schema *schema = parsed(format, i == 0 ? first : second);
        assert_int_equal(schema_print(schema, SCHEMA_FORM_IDENTITY, &texts[i]), ERROR_NONE);
        schema_release(schema);
    }
    if ((strcmp(texts[0].bytes, texts[1].bytes) == 0) != is_same)
        fail_msg("%s and %s are %s", first, second, is_same ? "two schemas" : "one schema");
    text_done(&texts[0]);
    text_done(&texts[1]);
}

void assert_contains(const char *text, const char *part)
{
    if (text == NULL || strstr(text, part) == NULL)
        fail_msg("'%s' lacks '%s'", text == NULL ? "" : text, part);
}

void assert_reads(enum schema_format format, const char *reader, const char *writer,
                  const char *difference)
{
    struct schema *schemas[2] = {parsed(format, reader), parsed(format, writer)};
    struct text reasons = {0};
    enum error error = schema_reads(schemas[0], schemas[1], 0, &reasons);
    if (error != (difference == NULL ? ERROR_NONE : ERROR_INVALID_RECORD))
        fail_msg("%s <- %s: %s %s", reader, writer, error_name(error),
                 reasons.size > 0 ? reasons.bytes : "");
    if (difference != NULL)
        assert_contains(reasons.bytes, difference);
    text_done(&reasons);
    schema_release(schemas[0]);
    schema_release(schemas[1]);
}

static struct schema_datum datum_of(const struct text *bytes)
{
    return (struct schema_datum){.bytes = bytes->size == 0 ? SLICE_EMPTY
                                                           : slice_from(bytes->bytes, bytes->size)};
}

void assert_codec(const struct schema *schema, const char *value, struct slice bytes,
                  const char *shown)
{
    struct schema_problem problem = {0};
    struct text encoded = {0};
    struct text decoded = {0};
    if (schema_encode(schema, slice_of(value), SLICE_NULL, &encoded, &problem) != ERROR_NONE ||
        schema_validate(schema, datum_of(&encoded), &problem) != ERROR_NONE ||
        schema_decode(schema, datum_of(&encoded), &decoded, &problem) != ERROR_NONE)
        fail_msg("%s: %s", value, problem.reason);
    if (!slice_is_null(bytes) && !slice_equals(datum_of(&encoded).bytes, bytes))
        fail_msg("%s is encoded to other bytes, %zu of them", value, encoded.size);
    struct slice expected = slice_of(shown != NULL ? shown : value);
    if (!slice_equals(datum_of(&decoded).bytes, expected))
        fail_msg("%s comes back as %.*s", value, SLICE_PRINT(datum_of(&decoded).bytes));
    text_done(&encoded);
    text_done(&decoded);
}

void assert_not_encoded(const struct schema *schema, const char *value, const char *reason)
{
    struct schema_problem problem = {0};
    struct text bytes = {0};
    if (schema_encode(schema, slice_of(value), SLICE_NULL, &bytes, &problem) == ERROR_NONE)
        fail_msg("%s is encoded", value);
    assert_contains(problem.reason, reason);
    assert_int_equal(bytes.size, 0);
    text_done(&bytes);
}

void assert_not_decoded(const struct schema *schema, struct slice bytes, const char *reason)
{
    struct schema_problem problem = {0};
    struct schema_datum datum = {.bytes = bytes};
    struct text text = {0};
    assert_int_not_equal(schema_validate(schema, datum, &problem), ERROR_NONE);
    assert_int_not_equal(schema_decode(schema, datum, &text, &problem), ERROR_NONE);
    assert_contains(problem.reason, reason);
    assert_int_equal(text.size, 0);
    text_done(&text);
}

void sweep_allocations(enum schema_format format, const char *text, const char *value)
{
    for (long countdown = 0, fired = 1; fired; countdown++) {
        struct schema *schema = NULL;
        struct schema_problem problem;
        struct text texts[4] = {0};
        memory_fault_arm(countdown);
        enum error error = schema_parse(format, slice_of(text), NULL, 0, &schema, &problem);
        if (error == ERROR_NONE)
            error = schema_print(schema, SCHEMA_FORM_NORMAL, &texts[0]);
        if (error == ERROR_NONE)
            error = schema_reads(schema, schema, 0, &texts[1]);
        if (error == ERROR_NONE)
            error = schema_encode(schema, slice_of(value), SLICE_NULL, &texts[2], &problem);
        if (error == ERROR_NONE)
            error = schema_decode(schema, datum_of(&texts[2]), &texts[3], &problem);
        fired = memory_fault_fired();
        memory_fault_arm(-1);
        assert_int_equal(error, fired ? ERROR_OUT_OF_MEMORY : ERROR_NONE);
        for (int i = 0; i < 4; i++)
            text_done(&texts[i]);
        schema_release(schema);
    }
}
