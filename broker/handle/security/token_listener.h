/* SPDX-License-Identifier: Apache-2.0 */
/* A listener that takes OAuth tokens, as the access rules and the health lines see it. */
#ifndef BROKER_HANDLE_TOKEN_LISTENER_H
#define BROKER_HANDLE_TOKEN_LISTENER_H

#include "secure/oauth.h"

struct token_listener {
    const char *name;
    struct oauth *oauth;
    struct groups_claim groups;
};

#endif
