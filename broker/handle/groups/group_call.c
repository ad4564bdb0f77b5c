/* SPDX-License-Identifier: Apache-2.0 */
/* Requests as calls to groups with epochs. */
#include "handle/groups/group_call.h"

#include "handle/security/access.h"

static bool may_describe(struct group_call *call, struct slice topic)
{
    const struct request *request = container_of(call, struct request_call, call)->request;
    return access_demands(request, ACL_DESCRIBE, ACL_TOPIC, topic);
}

static void call_done(struct group_call *call)
{
    struct request_call *own = container_of(call, struct request_call, call);
    if (call->error != ERROR_NONE)
        own->refuse(own);
    request_release(own->request);
}

struct request_call *request_call_new(struct request *request, void *answer,
                                      void (*refuse)(struct request_call *call))
{
    struct request_call *call = arena_new(&request->arena, sizeof *call);
    *call = (struct request_call){.call = {.arena = &request->arena,
                                           .client_id = request->requester.client_id,
                                           .client_host = request->requester.client_host,
                                           .version = request->version,
                                           .may_describe = may_describe,
                                           .done = call_done},
                                  .request = request,
                                  .answer = answer,
                                  .refuse = refuse};
    request_hold(request);
    return call;
}

void request_call_refuse(struct request_call *call, enum error error)
{
    call->call.error = error;
    call_done(&call->call);
}

bool request_may_describe_all(const struct request *request, const struct slice *topics,
                              uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (!access_allowed(request, ACL_TOPIC, topics[i]))
            return false;
    }
    return true;
}
