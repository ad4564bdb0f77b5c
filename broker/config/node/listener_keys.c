/* SPDX-License-Identifier: Apache-2.0 */
/* Takes a key apart, and corrects each part:
 *
 *   listener.name. sasl_ssl .oauthbearer. sasl.oauthbearer.expected.audience
 *   prefix         name      mechanism    guard */
#include "config/node/listener_keys.h"

#include "base/typed_text.h"
#include "config/node/unknown_keys.h"

#include <ctype.h>
#include <stdio.h>
#include <strings.h>

enum { NEAR = 2 }; /* The key_distance of a misspelt name. */

struct parts {
    struct slice head; /* The name and the mechanism. */
    const struct config_row *row;
    bool is_misspelt; /* The guard is. */
    struct slice name, mechanism;
};

/* NULL: the key has no such prefix. */
static const char *behind_prefix(const char *key)
{
    size_t first = strcspn(key, ".");
    if (key[first] == '\0')
        return NULL;
    size_t both = first + 1 + strcspn(key + first + 1, ".");
    if (key[both] == '\0')
        return NULL;
    if (key_distance(slice_from(key, both), slice_of("listener.name")) <= NEAR)
        return key + both + 1;
    return key_distance(slice_from(key, first), slice_of("listener")) <= 1 ? key + first + 1 : NULL;
}

bool listener_key_is(const char *key)
{
    return config_find(CONFIG_NODE, key) == NULL && behind_prefix(key) != NULL;
}

static const struct config_row *exact_row(const char *key)
{
    return config_find(CONFIG_NODE, key);
}

/* Gives `find` each end of `text` that begins at `from` or behind a later dot, the longest first.
 */
static bool row_find(const char *text, const char *from,
                     const struct config_row *(*find)(const char *), struct parts *parts)
{
    while (from != NULL && (parts->row = find(from)) == NULL) {
        from = strchr(from, '.');
        from = from == NULL ? NULL : from + 1;
    }
    if (from != NULL)
        parts->head = slice_from(text, from == text ? 0 : (size_t)(from - text) - 1);
    return from != NULL;
}

static void head_cut(struct parts *parts, size_t name_size)
{
    size_t skipped = name_size + (name_size < parts->head.size);
    parts->name = slice_from(parts->head.data, name_size);
    parts->mechanism = slice_from(parts->head.data + skipped, parts->head.size - skipped);
}

/* ---- the listener ---- */

/* The least distance of the head's first words to the name. *ret_size is the size of those words.
 */
static uint32_t head_distance(struct slice head, struct slice name, size_t *ret_size)
{
    uint32_t least = UINT32_MAX;
    for (size_t size = 1; size <= head.size; size++) {
        uint32_t distance = size < head.size && head.data[size] != '.'
                                ? UINT32_MAX
                                : key_distance(slice_from(head.data, size), name);
        if (distance < least) {
            least = distance;
            *ret_size = size;
        }
    }
    return least;
}

static bool could_use(const struct endpoint *listener, const struct config_row *row)
{
    if (strncmp(row->key, "ssl.", 4) == 0 || strcmp(row->key, "topicfs.sni.keystores") == 0)
        return listener_protocol_has_tls(listener->protocol);
    return strncmp(row->key, "max.", 4) == 0 || listener_protocol_has_sasl(listener->protocol);
}

static bool is_small(struct slice text)
{
    for (size_t i = 0; i < text.size; i++) {
        if (isupper(text.data[i]))
            return false;
    }
    return true;
}

/* Whether the head begins with the name as Kafka spells it in a key. */
static bool head_has(struct slice head, struct slice name)
{
    return name.size > 0 && head.size >= name.size &&
           (head.size == name.size || head.data[name.size] == '.') &&
           strncasecmp((const char *)head.data, (const char *)name.data, name.size) == 0 &&
           is_small(slice_from(head.data, name.size));
}

/* Brokers and controllers often share a file, which then names listeners that this node lacks. But
 * most maps also name the four protocols, and a key may mistake one for a listener's name. */
static bool is_of_other_nodes(const struct settings *settings, struct slice head)
{
    static const char *const lists[] = {"listener.security.protocol.map", "listeners",
                                        "controller.listener.names", "inter.broker.listener.name"};
    for (size_t i = 0; i < sizeof lists / sizeof *lists; i++) {
        const char *list = config_set_get(settings->config, lists[i]);
        struct slice name;
        while (list != NULL && config_list_next(&list, &name)) {
            enum listener_protocol protocol;
            name = typed_trim(slice_from(name.data, strcspn((const char *)name.data, ":,")));
            if (head_has(head, name) && (i > 0 || !endpoint_protocol_parse(name, &protocol)))
                return true;
        }
    }
    return false;
}

/* Whether clients of this listener miss the guard. Without a JAAS text they only cannot log in. */
static bool lacks_guard(const struct settings *settings, const struct endpoint *listener,
                        const struct config_row *row)
{
    const struct config_set *config = settings->config;
    return row->per_listener && strstr(row->key, "jaas") == NULL && could_use(listener, row) &&
           !settings_is_controllers(settings, listener->name) &&
           config_listener_value(config, listener->name, row->key) ==
               config_node_value(config, row->key, NULL);
}

