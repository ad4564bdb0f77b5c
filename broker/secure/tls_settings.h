/* SPDX-License-Identifier: Apache-2.0 */
/* What Kafka's ssl.* keys say for one listener: its own (listener.name.NAME.ssl.*), else the
 * node's. All text is borrowed from the configuration. */
#ifndef BROKER_SECURE_TLS_SETTINGS_H
#define BROKER_SECURE_TLS_SETTINGS_H

#include "base/error.h"
#include "config/config.h"

enum tls_client_auth { TLS_CLIENTS_UNKNOWN, TLS_CLIENTS_REQUESTED, TLS_CLIENTS_REQUIRED };

/* Certificates, and for a keystore the key of the first: in a file, or in the settings themselves.
 */
struct tls_store_settings {
    const char *location; /* NULL: none. Counts before `certificates` and `key`. */
    const char *password;
    const char *certificates; /* PEM, or the absolute path of a PEM file. */
    const char *key;          /* The same. */
    const char *key_password;
};

struct tls_settings {
    const char *listener;
    struct tls_store_settings keystore;
    struct tls_store_settings truststore;
    const char *sni_keystores; /* Further keystores (tls_names.h); may be NULL. */
    enum tls_client_auth client_auth;
    enum tls_client_auth node_auth;     /* The same for other nodes of the cluster. */
    int oldest_version, newest_version; /* TLS1_2_VERSION, TLS1_3_VERSION. */
    const char *cipher_suites;          /* By their IANA names; empty: the usual ones. */
    const char *principal_rules;
};

/* INVALID_CONFIG: keys that do not go together; the failure names them. */
enum error tls_settings_read(const struct config_set *config, const char *listener,
                             struct tls_settings *ret_settings, struct failure *failure);

/* The same for a listener with SASL. There ssl.client.auth applies to clients only if it has the
 * listener's prefix (KIP-684). Without the prefix it still applies to other nodes, if there is a
 * truststore: they have no SASL, and a new node must meet what the running ones require. */
enum error tls_settings_read_sasl(const struct config_set *config, const char *listener,
                                  struct tls_settings *ret_settings, struct failure *failure);

/* Whether ssl.client.auth asks for certificates on the listener without having its prefix. */
bool tls_client_auth_is_inherited(const struct config_set *config, const char *listener);

/* Whether there is a store at all. */
bool tls_store_is_set(const struct tls_store_settings *store);

#endif
