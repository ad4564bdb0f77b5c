/* SPDX-License-Identifier: Apache-2.0 */
/* Choosing and binding the schema registry's port.
 *
 * 8081 is also the port of the registry that a user may run already. So the default applies only to
 * a data directory that began with it, and a file there records that. */
#include "daemon/registry_port.h"

#include "base/report.h"
#include "config/node/data_origin.h"
#include "daemon/node.h"
#include "net/address.h"
#include "registry/rest/rest.h"

#include <stdio.h>
#include <unistd.h>

#define KEY "topicfs.registry.listener"
#define MARK_NAME "topicfs.registry"

enum { BACKLOG = 1024 };

static bool is_set(const struct settings *settings, const char *key)
{
    enum config_source source;
    (void)config_node_value(settings->config, key, &source);
    return source != CONFIG_SOURCE_DEFAULT;
}

/* A name that does not resolve is refused when the port is bound. */
static bool is_loopback(const struct endpoint *endpoint)
{
    struct address address;
    return address_resolve(endpoint->host, endpoint->port, &address, NULL) == ERROR_NONE &&
           address_is_loopback(&address);
}

/* ---- choosing ---- */

/* The listener of that name. Without a name: on loopback one that is open to this machine anyway,
 * otherwise the first that knows its clients, otherwise the first. NULL: there is none. */
static const struct endpoint *listener_choose(const struct settings *settings,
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

/* Basic and Bearer send the secret itself, as PLAIN does. */
static bool may_serve_other_machines(const struct settings *settings,
                                     const struct endpoint *listener)
{
    return settings->insecure || (settings_know_clients(settings, listener) &&
                                  listener_protocol_has_tls(listener->protocol));
}

/* A container whose listeners are set was described for Apache Kafka. Its own registry may share
 * the network with it, in a pod or on the host. */
static const struct endpoint *choose_default(const struct settings *settings,
                                             struct endpoint *endpoint)
{
    if (!settings->container)
        return listener_choose(settings, endpoint, false);
    if (is_set(settings, "listeners"))
        return NULL;
    struct endpoint everywhere = {.port = endpoint->port};
    const struct endpoint *listener = listener_choose(settings, &everywhere, false);
    if (listener != NULL && may_serve_other_machines(settings, listener))
        *endpoint = everywhere;
    return listener;
}

/* NULL in *ret_listener: no port is wanted. */
static enum error choose(const struct settings *settings, struct endpoint *ret_endpoint,
                         const struct endpoint **ret_listener, struct failure *failure)
{
    char named[ENDPOINT_NAME_BYTES + ENDPOINT_HOST_BYTES + 32];
    const char *value = config_node_value(settings->config, KEY, NULL);
    bool is_named = strstr(value, "://") != NULL;
    *ret_listener = NULL;
    if (strcmp(value, "none") == 0)
        return ERROR_NONE;
    (void)snprintf(named, sizeof named, "%s%s", is_named ? "" : "HTTP://", value);
    if (endpoint_parse(slice_of(named), ret_endpoint, NULL) != ERROR_NONE)
        return failure_because(failure, ERROR_INVALID_CONFIG,
                               KEY ": \"%s\" is not HOST:PORT, LISTENER://HOST:PORT or none",
                               value);
    if (!is_set(settings, KEY)) {
        *ret_listener = choose_default(settings, ret_endpoint);
        return ERROR_NONE;
    }
    *ret_listener = listener_choose(settings, ret_endpoint, is_named);
    if (*ret_listener == NULL)
        return failure_because(failure, ERROR_INVALID_CONFIG,
                               KEY ": listeners has no %s for clients, whose TLS and logins the "
                                   "registry could take",
                               is_named ? ret_endpoint->name : "listener");
    if (!is_loopback(ret_endpoint) && !may_serve_other_machines(settings, *ret_listener))
        return failure_because(failure, ERROR_INVALID_CONFIG,
                               KEY ": %s is not loopback, and listener %s lacks TLS or "
                                   "authentication: name one with SASL_SSL or with client "
                                   "certificates, or set topicfs.insecure=true",
                               value, (*ret_listener)->name);
    return ERROR_NONE;
}

enum error registry_port_check(const struct settings *settings, struct failure *failure)
{
    struct endpoint endpoint;
    const struct endpoint *listener;
    return choose(settings, &endpoint, &listener, failure);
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
    if (error != ERROR_NONE || *ret_applies || !node->data.fresh || data_origin_has_run(directory))
        return error;
    *ret_applies = true;
    return storage_write_whole(node->data.storage, MARK_NAME, text, sizeof text - 1);
}

static enum error listen_at(struct registry_port *port, struct failure *failure)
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

enum error registry_port_bind(struct node *node)
{
    struct registry_port *port = &node->registry_port;
    const struct settings *settings = node->settings;
    const struct endpoint *listener;
    struct failure failure = {0};
    bool applies = false;
    enum error error = choose(settings, &port->endpoint, &listener, &node->failure);
    if (error != ERROR_NONE || listener == NULL)
        return error;
    port->listener = (uint32_t)(listener - settings->listeners);
    if (is_set(settings, KEY)) {
        error = listen_at(port, &failure);
        return error == ERROR_NONE
                   ? error
                   : failure_because(&node->failure, error, KEY ": %s", failure.where);
    }
    error = default_applies(node, &applies);
    if (error != ERROR_NONE)
        return failure_at(&node->failure, error, "%s/" MARK_NAME, settings->data_directory);
    if (applies)
        (void)listen_at(port, &port->refusal);
    return ERROR_NONE;
}

enum error registry_port_serve(struct node *node)
{
    struct registry_port *port = &node->registry_port;
    const struct endpoint *listener = &node->settings->listeners[port->listener];
    if (!port->is_bound)
        return ERROR_NONE;
    const struct rest_options options = {.socket = port->socket,
                                         .monitor = node->control.monitor,
                                         .broker = &node->core.broker,
                                         .listener_name = listener->name,
                                         .needs_login =
                                             listener_protocol_has_sasl(listener->protocol),
                                         .tls = node->certificates.contexts[port->listener],
                                         .oauth = node->token_keys.listeners[port->listener]};
    port->is_bound = false;
    return rest_open(&options, &port->rest);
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
               port->endpoint.host, port->endpoint.port,
               node->certificates.contexts[port->listener] == NULL ? "no" : "yes",
               node->settings->listeners[port->listener].name);
}

void registry_port_close(struct registry_port *port)
{
    rest_close(port->rest);
    if (port->is_bound)
        (void)close(port->socket);
    *port = (struct registry_port){0};
}
