/* SPDX-License-Identifier: Apache-2.0 */
/* A cluster from Kafka's keys: controller.quorum.voters or .bootstrap.servers, and process.roles.
 * The listed controllers are the founders, and every other node joins them. */
#include "base/host_names.h"
#include "base/memory.h"
#include "base/report.h"
#include "config/node/data_origin.h"
#include "config/node/settings.h"
#include "net/address.h"

#include <ctype.h>
#include <signal.h>
#include <stdio.h>
#include <strings.h>
#include <time.h>

static const char voters_key[] = "controller.quorum.voters";
static const char servers_key[] = "controller.quorum.bootstrap.servers";

/* ---- the list and the roles ---- */

bool settings_has_role(const struct settings *settings, const char *role)
{
    const char *roles = config_node_value(settings->config, "process.roles", NULL);
    struct slice element;
    bool any = false;
    while (config_list_next(&roles, &element)) {
        if (slice_equals_text(element, role))
            return true;
        any = true;
    }
    return !any;
}

static int16_t roles_read(const struct settings *settings)
{
    if (!settings_has_role(settings, "broker"))
        return ROLES_CONTROLLER_ONLY;
    if (settings_has_role(settings, "controller"))
        return 0;
    if (config_set_get(settings->config, "default.replication.factor") != NULL)
        return ROLES_BROKER_ONLY | ROLES_OWN_DEFAULTS;
    if (config_set_get(settings->config, "min.insync.replicas") != NULL)
        return ROLES_BROKER_ONLY | ROLES_OWN_DEFAULTS | ROLES_ONLY_MINIMUM;
    return ROLES_BROKER_ONLY;
}

static uint32_t element_count(const struct settings *settings, const char *key)
{
    const char *list = config_node_value(settings->config, key, NULL);
    struct slice element;
    uint32_t count = 0;
    while (config_list_next(&list, &element))
        count++;
    return count;
}

/* Earlier releases ran a node alone when the list had one controller. Its directory stays alone,
 * unless it is a container's. A container's directory may become a cluster of one. A node
 * with only one role cannot run alone, so the package's first start does not bind it. */
static bool stays_alone(const struct settings *settings)
{
    if (!settings->container && settings->cluster.token_file == NULL)
        return true;
    bool may_stay = settings->earlier_data || (!settings->container && roles_read(settings) == 0);
    return settings->data_origin.is_apache || (may_stay && settings->data_origin.ran_alone);
}

static enum error list_read(struct settings *settings, struct failure *failure)
{
    struct cluster_settings *cluster = &settings->cluster;
    bool has_ids = element_count(settings, voters_key) > 0;
    const char *key = has_ids ? voters_key : servers_key;
    uint32_t count = element_count(settings, key);
    if (count == 0 ||
        (count == 1 && element_count(settings, servers_key) <= 1 && stays_alone(settings)))
        return ERROR_NONE;
    enum error error = cluster_controllers_parse(
        key, config_node_value(settings->config, key, NULL), cluster->nodes,
        has_ids ? cluster->voter_ids : NULL, &cluster->node_count, failure);
    if (error != ERROR_NONE)
        return error;
    cluster->kafka_key = key;
    cluster->voter_count = has_ids ? cluster->node_count : 0;
    cluster->roles = roles_read(settings);
    /* A single voter is this node when node.id has its default. */
    if (has_ids && cluster->wanted_node_id < 0 && count == 1 && cluster->roles == 0 &&
        cluster->voter_ids[0] == config_node_number(settings->config, "node.id"))
        cluster->wanted_node_id = cluster->voter_ids[0];
    return ERROR_NONE;
}

