/* SPDX-License-Identifier: Apache-2.0 */
/* Unknown members are ignored, as Confluent's server does. A null one counts as absent, but it
 * unsets a setting. Members of features that we lack are refused: a field that misses its tag would
 * not be encrypted. */
#include "registry/rest/body.h"

#include "base/typed_text.h"
#include "registry/schema_record.h"
#include "registry/settings.h"

#include <ctype.h>

enum { BODY_DEPTH_MAX = 32, DOCUMENT_SPARE_BYTES = 4 << 20, DOCUMENT_BYTES_PER_BYTE = 8 };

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

static const struct jvalue *member(const struct jvalue *object, const char *name)
{
    const struct jvalue *value = jvalue_get(object, name);
    return jvalue_is(value, JVALUE_NULL) ? NULL : value;
}

static struct slice read_text(struct reader *reader, const struct jvalue *object, const char *name,
                              enum rest_code code)
{
    const struct jvalue *value = member(object, name);
    if (!jvalue_is(value, JVALUE_STRING)) {
        if (value != NULL)
            refuse(reader, code, name, "must be a string");
        return SLICE_NULL;
    }
    struct slice copy = arena_copy(reader->arena, jvalue_string(value));
    if (slice_is_null(copy))
        refuse(reader, CODE_UNAVAILABLE, name, "was not read: out of memory");
    return copy;
}

static struct slice read_word(struct reader *reader, const struct jvalue *object, const char *name,
                              enum rest_code code)
{
    struct slice word = read_text(reader, object, name, code);
    uint8_t *letters = (uint8_t *)(uintptr_t)word.data;
    for (size_t i = 0; i < word.size; i++)
        letters[i] = (uint8_t)toupper(letters[i]);
    return word;
}

static int32_t read_number(struct reader *reader, const struct jvalue *object, const char *name,
                           enum rest_code code)
{
    const struct jvalue *value = member(object, name);
    int32_t number = value == NULL ? 0 : small_number_of(value);
    if (number != INT32_MIN)
        return number;
    refuse(reader, code, name, "must be a whole number up to 2147483647");
    return 0;
}

static void refuse_unsupported(struct reader *reader, const struct jvalue *object)
{
    static const char *const names[] = {"schemaTagsToAdd", "schemaTagsToRemove",
                                        "propagateSchemaTags", "validateFields"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        const struct jvalue *value = jvalue_get(object, names[i]);
        if (jvalue_is(value, JVALUE_TRUE) || jvalue_length(value) > 0)
            refuse(reader, CODE_NOT_PERMITTED, names[i], "is not supported: leave it out");
    }
}

/* Either name may be NULL. Null: neither member is there. */
static struct slice read_contract(struct reader *reader, const struct jvalue *object,
                                  const char *metadata, const char *rules)
{
    struct text packed = {0};
    for (enum contract_part part = CONTRACT_METADATA; part <= CONTRACT_RULES; part++) {
        const char *name = part == CONTRACT_RULES ? rules : metadata;
        const char *problem =
            name == NULL ? NULL : contract_read(member(object, name), part, &packed);
        if (problem != NULL)
            refuse(reader, part == CONTRACT_RULES ? CODE_BAD_RULES : CODE_BAD_REQUEST, name,
                   problem);
    }
    struct slice copy = arena_copy(reader->arena, slice_from(packed.bytes, packed.size));
    if (packed.failed || copy.size != packed.size)
        refuse(reader, CODE_UNAVAILABLE, metadata != NULL ? metadata : rules,
               "was not read: out of memory");
    text_done(&packed);
    return copy;
}

static void read_references(struct reader *reader, const struct jvalue *list,
                            struct registry_request *request)
{
    size_t count = jvalue_length(list);
    if (list != NULL && !jvalue_is(list, JVALUE_ARRAY))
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
        const struct jvalue *element = jvalue_at(list, i);
        all[i].name = read_text(reader, element, "name", CODE_BAD_SCHEMA);
        all[i].subject = read_text(reader, element, "subject", CODE_BAD_SCHEMA);
        all[i].version = read_number(reader, element, "version", CODE_BAD_SCHEMA);
        if (slice_is_null(all[i].name) || slice_is_null(all[i].subject) || all[i].version == 0)
            refuse(reader, CODE_BAD_SCHEMA, "references",
                   "needs a name, a subject and a version in each element");
        all[i].subject = without_default_context(all[i].subject);
    }
    request->references = all;
    request->reference_count = (uint32_t)count;
}

