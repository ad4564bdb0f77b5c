/* SPDX-License-Identifier: Apache-2.0 */
/* Asks the back end for how long the partition's leader has throttled the client. */
#include "client/producer_throttle.h"

#include "handle/ask/backend.h"

void producer_throttle_allow(struct producer_throttle *throttle, const struct client_batch *batch,
                             struct list *in_flight, struct list *waiting)
{
    const struct client_target target = client_to_leader(batch->topic_id, batch->partition);
    struct client_route route;
    if (client_backend(batch->broker)->throttled_ms == NULL)
        return;
    (void)client_target_find(batch->broker, &target, &route); /* Node -1 throttles nothing. */
    int64_t ms = client_throttled_since(batch->broker, route.node_id, &throttle->mark);
    if (ms == 0)
        return;
    list_each(struct client_batch, client_batch, in_flight, link)
        client_batch->deadline_ms += ms;
    list_each(struct client_batch, one, waiting, link)
        if (!producer_throttle_outlasts(throttle, one))
            one->deadline_ms += ms;
}
