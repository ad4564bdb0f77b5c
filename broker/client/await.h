/* SPDX-License-Identifier: Apache-2.0 */
/* Requests for procedures. The rules of base/procedure.h hold. */
#ifndef BROKER_CLIENT_AWAIT_H
#define BROKER_CLIENT_AWAIT_H

#include "base/procedure.h"
#include "handle/ask/backend.h"

struct broker;
struct client_consumer;
struct client_gather;
struct client_group_list;
struct client_request;
struct client_stats;
struct client_transaction;

/* Returns request->error. It uses the request's `done` and `context`. */
enum error client_request_await(struct procedure *self, struct client_request *request,
                                int64_t timeout_ms);

/* Waits for the requests that were sent, and cancels them after a cancel. Each has its own error.
 * Call it before any other await. The gather may then send more. */
enum error client_gather_await(struct procedure *self, struct client_gather *gather);

/* Each stat has its own error. It uses `done` and `context`. */
enum error client_stats_await(struct procedure *self, struct client_stats *stats,
                              int64_t timeout_ms);

/* Returns list->error. A null user has the node's own rights. It uses `done` and `context`. */
enum error client_group_list_await(struct procedure *self, struct client_group_list *list,
                                   struct broker *broker, struct slice user, int64_t timeout_ms);

/* Waits for the call that was just begun. It uses `done`. */
enum error client_transaction_await(struct procedure *self, struct client_transaction *transaction);

/* Ends the consumer, and waits until nothing is under way, also after a cancel. */
enum error client_consumer_end_await(struct procedure *self, struct client_consumer *consumer);

/* Brings a part of the catalog of a foreign cluster up to date. */
enum error client_refresh_await(struct procedure *self, struct broker *broker,
                                enum foreign_subject subject, struct slice name,
                                int64_t timeout_ms);

/* The same for all topics. */
enum error client_topics_refresh_await(struct procedure *self, struct broker *broker,
                                       int64_t timeout_ms);

#endif
