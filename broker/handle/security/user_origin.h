/* SPDX-License-Identifier: Apache-2.0 */
/* Converts between a requester and the user of wire/user.h. */
#ifndef BROKER_HANDLE_USER_ORIGIN_H
#define BROKER_HANDLE_USER_ORIGIN_H

#include "base/text.h"
#include "handle/security/access.h"
#include "wire/user.h"

static inline void requester_write_user(const struct requester *requester, struct text *user)
{
    text_add(user, "%.*s", SLICE_PRINT(requester->principal));
    if (!slice_is_null(requester->groups)) {
        text_add_bytes(user, "", 1);
        text_add(user, "%c%.*s", USER_GROUPS_TAG, SLICE_PRINT(requester->groups));
    }
    text_add_bytes(user, "", 1);
    text_add(user, "%.*s", SLICE_PRINT(requester->client_host));
}

/* To the rules a user without an origin is on this machine. The slices are borrowed. */
static inline void requester_ask_for(struct requester *requester, struct user_parts user)
{
    struct slice origin = user.origin;
    struct slice host = user_part_take(&origin);
    requester->asks_for_user = true;
    requester->user_is_client = !slice_is_null(host);
    requester->principal = user.principal;
    requester->groups = user.groups;
    requester->client_host = slice_is_null(host) ? slice_of("/" ACCESS_LOCAL_HOST) : host;
}

static inline void requester_ask_for_user(struct requester *requester, struct slice user)
{
    requester_ask_for(requester, user_split(user));
}

#endif