static void read_schema(struct reader *reader, const struct jvalue *root,
                        struct registry_request *request)
{
    struct slice type = read_word(reader, root, "schemaType", CODE_BAD_SCHEMA);
    request->format = SCHEMA_AVRO;
    if (type.size > 0 && !schema_format_find(type, &request->format))
        refuse(reader, CODE_BAD_SCHEMA, "schemaType", "must be AVRO, PROTOBUF or JSON");
    request->text = read_text(reader, root, "schema", CODE_BAD_SCHEMA);
    request->contract = read_contract(reader, root, "metadata", "ruleSet");
    if (slice_is_null(request->text) && request->contract.size > 0)
        request->text = SLICE_EMPTY;
    if (slice_is_null(request->text))
        refuse(reader, CODE_BAD_SCHEMA, "schema", "is missing");
    read_references(reader, member(root, "references"), request);
    if (request->action != REGISTRY_REGISTER)
        return;
    int32_t id = read_number(reader, root, "id", CODE_BAD_SCHEMA);
    int32_t version = read_number(reader, root, "version", CODE_BAD_VERSION);
    request->id = id > 0 ? id : 0;
    request->version = version;
}

static struct slice read_setting(struct reader *reader, const struct jvalue *root, const char *name,
                                 enum setting_kind kind)
{
    switch (kind) {
    case SETTING_WORD:
        return read_word(reader, root, name, CODE_BAD_LEVEL);
    case SETTING_SUBJECT:
        return without_default_context(read_text(reader, root, name, CODE_BAD_SUBJECT));
    case SETTING_TEXT:
        return read_text(reader, root, name, CODE_BAD_REQUEST);
    case SETTING_METADATA:
        return read_contract(reader, root, name, NULL);
    case SETTING_RULES:
        return read_contract(reader, root, NULL, name);
    default:
        if (!jvalue_is_boolean(member(root, name)))
            refuse(reader, CODE_BAD_REQUEST, name, "must be true or false");
        return slice_of(jvalue_is(member(root, name), JVALUE_TRUE) ? "true" : "false");
    }
}

static void read_config(struct reader *reader, const struct jvalue *root,
                        struct registry_request *request)
{
    for (size_t row = 0; row < SETTING_COUNT; row++) {
        const char *name = row == 0 ? "compatibility" : setting_rows[row].name;
        if (member(root, name) != NULL)
            *setting_at(&request->settings, row) =
                read_setting(reader, root, name, setting_rows[row].kind);
        else if (jvalue_get(root, name) != NULL)
            request->cleared_rows |= 1U << row;
    }
    if (!settings_has_config(&request->settings) && request->cleared_rows == 0)
        refuse(reader, CODE_BAD_LEVEL, "compatibility", "is missing, and nothing else is set");
}

static void read_mode(struct reader *reader, const struct jvalue *root,
                      struct registry_settings *settings)
{
    struct slice name = read_word(reader, root, "mode", CODE_BAD_MODE);
    settings->mode = registry_mode_find(name);
    if (settings->mode == MODE_UNSET)
        refuse(reader, CODE_BAD_MODE, "mode",
               "must be READWRITE, READONLY, READONLY_OVERRIDE or IMPORT");
}

static void read_root(struct reader *reader, const struct jvalue *root,
                      struct registry_request *request)
{
    refuse_unsupported(reader, root);
    if (request->action == REGISTRY_SET_CONFIG)
        read_config(reader, root, request);
    else if (request->action == REGISTRY_SET_MODE &&
             jvalue_is(jvalue_get(root, "mode"), JVALUE_NULL))
        request->action = REGISTRY_DELETE_MODE;
    else if (request->action == REGISTRY_SET_MODE)
        read_mode(reader, root, &request->settings);
    else
        read_schema(reader, root, request);
}

enum rest_code rest_body_read(struct slice body, struct arena *arena,
                              struct registry_request *request, struct schema_problem *problem)
{
    struct reader reader = {.arena = arena, .problem = problem};
    struct schema_problem syntax = {0};
    const struct jvalue *root = NULL;
    struct arena scratch;
    arena_init(&scratch, DOCUMENT_SPARE_BYTES + DOCUMENT_BYTES_PER_BYTE * body.size);
    enum error error = jvalue_parse(typed_without_mark(body), JVALUE_KEEP_LAST, BODY_DEPTH_MAX,
                                    &scratch, &root, &syntax);
    if (error == ERROR_NONE && jvalue_is(root, JVALUE_OBJECT)) {
        read_root(&reader, root, request);
    } else {
        reader.code = error == ERROR_OUT_OF_MEMORY ? CODE_UNAVAILABLE : CODE_BAD_REQUEST;
        (void)schema_refuse(problem, error, "The body was not read as a JSON object: %s",
                            error == ERROR_MALFORMED ? syntax.reason
                            : error == ERROR_NONE    ? "it is another value"
                                                     : error_text(error));
    }
    arena_done(&scratch);
    return reader.code;
}
