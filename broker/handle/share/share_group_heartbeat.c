/* SPDX-License-Identifier: Apache-2.0 */
/* ShareGroupHeartbeat (KIP-932). */
#include "group/share/requests.h"
#include "handle/groups/group_call.h"
#include "handle/groups/group_catalog.h"
#include "handle/handlers.h"
#include "handle/share/share_groups.h"
#include "handle/share/share_state.h"

static void refuse(struct request_call *call)
{
    struct share_group_heartbeat_response *response = call->answer;
    share_group_heartbeat_response_init(response);
    response->error_code = error_to_kafka(call->call.error);
    response->error_message = call->call.message;
}

void handle_share_group_heartbeat(struct request *request)
{
    const struct share_group_heartbeat_request *body = request->body;
    struct request_call *call = request_call_new(request, request_response(request), refuse);
    if (!request_may_describe_all(request, body->subscribed_topic_names,
                                  body->subscribed_topic_names_count))
        request_call_refuse(call, ERROR_TOPIC_AUTHORIZATION_FAILED);
    else
        share_heartbeat_start(request->broker->groups, &request->broker->share_state->service,
                              &call->call, body, call->answer);
}
