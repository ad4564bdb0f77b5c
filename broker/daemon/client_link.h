/* SPDX-License-Identifier: Apache-2.0 */
/* Joins a login, the transport and a foreign cluster, for `topicfs mount` and for mirrors. */
#ifndef BROKER_DAEMON_CLIENT_LINK_H
#define BROKER_DAEMON_CLIENT_LINK_H

#include "foreign/brokers.h"
#include "login/login.h"
#include "transport/peer.h"

/* The properties of a client, and the addresses in them. Zero-initialised. */
struct client_properties {
    struct login *login;
    struct brokers brokers;
    struct registry_access *registry; /* NULL: there is none. */
    int address_family;               /* 0: both. */
};

/* Finishes `login`, which has all its properties, and fills the rest. `brokers` and `registry`
 * replace bootstrap.servers and schema.registry.url, unless they are NULL. INVALID_CONFIG,
 * OUT_OF_MEMORY. */
enum error client_properties_finish(struct client_properties *properties, const char *brokers,
                                    const char *registry, struct failure *failure);
void client_properties_done(struct client_properties *properties);

const char *client_property(const struct client_properties *properties, const char *key,
                            const char *otherwise);
/* Finds the key's value among `words`, which end with NULL. The first is the default. */
enum error client_property_choice(const struct client_properties *properties, const char *key,
                                  const char *const *words, size_t *ret_index,
                                  struct failure *failure);

/* The owner fills all but `peers`, and keeps it until it has freed those. */
struct client_link {
    const struct client_properties *properties;
    struct foreign_cluster *const *cluster; /* Points to NULL while there is none. */
    const char *id;                         /* The default of client.id. */
    int64_t login_timeout_ms;
    struct peers *peers;
};

enum error client_link_open(struct client_link *link, struct monitor *monitor,
                            struct failure *failure);

#endif
