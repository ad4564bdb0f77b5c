/* SPDX-License-Identifier: Apache-2.0 */
/* Keys for one listener: "listener.name.external.sasl.enabled.mechanisms" is
 * "sasl.enabled.mechanisms" for the listener EXTERNAL alone. */
#include "config/config.h"

#include <ctype.h>
#include <stdio.h>

static const char prefix[] = "listener.name.";

enum { LISTENER_KEY_BYTES = 256, MECHANISM_BYTES = 32 };

const struct config_row *config_find_for_listener(const char *key)
{
    if (strncmp(key, prefix, sizeof prefix - 1) != 0)
        return NULL;
    const char *name = key + sizeof prefix - 1;
    size_t size = strlen(name);
    for (uint32_t i = 0; i < config_row_count; i++) {
        const struct config_row *row = &config_rows[i];
        size_t key_size = strlen(row->key);
        if (row->per_listener && size > key_size + 1 && name[size - key_size - 1] == '.' &&
            strcmp(name + size - key_size, row->key) == 0)
            return row;
    }
    return NULL;
}

/* NULL: not set. `mechanism` is "" or ends in a dot. */
static const char *own_value(const struct config_set *node, const char *listener,
                             const char *mechanism, const char *key)
{
    char own[LISTENER_KEY_BYTES];
    int size = snprintf(own, sizeof own, "%s%s.%s%s", prefix, listener, mechanism, key);
    if (size < 0 || (size_t)size >= sizeof own)
        return NULL;
    /* Kafka writes both names in small letters; so are keys. */
    for (int i = 0; i < size; i++)
        own[i] = (char)tolower((unsigned char)own[i]);
    return config_set_get(node, own);
}

/* The mechanism that a key belongs to, as own_value takes it. */
static const char *mechanism_of(const char *key)
{
    if (strstr(key, ".oauthbearer.") != NULL)
        return "oauthbearer.";
    return strstr(key, ".kerberos.") != NULL ? "gssapi." : "";
}

/* The key of a mechanism may have that mechanism's prefix, and no reader has to think of it. */
const char *config_listener_value(const struct config_set *node, const char *listener,
                                  const char *key)
{
    const char *mechanism = mechanism_of(key);
    const char *value = own_value(node, listener, mechanism, key);
    if (value == NULL && mechanism[0] != '\0')
        value = own_value(node, listener, "", key);
    return value != NULL ? value : config_node_value(node, key, NULL);
}

bool config_listener_has_own(const struct config_set *node, const char *listener, const char *key)
{
    return own_value(node, listener, "", key) != NULL;
}

const char *config_mechanism_value(const struct config_set *node, const char *listener,
                                   const char *mechanism, const char *key)
{
    char name[MECHANISM_BYTES];
    (void)snprintf(name, sizeof name, "%s.", mechanism);
    const char *value = own_value(node, listener, name, key);
    return value != NULL ? value : config_listener_value(node, listener, key);
}
