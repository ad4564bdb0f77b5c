/* SPDX-License-Identifier: Apache-2.0 */
/* Where the node listens, what it speaks there, and what clients are told of it. */
#include "base/memory.h"
#include "config/node/settings.h"
#include "net/address.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

bool settings_is_controllers(const struct settings *settings, const char *listener)
{
    const char *names = config_node_value(settings->config, "controller.listener.names", NULL);
    struct slice name;
    while (config_list_next(&names, &name)) {
        if (strlen(listener) == name.size &&
            strncasecmp(listener, (const char *)name.data, name.size) == 0)
            return true;
    }
    return false;
}

static bool is_controller_only(const struct settings *settings)
{
    return (settings->cluster.roles & ROLES_CONTROLLER_ONLY) != 0;
}

static enum error choose_protocol(const struct settings *settings, struct endpoint *endpoint,
                                  struct failure *failure)
{
    const char *map = config_node_value(settings->config, "listener.security.protocol.map", NULL);
    enum error error = endpoint_protocol(map, endpoint->name, &endpoint->protocol, failure);
    if (error != ERROR_NONE && settings_is_controllers(settings, endpoint->name)) {
        if (failure != NULL)
            *failure = (struct failure){0}; /* PLAINTEXT when the map has none (KafkaConfig). */
        return ERROR_NONE;
    }
    if (error != ERROR_NONE)
        return error;
    return ERROR_NONE;
}

/* What clients are told when nothing is set: the listener's own address, or this machine's name
 * when it listens on every address. */
static void advertise_by_default(struct endpoint *endpoint)
{
    bool every = endpoint->host[0] == '\0' || strcmp(endpoint->host, "0.0.0.0") == 0 ||
                 strcmp(endpoint->host, "::") == 0;
    if (every && gethostname(endpoint->host, sizeof endpoint->host - 1) != 0)
        (void)snprintf(endpoint->host, sizeof endpoint->host, "localhost");
}

static enum error choose_advertised(struct settings *settings, struct failure *failure)
{
    struct endpoint listed[ENDPOINTS_MAX];
    uint32_t count = 0;
    const char *list = config_node_value(settings->config, "advertised.listeners", NULL);
    if (list != NULL) {
        enum error error =
            endpoint_parse_list("advertised.listeners", list, listed, &count, failure);
        if (error != ERROR_NONE)
            return error;
    }
    for (uint32_t i = 0; i < settings->listener_count; i++) {
        settings->advertised[i] = settings->listeners[i];
        advertise_by_default(&settings->advertised[i]);
    }
    for (uint32_t i = 0; i < count; i++) {
        uint32_t at = 0;
        while (at < settings->listener_count &&
               strcmp(settings->listeners[at].name, listed[i].name) != 0)
            at++;
        if (at == settings->listener_count &&
            (settings_is_controllers(settings, listed[i].name) || is_controller_only(settings)))
            continue;
        if (at == settings->listener_count)
            return failure_because(failure, ERROR_INVALID_CONFIG,
                                   "advertised.listeners: listeners has no %s", listed[i].name);
        /* An empty host is this machine's name, as in Kafka, unless only loopback is served. */
        if (listed[i].host[0] == '\0' && settings->listeners[at].is_kept_to_machine)
            memcpy(listed[i].host, settings->listeners[at].host, sizeof listed[i].host);
        if (listed[i].host[0] == '\0')
            advertise_by_default(&listed[i]);
        settings->advertised[at] = listed[i];
    }
    return ERROR_NONE;
}

/* A node of a list listens where the list says it is, and for this machine on loopback too: that is
 * the same listener, so who comes in there is told the other nodes' addresses on the network. */
static enum error listen_as_listed(struct settings *settings, struct failure *failure)
{
    struct cluster_settings *cluster = &settings->cluster;
    enum error error = cluster_self_by_address(cluster, &cluster->self, failure);
    if (error != ERROR_NONE)
        return error;
    const struct bootstrap_address *self = &cluster->nodes[cluster->self];
    struct address address;
    error = address_resolve(self->host, self->port, &address, failure);
    if (error != ERROR_NONE)
        return error;
    struct endpoint *listener = &settings->listeners[settings->listener_count++];
    *listener = (struct endpoint){.name = "PLAINTEXT", .port = self->port};
    memcpy(listener->host, self->host, sizeof self->host);
    if (!address_is_loopback(&address))
        settings->listeners[settings->listener_count++] =
            (struct endpoint){.name = "PLAINTEXT", .host = "127.0.0.1", .port = self->port};
    return choose_advertised(settings, failure);
}

