/* SPDX-License-Identifier: Apache-2.0 */
/* Gives offsets to the local coordinators, with one request to each node for a batch of groups. */
#include "mirror/state/groups.h"

static void outcome_tell(struct pass_run *run, struct pass_group *group,
                         const struct mirror_offsets_response_group *answer)
{
    const struct group_work *work = run->work;
    if (run->pass->is_forced) {
        pass_repeating_add(run, group, answer);
        return;
    }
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

/* Returns whether another attempt may succeed for some group. */
static bool answers_take(struct pass_run *run)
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
    return may_succeed;
}

static void failures_tell(struct pass_run *run)
{
    const struct group_work *work = run->work;
    for (const struct pass_group *group = work->batch; group < work->batch_end; group++) {
        enum error error = group->is_pending ? error_of(group) : ERROR_NONE;
        if (error != ERROR_NONE)
            pass_fail(run, error, "the offsets of group %.*s were not stored: %s",
                      SLICE_PRINT(group->id),
                      error == ERROR_INCONSISTENT_GROUP_PROTOCOL
                          ? "this cluster has a group of that name with another type; delete it"
                          : error_text(error));
    }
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
    struct mirror_offsets_request *body = request->body;
    body->groups = pass_array(run, &request->arena, PASS_BATCH_GROUPS, sizeof *body->groups);
    return body->groups == NULL ? NULL : request;
}

/* Limits the offsets to the local ends of now. A reading stays as it is, since the ends grow. */
static void offsets_fill(struct pass_run *run, const struct pass_group *group,
                         struct mirror_offsets_request_group *sent)
{
    const struct group_work *work = run->work;
    *sent = group->copy;
    sent->offsets =
        pass_array(run, &group->request->arena, sent->offsets_count, sizeof *sent->offsets);
    for (uint32_t i = 0; sent->offsets != NULL && i < sent->offsets_count; i++) {
        struct mirror_offsets_request_offset offset = group->copy.offsets[i];
        const struct pass_topic *topic =
            pass_topic_find(work->present, work->topics[offset.topic].name);
        struct pass_log log = {COPY_UNKNOWN, COPY_UNKNOWN, COPY_UNKNOWN};
        if (topic != NULL)
            log = topic->logs[offset.partition];
        offset.offset = offset.offset < log.end ? offset.offset : log.end;
        offset.start = work->mode == MIRROR_OFFSETS_SAFE ? 0 : log.start;
        sent->offsets[i] = offset;
    }
}

static void batch_send(struct pass_run *run)
{
    const struct group_work *work = run->work;
    client_gather_done(&run->gather);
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
        offsets_fill(run, group, &body->groups[group->place]);
    }
    for (const struct pass_group *group = work->batch; group < work->batch_end; group++)
        if (group->request != NULL && group->place == 0)
            pass_send(run, group->request);
}

bool pass_offsets_store_await(struct pass_run *run, enum mirror_offsets_mode mode)
{
    struct group_work *work = run->work;
    work->mode = mode;
    work->batch_end = work->groups;
    work->patient_until_ms = work->backoff_ms = 0;
    run->pass->count = 0;
    while (!pass_is_over(run) && pass_batch_next(run, pass_batch_size(work))) {
        enum pass_retry retry;
        for (struct pass_group *group = work->batch; group < work->batch_end; group++)
            group->is_pending = group->is_read;
        do {
            batch_send(run);
            if (!pass_answers_await(run))
                return false;
            retry = answers_take(run) ? pass_retry_await(run) : PASS_GO_ON;
        } while (retry == PASS_RETRY);
        if (retry == PASS_STOP)
            return false;
        failures_tell(run);
    }
    return !pass_is_over(run);
}
