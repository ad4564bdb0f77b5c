/* SPDX-License-Identifier: Apache-2.0 */
/* Passes a client's request on to the controller. There is one attempt, because the client retries.
 * It goes in this node's name, so the handler checks the client's rights first. Inside the monitor.
 */
#ifndef BROKER_HANDLE_ASK_FORWARD_H
#define BROKER_HANDLE_ASK_FORWARD_H

#include "handle/request.h"
#include "wire/call.h"

/* It lives in the request's arena. */
struct forward {
    const void *body; /* It is sent in the newest version of the request's API. */
    enum call_channel channel;
    int64_t timeout_ms;
    /* Comes once, as a task. The errors are those of struct call. `response` is NULL after an
     * error, and is freed when this returns. */
    void (*answered)(struct forward *forward, enum error error, const void *response);
    int32_t controller_id; /* A result. */
    struct call call;
};

/* False: no other node is the controller, or the request is not a client's. `answered` does not
 * come then. */
bool forward_to_controller(const struct request *request, struct forward *forward);

/* `answered` comes soon. The controller may still carry the request out. */
void forward_cancel(struct forward *forward);

#endif
