/* SPDX-License-Identifier: Apache-2.0 */
/* Lets protobuf_library.py use the Protobuf format. It answers one JSON request a line:
 * {"schema", "references": {NAME: TEXT}} gives the four forms and keeps the schema; {"decode":
 * BASE64} and {"encode": TEXT, "message"} use it. A refusal is {"error"}. */
#include "base/assertion.h"
#include "base/base64.h"
#include "schema/json_document.h"
#include "schema/json_print.h"
#include "schema/schema.h"

#include <stdio.h>
#include <stdlib.h>

enum { REFERENCES_MAX = 16 };

static enum error parse(const struct jvalue *request, struct schema **schema, struct text *answer,
                        struct schema_problem *problem)
{
    struct schema_source references[REFERENCES_MAX];
    uint32_t count = 0;
    const struct jvalue *named = jvalue_get(request, "references");
    for (; count < jvalue_member_count(named); count++) {
        struct jvalue_member member = jvalue_member(named, count);
        ASSERT(count < REFERENCES_MAX);
        references[count] = (struct schema_source){member.name, jvalue_string(member.value)};
    }
    schema_release(*schema);
    *schema = NULL;
    enum error error = schema_parse(SCHEMA_PROTOBUF, jvalue_string(jvalue_get(request, "schema")),
                                    references, count, schema, problem);
    for (int form = 0; error == ERROR_NONE && form <= SCHEMA_FORM_SERIALIZED; form++) {
        struct text text = {0};
        error = schema_print(*schema, (enum schema_form)form, &text);
        json_print_word(answer, form == 0 ? "[" : ",");
        json_print_string(answer, slice_from(text.bytes, text.size));
        text_done(&text);
    }
    json_print_word(answer, "]");
    return error;
}

static enum error convert(const struct jvalue *request, const struct schema *schema,
                          struct text *answer, struct schema_problem *problem)
{
    struct slice record = jvalue_string(jvalue_get(request, "decode"));
    struct text bytes = {0};
    enum error error;
    if (slice_is_null(record)) {
        error = schema_encode(schema, jvalue_string(jvalue_get(request, "encode")),
                              jvalue_string(jvalue_get(request, "message")), &bytes, problem);
        json_print_base64(answer, slice_from(bytes.bytes, bytes.size));
    } else {
        ASSERT(text_reserve(&bytes, record.size));
        ASSERT(base64_decode(record, (uint8_t *)bytes.bytes, record.size, &bytes.size));
        struct schema_datum datum = {.bytes = slice_from(bytes.bytes, bytes.size)};
        error = schema_validate(schema, datum, problem);
        if (error == ERROR_NONE)
            error = schema_decode(schema, datum, answer, problem);
    }
    text_done(&bytes);
    return error;
}

int main(void)
{
    struct schema *schema = NULL;
    char *line = NULL;
    size_t capacity = 0;
    while (getline(&line, &capacity, stdin) > 0) {
        struct arena arena;
        struct json_document document;
        struct schema_problem problem = {0};
        struct text answer = {0};
        arena_init(&arena, JOSE_ARENA_BYTES_MAX);
        ASSERT(json_document_parse(slice_of(line), &arena, &document) == ERROR_NONE);
        const struct jvalue *request = document.root;
        enum error error = jvalue_get(request, "schema") != NULL
                               ? parse(request, &schema, &answer, &problem)
                               : convert(request, schema, &answer, &problem);
        if (error != ERROR_NONE) {
            answer.size = 0;
            json_print_word(&answer, "{\"error\":");
            json_print_string(&answer, slice_of(problem.reason));
            json_print_word(&answer, "}");
        }
        (void)printf("%.*s\n", (int)answer.size, answer.bytes);
        (void)fflush(stdout);
        text_done(&answer);
        arena_done(&arena);
    }
    free(line);
    schema_release(schema);
    return 0;
}
