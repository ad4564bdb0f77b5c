/* SPDX-License-Identifier: Apache-2.0 */
/* ConsumerGroupDescribe (KIP-848), ShareGroupDescribe (KIP-932) and StreamsGroupDescribe
 * (KIP-1071). Their messages have the same fields around the members, in structs of their own. */
#include "group/consumer/requests.h"
#include "group/share/requests.h"
#include "group/streams/streams.h"
#include "handle/groups/group_call.h"
#include "handle/groups/group_catalog.h"
#include "handle/handlers.h"
#include "handle/operations.h"
#include "handle/request_walk.h"
#include "handle/security/access.h"
#include "handle/share/share_groups.h"

enum { DESCRIBE_COST = 5 }; /* For a group, and for each member. */

static enum error call_begin(struct request *request, enum group_type type, struct slice group_id,
                             void *answer, void (*refuse)(struct request_call *call),
                             struct request_call **ret_call)
{
    if (!broker_serves_groups(request->broker, type))
        return ERROR_UNSUPPORTED_VERSION;
    if (!access_allowed(request, ACL_GROUP, group_id))
        return ERROR_GROUP_AUTHORIZATION_FAILED;
    *ret_call = request_call_new(request, answer, refuse);
    return ERROR_NONE;
}

static void streams_start(struct group_coordinator *coordinator, struct group_call *call,
                          struct slice group_id,
                          struct streams_group_describe_response_described_group *answer)
{
    enum { DESCRIPTION_NOT_STORED = 1 };
    const struct streams_group_describe_request *body =
        container_of(call, struct request_call, call)->request->body;
    if (body->include_topology_description)
        answer->topology_description_status = DESCRIPTION_NOT_STORED;
    streams_describe_start(coordinator, call, group_id, answer);
}

/* `api` is the beginning of the names of the message's structs. */
#define DESCRIBE_HANDLER(handler, api, type, start)                                                \
    static void api##_refuse(struct request_call *call)                                            \
    {                                                                                              \
        struct api##_response_described_group *answer = call->answer;                              \
        struct slice group_id = answer->group_id;                                                  \
        api##_response_described_group_init(answer);                                               \
        answer->group_id = group_id;                                                               \
        answer->error_code = error_to_kafka(call->call.error);                                     \
        answer->error_message = call->call.message;                                                \
    }                                                                                              \
                                                                                                   \
    static bool api##_step(struct request_walk *walk, uint32_t index)                              \
    {                                                                                              \
        struct request *request = walk->request;                                                   \
        const struct api##_request *body = request->body;                                          \
        struct api##_response *response = request->response;                                       \
        struct api##_response_described_group *answer = &response->groups[index];                  \
        struct slice id = body->group_ids[index];                                                  \
        struct request_call *call = NULL;                                                          \
        enum error error = call_begin(request, type, id, answer, api##_refuse, &call);             \
        api##_response_described_group_init(answer);                                               \
        answer->group_id = id;                                                                     \
        answer->error_code = error_to_kafka(error);                                                \
        if (error != ERROR_NONE)                                                                   \
            return true;                                                                           \
        if (body->include_authorized_operations)                                                   \
            answer->authorized_operations =                                                        \
                access_operations(request, ACL_GROUP, id, GROUP_OPERATIONS);                       \
        start(request->broker->groups, &call->call, id, answer);                                   \
        walk->spent += DESCRIBE_COST * answer->members_count;                                      \
        return true;                                                                               \
    }                                                                                              \
                                                                                                   \
    void handler(struct request *request)                                                          \
    {                                                                                              \
        const struct api##_request *body = request->body;                                          \
        struct api##_response *response = request_response(request);                               \
        if (response != NULL)                                                                      \
            response->groups = arena_allocate_array(&request->arena, body->group_ids_count,        \
                                                    sizeof *response->groups);                     \
        if (response == NULL || response->groups == NULL) {                                        \
            request_fail(request);                                                                 \
            return;                                                                                \
        }                                                                                          \
        response->groups_count = body->group_ids_count;                                            \
        request_walk_start((struct request_walk){.request = request,                               \
                                                 .count = body->group_ids_count,                   \
                                                 .item_cost = DESCRIBE_COST,                       \
                                                 .step = api##_step});                             \
    }

DESCRIBE_HANDLER(handle_consumer_group_describe, consumer_group_describe, GROUP_CONSUMER,
                 consumer_describe_start)
DESCRIBE_HANDLER(handle_share_group_describe, share_group_describe, GROUP_SHARE,
                 share_describe_start)
DESCRIBE_HANDLER(handle_streams_group_describe, streams_group_describe, GROUP_STREAMS,
                 streams_start)
