/* SPDX-License-Identifier: Apache-2.0 */
/* Runs handlers: quick ones on the caller's thread, the others on one thread of its own. One thread
 * is enough, and many requests then cost the node no more than one at a time. */
#ifndef BROKER_HTTP_WORKER_H
#define BROKER_HTTP_WORKER_H

#include "base/list.h"
#include "base/thread.h"
#include "http/reader.h"
#include "http/server.h"

#include <pthread.h>

struct http_connection;

enum { HTTP_CLIENT_BYTES = 64 };

/* The body of a response that is sent in pieces. */
struct http_stream {
    /* The worker's mutex guards these. */
    struct list link;    /* In worker->flowing, or in no list. */
    struct text waiting; /* The event thread has not taken these bytes yet. */
    size_t unsent_bytes;
    bool is_full;
    /* The application sets these before it hands the call to the event thread. */
    bool is_begun, is_aborted;
    int64_t length;
    /* Only the event thread uses these. */
    bool has_head, is_chunked;
    int64_t taken_bytes;
};

/* One request and its response. It has copies of everything, because the client may leave. */
struct http_call {
    struct list link;
    struct http_connection *connection; /* NULL: closed. The worker never looks at it. */
    struct http_server *server;
    size_t request_bytes, upload_bytes; /* Its parts of struct http_held. */
    int64_t began_ns;
    int64_t progress_ns;   /* When its upload last made progress, */
    size_t progress_bytes; /* and the size of the body then. */
    size_t service;
    const struct http_route *route;
    bool is_queued;
    bool is_away; /* The worker or the application has it. */
    struct http_reader reader;
    struct http_request request;
    struct http_response response;
    struct http_stream stream;
    char client[HTTP_CLIENT_BYTES];
};

struct http_worker {
    struct thread_pool pool;
    int wake;              /* An eventfd: a call is done. */
    pthread_mutex_t mutex; /* Guards everything below, and is held around quick handlers. */
    pthread_cond_t changed;
    void *contexts[HTTP_SERVICES_MAX];
    void *context_in_use; /* By the handler on the thread. */
    size_t queued;
    size_t lent; /* Calls that the application has. */
    struct list done;
    struct list flowing; /* Streams that have something for the event thread. */
};

void http_worker_open(struct http_worker *worker, int wake);
void http_worker_close(struct http_worker *worker);

void http_worker_set_context(struct http_worker *worker, size_t service, void *context);

/* True: the response is there. False: the worker has the call until http_worker_take_done. */
bool http_worker_run(struct http_worker *worker, struct http_call *call);

/* Counts a call that goes to the application. False: it has `lent_max` already. */
bool http_worker_lend(struct http_worker *worker, size_t lent_max);
/* The application is done with it. Any thread. */
void http_worker_give_back(struct http_worker *worker, struct http_call *call, bool wakes);

/* NULL: none. */
struct http_call *http_worker_take_done(struct http_worker *worker);

/* Frees the call if its handler has not begun. Otherwise http_worker_take_done returns it. */
void http_worker_cancel(struct http_worker *worker, struct http_call *call);

void http_call_free(struct http_call *call);
/* room.c: the call is counted no more. */
void http_room_give(struct http_call *call);

#endif
