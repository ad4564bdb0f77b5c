/* SPDX-License-Identifier: Apache-2.0 */
/* The groups of one user, as one text that travels with the user's requests. Pure.
 *
 *   DIGEST ('=' | '?') "Group:ops\nGroup:sales\n"
 *
 * The names are sorted. The digest stands for all that follows, so that a cache need not compare
 * the names. '?' means that the list is partial: the user may be in any other group too. The null
 * slice is a user without groups. */
#ifndef BROKER_SECURE_USER_GROUPS_H
#define BROKER_SECURE_USER_GROUPS_H

#include "base/buffer.h"
#include "base/error.h"
#include "base/text.h"

#define ACL_GROUP_TYPE "Group:"

/* The groups of a user about whom the name service has said nothing. */
#define USER_GROUPS_UNKNOWN "00000000000000000000000000000000?"

enum {
    USER_GROUPS_MAX = 1000,
    USER_GROUPS_BYTES_MAX = 32000, /* They fit a string of Kafka's protocol. */
    USER_GROUPS_DIGEST_BYTES = 32,
};

/* Zero-filled is empty. */
struct user_groups_draft {
    const char *prefix; /* It is put before each name. May be NULL. */
    bool is_partial;
    uint32_t count;
    struct text lines;
};

/* Returns NULL, or why the name was left out. The draft is then partial. */
const char *user_groups_add(struct user_groups_draft *draft, struct slice name);

/* Frees the draft, and returns the groups with one reference. NULL: out of memory. */
struct buffer *user_groups_finish(struct user_groups_draft *draft);

/* Accepts NULL. */
static inline struct slice user_groups_of(const struct buffer *groups)
{
    return groups == NULL ? SLICE_NULL : slice_from(groups->data, groups->size);
}

/* A text of another form counts as partial. */
bool user_groups_are_partial(struct slice groups);

/* All zeros for a user without groups. */
struct user_groups_digest {
    uint8_t bytes[USER_GROUPS_DIGEST_BYTES];
};
struct user_groups_digest user_groups_digest(struct slice groups);

/* The first group that is not sorted before `principal`; null: there is none. */
struct slice user_groups_seek(struct slice groups, struct slice principal);

/* The group behind `previous`, or the first if that is null. Null at the end. */
struct slice user_groups_next(struct slice groups, struct slice previous);

bool principal_is_group(struct slice principal);

#endif
