/* SPDX-License-Identifier: Apache-2.0 */
/* The state of a server and its connections. Only the event thread uses it. */
#ifndef BROKER_HTTP_CONNECTION_H
#define BROKER_HTTP_CONNECTION_H

#include "base/table.h"
#include "http/worker.h"

#include <event2/event.h>
#include <event2/http.h>
#include <stdatomic.h>

struct evconnlistener;

enum http_phase {
    HTTP_IDLE,      /* Between two requests. */
    HTTP_RECEIVING, /* Also before the first request. */
    HTTP_ANSWERING,
    HTTP_DELAYING, /* The response is there, and is sent at the deadline. */
    HTTP_CLOSING,
};

struct http_connection {
    struct list link;
    UT_hash_handle hh;
    struct http_server *server;
    struct evhttp_connection *peer;
    struct event *deadline;
    enum http_phase phase;
    bool is_on_loopback;
    bool is_unframed;      /* Only the close tells the client where the response ends. */
    size_t received_bytes; /* Not in a call yet, or in a delayed one. */
    struct evhttp_request *unanswered; /* While there is a `call`. */
    struct http_call *call;
};

struct http_server {
    struct http_server_options options;
    bool is_on_loopback;
    pthread_t thread;
    pthread_t event_thread; /* The same, set by the thread itself before its first request. */
    bool has_thread;
    bool is_lending; /* The application takes a request now. */
    atomic_bool stops;
    atomic_size_t answered_bytes; /* The application's answers, on their way to the event thread. */
    int wake;                     /* An eventfd: a call is done, or the server stops. */
    struct http_worker worker;
    struct event_base *base;
    struct evhttp *http;
    struct evconnlistener *listener;
    struct event *woken;
    struct event *adoption;
    struct bufferevent *accepted; /* Not in `connections` yet. */
    struct list connections;      /* By their last request or progress, the oldest first. */
    struct http_connection *by_peer;
    size_t received_bytes;  /* In connections, and in calls that the application has. */
    size_t responded_bytes; /* Since the unsent bytes were last counted. */
};

bool http_socket_is_on_loopback(int descriptor);

/* Callbacks for libevent; the argument is the server. */
struct bufferevent *http_socket_new(struct event_base *base, void *argument);
void http_adoption_due(evutil_socket_t unused, short events, void *argument);

/* NULL: the connection was never adopted. */
struct http_connection *http_connection_of(struct http_server *server,
                                           struct evhttp_request *incoming);

/* The request is whole: the connection keeps the call until http_connection_respond. */
void http_connection_begin(struct http_connection *connection, struct evhttp_request *incoming,
                           struct http_call *call);

/* Sends the response of connection->call, after its delay, and frees the call. */
void http_connection_respond(struct http_connection *connection);

/* The connection may be in use further up the stack, so its timer closes it. */
void http_connection_close_soon(struct http_connection *connection);
/* Prepares the head of the response. False: it cannot be sent. */
bool http_connection_add_headers(struct http_connection *connection, int64_t length);
/* Moves `body` to the request's output buffer. False: memory was refused. */
bool http_connection_add_body(struct http_connection *connection, struct text *body);
/* Counts bytes that are about to be sent. It may close connections, also this one. */
void http_server_make_room(struct http_server *server, size_t size);
/* Frees the call, just before the end of its response is sent. */
void http_connection_finish(struct http_connection *connection);

/* False: the caller is the event thread, which sends the answers next. Any thread. */
bool http_server_needs_waking(const struct http_server *server);

/* ---- stream.c ---- */

void http_streams_flush(struct http_server *server);
/* The application has ended the stream of connection->call. */
void http_stream_finish(struct http_connection *connection);
/* An unframed response has been sent whole, or its connection closes before that. */
void http_unframed_end(struct http_connection *connection, bool is_whole);

#endif
