/* SPDX-License-Identifier: Apache-2.0 */
/* The user for whom a node makes a request, as one slice. A user of a mount is only a principal.
 * Access rules also match a client's address and the earlier name of its certificate
 * (secure/certificate_user.h), so a user of `topicfs files` has an origin too:
 *
 *   "User:ann" [ NUL "/10.0.0.7" [ NUL ('+' | '-') "User:CN=ann" ] ]     '-': only denials count
 *
 * A request header has the origin in a field of its own, which older nodes pass over. */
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

#endif
