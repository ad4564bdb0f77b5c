/* SPDX-License-Identifier: Apache-2.0 */
/* A digest stands for the set of values that the listeners have. Their names, order and number do
 * not count, because these often differ between sites. */
#include "daemon/naming_digests.h"

#include "base/crc32c.h"
#include "handle/security/login.h"
#include "secure/kerberos_rules.h"

struct values {
    uint32_t checksums[ENDPOINTS_MAX];
    uint32_t count;
    bool is_on;
};

/* Quotes in the path of a claim are left out, since a URL means the same without them. */
static uint32_t checksum_add(uint32_t checksum, const char *text)
{
    for (; text != NULL && *text != '\0'; text++)
        if (*text != '"' && *text != '\'')
            checksum = crc32c(checksum, text, 1);
    return crc32c(checksum, "\n", 1);
}

/* `value` is NULL for a setting that is off. */
static void value_add(struct values *values, const char *value, const char *prefix)
{
    uint32_t checksum = checksum_add(checksum_add(0, value), value == NULL ? NULL : prefix);
    values->is_on |= value != NULL;
    for (uint32_t i = 0; i < values->count; i++)
        if (values->checksums[i] == checksum)
            return;
    values->checksums[values->count++] = checksum;
}

static int32_t digest_of(const struct values *values)
{
    uint32_t all = 0;
    if (!values->is_on)
        return values->count == 0 ? NAMING_UNKNOWN : NAMING_OFF;
    for (uint32_t i = 0; i < values->count; i++)
        all ^= values->checksums[i];
    return NAMING_ON + (int32_t)(all >> 2);
}

static void user_rules_add(const struct settings *settings, const struct endpoint *listener,
                           struct values values[NAMING_KINDS])
{
    const struct config_set *config = settings->config;
    const char *name = listener->name;
    if (settings_is_controllers(settings, name))
        return;
    if (listener_protocol_has_sasl(listener->protocol)) {
        if (login_enabled(config, name, SASL_GSSAPI))
            value_add(&values[NAMING_KERBEROS_USER],
                      config_listener_value(config, name, KERBEROS_RULES_KEY), NULL);
    } else if (listener_protocol_has_tls(listener->protocol) &&
               strcmp(config_listener_value(config, name, "ssl.client.auth"), "none") != 0) {
        value_add(&values[NAMING_CERTIFICATE_USER],
                  config_listener_value(config, name, "ssl.principal.mapping.rules"), NULL);
    }
}

struct naming naming_digests(const struct settings *settings, const struct token_keys *keys)
{
    const struct config_set *config = settings->config;
    struct values values[NAMING_KINDS] = {0};
    struct naming naming = {{0}};
    if (settings_has_role(settings, "controller") && !settings_has_role(settings, "broker"))
        return naming;
    for (uint32_t i = 0; i < settings->listener_count; i++)
        user_rules_add(settings, &settings->listeners[i], values);
    for (uint32_t i = 0; i < keys->open_count; i++) {
        const struct token_listener *listener = &keys->open[i];
        if (settings_is_controllers(settings, listener->name))
            continue;
        value_add(&values[NAMING_TOKEN_GROUPS], listener->groups.path, listener->groups.prefix);
        value_add(&values[NAMING_TOKEN_USER],
                  config_listener_value(config, listener->name, "sasl.oauthbearer.sub.claim.name"),
                  NULL);
    }
    if (settings->mount_point != NULL)
        value_add(&values[NAMING_UNIX_GROUPS],
                  config_node_boolean(config, "topicfs.mount.groups.enable") ? "true" : NULL,
                  config_node_value(config, "topicfs.mount.groups.prefix", NULL));
    for (int kind = 0; kind < NAMING_KINDS; kind++)
        naming.digests[kind] = digest_of(&values[kind]);
    naming.digests[NAMING_AUTHORIZER] = NAMING_ON;
    return naming;
}
