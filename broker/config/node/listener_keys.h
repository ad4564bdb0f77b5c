/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the mistake in a guard that was meant for one listener, and that no listener reads. */
#ifndef BROKER_CONFIG_NODE_LISTENER_KEYS_H
#define BROKER_CONFIG_NODE_LISTENER_KEYS_H

#include "config/node/settings.h"

enum { LISTENER_KEY_BYTES = 200 };

/* Whether the key begins with "listener.name.", or with a misspelling of that. */
bool listener_key_is(const char *key);

/* False: the key names no guard, is a plug-in's, or is for a listener of other nodes. */
bool listener_key_meant(const struct settings *settings, const char *key,
                        char ret_key[LISTENER_KEY_BYTES]);

#endif
