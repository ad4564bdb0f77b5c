/* SPDX-License-Identifier: Apache-2.0 */
/* Builds and searches the text of a user's groups. */
#include "secure/user_groups.h"

#include "base/memory.h"
#include "secure/acl.h"

#include <openssl/evp.h>
#include <stdlib.h>

enum { HEAD_BYTES = USER_GROUPS_DIGEST_BYTES + 1 };

static const char *name_problem(const struct user_groups_draft *draft, struct slice name)
{
    _Static_assert(USER_GROUPS_MAX == 1000 && USER_GROUPS_BYTES_MAX == 32000 &&
                       ACL_NAME_BYTES_MAX == 500,
                   "the problems name them");
    size_t size = strlen(ACL_GROUP_TYPE) + slice_of(draft->prefix).size + name.size;
    if (size > ACL_NAME_BYTES_MAX)
        return "a group's principal has more than 500 bytes";
    if (draft->count == USER_GROUPS_MAX || draft->lines.size + size >= USER_GROUPS_BYTES_MAX)
        return "there are too many groups: the limits are 1000 groups and 32000 bytes, with 7 "
               "extra for each";
    for (size_t i = 0; i < name.size; i++)
        if (name.data[i] < ' ')
            return "a group's name has a control character";
    if (draft->prefix != NULL && strchr(draft->prefix, '\n') != NULL)
        return "the prefix of the groups has a newline";
    return NULL;
}

const char *user_groups_add(struct user_groups_draft *draft, struct slice name)
{
    if (name.size == 0)
        return NULL;
    const char *problem = name_problem(draft, name);
    if (problem != NULL) {
        draft->is_partial = true;
        return problem;
    }
    text_add(&draft->lines, ACL_GROUP_TYPE "%s%.*s\n", draft->prefix == NULL ? "" : draft->prefix,
             SLICE_PRINT(name));
    draft->count++;
    return NULL;
}

/* The line that begins at `at`, without its newline. Null at the end. */
static struct slice line_at(struct slice text, size_t at)
{
    if (at >= text.size)
        return SLICE_NULL;
    const uint8_t *end = memchr(text.data + at, '\n', text.size - at);
    return slice_from(text.data + at, (end == NULL ? text.size : (size_t)(end - text.data)) - at);
}

static bool names_write(const struct user_groups_draft *draft, struct buffer *groups)
{
    struct slice *names = memory_allocate_array(draft->count + 1, sizeof *names);
    if (names == NULL)
        return false;
    for (size_t i = 0, at = 0; i < draft->count; i++) {
        names[i] = line_at(slice_from(draft->lines.bytes, draft->lines.size), at);
        at += names[i].size + 1;
    }
    qsort(names, draft->count, sizeof *names, slice_order);
    groups->data[USER_GROUPS_DIGEST_BYTES] = draft->is_partial ? '?' : '=';
    groups->size = HEAD_BYTES;
    for (size_t i = 0; i < draft->count; i++) {
        if (i > 0 && slice_equals(names[i], names[i - 1]))
            continue;
        memcpy(groups->data + groups->size, names[i].data, names[i].size + 1);
        groups->size += names[i].size + 1;
    }
    memory_free(names);
    return true;
}

/* Users may be able to name groups, so they must not be able to find a collision. */
static bool digest_write(struct buffer *groups)
{
    uint8_t hash[EVP_MAX_MD_SIZE];
    if (EVP_Digest(groups->data + USER_GROUPS_DIGEST_BYTES, groups->size - USER_GROUPS_DIGEST_BYTES,
                   hash, NULL, EVP_sha256(), NULL) != 1)
        return false;
    for (size_t i = 0; i < USER_GROUPS_DIGEST_BYTES; i++)
        groups->data[i] = (uint8_t)('0' + hash[i] % 64);
    return true;
}

struct buffer *user_groups_finish(struct user_groups_draft *draft)
{
    struct buffer *groups = draft->lines.failed ? NULL : buffer_new(HEAD_BYTES + draft->lines.size);
    if (groups != NULL && !(names_write(draft, groups) && digest_write(groups))) {
        buffer_unref(groups);
        groups = NULL;
    }
    text_done(&draft->lines);
    return groups;
}

bool user_groups_are_partial(struct slice groups)
{
    return !slice_is_null(groups) &&
           (groups.size < HEAD_BYTES || groups.data[USER_GROUPS_DIGEST_BYTES] != '=');
}

struct user_groups_digest user_groups_digest(struct slice groups)
{
    struct user_groups_digest digest = {{0}};
    if (groups.size >= HEAD_BYTES)
        memcpy(digest.bytes, groups.data, sizeof digest.bytes);
    return digest;
}

struct slice user_groups_seek(struct slice groups, struct slice principal)
{
    size_t low = HEAD_BYTES, high = groups.size;
    while (low < high) {
        const uint8_t *before = memrchr(groups.data + low, '\n', (high - low) / 2);
        size_t middle = before == NULL ? low : (size_t)(before + 1 - groups.data);
        struct slice name = line_at(groups, middle);
        if (slice_compare(name, principal) < 0)
            low = middle + name.size + 1;
        else
            high = middle;
    }
    return line_at(groups, low);
}

struct slice user_groups_next(struct slice groups, struct slice previous)
{
    if (slice_is_null(previous))
        return line_at(groups, HEAD_BYTES);
    return line_at(groups, (size_t)(previous.data - groups.data) + previous.size + 1);
}

bool principal_is_group(struct slice principal)
{
    const size_t size = sizeof ACL_GROUP_TYPE - 1;
    return principal.size >= size && memcmp(principal.data, ACL_GROUP_TYPE, size) == 0;
}
