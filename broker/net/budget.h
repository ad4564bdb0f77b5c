/* SPDX-License-Identifier: Apache-2.0 */
/* The memory that all clients' connections hold together: begun requests, requests under way,
 * answers not sent, and the open files of `topicfs files`. Ranges of files take none. They count as
 * ACCOUNT_REQUESTS, and the budget is the smaller of that kind's share and
 * topicfs.clients.bytes.max. Other nodes' requests count as ACCOUNT_REPLICATION, and have no
 * budget.
 *
 *   below half of the budget   only the limits of each connection hold
 *   above half                 a connection has one request under way at a time
 *   above three quarters       a Produce is not read, if those under way hold a quarter
 *   above all of it            the connections that hold the most are closed
 *
 * Waiting would not do for the last: begun requests give nothing back until they are read on.
 * Everything here runs on the loop's thread. */
#ifndef BROKER_NET_BUDGET_H
#define BROKER_NET_BUDGET_H

#include "net/connection.h"

/* A connection itself counts as ACCOUNT_CONNECTIONS. So do the requests of a closed one until they
 * have all ended, because closing cannot free them. */
size_t budget_connection_bytes(const struct net_listener *listener);
bool budget_admits_connection(const struct net_listener *listener);
void budget_connection_open(struct connection *connection);
void budget_connection_end(struct connection *connection);
void budget_connection_free(struct connection *connection);

/* Counts the request's arena as it is now. No other thread may be using it. */
void budget_count_request(struct exchange *exchange);

/* Lets the arena of a client's request grow by half of the account's share. */
void budget_limit_arena(struct exchange *exchange);

/* The request or its answer found no room. Names the memory limit, if that had lowered its bound.
 */
void budget_request_failed(const struct exchange *exchange);

/* Whether the loop may keep so many bytes of spare buffers. */
bool budget_keeps_spare(struct io_loop *loop, size_t spare_bytes);

/* From a timer, because the shares fall while nothing happens here. */
void budget_sweep(struct io_loop *loop);

/* Counts what the connection holds now. Beyond the budget it wakes all loops for budget_enforce. */
void budget_count(struct connection *connection);

/* It is a client's, and more than half of the budget is in use. */
bool budget_rations(const struct connection *connection);

/* Whether a Produce that takes `bytes` more has to wait. It waits only for other ones, which end
 * without any further reading. */
bool budget_defers_produce(const struct connection *connection, size_t bytes);

/* Beyond the budget: closes this loop's largest connections, if the loop has more than its share.
 */
void budget_enforce(struct io_loop *loop);

/* A connection came or went. Soon after many have gone, their memory goes back to the system. */
void budget_connections_changed(struct io_loop *loop);

#endif