static enum error list_check(const struct settings *settings, struct failure *failure)
{
    const struct cluster_settings *cluster = &settings->cluster;
    bool is_broker_only = (cluster->roles & ROLES_BROKER_ONLY) != 0;
    if (cluster->voter_count > 0 && cluster->wanted_node_id < 0 && !is_broker_only)
        return failure_because(failure, ERROR_INVALID_CONFIG,
                               "%s needs node.id, to tell which controller this node is",
                               voters_key);
    if (settings->data_origin.is_apache)
        return failure_because(failure, ERROR_INVALID_CONFIG,
                               "%s holds data of an Apache Kafka cluster, and only a single node's "
                               "can be taken over: start with an empty directory",
                               settings->data_directory);
    if (cluster->self >= 0 && is_broker_only)
        return failure_because(failure, ERROR_INVALID_CONFIG,
                               "%s has this node's id %d, but process.roles has no controller: add "
                               "the role, or give this broker another node.id",
                               voters_key, (int)cluster->wanted_node_id);
    return ERROR_NONE;
}

/* ---- the token ---- */

/* A controllers' listener that the map lacks is PLAINTEXT, as in Kafka. */
static bool nodes_talk_plaintext(const struct settings *settings)
{
    const char *map = config_node_value(settings->config, "listener.security.protocol.map", NULL);
    const char *names = config_node_value(settings->config, "controller.listener.names", NULL);
    struct slice name;
    while (config_list_next(&names, &name)) {
        char text[ENDPOINT_NAME_BYTES];
        enum listener_protocol protocol = LISTENER_PLAINTEXT;
        (void)snprintf(text, sizeof text, "%.*s", SLICE_PRINT(name));
        for (char *at = text; *at != '\0'; at++)
            *at = (char)toupper((unsigned char)*at);
        if (endpoint_protocol(map, text, &protocol, NULL) == ERROR_NONE &&
            protocol != LISTENER_PLAINTEXT)
            return false;
    }
    return settings->listeners[settings->node_listener].protocol == LISTENER_PLAINTEXT;
}

static bool lacks_token(const struct settings *settings)
{
    return settings->cluster.token_file == NULL &&
           !(settings->container && nodes_talk_plaintext(settings));
}

/* The only controller is this broker, and no other node could join it. */
static bool is_single(const struct settings *settings)
{
    const struct cluster_settings *cluster = &settings->cluster;
    if (cluster->node_count != 1 || cluster->self != 0 || cluster->roles != 0 ||
        cluster->token_file != NULL)
        return false;
    const char *host = cluster->nodes[0].host;
    return lacks_token(settings) || strcasecmp(host, "localhost") == 0 ||
           strncmp(host, "127.", 4) == 0 || strcmp(host, "::1") == 0 ||
           strcmp(host, "0.0.0.0") == 0;
}

static enum error run_alone(struct settings *settings, struct failure *failure)
{
    settings->cluster.kafka_key = NULL;
    settings->cluster.node_count = settings->cluster.voter_count = 0;
    memory_free(settings->listeners);
    memory_free(settings->advertised);
    settings->listener_count = settings->node_listener = 0;
    return settings_choose_listeners(settings, failure);
}

/* ---- names that do not resolve yet ---- */

static bool resolves(const char *host, struct address *ret_address, struct failure *why)
{
    *why = (struct failure){0};
    return address_resolve(host, 0, ret_address, why) == ERROR_NONE;
}

/* A node that finds itself in the list by its address needs its own name, and cannot know which
 * that is. */
static bool list_resolves(const struct settings *settings, struct failure *why)
{
    const struct cluster_settings *cluster = &settings->cluster;
    bool all_resolve = true;
    if (cluster->voter_count > 0 || (cluster->roles & ROLES_BROKER_ONLY) != 0)
        return true;
    for (uint32_t i = 0; i < cluster->node_count; i++) {
        struct address address;
        struct failure failure;
        if (!resolves(cluster->nodes[i].host, &address, &failure)) {
            all_resolve = false;
            *why = failure;
        } else if (address_is_local(&address)) {
            return true;
        }
    }
    return all_resolve;
}

