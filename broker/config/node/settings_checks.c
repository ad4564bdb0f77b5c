/* SPDX-License-Identifier: Apache-2.0 */
/* Refuses settings that would mislead clients, drop a protection or split a cluster. */
#include "config/node/settings.h"

#include "config/node/settings_mistakes.h"
#include "net/address.h"

#include <arpa/inet.h>
#include <stdlib.h>
#include <strings.h>

/* ---- names of certificates ---- */

static bool names_by_certificate(const struct settings *settings, const struct endpoint *listener)
{
    const char *asked = config_listener_value(settings->config, listener->name, "ssl.client.auth");
    return listener_protocol_has_tls(listener->protocol) &&
           !listener_protocol_has_sasl(listener->protocol) && strcasecmp(asked, "none") != 0;
}

/* On a data directory of release 0.1 the key was true by default, so rules may rely on it. */
static enum error check_earlier_names(const struct settings *settings, struct failure *failure)
{
    static const char key[] = "topicfs.principal.earlier.names";
    bool may_rely = config_node_boolean(settings->config, key);
    if (settings->earlier_data && config_set_get(settings->config, key) == NULL)
        for (uint32_t i = 0; i < settings->listener_count; i++)
            may_rely |= names_by_certificate(settings, &settings->listeners[i]);
    if (!may_rely)
        return ERROR_NONE;
    return failure_because(failure, ERROR_INVALID_CONFIG,
                           "%s: certificates no longer have their names of release 0.1; write "
                           "rules, quotas and super.users for Kafka's names, then set this key to "
                           "false",
                           key);
}

/* ---- addresses that clients are told ---- */

static bool is_every_address(const char *host)
{
    struct in_addr four;
    struct in6_addr six;
    if (inet_pton(AF_INET6, host, &six) == 1)
        return IN6_IS_ADDR_UNSPECIFIED(&six);
    return inet_pton(AF_INET, host, &four) == 1 && four.s_addr == INADDR_ANY;
}

