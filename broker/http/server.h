/* SPDX-License-Identifier: Apache-2.0 */
/* An HTTP server on libevent's evhttp. It serves tables of routes and knows none of them. */
#ifndef BROKER_HTTP_SERVER_H
#define BROKER_HTTP_SERVER_H

#include "base/error.h"
#include "http/route.h"

enum {
    HTTP_SERVICES_MAX = 4,
    HTTP_HEAD_BYTES_MAX = 16 << 10,
    HTTP_BODY_BYTES_MAX = 64 << 10,
    HTTP_CONNECTIONS_MAX = 128,       /* One more closes the oldest that has sent no request. */
    HTTP_WAITING_MAX = 32,            /* Requests for the worker thread; more get 503. */
    HTTP_UNSENT_BYTES_MAX = 32 << 20, /* Beyond it the oldest unread responses are dropped. */
    HTTP_REQUEST_SECONDS = 5,         /* For a whole request, and for a pause of the reader. */
    HTTP_RESPONSE_SECONDS = 60,       /* From the request to the response's last byte. */
};

struct http_server;

struct http_service {
    const struct http_table *table;
    void *context; /* The first one: see http_server_set_context. */
    /* Not NULL: the routes are served only on connections to a loopback address, and only for a
     * Host that http_host_is_local accepts. Other machines get 403 with this line. */
    const char *refusal_for_other_machines;
};

struct http_server_options {
    int listener; /* A listening socket; the server's from now on, also when it cannot start. */
    struct http_service services[HTTP_SERVICES_MAX]; /* Searched in this order. */
    size_t service_count;
};

/* On a listener on loopback, every request's Host has to be local. */
enum error http_server_open(const struct http_server_options *options,
                            struct http_server **ret_server);

/* Sets the context that the handlers of `table` get. While it is NULL, their routes
 * answer 503. It waits for a handler that still uses the old context. Any thread but the server's
 * own. */
void http_server_set_context(struct http_server *server, const struct http_table *table,
                             void *context);

/* Waits for the handler under way. Accepts NULL. */
void http_server_close(struct http_server *server);

#endif
