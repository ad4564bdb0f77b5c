/* SPDX-License-Identifier: Apache-2.0 */
/* What the listeners with OAUTHBEARER check tokens by. */
#ifndef BROKER_DAEMON_TOKEN_KEYS_H
#define BROKER_DAEMON_TOKEN_KEYS_H

#include "config/node/settings.h"
#include "handle/security/token_listener.h"

struct token_keys {
    struct oauth *listeners[ENDPOINTS_MAX]; /* As settings.listeners; NULL: it takes no tokens. */
    struct token_listener open[ENDPOINTS_MAX]; /* Only those that take tokens. */
    uint32_t open_count;
};

/* Whether a client can get in anywhere. OAUTHBEARER without keys and GSSAPI without a keytab let
 * nobody in. */
bool listeners_have_way_in(const struct settings *settings);

/* INVALID_CONFIG: the failure names the listener and the key. token_keys_close is owed all the
 * same. */
enum error token_keys_open(const struct settings *settings, struct token_keys *ret_keys,
                           struct failure *failure);

/* After the port. */
void token_keys_close(struct token_keys *keys);

#endif