static bool listeners_are_set(const struct settings *settings)
{
    enum config_source source;
    (void)config_node_value(settings->config, "listeners", &source);
    return source != CONFIG_SOURCE_DEFAULT;
}

/* The others know this node by what the list says, unless it is told to say something else. */
static void advertise_as_listed(struct settings *settings)
{
    const struct cluster_settings *cluster = &settings->cluster;
    bool is_told = config_node_value(settings->config, "advertised.listeners", NULL) != NULL;
    if (cluster->self < 0 || (is_told && cluster->kafka_key == NULL))
        return;
    const struct bootstrap_address *self = &cluster->nodes[cluster->self];
    for (uint32_t i = 0; i < settings->listener_count; i++) {
        struct endpoint *told = &settings->advertised[i];
        if (cluster->kafka_key == NULL ? told->port != self->port
                                       : !settings_is_controllers(settings, told->name))
            continue;
        memcpy(told->host, self->host, sizeof self->host);
        told->port = self->port;
    }
}

/* Only a controller in a cluster from Kafka's keys opens the controllers' listeners. They come
 * last, because the first listener is the one that tools use. A node of topicfs.nodes that has no
 * other listener serves clients there. */
static enum error sort_out_controllers(struct settings *settings, struct failure *failure)
{
    struct endpoint controllers[ENDPOINTS_MAX];
    uint32_t kept = 0, count = 0;
    bool from_kafka = settings->cluster.kafka_key != NULL;
    for (uint32_t i = 0; i < settings->listener_count; i++) {
        if (settings_is_controllers(settings, settings->listeners[i].name))
            controllers[count++] = settings->listeners[i];
        else if (!is_controller_only(settings))
            settings->listeners[kept++] = settings->listeners[i];
    }
    if (from_kafka && kept == 0 && !is_controller_only(settings))
        return failure_because(failure, ERROR_INVALID_CONFIG,
                               "process.roles has broker, but listeners has none for clients");
    if (count == 0 && is_controller_only(settings))
        return failure_because(failure, ERROR_INVALID_CONFIG,
                               "process.roles is controller, but listeners has none of "
                               "controller.listener.names");
    if (kept > 0 && !(from_kafka && settings_has_role(settings, "controller")))
        count = 0;
    memcpy(settings->listeners + kept, controllers, count * sizeof *controllers);
    settings->listener_count = kept + count;
    return ERROR_NONE;
}

/* Kafka's list has the ports of the controllers' listeners, and its voters have ids. */
static int32_t self_of(const struct settings *settings)
{
    const struct cluster_settings *cluster = &settings->cluster;
    for (uint32_t i = 0; i < cluster->voter_count; i++) {
        if (cluster->voter_ids[i] == cluster->wanted_node_id)
            return (int32_t)i;
    }
    if (cluster->voter_count > 0 || (cluster->roles & ROLES_BROKER_ONLY) != 0)
        return -1;
    int32_t self = cluster_self_by_port(cluster, settings->advertised, settings->listener_count);
    return self >= 0 ? self
                     : cluster_self_by_port(cluster, settings->listeners, settings->listener_count);
}

bool settings_know_clients(const struct settings *settings, const struct endpoint *listener)
{
    const char *wanted = config_listener_value(settings->config, listener->name, "ssl.client.auth");
    return listener_protocol_has_sasl(listener->protocol) ||
           (listener->protocol == LISTENER_SSL && strcasecmp(wanted, "required") == 0);
}

/* A listener without a host is on every address of the machine, as in Apache Kafka's own file. A
 * node alone cannot tell clients without SASL from strangers: then it keeps to this machine. */
