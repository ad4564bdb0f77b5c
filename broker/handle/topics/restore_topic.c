/* SPDX-License-Identifier: Apache-2.0 */
/* RestoreTopic: a topic comes back out of the trash. The mount asks for it. */
#include "handle/cluster/cluster_view.h"
#include "handle/groups/group_trash.h"
#include "handle/handlers.h"
#include "handle/proposal.h"
#include "handle/topics/topic_creation.h"
#include "wire/api_restore_topic.h"

struct restoring {
    struct proposal proposal;
    struct request *request;
    uint32_t partition_count;
};

static void answer(struct request *request, enum error error, const char *reason)
{
    struct restore_topic_response *response = request->response;
    response->error_code = error_to_kafka(error);
    if (error != ERROR_NONE)
        response->error_message = slice_of(reason == NULL ? error_text(error) : reason);
    request_complete(request);
}

static void restored(struct proposal *proposal)
{
    struct restoring *restoring = container_of(proposal, struct restoring, proposal);
    struct request *request = restoring->request;
    const struct restore_topic_request *body = request->body;
    const struct requester *by = &request->requester;
    enum error error = proposal->outcome.error;
    request->broker->partitions_pending -= restoring->partition_count;
    if (error == ERROR_NONE)
        cluster_view_note(request->broker->cluster_view, "topic %.*s brought back by %.*s",
                          SLICE_PRINT(body->name), SLICE_PRINT(by->program));
    answer(request, error,
           error == ERROR_TOPIC_ALREADY_EXISTS
               ? "there is a topic of that name: bring this one back under another"
               : NULL);
}

void handle_restore_topic(struct request *request)
{
    const struct restore_topic_request *body = request->body;
    if (body->group_action != 0) {
        handle_group_trash(request);
        return;
    }
    (void)request_response(request);
    struct restoring *restoring = arena_new(&request->arena, sizeof *restoring);
    const struct catalog_topic *topic =
        catalog_trash_find(request->broker->catalog, body->in_trash);
    if (topic == NULL) {
        answer(request, ERROR_UNKNOWN_TOPIC_OR_PARTITION, NULL);
        return;
    }
    struct slice reason = SLICE_NULL;
    enum error error =
        topic_quota_check(request->broker, &request->arena, topic->partition_count, &reason);
    if (error != ERROR_NONE) {
        answer(request, error, (const char *)reason.data);
        return;
    }
    restoring->partition_count = topic->partition_count;
    request->broker->partitions_pending += topic->partition_count;
    struct catalog_command command = {
        .kind = CATALOG_TOPIC_RESTORE, .topic_id = topic->id, .topic_name = body->name};
    restoring->request = request;
    restoring->proposal.done = restored;
    proposal_start(request->broker, &command, body->timeout_ms, &restoring->proposal);
}
