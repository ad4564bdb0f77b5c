/* SPDX-License-Identifier: Apache-2.0 */
/* One call to the controller for a request that only the controller can answer. */
#include "handle/ask/forward.h"

static void controller_answered(struct call *call)
{
    struct forward *forward = container_of(call, struct forward, call);
    forward->answered(forward, call->error, call->response);
    call_done(call);
}

bool forward_to_controller(const struct request *request, struct forward *forward)
{
    struct broker *broker = request->broker;
    forward->controller_id = broker_controller_id(broker);
    /* Two nodes may each take the other for the controller, so a node's request could go round. */
    if (forward->controller_id < 0 || forward->controller_id == broker->node_id ||
        request->requester.peer_node_id != PEER_CLIENT)
        return false;
    call_init(&forward->call, broker->caller, request->api, forward->controller_id,
              forward->channel, forward->timeout_ms);
    forward->call.body = forward->body;
    forward->call.done = controller_answered;
    call_start(broker->executor, &forward->call);
    return true;
}

void forward_cancel(struct forward *forward)
{
    call_cancel(&forward->call);
}