static void keep_to_machine(struct settings *settings)
{
    if (settings->cluster.node_count > 0 ||
        config_node_boolean(settings->config, "topicfs.insecure"))
        return;
    for (uint32_t i = 0; i < settings->listener_count; i++) {
        struct endpoint *listener = &settings->listeners[i];
        if (listener->host[0] != '\0' || settings_know_clients(settings, listener))
            continue;
        memcpy(listener->host, "127.0.0.1", sizeof "127.0.0.1");
        listener->is_kept_to_machine = true;
        settings->kept_to_machine = true;
    }
}

/* A single container without settings serves its host through the published port 9092, and other
 * containers at its own address. */
static enum error listen_for_container(struct settings *settings, struct failure *failure)
{
    settings->listeners[settings->listener_count++] =
        (struct endpoint){.name = "PLAINTEXT", .port = 9092};
    keep_to_machine(settings);
    settings->advertised[0] =
        (struct endpoint){.name = "PLAINTEXT", .host = "localhost", .port = 9092};
    settings->tells_neighbours = true;
    return choose_protocol(settings, &settings->listeners[0], failure);
}

static enum error choose_listeners(struct settings *settings, struct failure *failure)
{
    struct cluster_settings *cluster = &settings->cluster;
    settings->listeners = memory_allocate_array(ENDPOINTS_MAX, sizeof *settings->listeners);
    settings->advertised = memory_allocate_array(ENDPOINTS_MAX, sizeof *settings->advertised);
    if (settings->listeners == NULL || settings->advertised == NULL)
        return ERROR_OUT_OF_MEMORY;
    if (cluster->node_count > 0 && cluster->kafka_key == NULL && !listeners_are_set(settings))
        return listen_as_listed(settings, failure);
    if (settings->container && cluster->node_count == 0 && !listeners_are_set(settings))
        return listen_for_container(settings, failure);
    const char *list = config_node_value(settings->config, "listeners", NULL);
    enum error error = endpoint_parse_list("listeners", list, settings->listeners,
                                           &settings->listener_count, failure);
    if (error == ERROR_NONE)
        error = sort_out_controllers(settings, failure);
    for (uint32_t i = 0; error == ERROR_NONE && i < settings->listener_count; i++)
        error = choose_protocol(settings, &settings->listeners[i], failure);
    if (error == ERROR_NONE) {
        keep_to_machine(settings);
        error = choose_advertised(settings, failure);
    }
    if (error != ERROR_NONE)
        return error;
    cluster->self = self_of(settings);
    advertise_as_listed(settings);
    return ERROR_NONE;
}

/* inter.broker.listener.name; when it is not set the one that is called as the protocol for nodes,
 * as in Kafka, or else the first one. */
static enum error choose_node_listener(struct settings *settings, struct failure *failure)
{
    const char *name = config_node_value(settings->config, "inter.broker.listener.name", NULL);
    const char *wanted = name;
    if (name == NULL)
        wanted = config_node_value(settings->config, "security.inter.broker.protocol", NULL);
    for (uint32_t i = 0; i < settings->listener_count; i++) {
        if (strcasecmp(settings->listeners[i].name, wanted) == 0) {
            settings->node_listener = i;
            return ERROR_NONE;
        }
    }
    if (name == NULL || is_controller_only(settings))
        return ERROR_NONE;
    return failure_because(failure, ERROR_INVALID_CONFIG,
                           "inter.broker.listener.name: listeners has no %s", name);
}

enum error settings_choose_listeners(struct settings *settings, struct failure *failure)
{
    enum error error = choose_listeners(settings, failure);
    return error == ERROR_NONE ? choose_node_listener(settings, failure) : error;
}

/* 0: the key is not set with the listener's prefix. */
static uint32_t own_number(const struct config_set *config, const char *listener, const char *key)
{
    return config_listener_has_own(config, listener, key)
               ? (uint32_t)strtoul(config_listener_value(config, listener, key), NULL, 10)
               : 0;
}

struct net_listener_limits settings_listener_limits(const struct settings *settings,
                                                    const char *listener)
{
    const struct config_set *config = settings->config;
    return (struct net_listener_limits){
        .has_clients_max = config_listener_has_own(config, listener, "max.connections"),
        .clients_max = own_number(config, listener, "max.connections"),
        .rate_max = own_number(config, listener, "max.connection.creation.rate")};
}
