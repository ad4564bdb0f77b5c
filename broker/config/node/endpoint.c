/* SPDX-License-Identifier: Apache-2.0 */
/* Listener lists, by Kafka's rules (SocketServerConfigs.listenerListToEndPoints). */
#include "config/node/endpoint.h"

#include "base/typed_text.h"
#include "config/config.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

static enum error refuse(struct failure *failure, struct slice text, const char *why)
{
    return failure_because(failure, ERROR_INVALID_CONFIG, "\"%.*s\" %s", SLICE_PRINT(text), why);
}

static bool name_valid(struct slice name)
{
    if (name.size == 0 || name.size >= ENDPOINT_NAME_BYTES)
        return false;
    for (size_t i = 0; i < name.size; i++) {
        if (!isalnum(name.data[i]) && name.data[i] != '_' && name.data[i] != '-' &&
            name.data[i] != '.')
            return false;
    }
    return true;
}

static bool port_parse(struct slice text, uint16_t *ret_port)
{
    uint32_t port = 0;
    if (text.size == 0 || text.size > 5)
        return false;
    for (size_t i = 0; i < text.size; i++) {
        if (!isdigit(text.data[i]))
            return false;
        port = port * 10 + (uint32_t)(text.data[i] - '0');
    }
    *ret_port = (uint16_t)port;
    return port <= UINT16_MAX;
}

enum error endpoint_parse(struct slice text, struct endpoint *ret_endpoint, struct failure *failure)
{
    const uint8_t *scheme = memmem(text.data, text.size, "://", 3);
    if (scheme == NULL)
        return refuse(failure, text, "is not NAME://HOST:PORT");
    struct slice name = slice_from(text.data, (size_t)(scheme - text.data));
    struct slice rest = slice_from(scheme + 3, text.size - name.size - 3);
    const uint8_t *colon = memrchr(rest.data, ':', rest.size);
    if (!name_valid(name) || colon == NULL)
        return refuse(failure, text, "is not NAME://HOST:PORT");
    struct slice host = slice_from(rest.data, (size_t)(colon - rest.data));
    struct slice port = slice_from(colon + 1, rest.size - host.size - 1);

    struct endpoint endpoint = {0};
    if (!port_parse(port, &endpoint.port))
        return refuse(failure, text, "has no port from 0 to 65535");
    if (host.size >= 2 && host.data[0] == '[' && host.data[host.size - 1] == ']')
        host = slice_from(host.data + 1, host.size - 2);
    if (host.size >= ENDPOINT_HOST_BYTES || memchr(host.data, '/', host.size) != NULL)
        return refuse(failure, text, "has no valid host");
    for (size_t i = 0; i < name.size; i++)
        endpoint.name[i] = (char)toupper(name.data[i]);
    memcpy(endpoint.host, host.data, host.size);
    *ret_endpoint = endpoint;
    return ERROR_NONE;
}

enum error endpoint_parse_list(const char *key, const char *list, struct endpoint *ret_endpoints,
                               uint32_t *ret_count, struct failure *failure)
{
    uint32_t count = 0;
    struct slice element;
    while (config_list_next(&list, &element)) {
        if (count == ENDPOINTS_MAX)
            return failure_because(failure, ERROR_INVALID_CONFIG, "%s: more than %d", key,
                                   ENDPOINTS_MAX);
        enum error error = endpoint_parse(element, &ret_endpoints[count], failure);
        if (error != ERROR_NONE)
            return failure_at(failure, error, "%s", key);
        for (uint32_t i = 0; i < count; i++) {
            if (strcmp(ret_endpoints[i].name, ret_endpoints[count].name) == 0)
                return failure_because(failure, ERROR_INVALID_CONFIG, "%s: two are named %s", key,
                                       ret_endpoints[i].name);
        }
        count++;
    }
    if (count == 0)
        return failure_because(failure, ERROR_INVALID_CONFIG, "%s: none is given", key);
    *ret_count = count;
    return ERROR_NONE;
}

bool endpoint_protocol_parse(struct slice text, enum listener_protocol *ret_protocol)
{
    static const char *const names[] = {
        [LISTENER_PLAINTEXT] = "PLAINTEXT",
        [LISTENER_SSL] = "SSL",
        [LISTENER_SASL_PLAINTEXT] = "SASL_PLAINTEXT",
        [LISTENER_SASL_SSL] = "SASL_SSL",
    };
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (text.size == strlen(names[i]) &&
            strncasecmp((const char *)text.data, names[i], text.size) == 0) {
            *ret_protocol = (enum listener_protocol)i;
            return true;
        }
    }
    return false;
}

/* Takes NAME:PROTOCOL apart; blanks around the colon do not count. False without a colon. */
static bool entry_split(struct slice entry, struct slice *ret_name, struct slice *ret_protocol)
{
    const uint8_t *colon = memchr(entry.data, ':', entry.size);
    if (colon == NULL)
        return false;
    size_t size = (size_t)(colon - entry.data);
    *ret_name = typed_trim(slice_from(entry.data, size));
    *ret_protocol = typed_trim(slice_from(colon + 1, entry.size - size - 1));
    return true;
}

/* The first entry for `name` counts. */
static enum error protocol_find(const char *map, struct slice name,
                                enum listener_protocol *ret_protocol, struct failure *failure)
{
    struct slice entry, listed, protocol;
    while (config_list_next(&map, &entry)) {
        if (!entry_split(entry, &listed, &protocol))
            return refuse(failure, entry, "is not NAME:PROTOCOL");
        if (listed.size != name.size ||
            strncasecmp((const char *)listed.data, (const char *)name.data, name.size) != 0)
            continue;
        if (!endpoint_protocol_parse(protocol, ret_protocol))
            return refuse(failure, entry,
                          "has none of PLAINTEXT, SSL, SASL_PLAINTEXT and SASL_SSL");
        return ERROR_NONE;
    }
    return failure_because(failure, ERROR_INVALID_CONFIG,
                           "listener.security.protocol.map has no protocol for %.*s",
                           SLICE_PRINT(name));
}

enum error endpoint_protocol(const char *map, const char *name,
                             enum listener_protocol *ret_protocol, struct failure *failure)
{
    return protocol_find(map, slice_of(name), ret_protocol, failure);
}

enum error endpoint_check_map(const char *map, struct failure *failure)
{
    struct slice entry, name, text;
    for (const char *rest = map; config_list_next(&rest, &entry);) {
        enum listener_protocol protocol, first;
        if (!entry_split(entry, &name, &text))
            return refuse(failure, entry, "is not NAME:PROTOCOL");
        if (!endpoint_protocol_parse(text, &protocol))
            return refuse(failure, entry,
                          "has none of PLAINTEXT, SSL, SASL_PLAINTEXT and SASL_SSL");
        if (protocol_find(map, name, &first, NULL) == ERROR_NONE && first != protocol)
            return refuse(failure, entry, "gives its listener a second protocol");
    }
    return ERROR_NONE;
}
