/* SPDX-License-Identifier: Apache-2.0 */
/* One HTTP request and its answer, through libcurl. It blocks, and follows no redirect. */
#ifndef BROKER_HTTP_CLIENT_EXCHANGE_H
#define BROKER_HTTP_CLIENT_EXCHANGE_H

#include "base/buffer.h"
#include "http/client/address.h"
#include "http/client/libraries.h"

#include <stdatomic.h>

enum { HEADERS_MAX = 12 };

struct header {
    const char *name;
    const char *value;
};

/* Certificates and a key in PEM. An empty text is not set. */
struct channel_tls {
    struct text authorities;            /* In place of the system's. */
    const char *ca_file, *ca_directory; /* The same, as paths. NULL: not set. */
    struct text certificates, key;
    bool skips_name;
    const char *hint; /* Names the setting that mends a refused certificate. */
};

/* A thread's means to talk to servers, for one job. */
struct channel {
    const struct libraries *libraries;
    CURL *handle; /* Keeps the thread's connections. */
    const struct channel_tls *tls;
    const atomic_bool *is_stopped; /* Ends a request within a second. May be NULL. */
    const int *socket;             /* So does a shutdown or a reset of this socket. May be NULL. */
    /* Called at least once a second; false ends the request. May be NULL. */
    bool (*goes_on)(const struct channel *channel, bool bytes_moved);
};

struct exchange {
    const char *method;
    const struct http_address *address;
    const char *target; /* Path and query. */
    struct header headers[HEADERS_MAX];
    size_t header_count;
    struct slice upload; /* Null: the request has no body. */
    size_t bytes_max;    /* Of the body of a success. */
    /* The body is the `bytes_max` bytes from `position` on, or fewer if the object ends before. A
     * server may answer a Range header with the whole object. */
    bool is_range;
    uint64_t position;
    /* Nothing in it lets a stranger log in. Otherwise it goes to the last address of a name that is
     * gone only if TLS checks the name. */
    bool has_no_secret;
    bool is_repeatable; /* It may be carried out twice, as any GET may. */
    int64_t stall_ms;   /* For how long no byte may move. */
    int64_t limit_ms;   /* For the whole request. 0: none. */

    long status;
    bool is_sent;        /* After a failure too: the server may have carried it out. */
    struct buffer *body; /* The caller's, and never NULL after a success. */
};

void exchange_add_header(struct exchange *exchange, const char *name, const char *value);

/* Succeeds with any status. NETWORK and REQUEST_TIMED_OUT may pass. NOT_PERMITTED: the certificate.
 * TOO_LARGE, INTERRUPTED, OUT_OF_MEMORY. */
enum error exchange_run(const struct channel *channel, struct exchange *exchange,
                        struct failure *failure);

/* A header of the last answer, valid until the next call on the channel. NULL: it has none. */
const char *channel_header(const struct channel *channel, const char *name);

static inline struct slice exchange_body(const struct exchange *exchange)
{
    return slice_from(exchange->body->data, exchange->body->size);
}

#endif
