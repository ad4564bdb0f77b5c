/* SPDX-License-Identifier: Apache-2.0 */
/* Finds out whether the answers to ShareFetch reach their peer, because a queue must not count a
 * delivery that the network has lost.
 *
 * A connection is late while TCP resends, or takes longer than half a second for what it has sent.
 * A peer that merely does not read, or that crashes, does not make it late. `answers_late` of
 * struct net_options is called at each look while it is late, and once when that ends. On the
 * loop's thread, outside the monitor. */
#ifndef BROKER_NET_ARRIVAL_H
#define BROKER_NET_ARRIVAL_H

#include "net/connection.h"

/* Watches the connection until the peer has acknowledged all answers. */
void arrival_watch(struct connection *connection);

/* Takes a last look, before the socket is closed and the sessions end. */
void arrival_watch_end(struct connection *connection);

#endif
