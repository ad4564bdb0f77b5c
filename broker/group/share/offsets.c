/* SPDX-License-Identifier: Apache-2.0 */
/* An operator's changes of the state of a share group without members: setting start offsets,
 * deleting the state of topics, and deleting all of it. */
#include "group/share/share.h"

typedef struct alter_share_group_offsets_response_topic altered_topic;
typedef struct alter_share_group_offsets_response_partition altered_partition;
typedef struct delete_share_group_offsets_response_topic deleted_topic;

static void set_error(int16_t *code, struct slice *message, enum error error, const char *text)
{
    *code = error_to_kafka(error);
    *message = slice_of(text != NULL ? text : error_text(error));
}

/* ---- setting start offsets ---- */

static bool plan_topic(struct share_job *job,
                       const struct alter_share_group_offsets_request_topic *asked,
                       altered_topic *answer)
{
    uint32_t count = job->service->topic_partitions(job->service, &answer->topic_id);
    for (uint32_t i = 0; i < asked->partitions_count; i++) {
        altered_partition *partition = &answer->partitions[i];
        if (partition->error_code != 0)
            continue;
        struct share_topic *topic =
            share_topic_reserve(job->group, &answer->topic_id, asked->topic_name, count);
        if (topic == NULL)
            return false;
        if (topic->slots[partition->partition_index].is_planned)
            set_error(&partition->error_code, &partition->error_message, ERROR_INVALID_REQUEST,
                      "The partition is named twice.");
        else if (!share_job_initialize(job, topic, partition->partition_index,
                                       asked->partitions[i].start_offset))
            return false;
        else
            job->state.items[job->state.count - 1].replaces = true;
    }
    return true;
}

static enum error plan_alter(struct share_job *job)
{
    const struct alter_share_group_offsets_request *request = job->request;
    struct alter_share_group_offsets_response *response = job->response;
    for (uint32_t i = 0; i < request->topics_count; i++) {
        if (!plan_topic(job, &request->topics[i], &response->responses[i]))
            return ERROR_OUT_OF_MEMORY;
    }
    for (struct share_topic *topic = job->group->topics; topic != NULL; topic = topic->hh.next) {
        if (topic->is_planned && !share_job_initialize_rest(job, topic))
            return ERROR_OUT_OF_MEMORY;
    }
    return ERROR_NONE;
}

/* The partitions of a topic become ready together, so they also fail together. */
static enum error report_alter(struct share_job *job)
{
    struct alter_share_group_offsets_response *response = job->response;
    for (uint32_t i = 0; i < response->responses_count; i++) {
        altered_topic *answer = &response->responses[i];
        const struct share_topic *topic = share_topic_find(job->group, &answer->topic_id);
        for (uint32_t k = 0; k < answer->partitions_count; k++) {
            altered_partition *partition = &answer->partitions[k];
            if (partition->error_code == 0 && topic->error != ERROR_NONE)
                set_error(&partition->error_code, &partition->error_message, topic->error, NULL);
        }
    }
    return ERROR_NONE;
}

void share_alter_offsets_start(struct group_coordinator *coordinator, struct state_service *service,
                               struct group_call *call,
                               const struct alter_share_group_offsets_request *request,
                               struct alter_share_group_offsets_response *response)
{
    static const struct share_job_kind kind = {
        .creates_group = true, .plan = plan_alter, .report = report_alter};
    share_job_start(&(struct share_job){.kind = &kind,
                                        .coordinator = coordinator,
                                        .service = service,
                                        .outer = call,
                                        .request = request,
                                        .response = response},
                    request->group_id);
}

/* ---- deleting the state of topics ---- */

static enum error plan_delete(struct share_job *job)
{
    struct delete_share_group_offsets_response *response = job->response;
    for (uint32_t i = 0; i < response->responses_count; i++) {
        deleted_topic *answer = &response->responses[i];
        if (answer->error_code != 0)
            continue;
        struct share_topic *topic = share_topic_find(job->group, &answer->topic_id);
        if (topic == NULL) {
            answer->topic_id = (struct uuid){0};
            set_error(&answer->error_code, &answer->error_message, ERROR_UNKNOWN_TOPIC_OR_PARTITION,
                      "The group has no offsets for this topic.");
        } else if (!topic->is_planned && !share_job_delete(job, topic)) {
            return ERROR_OUT_OF_MEMORY;
        }
    }
    return ERROR_NONE;
}

static enum error report_delete(struct share_job *job)
{
    struct delete_share_group_offsets_response *response = job->response;
    for (uint32_t i = 0; i < response->responses_count; i++) {
        deleted_topic *answer = &response->responses[i];
        const struct share_topic *topic = share_topic_find(job->group, &answer->topic_id);
        if (answer->error_code == 0 && topic->error != ERROR_NONE)
            set_error(&answer->error_code, &answer->error_message, topic->error, NULL);
    }
    return ERROR_NONE;
}

void share_delete_offsets_start(struct group_coordinator *coordinator,
                                struct state_service *service, struct group_call *call,
                                struct slice group_id, struct slice deleted_by,
                                struct delete_share_group_offsets_response *response)
{
    static const struct share_job_kind kind = {.plan = plan_delete, .report = report_delete};
    share_deletion_start(&(struct share_job){.kind = &kind,
                                             .coordinator = coordinator,
                                             .service = service,
                                             .outer = call,
                                             .response = response},
                         group_id, deleted_by);
}

/* ---- deleting all of it ---- */

static enum error plan_delete_all(struct share_job *job)
{
    for (struct share_topic *topic = job->group->topics; topic != NULL; topic = topic->hh.next) {
        if (!share_job_delete(job, topic))
            return ERROR_OUT_OF_MEMORY;
    }
    return ERROR_NONE;
}

static enum error report_delete_all(struct share_job *job)
{
    for (struct share_topic *topic = job->group->topics; topic != NULL; topic = topic->hh.next) {
        if (topic->error != ERROR_NONE)
            return topic->error;
    }
    return ERROR_NONE;
}

void share_delete_state_start(struct group_coordinator *coordinator, struct state_service *service,
                              struct group_call *call, struct slice group_id,
                              struct slice deleted_by)
{
    static const struct share_job_kind kind = {.plan = plan_delete_all,
                                               .report = report_delete_all};
    share_deletion_start(
        &(struct share_job){
            .kind = &kind, .coordinator = coordinator, .service = service, .outer = call},
        group_id, deleted_by);
}
