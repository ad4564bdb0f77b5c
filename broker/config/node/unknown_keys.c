/* SPDX-License-Identifier: Apache-2.0 */
/* Tells harmless unknown keys from dangerous ones. */
#include "config/node/unknown_keys.h"

#include "config/config.h"

#include <fnmatch.h>

/* A typing error in one of these keys is refused. */
static const char *const guarded_keys[] = {"topicfs.*",
                                           "ssl.*",
                                           "*sasl.*",
                                           "*security.*",
                                           "authorizer.*",
                                           "super.users",
                                           "allow.everyone.*",
                                           "principal.*",
                                           "*.policy.class.name",
                                           "connections.max.reauth.ms",
                                           "controller.quorum.voters",
                                           "controller.quorum.bootstrap.servers",
                                           "process.roles",
                                           "zookeeper.connect",
                                           NULL};

/* An unknown key with one of these words is refused, however far it is from a known one. */
static const char *const guarded_words[] = {
    "*topicfs*",    "*authori[sz]*", "acl*",  "*.acl*", "*security*",
    "*super*user*", "*client.auth*", "tls.*", "*.tls",  "*.ssl",
    "*.sasl",       "*voters*",      NULL};

bool key_matches_any(const char *const *patterns, const char *key)
{
    for (; *patterns != NULL; patterns++) {
        if (fnmatch(*patterns, key, 0) == 0)
            return true;
    }
    return false;
}

bool key_is_unknown(const char *key)
{
    const char *why = NULL;
    return config_find(CONFIG_NODE, key) == NULL &&
           config_foreign_check(key, "", &why) == CONFIG_FOREIGN_NONE;
}

/* Whether the keys differ in at most two adjacent letters. */
static bool is_misspelling(const char *key, const char *known)
{
    size_t same = 0, size = strlen(key), known_size = strlen(known);
    while (same < size && key[same] == known[same])
        same++;
    while (size > same && known_size > same && key[size - 1] == known[known_size - 1]) {
        size--;
        known_size--;
    }
    return size - same <= 2 && known_size - same <= 2;
}

bool key_is_risky_mistake(const char *key)
{
    if (config_find(CONFIG_NODE, key) != NULL)
        return false;
    const char *nearest = config_nearest(CONFIG_NODE, key);
    return (is_misspelling(key, nearest) && key_matches_any(guarded_keys, nearest)) ||
           (key_is_unknown(key) && key_matches_any(guarded_words, key));
}

bool key_is_old_address(const char *key)
{
    static const char *const keys[] = {"port", "host.name", "advertised.port",
                                       "advertised.host.name", NULL};
    return key_matches_any(keys, key);
}
