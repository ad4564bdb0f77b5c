/* SPDX-License-Identifier: Apache-2.0 */
/* Members that are null count as absent, and unknown ones are ignored, as Confluent's server does.
 * Members of features that we lack are refused: ignoring an encryption rule would be harmful. */
#include "registry/rest/body.h"

#include "base/json_document.h"
#include "base/typed_text.h"

#include <ctype.h>

enum { BODY_DEPTH_MAX = 32, DOCUMENT_SPARE_BYTES = 4 << 20, DOCUMENT_BYTES_PER_BYTE = 6 };

bool rest_subject_unqualify(struct slice *subject)
{
    if (subject->size < 2 || memcmp(subject->data, ":.", 2) != 0)
        return true;
    if (subject->size == 2 || subject->data[2] != ':')
        return false;
    *subject = slice_from(subject->data + 3, subject->size - 3);
    return subject->size < 2 || memcmp(subject->data, ":.", 2) != 0;
}

/* The first refusal counts, so readers go on without a check after each member. */
struct reader {
    struct arena *arena;
    struct schema_problem *problem;
    enum rest_code code;
};

static void refuse(struct reader *reader, enum rest_code code, const char *name, const char *why)
{
    if (reader->code != 0)
        return;
    reader->code = code;
    (void)schema_refuse(reader->problem, ERROR_MALFORMED, "\"%s\" %s", name, why);
}

static const json_t *member(const json_t *object, const char *name)
{
    const json_t *value = json_object_get(object, name);
    return json_is_null(value) ? NULL : value;
}

static struct slice read_text(struct reader *reader, const json_t *object, const char *name,
                              enum rest_code code)
{
    const json_t *value = member(object, name);
    if (!json_is_string(value)) {
        if (value != NULL)
            refuse(reader, code, name, "must be a string");
        return SLICE_NULL;
    }
    struct slice copy =
        arena_copy(reader->arena, slice_from(json_string_value(value), json_string_length(value)));
    if (slice_is_null(copy))
        refuse(reader, CODE_UNAVAILABLE, name, "was not read: out of memory");
    return copy;
}

static struct slice read_word(struct reader *reader, const json_t *object, const char *name,
                              enum rest_code code)
{
    struct slice word = read_text(reader, object, name, code);
    uint8_t *letters = (uint8_t *)(uintptr_t)word.data;
    for (size_t i = 0; i < word.size; i++)
        letters[i] = (uint8_t)toupper(letters[i]);
    return word;
}

static int32_t read_number(struct reader *reader, const json_t *object, const char *name,
                           enum rest_code code)
{
    const json_t *value = member(object, name);
    json_int_t number = json_integer_value(value);
    if (value == NULL || (json_is_integer(value) && number >= -1 && number <= INT32_MAX))
        return (int32_t)number;
    refuse(reader, code, name, "must be a whole number up to 2147483647");
    return 0;
}

/* Clients send their unset structs as objects whose members are null or empty. */
static bool is_empty(const json_t *value)
{
    const char *name;
    json_t *inner;
    if (!json_is_object(value))
        return value == NULL || json_is_null(value) || json_is_false(value) ||
               json_equals_text(value, "") || (json_is_array(value) && json_array_size(value) == 0);
    json_object_foreach((json_t *)(uintptr_t)value, name, inner)
    {
        if (!is_empty(inner))
            return false;
    }
    return true;
}

static void refuse_unsupported(struct reader *reader, const json_t *object)
{
    static const char *const names[] = {
        "metadata",           "ruleSet",          "schemaTagsToAdd", "schemaTagsToRemove",
        "defaultMetadata",    "overrideMetadata", "defaultRuleSet",  "overrideRuleSet",
        "compatibilityGroup", "validateFields"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        if (!is_empty(json_object_get(object, names[i])))
            refuse(reader, CODE_NOT_PERMITTED, names[i], "is not supported: leave it out");
    }
}

static void read_references(struct reader *reader, const json_t *list,
                            struct registry_request *request)
{
    size_t count = json_array_size(list);
    if (list != NULL && !json_is_array(list))
        refuse(reader, CODE_BAD_SCHEMA, "references", "must be an array");
    if (count > SCHEMA_REFERENCES_MAX)
        refuse(reader, CODE_TOO_LARGE, "references", "has more than 2000 elements");
    if (count == 0 || reader->code != 0)
        return;
    struct registry_reference *all = arena_allocate_array(reader->arena, count, sizeof *all);
    if (all == NULL) {
        refuse(reader, CODE_UNAVAILABLE, "references", "was not read: out of memory");
        return;
    }
    for (size_t i = 0; i < count; i++) {
        const json_t *element = json_array_get(list, i);
        all[i].name = read_text(reader, element, "name", CODE_BAD_SCHEMA);
        all[i].subject = read_text(reader, element, "subject", CODE_BAD_SCHEMA);
        all[i].version = read_number(reader, element, "version", CODE_BAD_SCHEMA);
        if (slice_is_null(all[i].name) || slice_is_null(all[i].subject) || all[i].version == 0)
            refuse(reader, CODE_BAD_SCHEMA, "references",
                   "needs a name, a subject and a version in each element");
        if (!rest_subject_unqualify(&all[i].subject))
            refuse(reader, CODE_BAD_SUBJECT, "references", "names a context: none is supported");
    }
    request->references = all;
    request->reference_count = (uint32_t)count;
}

