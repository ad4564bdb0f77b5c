/* SPDX-License-Identifier: Apache-2.0 */
/* Gives the offsets of a batch of groups to their local coordinators, one request to each node. */
#include "mirror/state/groups.h"

static void outcome_tell(struct pass_run *run, struct pass_group *group,
                         const struct mirror_offsets_response_group *answer)
{
    const struct group_work *work = run->work;
    run->pass->count += group->copy.offsets_count > 0;
    group->takes_settings = group->copy.offsets_count > 0 && !answer->has_members;
    if (answer->outcome == COPY_AHEAD)
        pass_tell(run, PASS_REMARK,
                  "group %.*s has read further here than on the source, and keeps those offsets",
                  SLICE_PRINT(group->id));
    else if (answer->outcome == COPY_IN_USE)
        pass_tell(run, work->is_last ? PASS_OBSTACLE : PASS_REMARK,
                  "group %.*s has members in this cluster, and gets the source's offsets only when "
                  "they stop",
                  SLICE_PRINT(group->id));
}

static const struct mirror_offsets_response_group *answer_of(const struct pass_group *group)
{
    const struct mirror_offsets_response *response = group->request->response;
    return &response->groups[group->place];
}

static enum error error_of(const struct pass_group *group)
{
    if (group->request == NULL)
        return ERROR_COORDINATOR_NOT_AVAILABLE;
    return group->request->error != ERROR_NONE ? group->request->error
                                               : error_from_kafka(answer_of(group)->error_code);
}

static void answers_take(struct pass_run *run)
{
    const struct group_work *work = run->work;
    bool may_succeed = false;
    for (struct pass_group *group = work->batch; group < work->batch_end; group++) {
        if (!group->is_pending)
            continue;
        enum error error = error_of(group);
        group->is_pending = error != ERROR_NONE;
        may_succeed = may_succeed || error_is_retriable(error);
        if (error == ERROR_NONE)
            outcome_tell(run, group, answer_of(group));
    }
    if (may_succeed && pass_groups_wait(run, pass_offsets_store))
        return;
    for (const struct pass_group *group = work->batch; group < work->batch_end; group++) {
        enum error error = group->is_pending ? error_of(group) : ERROR_NONE;
        if (error != ERROR_NONE)
            pass_fail(run, error, "the offsets of group %.*s were not stored: %s",
                      SLICE_PRINT(group->id),
                      error == ERROR_INCONSISTENT_GROUP_PROTOCOL
                          ? "this cluster has a group of that name with another type; delete it"
                          : error_text(error));
    }
    run->next = pass_offsets_ask;
}

/* Finds the request that an earlier group of the batch has for the node, or makes one. */
static struct client_request *request_for(struct pass_run *run, const struct pass_group *group,
                                          int32_t node_id)
{
    const struct group_work *work = run->work;
    for (const struct pass_group *other = work->batch; other < group; other++)
        if (other->request != NULL && other->request->target.node_id == node_id)
            return other->request;
    struct client_request *request = pass_offsets_request(run, node_id);
    if (request == NULL)
        return NULL;
    struct mirror_offsets_request *body = request->body;
    body->groups = pass_array(run, &request->arena, PASS_BATCH_GROUPS, sizeof *body->groups);
    return body->groups == NULL ? NULL : request;
}

void pass_offsets_store(struct pass_run *run)
{
    const struct group_work *work = run->work;
    /* An earlier attempt holds the handler's memory. The source's responses hold the offsets. */
    list_for_each(link, &run->requests)
    {
        if (pass_request_of(link)->broker == run->local)
            client_request_done(pass_request_of(link));
    }
    for (struct pass_group *group = work->batch; group < work->batch_end; group++) {
        struct client_target target = client_to_group(group->id);
        struct client_route route;
        group->request = NULL;
        if (!group->is_pending)
            continue;
        client_target_provide(run->local, &target);
        if (client_target_find(run->local, &target, &route) != ERROR_NONE)
            continue;
        group->request = request_for(run, group, route.node_id);
        if (group->request == NULL)
            return;
        struct mirror_offsets_request *body = group->request->body;
        group->place = body->groups_count++;
        body->groups[group->place] = group->copy;
    }
    for (const struct pass_group *group = work->batch; group < work->batch_end; group++)
        if (group->request != NULL && group->place == 0)
            pass_send(group->request);
    run->next = answers_take;
}
