/* SPDX-License-Identifier: Apache-2.0 */
/* OffsetCommit: all partitions of a request are one batch of __consumer_offsets. */
#include "group/group.h"
#include "handle/handlers.h"
#include "handle/security/access.h"
#include "partition/admission.h"
#include "wire/api_offset_commit.h"
#include "wire/trial_commit.h"

struct commit_state {
    struct group_commit commit;
    struct request *request;
    int16_t **answers; /* Where each offset's error code goes. */
};

/* A commit of nothing has no partition for its error, so the answer gets one. */
static void refusal_add(struct request *request)
{
    struct offset_commit_response *response = request->response;
    struct offset_commit_response_topic *topic = arena_new(&request->arena, sizeof *topic);
    topic->name = SLICE_EMPTY;
    topic->partitions = arena_new(&request->arena, sizeof *topic->partitions);
    topic->partitions->partition_index = -1;
    topic->partitions->error_code = error_to_kafka(ERROR_MEMORY_LIMIT);
    topic->partitions_count = response->topics_count = 1;
    response->topics = topic;
}

static void commit_done(struct group_commit *commit)
{
    struct commit_state *state = container_of(commit, struct commit_state, commit);
    if (commit->offset_count == 0 && commit->error == ERROR_MEMORY_LIMIT)
        refusal_add(state->request);
    for (uint32_t i = 0; i < commit->offset_count; i++)
        if (*state->answers[i] == 0)
            *state->answers[i] = error_to_kafka(commit->offsets[i].error);
    request_complete(state->request);
}

/* v10 names topics by id. *ret_kept: what its offsets are kept under. */
static enum error topic_of(struct request *request, const struct offset_commit_request_topic *asked,
                           const struct catalog_topic **ret_topic, struct slice *ret_name,
                           struct slice *ret_kept)
{
    const struct catalog *catalog = request->broker->catalog;
    bool by_id = request->version >= 10;
    const struct catalog_topic *topic = by_id ? catalog_topic_find_id(catalog, &asked->topic_id)
                                              : catalog_topic_find(catalog, asked->name);
    *ret_topic = topic;
    *ret_name = *ret_kept = asked->name;
    if (topic == NULL)
        return by_id ? ERROR_UNKNOWN_TOPIC_ID : ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    *ret_name = slice_of(topic->name);
    *ret_kept = arena_copy(&request->arena, slice_of(topic->directory));
    return ret_kept->data == NULL ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
}

static bool lay_out_topic(struct commit_state *state,
                          const struct offset_commit_request_topic *asked,
                          struct offset_commit_response_topic *answer)
{
    struct request *request = state->request;
    struct group_commit *commit = &state->commit;
    offset_commit_response_topic_init(answer);
    answer->name = asked->name;
    answer->topic_id = asked->topic_id;
    answer->partitions =
        arena_allocate_array(&request->arena, asked->partitions_count, sizeof *answer->partitions);
    if (answer->partitions == NULL)
        return false;
    answer->partitions_count = asked->partitions_count;
    const struct catalog_topic *topic;
    struct slice name, kept;
    enum error error = topic_of(request, asked, &topic, &name, &kept);
    const struct offset_commit_request *body = request->body;
    if (!access_allowed(request, ACL_GROUP, body->group_id))
        error = ERROR_GROUP_AUTHORIZATION_FAILED;
    else if (error != ERROR_UNKNOWN_TOPIC_ID && !access_allowed(request, ACL_TOPIC, name))
        error = ERROR_TOPIC_AUTHORIZATION_FAILED;
    for (uint32_t i = 0; i < asked->partitions_count; i++) {
        const struct offset_commit_request_partition *partition = &asked->partitions[i];
        answer->partitions[i].partition_index = partition->partition_index;
        /* As in Kafka, a missing right goes before any error of the group. */
        if (error == ERROR_GROUP_AUTHORIZATION_FAILED || error == ERROR_TOPIC_AUTHORIZATION_FAILED)
            answer->partitions[i].error_code = error_to_kafka(error);
        state->answers[commit->offset_count] = &answer->partitions[i].error_code;
        struct group_offset *offset = &commit->offsets[commit->offset_count++];
        *offset = (struct group_offset){
            .topic = kept,
            .partition = partition->partition_index,
            .offset = partition->committed_offset,
            .leader_epoch = partition->committed_leader_epoch,
            .metadata = partition->committed_metadata.data == NULL ? SLICE_EMPTY
                                                                   : partition->committed_metadata,
            .error = error,
        };
        if (error == ERROR_NONE && (partition->partition_index < 0 ||
                                    (uint32_t)partition->partition_index >= topic->partition_count))
            offset->error = ERROR_UNKNOWN_TOPIC_OR_PARTITION;
    }
    return true;
}

static bool lay_out(struct commit_state *state)
{
    struct request *request = state->request;
    const struct offset_commit_request *body = request->body;
    struct offset_commit_response *response = request_response(request);
    uint32_t count = 0;
    for (uint32_t i = 0; i < body->topics_count; i++)
        count += body->topics[i].partitions_count;
    state->commit.offsets =
        arena_allocate_array(&request->arena, count, sizeof *state->commit.offsets);
    state->answers = arena_allocate_array(&request->arena, count, sizeof *state->answers);
    response->topics =
        arena_allocate_array(&request->arena, body->topics_count, sizeof *response->topics);
    if (response->topics == NULL || state->commit.offsets == NULL || state->answers == NULL)
        return false;
    response->topics_count = body->topics_count;
    for (uint32_t i = 0; i < body->topics_count; i++) {
        if (!lay_out_topic(state, &body->topics[i], &response->topics[i]))
            return false;
    }
    return true;
}

/* False: it is no trial, or a real commit could be stored. */
static bool trial_refuse(struct commit_state *state)
{
    struct broker *broker = state->request->broker;
    const struct group_commit *commit = &state->commit;
    if (!slice_equals_text(commit->member_id, TRIAL_COMMIT_MEMBER) ||
        group_coordinator_check(broker->groups, commit->group_id) != ERROR_NONE)
        return false;
    struct partition *partition =
        partition_table_find(broker->partitions, slice_of("__consumer_offsets"),
                             group_coordinator_partition(broker->groups, commit->group_id));
    if (partition != NULL && partition_admission(partition, -1) == ERROR_NONE)
        return false;
    for (uint32_t i = 0; i < commit->offset_count; i++)
        if (*state->answers[i] == 0)
            *state->answers[i] = error_to_kafka(ERROR_COORDINATOR_NOT_AVAILABLE);
    return true;
}

void handle_offset_commit(struct request *request)
{
    const struct offset_commit_request *body = request->body;
    struct commit_state *state = arena_new(&request->arena, sizeof *state);
    state->request = request;
    state->commit = (struct group_commit){
        .group_id = body->group_id,
        .member_id = body->member_id,
        .instance_id = body->group_instance_id,
        .generation_id = body->generation_id_or_member_epoch,
        .knows_epochs = request->version >= 9,
        .done = commit_done,
    };
    if (!lay_out(state)) {
        request_fail(request);
        return;
    }
    /* It makes the group, and no topic has had its rules looked up. */
    if ((state->commit.offset_count == 0 && !access_allowed(request, ACL_GROUP, body->group_id)) ||
        trial_refuse(state))
        request_complete(request);
    else
        group_commit_start(request->broker->groups, &state->commit);
}