static void read_schema(struct reader *reader, const json_t *root, struct registry_request *request)
{
    struct slice type = read_word(reader, root, "schemaType", CODE_BAD_SCHEMA);
    request->format = SCHEMA_AVRO;
    if (type.size > 0 && !schema_format_find(type, &request->format))
        refuse(reader, CODE_BAD_SCHEMA, "schemaType", "must be AVRO, PROTOBUF or JSON");
    request->text = read_text(reader, root, "schema", CODE_BAD_SCHEMA);
    if (slice_is_null(request->text))
        refuse(reader, CODE_BAD_SCHEMA, "schema", "is missing");
    read_references(reader, member(root, "references"), request);
    if (request->action != REGISTRY_REGISTER)
        return;
    int32_t id = read_number(reader, root, "id", CODE_BAD_SCHEMA);
    int32_t version = read_number(reader, root, "version", CODE_BAD_VERSION);
    request->id = id > 0 ? id : 0;
    request->version = version > 0 ? version : 0;
}

static void read_config(struct reader *reader, const json_t *root,
                        struct registry_settings *settings)
{
    const json_t *normalize = member(root, "normalize");
    settings->compatibility = read_word(reader, root, "compatibility", CODE_BAD_LEVEL);
    settings->policy = read_word(reader, root, "compatibilityPolicy", CODE_BAD_LEVEL);
    settings->alias = read_text(reader, root, "alias", CODE_BAD_SUBJECT);
    if (!rest_subject_unqualify(&settings->alias))
        refuse(reader, CODE_BAD_SUBJECT, "alias", "names a context: none is supported");
    if (normalize != NULL && !json_is_boolean(normalize))
        refuse(reader, CODE_BAD_REQUEST, "normalize", "must be true or false");
    if (normalize != NULL)
        settings->normalize = json_is_true(normalize) ? 1 : 0;
    if (slice_is_null(settings->compatibility) && slice_is_null(settings->policy) &&
        slice_is_null(settings->alias) && normalize == NULL)
        refuse(reader, CODE_BAD_LEVEL, "compatibility", "is missing, and nothing else is set");
}

static void read_mode(struct reader *reader, const json_t *root, struct registry_settings *settings)
{
    struct slice name = read_word(reader, root, "mode", CODE_BAD_MODE);
    settings->mode = registry_mode_find(name);
    if (settings->mode == MODE_UNSET)
        refuse(reader, CODE_BAD_MODE, "mode",
               "must be READWRITE, READONLY, READONLY_OVERRIDE or IMPORT");
}

static void read_root(struct reader *reader, const json_t *root, struct registry_request *request)
{
    refuse_unsupported(reader, root);
    if (request->action == REGISTRY_SET_CONFIG)
        read_config(reader, root, &request->settings);
    else if (request->action == REGISTRY_SET_MODE)
        read_mode(reader, root, &request->settings);
    else
        read_schema(reader, root, request);
}

enum rest_code rest_body_read(struct slice body, struct arena *arena,
                              struct registry_request *request, struct schema_problem *problem)
{
    struct reader reader = {.arena = arena, .problem = problem};
    struct json_document document;
    struct arena scratch;
    arena_init(&scratch, DOCUMENT_SPARE_BYTES + DOCUMENT_BYTES_PER_BYTE * body.size);
    enum error error =
        json_document_parse(typed_without_mark(body), 0, BODY_DEPTH_MAX, &scratch, &document);
    if (error == ERROR_NONE && json_is_object(document.root)) {
        read_root(&reader, document.root, request);
    } else {
        reader.code = error == ERROR_OUT_OF_MEMORY ? CODE_UNAVAILABLE : CODE_BAD_REQUEST;
        (void)schema_refuse(problem, error, "The body was not read as a JSON object: %s",
                            error == ERROR_MALFORMED ? document.problem.text
                            : error == ERROR_NONE    ? "it is another value"
                                                     : error_text(error));
    }
    arena_done(&scratch);
    return reader.code;
}
