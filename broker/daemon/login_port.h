/* SPDX-License-Identifier: Apache-2.0 */
/* An HTTP port with the TLS and the logins of a Kafka listener. The registry and the files each
 * have one. */
#ifndef BROKER_DAEMON_LOGIN_PORT_H
#define BROKER_DAEMON_LOGIN_PORT_H

#include "base/error.h"
#include "config/node/endpoint.h"
#include "web/listener.h"

struct node;
struct settings;

/* Zero-filled is closed. */
struct login_port {
    struct endpoint endpoint;
    const struct endpoint *listener; /* In settings.listeners. NULL: no port is wanted. */
    bool is_bound;                   /* `socket` is open, and not served yet. */
    int socket;
};

/* Sets the endpoint and the listener from the value of `key`. INVALID_CONFIG. */
enum error login_port_read(struct login_port *port, const struct settings *settings,
                           const char *key, struct failure *failure);

/* The listener of that name. Without a name: on loopback one that is open to this machine anyway,
 * otherwise the first that knows its clients, otherwise the first. NULL: there is none. */
const struct endpoint *login_port_choose(const struct settings *settings,
                                         const struct endpoint *wanted, bool is_named);

bool login_port_is_loopback(const struct login_port *port);
/* Whether it has both logins and TLS. Basic and Bearer send the secret itself, as PLAIN does. */
bool login_port_is_secure(const struct login_port *port, const struct settings *settings);

enum error login_port_bind(struct login_port *port, struct failure *failure);
/* Gives the socket away. */
struct web_listener login_port_take(struct login_port *port, struct node *node);
void login_port_close(struct login_port *port);

#endif
