/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the ports at which other machines log in, and words the refusal. */
#include "daemon/remote_logins.h"

#include "daemon/login_port.h"
#include "daemon/node.h"

static bool is_remote_login(const struct settings *settings, const struct login_port *port)
{
    return port->listener != NULL && settings_know_clients(settings, port->listener) &&
           !node_is_for_controllers(settings, port->listener->name) &&
           !login_port_is_loopback(port);
}

bool remote_logins_need_decision(const struct settings *settings)
{
    /* These ports may offer other machines the logins of a listener on loopback. */
    static const char *const keys[] = {"topicfs.files.listener", "topicfs.registry.listener"};
    struct login_port port;
    if (settings->insecure)
        return false;
    for (uint32_t i = 0; i < settings->listener_count; i++) {
        port = (struct login_port){.endpoint = settings->listeners[i],
                                   .listener = &settings->listeners[i]};
        if (is_remote_login(settings, &port))
            return true;
    }
    /* A wrong value ends the start when its port is bound. */
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
        if (login_port_read(&port, settings, keys[i], NULL) == ERROR_NONE &&
            is_remote_login(settings, &port))
            return true;
    }
    return false;
}

enum error remote_logins_refuse(struct failure *failure)
{
    return failure_because(
        failure, ERROR_INVALID_CONFIG,
        "a used cluster with logins for other machines needs authorizer.class.name: set it to "
        "org.apache.kafka.metadata.authorizer.StandardAuthorizer to enforce access rules, or to an "
        "empty value to let every user do everything");
}
