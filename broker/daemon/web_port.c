/* SPDX-License-Identifier: Apache-2.0 */
/* Choosing and binding the port of the files. topicfs.insecure does not open it: that key trusts
 * the programs on a network, and this port is also reached by every browser there. */
#include "daemon/web_port.h"

#include "base/report.h"
#include "daemon/node.h"
#include "fs/door/door.h"
#include "fs/web/serve.h"
#include "web/web.h"

#define KEY "topicfs.files.listener"
#define ANONYMOUS_KEY "topicfs.files.anonymous"

static enum error choose(const struct settings *settings, struct login_port *port,
                         struct failure *failure)
{
    const char *value = config_node_value(settings->config, KEY, NULL);
    enum error error = login_port_read(port, settings, KEY, failure);
    if (error != ERROR_NONE || port->listener == NULL || login_port_is_loopback(port))
        return error;
    if (!login_port_is_secure(port, settings))
        return failure_because(failure, ERROR_INVALID_CONFIG,
                               KEY ": %s is not loopback, and listener %s lacks TLS or "
                                   "authentication: name one with SASL_SSL or with client "
                                   "certificates. topicfs.insecure does not apply to this port",
                               value, port->listener->name);
    if (config_node_boolean(settings->config, ANONYMOUS_KEY))
        return failure_because(
            failure, ERROR_INVALID_CONFIG,
            ANONYMOUS_KEY " is only for this machine, but " KEY "=%s is not loopback", value);
    return ERROR_NONE;
}

enum error web_port_check(const struct settings *settings, struct failure *failure)
{
    struct login_port port;
    return choose(settings, &port, failure);
}

enum error web_port_bind(struct node *node)
{
    struct login_port *port = &node->web_port.http;
    struct failure failure = {0};
    enum error error = choose(node->settings, port, &node->failure);
    if (error != ERROR_NONE || port->listener == NULL)
        return error;
    error = login_port_bind(port, &failure);
    return error == ERROR_NONE ? error
                               : failure_because(&node->failure, error, KEY ": %s", failure.where);
}

enum error web_port_serve(struct node *node)
{
    struct web_port *port = &node->web_port;
    if (!port->http.is_bound)
        return ERROR_NONE;
    size_t bytes_max;
    atomic_size_t *clients_bytes = net_clients_bytes(node->net, &bytes_max);
    files_door_set_budget(node->files, clients_bytes, bytes_max);
    const struct web_options options = {
        .listener = login_port_take(&port->http, node),
        .service = {files_serve_http, node->files},
        .admits_anonymous = config_node_boolean(node->settings->config, ANONYMOUS_KEY)};
    return web_open(&options, &port->web);
}

void web_port_report(const struct web_port *port)
{
    const struct login_port *http = &port->http;
    if (port->web != NULL)
        report(REPORT_INFO, "files_http_started", "", "host=\"%s\" port=%u tls=%s listener=%s",
               http->endpoint.host, http->endpoint.port,
               listener_protocol_has_tls(http->listener->protocol) ? "yes" : "no",
               http->listener->name);
}

void web_port_close(struct web_port *port)
{
    web_close(port->web);
    port->web = NULL;
    login_port_close(&port->http);
}
