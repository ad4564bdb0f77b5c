/* SPDX-License-Identifier: Apache-2.0 */
/* libFuzzer target: a range of addresses, a user from another node, and the path of a claim of
 * groups. The path is the first line, and a token's claims follow it. */
#include "base/assertion.h"
#include "schema/json_document.h"
#include "secure/address_range.h"
#include "secure/groups_claim.h"
#include "wire/user.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void range_try(struct slice text)
{
    struct address_range range;
    if (address_range_parse(text, &range) != NULL)
        return;
    while (text.data[--text.size] != '/')
        continue;
    ASSERT(address_range_contains(&range, text));
}

static void groups_walk(struct slice groups, bool is_sorted)
{
    for (struct slice name = user_groups_next(groups, SLICE_NULL); !slice_is_null(name);
         name = user_groups_next(groups, name)) {
        struct slice found = user_groups_seek(groups, name);
        ASSERT(!is_sorted || (found.data == name.data && principal_is_group(name)));
    }
}

static void claims_try(const char *path, struct slice claims)
{
    struct arena arena;
    struct json_document document;
    struct buffer *groups = NULL;
    const struct groups_claim claim = {.path = path};
    arena_init(&arena, JOSE_ARENA_BYTES_MAX);
    if (json_document_parse(claims, &arena, &document) == ERROR_NONE &&
        groups_claim_read(&claim, document.root, &groups, NULL) == ERROR_NONE) {
        ASSERT(groups->size <= INT16_MAX && memchr(groups->data, '\0', groups->size) == NULL);
        groups_walk(user_groups_of(groups), true);
    }
    buffer_unref(groups);
    arena_done(&arena);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char path[64] = "";
    size_t used = 0;
    if (size == 0)
        return 0;
    for (; used < size && used + 1 < sizeof path && data[used] != '\n'; used++)
        path[used] = (char)data[used];
    range_try(slice_from(data, used));
    claims_try(path, slice_from(data + used, size - used));
    groups_walk(slice_from(data, size), false);
    groups_walk(user_split(slice_from(data, size)).groups, false);
    return 0;
}
