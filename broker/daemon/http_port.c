/* SPDX-License-Identifier: Apache-2.0 */
/* Binding the HTTP port. */
#include "daemon/http_port.h"

#include "base/admission.h"
#include "base/report.h"
#include "config/config.h"
#include "config/node/settings.h"
#include "daemon/admitted.h"
#include "handle/broker.h"
#include "http/server.h"
#include "net/address.h"
#include "page/routes.h"

#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

enum { BACKLOG = 64 };

static const char key[] = "topicfs.http.listener";

static bool is_default(const struct config_set *config)
{
    enum config_source source;
    (void)config_node_value(config, key, &source);
    return source == CONFIG_SOURCE_DEFAULT;
}

/* In a container the port is on every address, because probes come from outside. Metrics and pages
 * name topics and groups: by default other hosts see them only if Kafka's clients need no login. */
static const char *refusal_for_other_machines(const struct settings *settings)
{
    const char *authorizer = config_node_value(settings->config, "authorizer.class.name", NULL);
    bool is_open = settings->insecure && authorizer[0] == '\0';
    for (uint32_t i = 0; i < settings->listener_count; i++)
        is_open = is_open && !settings_know_clients(settings, &settings->listeners[i]);
    if (is_open || !settings->container || !is_default(settings->config))
        return NULL;
    return "this node is not open to every client, and this port has no login: to show metrics and "
           "pages to other hosts, set KAFKA_TOPICFS_HTTP_LISTENER=:9644";
}

/* False in *ret_wanted: none is wanted. */
static enum error address_configured(const struct settings *settings, struct endpoint *ret_endpoint,
                                     bool *ret_wanted, struct failure *failure)
{
    char named[ENDPOINT_HOST_BYTES + 32];
    const char *value = config_node_value(settings->config, key, NULL);
    if (settings->container && is_default(settings->config))
        value = strrchr(value, ':');
    *ret_wanted = strcmp(value, "none") != 0;
    if (!*ret_wanted)
        return ERROR_NONE;
    (void)snprintf(named, sizeof named, "HTTP://%s", value);
    if (endpoint_parse(slice_of(named), ret_endpoint, NULL) != ERROR_NONE)
        return failure_because(failure, ERROR_INVALID_CONFIG, "%s: \"%s\" is not HOST:PORT or none",
                               key, value);
    return ERROR_NONE;
}

enum error http_port_check(const struct settings *settings, struct failure *failure)
{
    struct endpoint endpoint;
    bool is_wanted;
    return address_configured(settings, &endpoint, &is_wanted, failure);
}

static uint16_t port_bound(int listener)
{
    struct address address = {.size = sizeof address.storage};
    if (getsockname(listener, (struct sockaddr *)&address.storage, &address.size) != 0)
        return 0;
    return address_port(&address);
}

/* Several nodes of one machine have the same default: only the first can have it, and that is no
 * reason to warn anybody. */
static void report_refusal(const struct config_set *config, enum error error,
                           const struct failure *failure)
{
    bool is_expected = is_default(config) && error == ERROR_EXISTS;
    report(is_expected ? REPORT_NOTICE : REPORT_WARNING, "http_port_refused", "",
           "reason=\"%s\" lost=\"probes, metrics and status page of this node\" do=\"set %s to a "
           "free port, "
           "or to none\"",
           failure->where, key);
}

static enum error serve(struct http_port *port, struct failure *failure)
{
    const struct address_listen_options socket_options = {BACKLOG, -1, -1};
    struct http_server_options options = {
        .services = {{.table = &probes_routes, .context = &port->probes, .is_for_every_user = true},
                     {.table = &page_routes,
                      .refusal_for_other_machines = refusal_for_other_machines(port->settings)}},
        .service_count = 2};
    struct endpoint *endpoint = &port->endpoint;
    struct address address;
    bool is_wanted;
    enum error error = address_configured(port->settings, endpoint, &is_wanted, failure);
    if (error != ERROR_NONE || !is_wanted)
        return error;
    if (port->admission == NULL)
        error = admitted_open(port->settings, &port->admission, failure);
    if (error != ERROR_NONE)
        return error;
    admission_set_scope(port->admission, ADMIT_UNDECIDED);
    options.admission = port->admission;
    error = address_resolve(endpoint->host, endpoint->port, &address, failure);
    if (error == ERROR_NONE)
        error = address_listen(&address, &socket_options, &options.listener, failure);
    if (error != ERROR_NONE)
        return error;
    endpoint->port = port_bound(options.listener);
    error = http_server_open(&options, &port->server);
    return error == ERROR_NONE ? error : failure_at(failure, error, "serve HTTP");
}

/* Silent, because a start that is refused says one line only. */
void http_port_open(struct http_port *port, const struct settings *settings)
{
    struct failure failure = {0};
    port->settings = settings;
    probes_init(&port->probes);
    (void)serve(port, &failure);
}

void http_port_announce(struct http_port *port)
{
    struct failure failure = {0};
    enum error error = port->server == NULL ? serve(port, &failure) : ERROR_NONE;
    if (error != ERROR_NONE && !port->refusal_is_reported)
        report_refusal(port->settings->config, error, &failure);
    if (port->server != NULL && !port->start_is_reported)
        report(REPORT_INFO, "http_started", "", "host=\"%s\" port=%u", port->endpoint.host,
               port->endpoint.port);
    port->refusal_is_reported = error != ERROR_NONE;
    port->start_is_reported = port->server != NULL;
}

/* Access rules hide names from the users of the machine, so only an operator may show them. */
static enum admission_scope scope_of(const struct settings *settings, const struct broker *broker)
{
    if (broker->access == NULL)
        return ADMIT_LISTED;
    return is_default(settings->config) && !settings->container ? ADMIT_OWNERS : ADMIT_EVERYBODY;
}

void http_port_show_pages(struct http_port *port, struct monitor *monitor, struct broker *broker,
                          bool has_login_page)
{
    http_port_announce(port);
    /* In a cluster the pages of the other nodes show this node's history. */
    if (port->server == NULL && broker->caller == NULL && !has_login_page)
        return;
    if (page_site_open(monitor, broker, &port->site) != ERROR_NONE)
        report(REPORT_WARNING, "http_port_refused", "",
               "reason=\"out of memory\" lost=\"metrics and status page of this node\" "
               "do=\"restart the node with more memory\"");
    if (port->server == NULL)
        return;
    admission_set_scope(port->admission, scope_of(port->settings, broker));
    http_server_set_context(port->server, &page_routes, port->site);
}

void http_port_hide_pages(struct http_port *port)
{
    if (port->server != NULL) {
        http_server_set_context(port->server, &page_routes, NULL);
        admission_set_scope(port->admission, ADMIT_UNDECIDED);
    }
    page_site_close(port->site);
    port->site = NULL;
}

void http_port_close(struct http_port *port)
{
    http_server_close(port->server);
    port->server = NULL;
    admission_free(port->admission);
    port->admission = NULL;
}
