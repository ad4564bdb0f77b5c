/* SPDX-License-Identifier: Apache-2.0 */
/* The user for whom a node makes a request, as one slice.
 * Access rules also match a client's address, so a user of `topicfs files` has an origin too:
 *
 *   "User:ann" [ NUL '=' UID ] [ NUL '#' GROUPS ] [ NUL ORIGIN ]
 *   ORIGIN: "/10.0.0.7" [ NUL ... ]                 a node of 0.7.0 may add bytes, which are
 * ignored
 *
 * The groups are those of secure/user_groups.h. The uid says whose Unix groups they are, and is not
 * sent. A request header has fields for the groups and the origin, which older nodes pass over. */
#ifndef BROKER_WIRE_USER_H
#define BROKER_WIRE_USER_H

#include "base/slice.h"

/* Returns the bytes before the first NUL, and leaves those behind it; null if there is no NUL. */
static inline struct slice user_part_take(struct slice *user)
{
    struct slice whole = *user;
    const uint8_t *end = whole.size == 0 ? NULL : memchr(whole.data, '\0', whole.size);
    size_t size = end == NULL ? whole.size : (size_t)(end - whole.data);
    *user = end == NULL ? SLICE_NULL : slice_from(end + 1, whole.size - size - 1);
    return (struct slice){whole.data, size};
}

enum { USER_UID_TAG = '=', USER_GROUPS_TAG = '#' };

/* A part that is missing is null. */
struct user_parts {
    struct slice principal, uid, groups, origin;
};

static inline struct slice user_tagged_take(struct slice *user, uint8_t tag)
{
    if (user->size == 0 || user->data[0] != tag)
        return SLICE_NULL;
    *user = slice_from(user->data + 1, user->size - 1);
    return user_part_take(user);
}

static inline struct user_parts user_split(struct slice user)
{
    struct user_parts parts = {.principal = user_part_take(&user)};
    parts.uid = user_tagged_take(&user, USER_UID_TAG);
    parts.groups = user_tagged_take(&user, USER_GROUPS_TAG);
    parts.origin = user;
    return parts;
}

#endif
