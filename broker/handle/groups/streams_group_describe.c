/* SPDX-License-Identifier: Apache-2.0 */
/* StreamsGroupDescribe (KIP-1071). */
#include "group/streams/streams.h"
#include "handle/groups/group_call.h"
#include "handle/groups/group_catalog.h"
#include "handle/handlers.h"
#include "handle/operations.h"
#include "handle/security/access.h"

typedef struct streams_group_describe_response_described_group described_group;

static void set_error(described_group *answer, struct slice group_id, enum error error)
{
    streams_group_describe_response_described_group_init(answer);
    answer->group_id = group_id;
    answer->error_code = error_to_kafka(error);
}

static void refuse(struct request_call *call)
{
    described_group *answer = call->answer;
    set_error(answer, answer->group_id, call->call.error);
    answer->error_message = call->call.message;
}

static enum error describe(struct request *request, described_group *answer)
{
    const struct streams_group_describe_request *body = request->body;
    if (!broker_serves_groups(request->broker, GROUP_STREAMS))
        return ERROR_UNSUPPORTED_VERSION;
    if (!access_allowed(request, ACL_GROUP, answer->group_id))
        return ERROR_GROUP_AUTHORIZATION_FAILED;
    struct request_call *call = request_call_new(request, answer, refuse);
    if (call == NULL)
        return ERROR_COORDINATOR_NOT_AVAILABLE;
    if (body->include_authorized_operations)
        answer->authorized_operations =
            access_operations(request, ACL_GROUP, answer->group_id, GROUP_OPERATIONS);
    streams_describe_start(request->broker->groups, &call->call, answer->group_id, answer);
    return ERROR_NONE;
}

void handle_streams_group_describe(struct request *request)
{
    const struct streams_group_describe_request *body = request->body;
    struct streams_group_describe_response *response = request_response(request);
    if (response != NULL)
        response->groups =
            arena_allocate_array(&request->arena, body->group_ids_count, sizeof *response->groups);
    if (response == NULL || response->groups == NULL) {
        request_fail(request);
        return;
    }
    response->groups_count = body->group_ids_count;
    request_hold(request);
    for (uint32_t i = 0; i < body->group_ids_count; i++) {
        set_error(&response->groups[i], body->group_ids[i], ERROR_NONE);
        enum error error = describe(request, &response->groups[i]);
        if (error != ERROR_NONE)
            set_error(&response->groups[i], body->group_ids[i], error);
    }
    request_release(request);
}
