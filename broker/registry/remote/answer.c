/* SPDX-License-Identifier: Apache-2.0 */
/* Members that are null count as absent, and unknown ones are ignored. */
#include "registry/remote/answer.h"

#include "base/hex.h"
#include "registry/schema_record.h"

enum { DEPTH_MAX = 32, SPARE_BYTES = 16 << 20, BYTES_PER_BYTE = 8, WORD_BYTES_MAX = 32 };

enum error answer_parse(struct slice body, struct arena *arena, const struct jvalue **ret_root)
{
    struct schema_problem problem = {0};
    arena_init(arena, SPARE_BYTES + BYTES_PER_BYTE * body.size);
    enum error error = jvalue_parse(body, JVALUE_KEEP_LAST, DEPTH_MAX, arena, ret_root, &problem);
    if (error != ERROR_NONE)
        *ret_root = NULL;
    return error;
}

static const struct jvalue *member(const struct jvalue *object, const char *name)
{
    const struct jvalue *value = jvalue_get(object, name);
    return jvalue_is(value, JVALUE_NULL) ? NULL : value;
}

int32_t answer_number(const struct jvalue *value)
{
    int32_t number = small_number_of(value);
    return number > 0 ? number : 0;
}

struct slice answer_name(const struct jvalue *value)
{
    struct slice name = jvalue_string(value);
    return name.size > 0 && memchr(name.data, '\0', name.size) == NULL ? name : SLICE_NULL;
}

struct slice answer_word(const struct jvalue *value)
{
    struct slice word = answer_name(value);
    return word.size > 0 && word.size <= WORD_BYTES_MAX &&
                   strspn((const char *)word.data, "ABCDEFGHIJKLMNOPQRSTUVWXYZ_") == word.size
               ? word
               : SLICE_NULL;
}

int32_t answer_id_of_guid(const struct jvalue *root)
{
    const struct jvalue *found = jvalue_at(root, 0);
    for (size_t i = 0; i < jvalue_length(root); i++) {
        if (jvalue_is_text(member(jvalue_at(root, i), "context"), "."))
            found = jvalue_at(root, i);
    }
    return answer_number(member(found, "id"));
}

static enum error references_read(const struct jvalue *list, struct arena *arena,
                                  struct registry_schema *schema)
{
    size_t count = jvalue_length(list);
    if (list != NULL && !jvalue_is(list, JVALUE_ARRAY))
        return ERROR_MALFORMED;
    struct registry_reference *all = arena_allocate_array(arena, count + 1, sizeof *all);
    if (all == NULL)
        return ERROR_OUT_OF_MEMORY;
    for (size_t i = 0; i < count; i++) {
        const struct jvalue *one = jvalue_at(list, i), *version = member(one, "version");
        all[i] = (struct registry_reference){
            .name = jvalue_string(member(one, "name")),
            .subject = answer_name(member(one, "subject")),
            .version = small_number_of(version) == -1 ? -1 : answer_number(version)};
        if (slice_is_null(all[i].name) || slice_is_null(all[i].subject) || all[i].version == 0)
            return ERROR_MALFORMED;
    }
    schema->references = all;
    schema->reference_count = (uint32_t)count;
    return ERROR_NONE;
}

enum error answer_version_read(const struct jvalue *root, struct arena *arena,
                               struct answer_version *ret_version)
{
    const struct jvalue *type = member(root, "schemaType");
    struct registry_schema *schema = &ret_version->schema;
    *ret_version = (struct answer_version){.number = answer_number(member(root, "version")),
                                           .schema.id = answer_number(member(root, "id")),
                                           .schema.text = jvalue_string(member(root, "schema"))};
    if (schema->text.size == 0 || (type != NULL && !jvalue_is(type, JVALUE_STRING)))
        return ERROR_MALFORMED;
    ret_version->has_unknown_format =
        jvalue_string(type).size > 0 && !schema_format_find(jvalue_string(type), &schema->format);
    if (!guid_read(jvalue_string(member(root, "guid")), schema->guid.bytes))
        schema->guid = UUID_ZERO;
    struct text contract = {0};
    contract_read_stored(root, &contract);
    schema->contract = arena_copy(arena, slice_from(contract.bytes, contract.size));
    schema->context = context_of(jvalue_string(member(root, "subject")));
    bool has_memory = !contract.failed && schema->contract.size == contract.size;
    text_done(&contract);
    if (!has_memory)
        return ERROR_OUT_OF_MEMORY;
    return references_read(member(root, "references"), arena, schema);
}
