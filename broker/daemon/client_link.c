/* SPDX-License-Identifier: Apache-2.0 */
/* The transport asks the cluster for addresses, and greets each broker with the login. */
#include "daemon/client_link.h"

#include "registry/remote/access.h"

#include <strings.h>
#include <sys/socket.h>

const char *client_property(const struct client_properties *properties, const char *key,
                            const char *otherwise)
{
    const char *value = login_value(properties->login, key);
    return value != NULL ? value : otherwise;
}

enum error client_property_choice(const struct client_properties *properties, const char *key,
                                  const char *const *words, size_t *ret_index,
                                  struct failure *failure)
{
    const char *value = client_property(properties, key, words[0]);
    for (*ret_index = 0; words[*ret_index] != NULL; ++*ret_index)
        if (strcasecmp(value, words[*ret_index]) == 0)
            return ERROR_NONE;
    return failure_because(failure, ERROR_INVALID_CONFIG, "%s cannot be \"%.100s\"", key, value);
}

static const char *registry_value(const void *login, const char *key)
{
    return login_value(login, key);
}

enum error client_properties_finish(struct client_properties *properties, const char *brokers,
                                    const char *registry, struct failure *failure)
{
    static const char *const families[] = {"any", "v4", "v6", NULL};
    const struct registry_properties for_registry = {registry_value, properties->login};
    size_t family = 0;
    enum error error = login_finish(properties->login, failure);
    if (error == ERROR_NONE)
        error = registry_access_read(registry, &for_registry, &properties->registry, failure);
    if (error == ERROR_NONE)
        error =
            client_property_choice(properties, "broker.address.family", families, &family, failure);
    if (error != ERROR_NONE)
        return error;
    if (family > 0)
        properties->address_family = family == 1 ? AF_INET : AF_INET6;
    if (brokers == NULL)
        brokers = client_property(properties, "bootstrap.servers", "");
    return brokers_parse(brokers, client_property(properties, "security.protocol", "plaintext"),
                         &properties->brokers, failure);
}

void client_properties_done(struct client_properties *properties)
{
    registry_access_free(properties->registry);
    login_free(properties->login);
}

static bool address_find(void *context, int32_t node_id, char ret_host[PEER_HOST_BYTES],
                         uint16_t *ret_port)
{
    _Static_assert((int)PEER_HOST_BYTES == (int)FOREIGN_HOST_BYTES, "a host is copied");
    struct foreign_cluster *cluster = *((struct client_link *)context)->cluster;
    struct foreign_address address;
    if (cluster == NULL || !foreign_address_find(cluster, node_id, &address))
        return false;
    memcpy(ret_host, address.host, sizeof address.host);
    *ret_port = address.port;
    return true;
}

static enum error greet(void *context, struct greeting *greeting)
{
    const struct client_link *link = context;
    /* A token's command gets the owner's time, and is named before the start gives up. */
    greeting->timeout_ms = link->login_timeout_ms;
    return login_greet(link->properties->login, greeting);
}

static void reported(void *context, int32_t node_id, const char *host, uint16_t port,
                     const char *reason)
{
    struct foreign_cluster *cluster = *((struct client_link *)context)->cluster;
    if (cluster != NULL)
        foreign_link_report(cluster, node_id, host, port, reason);
}

static void throttled(void *context, int32_t node_id, const char *host, uint16_t port,
                      const struct api *api, int64_t ms)
{
    struct foreign_cluster *cluster = *((struct client_link *)context)->cluster;
    if (cluster != NULL)
        foreign_link_throttle(cluster, node_id, host, port, api, ms);
}

enum error client_link_open(struct client_link *link, struct monitor *monitor,
                            struct failure *failure)
{
    const struct peers_options options = {
        .monitor = monitor,
        .address = address_find,
        .context = link,
        .client = {.greet = greet,
                   .reported = reported,
                   .throttled = throttled,
                   .id = client_property(link->properties, "client.id", link->id),
                   .address_family = link->properties->address_family}};
    return peers_open(&options, &link->peers, failure);
}
