/* SPDX-License-Identifier: Apache-2.0 */
/* Several requests at the same time, with one callback when the last has ended.
 *
 *   client_gather_init -> (client_gather_add, fill it, client_gather_send)... -> client_gather_wait
 *
 * Inside the monitor. */
#ifndef BROKER_CLIENT_GATHER_H
#define BROKER_CLIENT_GATHER_H

#include "handle/ask/request.h"

struct client_gather {
    struct broker *broker;
    struct slice user;
    struct list requests; /* struct client_request by its link, in the order added. */
    /* Comes for each request that ends, unless the gather is cancelled. It may send more requests.
     * May be NULL. */
    void (*answered)(struct client_gather *gather, struct client_request *request);
    void (*done)(struct client_gather *gather);
    struct procedure *waiter; /* It is in client_gather_await. */
    uint32_t running;
    bool is_cancelled;
    struct task task;
};

void client_gather_init(struct client_gather *gather, struct broker *broker, struct slice user);

/* An initialised request that the gather owns; its `done` is the gather's. */
struct client_request *client_gather_add(struct client_gather *gather, int16_t api_key,
                                         int16_t version);
void client_gather_send(struct client_request *request, int64_t timeout_ms);

/* Call it before the monitor is left. `done` comes exactly once, never from inside this call. */
void client_gather_wait(struct client_gather *gather, void (*done)(struct client_gather *gather));

/* These two accept a zeroed gather. Frees the requests; not while one runs. */
void client_gather_done(struct client_gather *gather);
void client_gather_cancel(struct client_gather *gather);

#endif
