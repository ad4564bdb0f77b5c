/* SPDX-License-Identifier: Apache-2.0 */
/* Tells another container of the same network from a client that came through a published port.
 * The engine forwards such a port from the network's gateway, or from the container's own address.
 * IPv4 only. */
#ifndef BROKER_NET_NEIGHBOUR_H
#define BROKER_NET_NEIGHBOUR_H

#include "net/address.h"

/* `routes` is the text of /proc/net/route. True for a peer that is reached without a gateway, and
 * is neither a gateway nor the local address. Pure. */
bool neighbour_in_routes(const char *routes, const struct address *local,
                         const struct address *peer);

/* The local address of a connected socket if its peer is a neighbour, otherwise "". */
void neighbour_local_host(int descriptor, const struct address *peer,
                          char ret_host[ADDRESS_TEXT_BYTES]);

#endif
