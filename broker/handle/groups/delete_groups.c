/* SPDX-License-Identifier: Apache-2.0 */
/* DeleteGroups (KIP-229): empty groups with all their offsets, and share groups with their state.
 */
#include "group/group.h"
#include "group/share/requests.h"
#include "handle/handlers.h"
#include "handle/security/access.h"
#include "handle/security/audit_request.h"
#include "handle/share/share_state.h"
#include "wire/api_delete_groups.h"

struct delete_one {
    struct group_delete deletion;
    struct group_call state_deletion; /* Comes first, for a share group. */
    struct request *request;
    struct delete_groups_response_deletable_group_result *answer;
};

static void one_done(struct group_delete *deletion)
{
    struct delete_one *one = container_of(deletion, struct delete_one, deletion);
    one->answer->error_code = error_to_kafka(deletion->error);
    if (deletion->error == ERROR_NONE)
        audit_done(one->request, "GROUP", one->answer->group_id, SLICE_NULL);
    request_release(one->request);
}

static void state_deleted(struct group_call *call)
{
    struct delete_one *one = container_of(call, struct delete_one, state_deletion);
    one->deletion.error = call->error;
    if (call->error == ERROR_NONE)
        group_delete_start(one->request->broker->groups, &one->deletion);
    else
        one_done(&one->deletion);
}

static void one_start(struct delete_one *one)
{
    struct broker *broker = one->request->broker;
    one->state_deletion = (struct group_call){.arena = &one->request->arena, .done = state_deleted};
    if (share_group_exists(broker->groups, one->deletion.group_id))
        share_delete_state_start(broker->groups, &broker->share_state->service,
                                 &one->state_deletion, one->deletion.group_id);
    else
        group_delete_start(broker->groups, &one->deletion);
}

void handle_delete_groups(struct request *request)
{
    const struct delete_groups_request *body = request->body;
    struct arena *arena = &request->arena;
    struct delete_groups_response *response = request_response(request);
    struct delete_one *each = arena_allocate_array(arena, body->groups_names_count, sizeof *each);
    if (response != NULL)
        response->results =
            arena_allocate_array(arena, body->groups_names_count, sizeof *response->results);
    if (response == NULL || response->results == NULL || each == NULL) {
        request_fail(request);
        return;
    }
    request_hold(request);
    response->results_count = body->groups_names_count;
    for (uint32_t i = 0; i < body->groups_names_count; i++) {
        response->results[i].group_id = body->groups_names[i];
        each[i].request = request;
        each[i].answer = &response->results[i];
        each[i].deletion.group_id = body->groups_names[i];
        each[i].deletion.done = one_done;
        if (!access_allowed(request, ACL_GROUP, body->groups_names[i])) {
            response->results[i].error_code = error_to_kafka(ERROR_GROUP_AUTHORIZATION_FAILED);
            continue;
        }
        request_hold(request);
        one_start(&each[i]);
    }
    request_release(request);
}
