/* SPDX-License-Identifier: Apache-2.0 */
/* Reading ssl.* keys. */
#include "secure/tls_settings.h"

#include <openssl/tls1.h>
#include <strings.h>

static enum tls_client_auth client_auth_of(const char *value)
{
    if (strcasecmp(value, "required") == 0)
        return TLS_CLIENTS_REQUIRED;
    return strcasecmp(value, "requested") == 0 ? TLS_CLIENTS_REQUESTED : TLS_CLIENTS_UNKNOWN;
}

/* ssl.protocol is the newest that may be spoken, ssl.enabled.protocols lists those that may. */
static enum error read_versions(const struct config_set *config, struct tls_settings *settings,
                                struct failure *failure)
{
    const char *listener = settings->listener;
    const char *enabled = config_listener_value(config, listener, "ssl.enabled.protocols");
    const char *newest = config_listener_value(config, listener, "ssl.protocol");
    if (enabled[0] == '\0')
        enabled = "TLSv1.2,TLSv1.3";
    bool older_only = strcasecmp(newest, "TLSv1.2") == 0;
    settings->oldest_version = TLS1_3_VERSION;
    settings->newest_version = TLS1_2_VERSION;
    uint32_t count = 0;
    struct slice version;
    while (config_list_next(&enabled, &version)) {
        bool is_newest = slice_equals_text(version, "TLSv1.3");
        /* Versions before 1.2 may be listed. As in Java, they are never used. */
        if (is_newest ? older_only : !slice_equals_text(version, "TLSv1.2"))
            continue;
        if (is_newest)
            settings->newest_version = TLS1_3_VERSION;
        else
            settings->oldest_version = TLS1_2_VERSION;
        count++;
    }
    if (count == 0)
        return failure_because(failure, ERROR_INVALID_CONFIG,
                               "listener %s: ssl.enabled.protocols and ssl.protocol=%s leave no "
                               "version of TLS from 1.2 on",
                               listener, newest);
    return ERROR_NONE;
}

bool tls_store_is_set(const struct tls_store_settings *store)
{
    return store->location != NULL || store->certificates != NULL || store->key != NULL;
}

/* An empty value is none, as a template leaves it. */
static const char *value_of(const struct config_set *config, const char *listener, const char *key)
{
    const char *value = config_listener_value(config, listener, key);
    return value == NULL || value[0] == '\0' ? NULL : value;
}

/* The listener's own certificates count before a store that is set for the whole node. */
static const char *location_of(const struct config_set *config, const char *listener,
                               const char *key, const char *certificates_key)
{
    bool is_overridden = !config_listener_has_own(config, listener, key) &&
                         config_listener_has_own(config, listener, certificates_key) &&
                         value_of(config, listener, certificates_key) != NULL;
    return is_overridden ? NULL : value_of(config, listener, key);
}

bool tls_client_auth_is_inherited(const struct config_set *config, const char *listener)
{
    return !config_listener_has_own(config, listener, "ssl.client.auth") &&
           client_auth_of(config_node_value(config, "ssl.client.auth", NULL)) !=
               TLS_CLIENTS_UNKNOWN;
}

static enum error settings_read(const struct config_set *config, const char *listener,
                                bool asks_clients, struct tls_settings *ret_settings,
                                struct failure *failure)
{
    struct tls_settings settings = {
        .listener = listener,
        .keystore =
            {
                .location = location_of(config, listener, "ssl.keystore.location",
                                        "ssl.keystore.certificate.chain"),
                .password = value_of(config, listener, "ssl.keystore.password"),
                .certificates = value_of(config, listener, "ssl.keystore.certificate.chain"),
                .key = value_of(config, listener, "ssl.keystore.key"),
                .key_password = value_of(config, listener, "ssl.key.password"),
            },
        .truststore =
            {
                .location = location_of(config, listener, "ssl.truststore.location",
                                        "ssl.truststore.certificates"),
                .password = value_of(config, listener, "ssl.truststore.password"),
                .certificates = value_of(config, listener, "ssl.truststore.certificates"),
            },
        .sni_keystores = config_listener_value(config, listener, "topicfs.sni.keystores"),
        .client_auth = client_auth_of(config_listener_value(config, listener, "ssl.client.auth")),
        .cipher_suites = config_listener_value(config, listener, "ssl.cipher.suites"),
        .principal_rules = config_listener_value(config, listener, "ssl.principal.mapping.rules"),
    };
    if (tls_store_is_set(&settings.truststore))
        settings.node_auth = settings.client_auth;
    if (!asks_clients)
        settings.client_auth = TLS_CLIENTS_UNKNOWN;
    if (!tls_store_is_set(&settings.keystore))
        return failure_because(failure, ERROR_INVALID_CONFIG,
                               "listener %s has no certificate: set ssl.keystore.location",
                               listener);
    if (settings.client_auth != TLS_CLIENTS_UNKNOWN && !tls_store_is_set(&settings.truststore))
        return failure_because(failure, ERROR_INVALID_CONFIG,
                               "listener %s: ssl.client.auth needs ssl.truststore.location, or "
                               "nobody's certificate can be trusted",
                               listener);
    enum error error = read_versions(config, &settings, failure);
    if (error == ERROR_NONE)
        *ret_settings = settings;
    return error;
}

enum error tls_settings_read(const struct config_set *config, const char *listener,
                             struct tls_settings *ret_settings, struct failure *failure)
{
    return settings_read(config, listener, true, ret_settings, failure);
}

enum error tls_settings_read_sasl(const struct config_set *config, const char *listener,
                                  struct tls_settings *ret_settings, struct failure *failure)
{
    return settings_read(config, listener, !tls_client_auth_is_inherited(config, listener),
                         ret_settings, failure);
}
