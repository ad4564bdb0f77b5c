/* SPDX-License-Identifier: Apache-2.0 */
/* Choosing and binding the schema registry's port.
 *
 * 8081 is also the port of the registry that a user may run already. So the default applies only to
 * a data directory that began with it, and a file there records that. */
#include "daemon/registry_port.h"

#include "base/report.h"
#include "config/node/data_origin.h"
#include "daemon/node.h"
#include "registry/registry.h"
#include "registry/rest/rest.h"

#define KEY "topicfs.registry.listener"
#define MARK_NAME "topicfs.registry"

static bool is_set(const struct settings *settings, const char *key)
{
    enum config_source source;
    (void)config_node_value(settings->config, key, &source);
    return source != CONFIG_SOURCE_DEFAULT;
}

/* ---- choosing ---- */

static bool may_serve_other_machines(const struct settings *settings, const struct login_port *port)
{
    return settings->insecure || login_port_is_secure(port, settings);
}

/* A container whose listeners are set was described for Apache Kafka. Its own registry may share
 * the network with it, in a pod or on the host. */
static void choose_for_container(const struct settings *settings, struct login_port *port)
{
    const struct endpoint everywhere = {.port = port->endpoint.port};
    port->listener =
        is_set(settings, "listeners") ? NULL : login_port_choose(settings, &everywhere, false);
    if (port->listener != NULL && may_serve_other_machines(settings, port))
        port->endpoint = everywhere;
}

static enum error choose(const struct settings *settings, struct login_port *port,
                         struct failure *failure)
{
    enum error error = login_port_read(port, settings, KEY, failure);
    if (error != ERROR_NONE || port->listener == NULL)
        return error;
    if (!is_set(settings, KEY) && settings->container)
        choose_for_container(settings, port);
    else if (!login_port_is_loopback(port) && !may_serve_other_machines(settings, port))
        return failure_because(failure, ERROR_INVALID_CONFIG,
                               KEY ": %s is not loopback, and listener %s lacks TLS or "
                                   "authentication: name one with SASL_SSL or with client "
                                   "certificates, or set topicfs.insecure=true",
                               config_node_value(settings->config, KEY, NULL),
                               port->listener->name);
    return ERROR_NONE;
}

enum error registry_port_check(const struct settings *settings, struct failure *failure)
{
    struct login_port port;
    return choose(settings, &port, failure);
}

/* ---- the port ---- */

static enum error has_entry(struct storage *storage, const char *name, bool *ret_has)
{
    struct storage_file *file = NULL;
    enum error error = storage_open(storage, name, STORAGE_READ, &file);
    *ret_has = error == ERROR_NONE;
    if (*ret_has)
        storage_close(file);
    return error == ERROR_NOT_FOUND ? ERROR_NONE : error;
}

/* The mark is written before the metadata log, so a first start that is cut off repeats it. */
static enum error default_applies(struct node *node, bool *ret_applies)
{
    static const char text[] = "This directory began with the default of " KEY ".\n";
    const char *directory = node->settings->data_directory;
    enum error error = has_entry(node->data.storage, MARK_NAME, ret_applies);
    if (error != ERROR_NONE || *ret_applies || !node->data.fresh)
        return error;
    struct data_origin origin = data_origin_read(directory);
    if (origin.failed_errno != 0 || origin.has_run)
        return origin.failed_errno != 0 ? ERROR_STORAGE : ERROR_NONE;
    *ret_applies = true;
    return storage_write_whole(node->data.storage, MARK_NAME, text, sizeof text - 1);
}

enum error registry_port_bind(struct node *node)
{
    struct registry_port *port = &node->registry_port;
    const struct settings *settings = node->settings;
    struct failure failure = {0};
    bool applies = false;
    enum error error = choose(settings, &port->http, &node->failure);
    if (error != ERROR_NONE || port->http.listener == NULL)
        return error;
    if (is_set(settings, KEY)) {
        error = login_port_bind(&port->http, &failure);
        return error == ERROR_NONE
                   ? error
                   : failure_because(&node->failure, error, KEY ": %s", failure.where);
    }
    error = default_applies(node, &applies);
    if (error != ERROR_NONE)
        return failure_at(&node->failure, error, "%s/" MARK_NAME, settings->data_directory);
    if (applies)
        (void)login_port_bind(&port->http, &port->refusal);
    return ERROR_NONE;
}

enum error registry_port_serve(struct node *node)
{
    struct registry_port *port = &node->registry_port;
    monitor_enter(node->control.monitor);
    registry_warm(node->core.broker.registry);
    monitor_leave(node->control.monitor);
    if (!port->http.is_bound)
        return ERROR_NONE;
    const struct web_listener listener = login_port_take(&port->http, node);
    return rest_open(&listener, &port->rest);
}

void registry_port_report(struct node *node)
{
    const struct registry_port *port = &node->registry_port;
    /* A notice: of several nodes on one machine only the first can have the default. */
    if (port->refusal.code != ERROR_NONE && !node->registry_refusal_is_reported)
        report(REPORT_NOTICE, "registry_port_refused", "",
               "reason=\"%s\" lost=\"the schema registry's REST API on this node\" do=\"set " KEY
               " to a free port, or to none\"",
               port->refusal.where);
    node->registry_refusal_is_reported = port->refusal.code != ERROR_NONE;
    if (port->rest != NULL)
        report(REPORT_INFO, "registry_started", "", "host=\"%s\" port=%u tls=%s listener=%s",
               port->http.endpoint.host, port->http.endpoint.port,
               listener_protocol_has_tls(port->http.listener->protocol) ? "yes" : "no",
               port->http.listener->name);
}

void registry_port_close(struct registry_port *port)
{
    rest_close(port->rest);
    login_port_close(&port->http);
    *port = (struct registry_port){0};
}
