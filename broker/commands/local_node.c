/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the listeners as the node has read them. */
#include "commands/local_node.h"

#include "config/node/settings.h"

#include <stdio.h>
#include <unistd.h>

static void broker_add(struct brokers *brokers, const char *host, uint16_t port)
{
    struct foreign_address *address = &brokers->each[brokers->count++];
    bool is_any = host[0] == '\0' || strcmp(host, "0.0.0.0") == 0 || strcmp(host, "::") == 0;
    (void)snprintf(address->host, sizeof address->host, "%.255s", is_any ? "localhost" : host);
    address->port = port;
}

static void listeners_add(const struct settings *settings, enum listener_protocol wanted,
                          struct brokers *brokers)
{
    const char *list = config_set_get(settings->config, "listeners");
    const char *map = config_node_value(settings->config, "listener.security.protocol.map", NULL);
    struct slice text;
    while (list != NULL && brokers->count < ENDPOINTS_MAX && config_list_next(&list, &text)) {
        struct endpoint listener;
        if (endpoint_parse(text, &listener, NULL) == ERROR_NONE &&
            endpoint_protocol(map, listener.name, &listener.protocol, NULL) == ERROR_NONE &&
            listener.protocol == wanted && !settings_is_controllers(settings, listener.name))
            broker_add(brokers, listener.host, listener.port);
    }
}

void local_node_find(const char *protocol, struct brokers *ret_brokers)
{
    bool has_service = access(SERVICE_FILE, R_OK) == 0;
    const struct options options = {.config_file = has_service ? SERVICE_FILE : NULL,
                                    .container = !has_service};
    struct settings settings = {0};
    struct failure failure = {0};
    enum listener_protocol wanted;
    ret_brokers->count = 0;
    /* No node runs with a configuration that cannot be loaded, so that is no error here. */
    if (endpoint_protocol_parse(slice_of(protocol), &wanted) &&
        settings_load_keys(&options, &settings.config, &failure) == ERROR_NONE) {
        listeners_add(&settings, wanted, ret_brokers);
        config_set_free(settings.config);
    }
    if (ret_brokers->count == 0)
        broker_add(ret_brokers, "", BROKERS_DEFAULT_PORT);
}

const char *local_node_brokers(struct tool *tool, const char *protocol)
{
    struct brokers *brokers = tool_allocate(tool, 1, sizeof *brokers);
    const char *list = "";
    local_node_find(protocol, brokers);
    for (uint32_t i = 0; i < brokers->count; i++)
        list = tool_format(tool, "%s,%s:%u", list, brokers->each[i].host, brokers->each[i].port);
    return list + 1;
}
