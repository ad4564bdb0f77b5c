/* SPDX-License-Identifier: Apache-2.0 */
/* Lets protobuf_library.py use the Protobuf format. It answers one JSON request a line:
 * {"schema", "references": {NAME: TEXT}} gives the four forms and keeps the schema; {"decode":
 * BASE64} and {"encode": TEXT, "message"} use it. A refusal is {"error"}. */
#include "base/assertion.h"
#include "base/base64.h"
#include "base/json_document.h"
#include "schema/json_print.h"
#include "schema/schema.h"

enum { REFERENCES_MAX = 16 };

static struct slice text_of(const json_t *value)
{
    return slice_from(json_string_value(value), json_string_length(value));
}

static enum error parse(json_t *request, struct schema **schema, struct text *answer,
                        struct schema_problem *problem)
{
    struct schema_source references[REFERENCES_MAX];
    uint32_t count = 0;
    json_t *named = json_object_get(request, "references");
    for (void *at = json_object_iter(named); at != NULL; at = json_object_iter_next(named, at)) {
        ASSERT(count < REFERENCES_MAX);
        references[count++] = (struct schema_source){slice_of(json_object_iter_key(at)),
                                                     text_of(json_object_iter_value(at))};
    }
    schema_release(*schema);
    *schema = NULL;
    enum error error = schema_parse(SCHEMA_PROTOBUF, text_of(json_object_get(request, "schema")),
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

static enum error convert(json_t *request, const struct schema *schema, struct text *answer,
                          struct schema_problem *problem)
{
    struct slice record = text_of(json_object_get(request, "decode"));
    struct text bytes = {0};
    enum error error;
    if (slice_is_null(record)) {
        error = schema_encode(schema, text_of(json_object_get(request, "encode")),
                              text_of(json_object_get(request, "message")), &bytes, problem);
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
        json_t *request = json_loads(line, 0, NULL);
        struct schema_problem problem = {0};
        struct text answer = {0};
        ASSERT(request != NULL);
        enum error error = json_object_get(request, "schema") != NULL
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
        json_decref(request);
    }
    free(line);
    schema_release(schema);
    return 0;
}
