/* SPDX-License-Identifier: Apache-2.0 */
/* Looks at the first word of a text, or at the members of its JSON object. */
#include "fs/kinds/schemas/written.h"

#include "base/json_document.h"

static bool is_at(struct slice text, size_t at, const char *word)
{
    return text.size - at >= strlen(word) && memcmp(text.data + at, word, strlen(word)) == 0;
}

/* The position behind blanks and comments. */
static size_t first_word(struct slice text)
{
    size_t at = 0;
    while (at < text.size) {
        const char *end = is_at(text, at, "//") ? "\n" : is_at(text, at, "/*") ? "*/" : NULL;
        if (end == NULL && text.data[at] > ' ')
            break;
        at += end == NULL ? 1 : 2;
        while (end != NULL && at < text.size && !is_at(text, at, end))
            at++;
        if (end != NULL && at < text.size)
            at += strlen(end);
    }
    return at;
}

bool written_is_protobuf(struct slice text)
{
    static const char *const words[] = {"syntax",  "edition", "package", "import", "option",
                                        "message", "enum",    "service", "extend"};
    size_t at = first_word(text);
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
        if (is_at(text, at, words[i]))
            return true;
    }
    return false;
}

static struct slice string_of(const json_t *object, const char *name)
{
    const json_t *value = json_object_get(object, name);
    return slice_from(json_string_value(value), json_string_length(value));
}

static bool number_read(const json_t *object, const char *name, int32_t *ret_number)
{
    const json_t *value = json_object_get(object, name);
    json_int_t number = json_integer_value(value);
    *ret_number = (int32_t)number;
    return value == NULL || (json_is_integer(value) && number >= -1 && number <= INT32_MAX);
}

static enum error body_read(json_t *body, struct arena *arena, struct registry_request *request,
                            const char **ret_problem)
{
    const json_t *list = json_object_get(body, "references");
    size_t count = json_array_size(list);
    struct registry_reference *references =
        arena_allocate_array(arena, count + 1, sizeof *references);
    if (references == NULL)
        return ERROR_OUT_OF_MEMORY;
    request->text = string_of(body, "schema");
    request->references = references;
    request->reference_count = (uint32_t)count;
    bool has_numbers =
        number_read(body, "id", &request->id) && number_read(body, "version", &request->version);
    for (size_t i = 0; i < count && has_numbers; i++) {
        const json_t *one = json_array_get(list, i);
        references[i].name = string_of(one, "name");
        references[i].subject = string_of(one, "subject");
        has_numbers = number_read(one, "version", &references[i].version);
    }
    if (json_object_get(body, "schemaType") != NULL &&
        !schema_format_find(string_of(body, "schemaType"), &request->format))
        *ret_problem = "schemaType is AVRO, PROTOBUF or JSON";
    else if (list != NULL && !json_is_array(list))
        *ret_problem = "references is a list of objects with name, subject and version";
    else if (!has_numbers)
        *ret_problem = "an id and a version are whole numbers of 31 bits";
    else if (json_is_object(json_object_get(body, "metadata")) ||
             json_is_object(json_object_get(body, "ruleSet")))
        *ret_problem = "metadata and ruleSet are not supported";
    return *ret_problem == NULL ? ERROR_NONE : ERROR_INVALID_RECORD;
}

enum error written_read(struct slice text, struct arena *arena, struct registry_request *request,
                        const char **ret_problem)
{
    struct json_document document;
    *ret_problem = NULL;
    request->text = text;
    request->format = written_is_protobuf(text) ? SCHEMA_PROTOBUF : SCHEMA_AVRO;
    if (request->format == SCHEMA_PROTOBUF)
        return ERROR_NONE;
    enum error error =
        json_document_parse(text, JSON_ALLOW_NUL, JSON_PARSER_MAX_DEPTH, arena, &document);
    if (error != ERROR_NONE) /* Avro's parser takes more than JSON, and says what is wrong. */
        return error == ERROR_OUT_OF_MEMORY ? error : ERROR_NONE;
    const json_t *type = json_object_get(document.root, "type");
    if (type == NULL && json_is_string(json_object_get(document.root, "schema")))
        return body_read(document.root, arena, request, ret_problem);
    /* An Avro schema may have any other member. */
    if (json_equals_text(type, "object") ||
        (json_object_get(document.root, "$schema") != NULL && !json_equals_text(type, "record")))
        request->format = SCHEMA_JSON;
    return ERROR_NONE;
}
