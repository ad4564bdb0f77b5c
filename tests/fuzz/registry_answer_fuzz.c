/* SPDX-License-Identifier: Apache-2.0 */
/* libFuzzer target: the same bytes as a registry's answer, as its URLs, and as its login. Nothing
 * is contacted. */
#include "base/assertion.h"
#include "registry/remote/access.h"
#include "registry/remote/answer.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void answer_read(struct slice body)
{
    struct arena arena;
    struct answer_version version;
    const struct jvalue *root;
    if (answer_parse(body, &arena, &root) == ERROR_NONE &&
        answer_version_read(root, &arena, &version) == ERROR_NONE) {
        ASSERT(version.schema.text.size > 0 && version.schema.id >= 0 && version.number >= 0);
        for (uint32_t i = 0; i < version.schema.reference_count; i++) {
            const struct registry_reference *one = &version.schema.references[i];
            ASSERT(strlen((const char *)one->subject.data) == one->subject.size &&
                   one->version != 0);
        }
    }
    ASSERT(answer_id_of_guid(root) >= 0 && answer_word(root).size <= body.size);
    arena_done(&arena);
}

static const char *property(const void *text, const char *key)
{
    return strcmp(key, "basic.auth.user.info") == 0 ? text : NULL;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct registry_access *access;
    char *text = memory_copy_text(data, size);
    ASSERT(text != NULL);
    answer_read(slice_from(data, size));
    (void)registry_access_read(text, &(struct registry_properties){property, text}, &access, NULL);
    for (uint32_t i = 0; access != NULL && i < access->url_count; i++)
        ASSERT(strpbrk(access->urls[i].shown, "@?#\r\n ") == NULL &&
               strpbrk(access->urls[i].authorization, "\r\n") == NULL);
    registry_access_free(access);
    memory_free(text);
    return 0;
}
