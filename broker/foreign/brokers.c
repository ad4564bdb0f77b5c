/* SPDX-License-Identifier: Apache-2.0 */
/* The forms are those of librdkafka's bootstrap.servers. */
#include "foreign/brokers.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

enum { ENTRY_BYTES = FOREIGN_HOST_BYTES + 32 };

static const char separators[] = ", \t";

static bool port_parse(const char *text, uint16_t *ret_port)
{
    char *end;
    if (*text < '0' || *text > '9')
        return false;
    unsigned long port = strtoul(text, &end, 10);
    *ret_port = (uint16_t)port;
    return *end == '\0' && port >= 1 && port <= UINT16_MAX;
}

/* HOST, HOST:PORT, [ADDRESS], [ADDRESS]:PORT, or an IPv6 address alone. */
static bool address_parse(char *text, struct foreign_address *ret_address)
{
    char *host = text, *port = strchr(text, ':');
    if (text[0] == '[') {
        port = strchr(++host, ']');
        if (port == NULL || (port[1] != ':' && port[1] != '\0'))
            return false;
        *port = '\0';
        port = port[1] == ':' ? port + 1 : NULL;
    } else if (port != strrchr(text, ':')) {
        port = NULL;
    }
    ret_address->port = BROKERS_DEFAULT_PORT;
    if (port != NULL) {
        *port = '\0';
        if (!port_parse(port + 1, &ret_address->port))
            return false;
    }
    return (size_t)snprintf(ret_address->host, sizeof ret_address->host, "%s",
                            host[0] == '\0' ? "localhost" : host) < sizeof ret_address->host;
}

static enum error entry_parse(const char *text, size_t size, const char *protocol,
                              struct foreign_address *ret_address, struct failure *failure)
{
    char entry[ENTRY_BYTES];
    int shown = size < sizeof entry ? (int)size : 100;
    (void)snprintf(entry, sizeof entry, "%.*s", shown, text);
    char *address = strstr(entry, "://");
    if (address != NULL) {
        *address = '\0';
        address += strlen("://");
        address[strcspn(address, "/")] = '\0';
        if (protocol != NULL && strcasecmp(entry, protocol) != 0)
            return failure_because(failure, ERROR_INVALID_CONFIG,
                                   "%.*s: the scheme is not that of security.protocol, which is %s",
                                   shown, text, protocol);
    }
    if (size >= sizeof entry || !address_parse(address != NULL ? address : entry, ret_address))
        return failure_because(failure, ERROR_INVALID_CONFIG, "%.*s: a broker is HOST or HOST:PORT",
                               shown, text);
    return ERROR_NONE;
}

enum error brokers_parse(const char *list, const char *protocol, struct brokers *ret_brokers,
                         struct failure *failure)
{
    ret_brokers->count = 0;
    for (list += strspn(list, separators); *list != '\0'; list += strspn(list, separators)) {
        size_t size = strcspn(list, separators);
        if (ret_brokers->count == BROKERS_MAX)
            return failure_because(failure, ERROR_INVALID_CONFIG,
                                   "more than %d brokers are named: a few are enough", BROKERS_MAX);
        enum error error =
            entry_parse(list, size, protocol, &ret_brokers->each[ret_brokers->count++], failure);
        if (error != ERROR_NONE)
            return error;
        list += size;
    }
    if (ret_brokers->count == 0)
        return failure_because(failure, ERROR_INVALID_CONFIG,
                               "no broker is named, neither here nor by bootstrap.servers");
    return ERROR_NONE;
}
