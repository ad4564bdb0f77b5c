/* SPDX-License-Identifier: Apache-2.0 */
/* AlterShareGroupOffsets and DeleteShareGroupOffsets (KIP-932). The rights and the topics are
 * checked here, and the group's coordinator gets the rest. */
#include "group/share/requests.h"
#include "handle/groups/group_catalog.h"
#include "handle/handlers.h"
#include "handle/security/access.h"
#include "handle/security/audit_request.h"
#include "handle/share/share_groups.h"
#include "handle/share/share_state.h"
#include "handle/topics/trash.h"

struct change {
    struct group_call call;
    struct request *request;
    char by[DELETER_BYTES];
};

static struct change *change_new(struct request *request, void (*done)(struct group_call *call))
{
    struct change *change = arena_new(&request->arena, sizeof *change);
    *change = (struct change){.call = {.arena = &request->arena, .done = done}, .request = request};
    return change;
}

static void set_error(int16_t *code, struct slice *message, enum error error, struct slice text)
{
    *code = error_to_kafka(error);
    if (error != ERROR_NONE)
        *message = slice_is_null(text) ? slice_of(error_text(error)) : text;
}

static enum error find_topic(const struct request *request, struct slice name,
                             const struct catalog_topic **ret_topic)
{
    if (!access_allowed(request, ACL_TOPIC, name))
        return ERROR_TOPIC_AUTHORIZATION_FAILED;
    *ret_topic = catalog_topic_find(request->broker->catalog, name);
    return *ret_topic == NULL ? ERROR_UNKNOWN_TOPIC_OR_PARTITION : ERROR_NONE;
}

static void tell_audit(struct request *request, struct slice group_id, const char *prefix,
                       struct slice topic)
{
    char change[300];
    (void)snprintf(change, sizeof change, "%s%.*s", prefix, SLICE_PRINT(topic));
    audit_done(request, "GROUP", group_id, slice_of(change));
}

/* ---- AlterShareGroupOffsets ---- */

static void altered(struct group_call *call)
{
    struct request *request = container_of(call, struct change, call)->request;
    const struct alter_share_group_offsets_request *body = request->body;
    struct alter_share_group_offsets_response *response = request->response;
    set_error(&response->error_code, &response->error_message, call->error, call->message);
    if (call->error != ERROR_NONE)
        response->responses_count = 0;
    for (uint32_t i = 0; i < response->responses_count; i++) {
        const struct alter_share_group_offsets_response_topic *topic = &response->responses[i];
        bool has_changed = false;
        for (uint32_t k = 0; k < topic->partitions_count; k++)
            has_changed = has_changed || topic->partitions[k].error_code == 0;
        if (has_changed)
            tell_audit(request, body->group_id, "offsets=", topic->topic_name);
    }
    request_complete(request);
}

static bool check_topic(struct request *request,
                        const struct alter_share_group_offsets_request_topic *asked,
                        struct alter_share_group_offsets_response_topic *answer)
{
    const struct catalog_topic *topic = NULL;
    enum error refusal = find_topic(request, asked->topic_name, &topic);
    answer->topic_name = asked->topic_name;
    answer->topic_id = topic == NULL ? UUID_ZERO : topic->id;
    answer->partitions =
        arena_allocate_array(&request->arena, asked->partitions_count, sizeof *answer->partitions);
    if (answer->partitions == NULL)
        return false;
    answer->partitions_count = asked->partitions_count;
    for (uint32_t i = 0; i < asked->partitions_count; i++) {
        struct alter_share_group_offsets_response_partition *partition = &answer->partitions[i];
        partition->partition_index = asked->partitions[i].partition_index;
        enum error error = refusal;
        if (topic != NULL && (uint32_t)partition->partition_index >= topic->partition_count)
            error = ERROR_UNKNOWN_TOPIC_OR_PARTITION;
        else if (topic != NULL && asked->partitions[i].start_offset < -1)
            error = ERROR_INVALID_REQUEST;
        set_error(&partition->error_code, &partition->error_message, error, SLICE_NULL);
    }
    return true;
}

void handle_alter_share_group_offsets(struct request *request)
{
    struct broker *broker = request->broker;
    const struct alter_share_group_offsets_request *body = request->body;
    struct alter_share_group_offsets_response *response = request_response(request);
    struct change *change = change_new(request, altered);
    response->responses =
        arena_allocate_array(&request->arena, body->topics_count, sizeof *response->responses);
    bool is_filled = response->responses != NULL;
    for (uint32_t i = 0; is_filled && i < body->topics_count; i++)
        is_filled = check_topic(request, &body->topics[i],
                                &response->responses[response->responses_count++]);
    if (!is_filled) {
        request_fail(request);
    } else {
        share_alter_offsets_start(broker->groups, &broker->share_state->service, &change->call,
                                  body, response);
    }
}

/* ---- DeleteShareGroupOffsets ---- */

static void deleted(struct group_call *call)
{
    struct request *request = container_of(call, struct change, call)->request;
    const struct delete_share_group_offsets_request *body = request->body;
    struct delete_share_group_offsets_response *response = request->response;
    set_error(&response->error_code, &response->error_message, call->error, call->message);
    if (call->error != ERROR_NONE)
        response->responses_count = 0;
    for (uint32_t i = 0; i < response->responses_count; i++) {
        if (response->responses[i].error_code == 0)
            tell_audit(request, body->group_id, "offsets=-", response->responses[i].topic_name);
    }
    request_complete(request);
}

void handle_delete_share_group_offsets(struct request *request)
{
    struct broker *broker = request->broker;
    const struct delete_share_group_offsets_request *body = request->body;
    struct delete_share_group_offsets_response *response = request_response(request);
    struct change *change = change_new(request, deleted);
    response->responses =
        arena_allocate_array(&request->arena, body->topics_count, sizeof *response->responses);
    if (response->responses == NULL) {
        request_fail(request);
        return;
    }
    response->responses_count = body->topics_count;
    for (uint32_t i = 0; i < body->topics_count; i++) {
        struct delete_share_group_offsets_response_topic *answer = &response->responses[i];
        const struct catalog_topic *topic = NULL;
        answer->topic_name = body->topics[i].topic_name;
        set_error(&answer->error_code, &answer->error_message,
                  find_topic(request, answer->topic_name, &topic), SLICE_NULL);
        answer->topic_id = topic == NULL ? UUID_ZERO : topic->id;
    }
    share_delete_offsets_start(broker->groups, &broker->share_state->service, &change->call,
                               body->group_id, slice_of(trash_deleter(request, change->by)),
                               response);
}
