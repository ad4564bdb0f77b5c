/* SPDX-License-Identifier: Apache-2.0 */
/* ShareGroupHeartbeat. The member ignores its assignment. It joins so that the coordinator sets up
 * the topic's state, shows the member, and refuses to delete or reset the group. */
#include "client/share_member_state.h"
#include "wire/api_share_group_heartbeat.h"

enum { HEARTBEAT_VERSION = 1, EPOCH_LEAVE = -1, FULL_GROUP_WAIT_MS = 5000 };

static enum error heartbeat_error(struct client_request *request)
{
    const struct share_group_heartbeat_response *response = request->response;
    return error_from_kafka(response->error_code);
}

static void heartbeat_answered(struct client_request *request)
{
    struct client_share *share = request->context;
    struct share_membership *membership = &share->state->membership;
    const struct share_group_heartbeat_response *response = request->response;
    enum error error = request->error;
    membership->due_ms = share_now_ms(share);
    if (error == ERROR_NONE) {
        share->has_joined = true;
        membership->epoch = response->member_epoch;
        membership->due_ms += response->heartbeat_interval_ms;
    } else if (error == ERROR_GROUP_MAX_SIZE_REACHED) { /* Leaders do not ask for membership. */
        share->has_joined = true;
        membership->due_ms += FULL_GROUP_WAIT_MS;
    } else if (error == ERROR_UNKNOWN_MEMBER_ID || error == ERROR_FENCED_MEMBER_EPOCH) {
        membership->due_ms += membership->epoch == 0 ? CLIENT_MEMORY_WAIT_MS : 0;
        membership->epoch = 0;
    } else if (!share->state->is_ending) {
        membership->may_be_one = share->has_joined;
        share_fail(share, error);
    }
    client_request_done(request);
    share_wake(share);
}

/* The assignor may give a partition to this member alone, and Kafka's consumers read only their
 * own. So a member whose owner has wanted nothing for an interval subscribes to no topic. */
static void heartbeat_send(struct client_share *share, int32_t epoch)
{
    struct share_membership *membership = &share->state->membership;
    struct client_request *request = &membership->request;
    struct share_group_heartbeat_request *body =
        share_request_make(share, request, API_SHARE_GROUP_HEARTBEAT, HEARTBEAT_VERSION);
    body->group_id = share->group;
    body->member_id = share->member_id;
    body->member_epoch = epoch;
    if (epoch != EPOCH_LEAVE) {
        body->subscribed_topic_names = &share->topic;
        body->subscribed_topic_names_count = epoch == 0 || membership->was_asked;
        request->should_retry = client_retry_patiently;
        membership->may_be_one = true;
    }
    membership->was_asked = share->state->wanted > 0;
    if (request->lane != 0) { /* It must not wait behind a fetch. */
        request->lane = 0;
        request->channel = CALL_CONTROL;
    }
    request->target = client_to_group(share->group);
    request->error_of = heartbeat_error;
    request->done = heartbeat_answered;
    client_request_start(request, CLIENT_NO_DEADLINE);
}

bool share_heartbeat_go_on(struct client_share *share, bool may_leave)
{
    struct share_member_state *state = share->state;
    struct share_membership *membership = &state->membership;
    if (membership->request.is_running)
        return true;
    if (may_leave && state->leaves && membership->may_be_one) {
        membership->may_be_one = false;
        heartbeat_send(share, EPOCH_LEAVE);
    } else if (!state->is_ending && share->error == ERROR_NONE &&
               share_is_due(share, membership->due_ms)) {
        heartbeat_send(share, membership->epoch);
    }
    return membership->request.is_running;
}
