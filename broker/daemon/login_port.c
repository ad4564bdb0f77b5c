/* SPDX-License-Identifier: Apache-2.0 */
/* Reading such a port's key, choosing its Kafka listener, and binding it. */
#include "daemon/login_port.h"

#include "daemon/node.h"
#include "net/address.h"

#include <stdio.h>
#include <unistd.h>

enum { BACKLOG = 1024 };

/* A name that does not resolve is refused when the port is bound. */
static bool is_loopback(const struct endpoint *endpoint)
{
    struct address address;
    return address_resolve(endpoint->host, endpoint->port, &address, NULL) == ERROR_NONE &&
           address_is_loopback(&address);
}

const struct endpoint *login_port_choose(const struct settings *settings,
                                         const struct endpoint *wanted, bool is_named)
{
    const struct endpoint *first = NULL, *knowing = NULL;
    for (uint32_t i = 0; i < settings->listener_count; i++) {
        const struct endpoint *listener = &settings->listeners[i];
        if ((settings->cluster.kafka_key != NULL &&
             settings_is_controllers(settings, listener->name)) ||
            (is_named && strcmp(listener->name, wanted->name) != 0))
            continue;
        if (listener->protocol == LISTENER_PLAINTEXT && is_loopback(wanted) &&
            (is_loopback(listener) || settings->insecure))
            return listener;
        first = first == NULL ? listener : first;
        if (knowing == NULL && settings_know_clients(settings, listener))
            knowing = listener;
    }
    return knowing != NULL ? knowing : first;
}

enum error login_port_read(struct login_port *port, const struct settings *settings,
                           const char *key, struct failure *failure)
{
    char named[ENDPOINT_NAME_BYTES + ENDPOINT_HOST_BYTES + 32];
    enum config_source source;
    const char *value = config_node_value(settings->config, key, &source);
    bool is_named = strstr(value, "://") != NULL;
    *port = (struct login_port){0};
    if (strcmp(value, "none") == 0)
        return ERROR_NONE;
    (void)snprintf(named, sizeof named, "%s%s", is_named ? "" : "HTTP://", value);
    if (endpoint_parse(slice_of(named), &port->endpoint, NULL) != ERROR_NONE)
        return failure_because(failure, ERROR_INVALID_CONFIG,
                               "%s: \"%s\" is not HOST:PORT, LISTENER://HOST:PORT or none", key,
                               value);
    port->listener = login_port_choose(settings, &port->endpoint, is_named);
    if (port->listener == NULL && source != CONFIG_SOURCE_DEFAULT)
        return failure_because(failure, ERROR_INVALID_CONFIG,
                               "%s: listeners has no %s for clients, whose TLS and logins this "
                               "port could take",
                               key, is_named ? port->endpoint.name : "listener");
    return ERROR_NONE;
}

bool login_port_is_loopback(const struct login_port *port)
{
    return is_loopback(&port->endpoint);
}

bool login_port_is_secure(const struct login_port *port, const struct settings *settings)
{
    return settings_know_clients(settings, port->listener) &&
           listener_protocol_has_tls(port->listener->protocol);
}

enum error login_port_bind(struct login_port *port, struct failure *failure)
{
    const struct address_listen_options options = {BACKLOG, -1, -1};
    struct address address;
    enum error error = address_resolve(port->endpoint.host, port->endpoint.port, &address, failure);
    if (error == ERROR_NONE)
        error = address_listen(&address, &options, &port->socket, failure);
    port->is_bound = error == ERROR_NONE;
    if (port->is_bound &&
        getsockname(port->socket, (struct sockaddr *)&address.storage, &address.size) == 0)
        port->endpoint.port = address_port(&address);
    return error;
}

struct web_listener login_port_take(struct login_port *port, struct node *node)
{
    ptrdiff_t index = port->listener - node->settings->listeners;
    port->is_bound = false;
    return (struct web_listener){.socket = port->socket,
                                 .monitor = node->control.monitor,
                                 .broker = &node->core.broker,
                                 .admission = node->admission,
                                 .listener_name = port->listener->name,
                                 .needs_login =
                                     listener_protocol_has_sasl(port->listener->protocol),
                                 .tls = node->certificates.contexts[index],
                                 .oauth = node->token_keys.listeners[index]};
}

void login_port_close(struct login_port *port)
{
    if (port->is_bound)
        (void)close(port->socket);
    *port = (struct login_port){0};
}
