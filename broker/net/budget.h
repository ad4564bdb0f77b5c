/* SPDX-License-Identifier: Apache-2.0 */
/* The memory that all clients' connections hold together: begun requests, requests under way,
 * answers not sent, and the open files of `topicfs files`. Ranges of files take none. Other nodes'
 * connections are not counted.
 *
 *   below half of the budget   only the limits of each connection hold
 *   above half                 a connection has one request under way at a time
 *   above all of it            the connections that hold the most are closed
 *
 * Waiting would not do for the last: begun requests give nothing back until they are read on.
 * Everything here runs on the loop's thread. */
#ifndef BROKER_NET_BUDGET_H
#define BROKER_NET_BUDGET_H

#include "net/connection.h"

/* Counts what the connection holds now. Beyond the budget it wakes all loops for budget_enforce. */
void budget_count(struct connection *connection);

/* It is a client's, and more than half of the budget is in use. */
bool budget_rations(const struct connection *connection);

/* Beyond the budget: closes this loop's largest connections, if the loop has more than its share.
 */
void budget_enforce(struct io_loop *loop);

/* A connection came or went. Soon after many have gone, their memory goes back to the system. */
void budget_connections_changed(struct io_loop *loop);

#endif