/* Cuts the head, and returns the listener that it means. NULL: none of this node. */
static const struct endpoint *listener_find(const struct settings *settings, struct parts *parts)
{
    const struct endpoint *best = NULL;
    for (uint32_t i = 0; i < settings->listener_count; i++) {
        const struct endpoint *listener = &settings->listeners[i];
        if (head_has(parts->head, slice_of(listener->name)) &&
            (best == NULL || strlen(listener->name) > strlen(best->name)))
            best = listener;
    }
    /* In "sasl.ssl" the listener SASL is followed by no mechanism, if there is a SASL_SSL. */
    size_t best_size = best == NULL ? 0 : strlen(best->name);
    uint32_t least = best == NULL ? UINT32_MAX : 0;
    if (best == NULL && is_of_other_nodes(settings, parts->head))
        return NULL;
    for (uint32_t i = 0; i < settings->listener_count; i++) {
        const struct endpoint *listener = &settings->listeners[i];
        size_t size = 0;
        uint32_t distance = head_distance(parts->head, slice_of(listener->name), &size);
        /* INTERNAL and EXTERNAL are two letters apart, and neither misspells the other. */
        if (distance > 1 && !lacks_guard(settings, listener, parts->row))
            continue;
        if (best == NULL || distance < least || (distance == 0 && size > best_size)) {
            best = listener;
            best_size = size;
            least = distance;
        }
    }
    const uint8_t *dot = memchr(parts->head.data, '.', parts->head.size);
    if (least > NEAR)
        best_size = dot == NULL ? parts->head.size : (size_t)(dot - parts->head.data);
    head_cut(parts, best_size);
    return best;
}

/* ---- the mechanism ---- */

/* NULL: the text is like none of the mechanisms. */
static const char *mechanism_meant(struct slice text)
{
    static const struct {
        const char *written, *meant;
    } names[] = {{"plain", "plain"},
                 {"plaintext", "plain"},
                 {"oauthbearer", "oauthbearer"},
                 {"oauth", "oauthbearer"},
                 {"gssapi", "gssapi"},
                 {"kerberos", "gssapi"},
                 {"scram-sha-512", "scram-sha-512"},
                 {"scram-sha-256", "scram-sha-256"},
                 {"scram", "scram-sha-512"}};
    const char *meant = NULL;
    uint32_t least = NEAR + 1;
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        uint32_t distance = key_distance(text, slice_of(names[i].written));
        if (distance < least) {
            least = distance;
            meant = names[i].meant;
        }
    }
    return meant;
}

/* A JAAS text has a row for each mechanism that reads one. */
static void jaas_row_find(struct parts *parts)
{
    char key[LISTENER_KEY_BYTES];
    const uint8_t *dot = memrchr(parts->head.data, '.', parts->head.size);
    if (dot == NULL || strcmp(parts->row->key, "sasl.jaas.config") != 0)
        return;
    size_t size = (size_t)(dot - parts->head.data);
    const char *mechanism = mechanism_meant(slice_from(dot + 1, parts->head.size - size - 1));
    (void)snprintf(key, sizeof key, "%s.sasl.jaas.config", mechanism == NULL ? "" : mechanism);
    if (exact_row(key) == NULL)
        return;
    parts->row = exact_row(key);
    parts->head.size = size;
}

/* Other words before a key make it a plug-in's, as in "confluent.ssl.truststore.location". The keys
 * of tokens and tickets can have only their own mechanism there. */
static bool is_of_plugin(const struct parts *parts)
{
    static const char *const of_mechanisms[] = {"*.oauthbearer.*", "*.kerberos.*", NULL};
    struct slice text = parts->mechanism;
    if (slice_equals_text(text, "oauth") && strncmp(parts->row->key, "ssl.", 4) == 0)
        return true; /* Strimzi's. */
    if (text.size == 0 || mechanism_meant(text) != NULL || slice_equals_text(text, "ssl") ||
        slice_equals_text(text, "sasl"))
        return false;
    return !key_matches_any(of_mechanisms, parts->row->key) ||
           memchr(text.data, '.', text.size) != NULL || slice_equals_text(text, "confluent");
}

/* ---- the whole key ---- */

static void key_write(const struct parts *parts, const char *listener,
                      char ret_key[LISTENER_KEY_BYTES])
{
    const struct config_row *row = parts->row;
    bool has_mechanism = parts->mechanism.size > 0 &&
                         (row->why != NULL || strcmp(row->key, "connections.max.reauth.ms") == 0);
    const char *mechanism = has_mechanism ? mechanism_meant(parts->mechanism) : NULL;
    (void)snprintf(ret_key, LISTENER_KEY_BYTES, "listener.name.%s.%s%s%s", listener,
                   mechanism == NULL ? "" : mechanism, mechanism == NULL ? "" : ".", row->key);
    for (char *at = ret_key; *at != '\0'; at++)
        *at = (char)tolower((unsigned char)*at);
    if (!row->per_listener && row->why == NULL)
        (void)snprintf(ret_key, LISTENER_KEY_BYTES, "%s", row->key);
}

bool listener_key_meant(const struct settings *settings, const char *key,
                        char ret_key[LISTENER_KEY_BYTES])
{
    const char *text = behind_prefix(key), *dot = text == NULL ? NULL : strchr(text, '.');
    struct parts parts = {0};
    if (dot == NULL || strlen(key) >= LISTENER_KEY_BYTES)
        return false;
    parts.is_misspelt = !row_find(text, text, exact_row, &parts);
    if (parts.is_misspelt && !row_find(text, dot + 1, key_meant, &parts))
        return false;
    jaas_row_find(&parts);
    /* settings_check judges a key that is refused, by its value. */
    if (!key_is_guard(parts.row) || (parts.row->no_effect && !parts.is_misspelt))
        return false;
    const struct endpoint *listener = listener_find(settings, &parts);
    if (listener == NULL || is_of_plugin(&parts))
        return false;
    key_write(&parts, listener->name, ret_key);
    /* A listener that has no use for the key reads it all the same, once it is spelt so. */
    return strcmp(key, ret_key) != 0;
}
