/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the routes for each connection, because a running container can join further networks. */
#include "net/neighbour.h"

#include <fcntl.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* The columns behind the interface's name. Addresses are printed as they lie in memory. */
enum { DESTINATION, GATEWAY, FLAGS, REFERENCES, USES, METRIC, MASK, COLUMNS };
enum { ROUTES_BYTES_MAX = 4096 }; /* 31 routes. */

static bool route_parse(const char *line, uint32_t ret_columns[COLUMNS])
{
    line += strcspn(line, "\t\n");
    for (int i = 0; i < COLUMNS; i++) {
        char *end = NULL;
        if (*line != '\t')
            return false;
        ret_columns[i] = (uint32_t)strtoul(line, &end, 16);
        if (end == line)
            return false;
        line = end;
    }
    return true;
}

bool neighbour_in_routes(const char *routes, const struct address *local,
                         const struct address *peer)
{
    struct in6_addr ours, theirs;
    address_key(local, ours.s6_addr);
    address_key(peer, theirs.s6_addr);
    if (!IN6_IS_ADDR_V4MAPPED(&theirs) || IN6_ARE_ADDR_EQUAL(&ours, &theirs))
        return false;
    uint32_t host = theirs.s6_addr32[3], route[COLUMNS];
    bool is_on_link = false;
    for (const char *at = strchr(routes, '\n'); at != NULL; at = strchr(at + 1, '\n')) {
        if (!route_parse(at + 1, route))
            continue;
        if (route[GATEWAY] == host)
            return false;
        is_on_link |=
            route[GATEWAY] == 0 && route[MASK] != 0 && (host & route[MASK]) == route[DESTINATION];
    }
    return is_on_link;
}

void neighbour_local_host(int descriptor, const struct address *peer,
                          char ret_host[ADDRESS_TEXT_BYTES])
{
    struct address local = {.size = sizeof local.storage};
    char routes[ROUTES_BYTES_MAX + 1];
    ret_host[0] = '\0';
    int file = open("/proc/net/route", O_RDONLY | O_CLOEXEC);
    if (file < 0)
        return;
    ssize_t size = read(file, routes, ROUTES_BYTES_MAX);
    (void)close(file);
    if (size <= 0 || getsockname(descriptor, (struct sockaddr *)&local.storage, &local.size) != 0)
        return;
    routes[size] = '\0';
    if (neighbour_in_routes(routes, &local, peer))
        address_text(&local, ret_host);
}