static bool is_listed_by_name(const struct settings *settings, const struct endpoint *listener)
{
    for (uint32_t i = 0; i < settings->cluster.node_count; i++) {
        if (strcmp(settings->cluster.nodes[i].host, listener->host) == 0)
            return true;
    }
    return false;
}

static bool names_resolve(const struct settings *settings, struct failure *why)
{
    const char *list = config_node_value(settings->config, "listeners", NULL);
    const char *advertised = config_node_value(settings->config, "advertised.listeners", NULL);
    struct slice element;
    struct endpoint listener;
    struct address address;
    while (config_list_next(&list, &element)) {
        if (endpoint_parse(element, &listener, NULL) == ERROR_NONE &&
            (settings->cluster.kafka_key != NULL ||
             !settings_is_controllers(settings, listener.name)) &&
            !resolves(listener.host, &address, why))
            return false;
    }
    while (advertised != NULL && config_list_next(&advertised, &element)) {
        if (endpoint_parse(element, &listener, NULL) == ERROR_NONE &&
            is_listed_by_name(settings, &listener))
            return true;
    }
    /* A node with listeners of its own may join by a list in which some names are gone for good. */
    bool may_join = settings->cluster.kafka_key == NULL && !settings->container &&
                    config_set_get(settings->config, "listeners") != NULL;
    return may_join || list_resolves(settings, why);
}

/* The signals are blocked and waited for, because process 1 ignores them without a handler. */
static enum error names_wait(const struct options *options, const struct settings *settings,
                             struct failure *failure)
{
    enum { ROUNDS_A_REPORT = 25 };
    const struct timespec pause = {.tv_nsec = 200L * 1000 * 1000};
    struct failure why = {0};
    struct name_waiter *waiter = options->name_waiter;
    sigset_t ending, before;
    enum error error = ERROR_NONE;
    (void)sigemptyset(&ending);
    (void)sigaddset(&ending, SIGTERM);
    (void)sigaddset(&ending, SIGINT);
    (void)pthread_sigmask(SIG_BLOCK, &ending, &before);
    /* Side by side, because each may take seconds. */
    for (uint32_t i = 0; i < settings->cluster.node_count; i++)
        host_prefetch(settings->cluster.nodes[i].host, HOST_ANY);
    for (uint32_t round = 0; error == ERROR_NONE && !names_resolve(settings, &why); round++) {
        settings_hide_secrets(options);
        if (waiter != NULL)
            waiter->waits(waiter, settings, why.where);
        if (round % ROUNDS_A_REPORT == 0)
            report(REPORT_INFO, "name_waiting", "", "reason=\"%s\" lost=nothing", why.where);
        if (sigtimedwait(&ending, NULL, &pause) > 0)
            error =
                failure_because(failure, ERROR_CLOSING, "stopped while waiting to %s", why.where);
    }
    if (waiter != NULL)
        waiter->waits(waiter, settings, NULL);
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    return error;
}

/* ---- all ---- */

enum error settings_choose_network(const struct options *options, struct settings *settings,
                                   struct failure *failure)
{
    const struct cluster_settings *cluster = &settings->cluster;
    enum error error = cluster->node_count == 0 ? list_read(settings, failure) : ERROR_NONE;
    bool starts = !options->recovers && options->diagnosis_file == NULL;
    if (error == ERROR_NONE && starts && (settings->container || cluster->node_count > 0))
        error = names_wait(options, settings, failure);
    if (error == ERROR_NONE)
        error = settings_choose_listeners(settings, failure);
    if (error != ERROR_NONE || cluster->kafka_key == NULL)
        return error;
    if (is_single(settings))
        return run_alone(settings, failure);
    if (lacks_token(settings))
        return failure_because(
            failure, ERROR_INVALID_CONFIG,
            "%s needs topicfs.token.file%s: a file with the secret that all nodes "
            "of the cluster share",
            cluster->kafka_key,
            settings->container ? " unless the listeners between nodes are PLAINTEXT" : "");
    return list_check(settings, failure);
}
