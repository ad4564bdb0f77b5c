/* SPDX-License-Identifier: Apache-2.0 */
/* Refuses or reports mistakes in super.users and in the JAAS text that a listener uses. */
#include "config/node/access_settings.h"

#include "base/report.h"
#include "handle/security/login.h"
#include "secure/acl_line.h"
#include "secure/jaas.h"
#include "secure/super_users.h"

#include <ctype.h>
#include <stdio.h>

static enum error check_jaas(const struct settings *settings, const char *listener, const char *key,
                             struct failure *failure)
{
    const char *jaas = config_listener_value(settings->config, listener, key);
    struct failure reason = {0};
    if (jaas == NULL || jaas[0] == '\0' || jaas_check(jaas, &reason) == JAAS_VALID)
        return ERROR_NONE;
    /* The key as it was written: the refusal is given its line by that name. */
    char own_key[ENDPOINT_NAME_BYTES + 64];
    (void)snprintf(own_key, sizeof own_key, "listener.name.%s.%s", listener, key);
    for (char *at = own_key; *at != '\0'; at++)
        *at = (char)tolower((unsigned char)*at);
    if (config_set_get(settings->config, own_key) != NULL)
        key = own_key;
    return failure_because(failure, ERROR_INVALID_CONFIG, "%s: %s", key, reason.where);
}

static enum error check_super_users(const struct settings *settings, struct failure *failure)
{
    const char *authorizer = config_set_get(settings->config, "authorizer.class.name");
    /* Kafka reads the key only where it has an authorizer. */
    bool is_strict = authorizer != NULL && authorizer[0] != '\0';
    const char *rest = config_node_value(settings->config, "super.users", NULL);
    struct slice entry;
    while (super_users_next(&rest, &entry)) {
        char shown[120];
        (void)report_escape(entry.data, entry.size, shown, sizeof shown);
        if (is_strict && !super_user_is_principal(entry))
            return failure_because(failure, ERROR_INVALID_CONFIG,
                                   "super.users: \"%s\" is not a principal such as User:ann",
                                   shown);
        if (acl_principal_mistake(entry) != NULL)
            report(REPORT_WARNING, "super_user_dead", "",
                   "entry=\"%s\" reason=\"no client is likely to have this name\" lost=nothing "
                   "do=\"write User:ann;User:CN=bob,O=shop in super.users\"",
                   shown);
    }
    return ERROR_NONE;
}

enum error access_settings_check(const struct settings *settings, struct failure *failure)
{
    enum error error = check_super_users(settings, failure);
    for (uint32_t i = 0; error == ERROR_NONE && i < settings->listener_count; i++) {
        const char *name = settings->listeners[i].name;
        if (!listener_protocol_has_sasl(settings->listeners[i].protocol))
            continue;
        if (login_enabled(settings->config, name, SASL_PLAIN))
            error = check_jaas(settings, name, "plain.sasl.jaas.config", failure);
        if (error == ERROR_NONE && login_enabled(settings->config, name, SASL_OAUTHBEARER))
            error = check_jaas(settings, name, "oauthbearer.sasl.jaas.config", failure);
        if (error == ERROR_NONE && login_enabled(settings->config, name, SASL_GSSAPI))
            error = check_jaas(settings, name, "gssapi.sasl.jaas.config", failure);
    }
    return error;
}
