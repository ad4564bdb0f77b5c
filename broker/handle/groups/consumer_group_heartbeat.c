/* SPDX-License-Identifier: Apache-2.0 */
/* ConsumerGroupHeartbeat (KIP-848). */
#include "group/consumer/requests.h"
#include "handle/groups/group_call.h"
#include "handle/groups/group_catalog.h"
#include "handle/handlers.h"

static void refuse(struct request_call *call)
{
    struct consumer_group_heartbeat_response *response = call->answer;
    consumer_group_heartbeat_response_init(response);
    response->error_code = error_to_kafka(call->call.error);
    response->error_message = call->call.message;
}

void handle_consumer_group_heartbeat(struct request *request)
{
    const struct consumer_group_heartbeat_request *body = request->body;
    struct request_call *call = request_call_new(request, request_response(request), refuse);
    if (!broker_serves_groups(request->broker, GROUP_CONSUMER))
        request_call_refuse(call, ERROR_UNSUPPORTED_VERSION);
    else if (!request_may_describe_all(request, body->subscribed_topic_names,
                                       body->subscribed_topic_names_count))
        request_call_refuse(call, ERROR_TOPIC_AUTHORIZATION_FAILED);
    else
        consumer_heartbeat_start(request->broker->groups, &call->call, body, call->answer);
}
