/* SPDX-License-Identifier: Apache-2.0 */
/* Members that are null count as absent, and unknown ones are ignored. */
#include "registry/remote/answer.h"

#include "registry/schema_record.h"

enum { DEPTH_MAX = 32, SPARE_BYTES = 16 << 20, BYTES_PER_BYTE = 6, WORD_BYTES_MAX = 32 };

enum error answer_parse(struct slice body, struct arena *arena, const json_t **ret_root)
{
    struct json_document document;
    arena_init(arena, SPARE_BYTES + BYTES_PER_BYTE * body.size);
    enum error error =
        json_document_parse(body, JSON_DECODE_ANY | JSON_ALLOW_NUL, DEPTH_MAX, arena, &document);
    *ret_root = error == ERROR_NONE ? document.root : NULL;
    return error;
}

static const json_t *member(const json_t *object, const char *name)
{
    const json_t *value = json_object_get(object, name);
    return json_is_null(value) ? NULL : value;
}

static struct slice string_of(const json_t *value)
{
    return slice_from(json_string_value(value), json_string_length(value));
}

int32_t answer_number(const json_t *value)
{
    json_int_t number = json_integer_value(value);
    return number > 0 && number <= INT32_MAX ? (int32_t)number : 0;
}

struct slice answer_name(const json_t *value)
{
    struct slice name = string_of(value);
    return name.size > 0 && memchr(name.data, '\0', name.size) == NULL ? name : SLICE_NULL;
}

struct slice answer_word(const json_t *value)
{
    struct slice word = answer_name(value);
    return word.size > 0 && word.size <= WORD_BYTES_MAX &&
                   strspn((const char *)word.data, "ABCDEFGHIJKLMNOPQRSTUVWXYZ_") == word.size
               ? word
               : SLICE_NULL;
}

int32_t answer_id_of_guid(const json_t *root)
{
    const json_t *found = json_array_get(root, 0);
    for (size_t i = 0; i < json_array_size(root); i++) {
        if (json_equals_text(member(json_array_get(root, i), "context"), "."))
            found = json_array_get(root, i);
    }
    return answer_number(member(found, "id"));
}

static enum error references_read(const json_t *list, struct arena *arena,
                                  struct registry_schema *schema)
{
    size_t count = json_array_size(list);
    if (list != NULL && !json_is_array(list))
        return ERROR_MALFORMED;
    struct registry_reference *all = arena_allocate_array(arena, count + 1, sizeof *all);
    if (all == NULL)
        return ERROR_OUT_OF_MEMORY;
    for (size_t i = 0; i < count; i++) {
        const json_t *one = json_array_get(list, i), *version = member(one, "version");
        all[i] = (struct registry_reference){
            .name = string_of(member(one, "name")),
            .subject = answer_name(member(one, "subject")),
            .version = json_integer_value(version) == -1 ? -1 : answer_number(version)};
        if (slice_is_null(all[i].name) || slice_is_null(all[i].subject) || all[i].version == 0)
            return ERROR_MALFORMED;
    }
    schema->references = all;
    schema->reference_count = (uint32_t)count;
    return ERROR_NONE;
}

enum error answer_version_read(const json_t *root, struct arena *arena,
                               struct answer_version *ret_version)
{
    const json_t *type = member(root, "schemaType");
    struct registry_schema *schema = &ret_version->schema;
    *ret_version = (struct answer_version){.number = answer_number(member(root, "version")),
                                           .schema.id = answer_number(member(root, "id")),
                                           .schema.text = string_of(member(root, "schema"))};
    if (schema->text.size == 0 || (type != NULL && !json_is_string(type)))
        return ERROR_MALFORMED;
    ret_version->has_unknown_format =
        json_string_length(type) > 0 && !schema_format_find(string_of(type), &schema->format);
    if (!guid_read(string_of(member(root, "guid")), &schema->guid))
        schema->guid = UUID_ZERO;
    return references_read(member(root, "references"), arena, schema);
}
