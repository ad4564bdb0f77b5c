/* SPDX-License-Identifier: Apache-2.0 */
/* How to reach a registry: its URLs, the login and TLS, from the properties of a client. */
#ifndef BROKER_REGISTRY_REMOTE_ACCESS_H
#define BROKER_REGISTRY_REMOTE_ACCESS_H

#include "http/client/exchange.h"

enum { REGISTRY_URLS_MAX = 16 };

struct registry_url {
    struct http_address address; /* The path does not end with '/'. */
    const char *shown;           /* Without the login. */
    const char *authorization;   /* The header's value. NULL: no login. */
    const char *secret;          /* The password or token in it. */
};

struct registry_access {
    struct arena arena;
    struct libraries libraries;
    struct registry_url urls[REGISTRY_URLS_MAX];
    uint32_t url_count;
    struct channel_tls tls;
    const char *logical_cluster, *identity_pool; /* Headers that go with a token, or NULL. */
    /* A file that was written for other programs must not stop a mount. So with schema.registry.url
     * a fault is kept here, and every call fails with it. */
    struct failure failure;
};

struct registry_properties {
    const char *(*value)(const void *context, const char *key); /* NULL: it is not set. */
    const void *context;
};

/* `urls` are separated by commas. NULL: those of schema.registry.url, and without that key there is
 * no access and no error. It reads the stores and loads libcurl. It starts no thread and contacts
 * nothing. INVALID_CONFIG: the failure shows no secret. OUT_OF_MEMORY. */
enum error registry_access_read(const char *urls, const struct registry_properties *properties,
                                struct registry_access **ret_access, struct failure *failure);
void registry_access_free(struct registry_access *access); /* Accepts NULL. */

#endif