static enum error check_advertised(struct settings *settings, struct failure *failure)
{
    static const char host_letters[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-%._:";
    enum error error = ERROR_NONE;
    for (uint32_t i = 0; error == ERROR_NONE && i < settings->listener_count; i++) {
        const struct endpoint *told = &settings->advertised[i];
        if (is_every_address(told->host) || told->host[strspn(told->host, host_letters)] != '\0')
            error = failure_because(failure, ERROR_INVALID_CONFIG,
                                    "advertised.listeners: clients of %s cannot connect to "
                                    "%.80s: give a name or an address of this machine",
                                    told->name, told->host);
    }
    return error;
}

/* ---- protocols ---- */

/* Each of these mistakes can leave a connection in clear that was meant to be encrypted. */
static enum error check_protocols(struct settings *settings, struct failure *failure)
{
    const struct config_set *config = settings->config;
    const char *map = config_node_value(config, "listener.security.protocol.map", NULL);
    struct failure wrong = {0};
    enum error error = ERROR_NONE;
    if (endpoint_check_map(map, &wrong) != ERROR_NONE)
        error = failure_because(failure, ERROR_INVALID_CONFIG, "listener.security.protocol.map: %s",
                                wrong.where);
    const char *wanted = config_set_get(config, "security.inter.broker.protocol");
    const struct endpoint *chosen = &settings->listeners[settings->node_listener];
    enum listener_protocol protocol = LISTENER_PLAINTEXT;
    if (error != ERROR_NONE || wanted == NULL ||
        (settings->cluster.roles & ROLES_CONTROLLER_ONLY) != 0 ||
        (endpoint_protocol_parse(slice_of(wanted), &protocol) && protocol == chosen->protocol))
        return error;
    return failure_because(failure, ERROR_INVALID_CONFIG,
                           "security.inter.broker.protocol is %s, but nodes would use the "
                           "listener %s, which has another protocol",
                           wanted, chosen->name);
}

/* ---- a member of a cluster, alone ---- */

/* Whether the list in `key` has a listener at this address. */
static bool is_listed(const struct settings *settings, const char *key,
                      const struct bootstrap_address *server, bool is_local)
{
    const char *list = config_node_value(settings->config, key, NULL);
    struct slice element;
    while (list != NULL && config_list_next(&list, &element)) {
        struct endpoint own;
        if (endpoint_parse(element, &own, NULL) != ERROR_NONE || own.port != server->port)
            continue;
        bool is_everywhere = own.host[0] == '\0' || is_every_address(own.host);
        struct address ours, theirs;
        uint8_t our_key[16], their_key[16];
        if (strcasecmp(own.host, server->host) == 0 || (is_everywhere && is_local))
            return true;
        if (is_everywhere || address_resolve(own.host, own.port, &ours, NULL) != ERROR_NONE ||
            address_resolve(server->host, server->port, &theirs, NULL) != ERROR_NONE)
            continue;
        address_key(&ours, our_key);
        address_key(&theirs, their_key);
        if (memcmp(our_key, their_key, sizeof our_key) == 0)
            return true;
    }
    return false;
}

/* Kafka's own server.properties names the node's own controller port there. */
static bool bootstraps_from_itself(const struct settings *settings)
{
    const char *list =
        config_node_value(settings->config, "controller.quorum.bootstrap.servers", NULL);
    struct bootstrap_address servers[FOUNDING_MEMBERS_MAX];
    uint32_t count = 0;
    if (cluster_nodes_parse(list, servers, &count, NULL) != ERROR_NONE)
        return false;
    if (count == 0)
        return true;
    struct address address;
    bool is_local = address_resolve(servers[0].host, 0, &address, NULL) == ERROR_NONE &&
                    address_is_local(&address);
    return is_listed(settings, "listeners", &servers[0], is_local) ||
           is_listed(settings, "advertised.listeners", &servers[0], is_local);
}

/* The voter's host says nothing: a single node in a container often has a service's name there. */
static bool is_the_voter(const struct settings *settings)
{
    const char *voters = config_node_value(settings->config, "controller.quorum.voters", NULL);
    struct slice voter;
    if (!config_list_next(&voters, &voter))
        return true;
    char *end = NULL;
    long id = strtol((const char *)voter.data, &end, 10);
    return *end == '@' && end != (const char *)voter.data && id == settings->node_id;
}

const char *settings_key_of_several_brokers(const struct settings *settings)
{
    static const char *const factors[] = {"default.replication.factor", "min.insync.replicas",
                                          "offsets.topic.replication.factor",
                                          "transaction.state.log.replication.factor"};
    for (size_t i = 0; i < sizeof factors / sizeof *factors; i++) {
        if (config_set_get(settings->config, factors[i]) != NULL &&
            config_node_number(settings->config, factors[i]) > 1)
            return factors[i];
    }
    return NULL;
}

/* Brokers of ZooKeeper do not name each other, so the settings seldom tell whether this one is
 * alone. The node asks ZooKeeper when it starts (daemon/sole_broker.h). */
static enum error check_zookeeper(struct settings *settings, struct failure *failure)
{
    const char *key = settings_key_of_several_brokers(settings);
    if (key == NULL)
        return ERROR_NONE;
    return failure_because(failure, ERROR_INVALID_CONFIG,
                           "zookeeper.connect forms no cluster here, and %s needs several "
                           "brokers: for a cluster, give every broker controller.quorum.voters",
                           key);
}

static bool has_zookeeper(const struct settings *settings)
{
    const char *zookeeper = config_node_value(settings->config, "zookeeper.connect", NULL);
    return zookeeper != NULL && zookeeper[0] != '\0';
}

/* NULL when the configuration is that of a single node. A list of several controllers never leaves
 * a node alone. */
static const char *sign_of_other_nodes(const struct settings *settings)
{
    if (!settings_has_role(settings, "controller"))
        return "process.roles says that the controller is another node";
    if (!settings_has_role(settings, "broker"))
        return "process.roles says that the brokers are other nodes";
    if (has_zookeeper(settings) && !settings->container)
        return "zookeeper.connect says that this node is part of a cluster";
    if (!is_the_voter(settings))
        return "controller.quorum.voters names another node as the controller";
    if (!bootstraps_from_itself(settings))
        return "controller.quorum.bootstrap.servers names no listener of this node";
    return NULL;
}

static enum error check_alone(struct settings *settings, struct failure *failure)
{
    if (settings->cluster.node_count > 0)
        return ERROR_NONE;
    const char *sign = sign_of_other_nodes(settings);
    if (sign == NULL)
        return has_zookeeper(settings) ? check_zookeeper(settings, failure) : ERROR_NONE;
    return failure_because(
        failure, ERROR_INVALID_CONFIG,
        "%s, but it would run alone: a cluster needs topicfs.token.file and "
        "controller.quorum.voters or topicfs.nodes; take the line out for a single node",
        sign);
}

enum error settings_check(struct settings *settings, struct failure *failure)
{
    enum error error = settings_mistakes_check(settings, failure);
    if (error == ERROR_NONE)
        error = check_earlier_names(settings, failure);
    if (error == ERROR_NONE)
        error = check_advertised(settings, failure);
    if (error == ERROR_NONE)
        error = check_protocols(settings, failure);
    return error == ERROR_NONE ? check_alone(settings, failure) : error;
}
