/* SPDX-License-Identifier: Apache-2.0 */
/* Converts the descriptions of consumer, share and streams groups. */
#include "client/group_types.h"

#include "base/arena.h"
#include "wire/api_consumer_group_describe.h"
#include "wire/api_share_group_describe.h"
#include "wire/api_streams_group_describe.h"
#include "wire/consumer_protocol.h"
#include "wire/writer.h"

typedef struct describe_groups_response_described_group_member member_description;
typedef struct consumer_protocol_assignment_topic_partition assigned_topic;

const struct client_describe_api client_describe_apis[GROUP_TYPE_COUNT] = {
    [GROUP_CLASSIC] = {API_DESCRIBE_GROUPS, 6},
    [GROUP_CONSUMER] = {API_CONSUMER_GROUP_DESCRIBE, 1},
    [GROUP_SHARE] = {API_SHARE_GROUP_DESCRIBE, 1},
    [GROUP_STREAMS] = {API_STREAMS_GROUP_DESCRIBE, 0},
};

enum group_type client_group_type(const struct client_request *request)
{
    for (enum group_type type = GROUP_CONSUMER; type < GROUP_TYPE_COUNT; type++) {
        if ((int)request->api->key == client_describe_apis[type].key)
            return type;
    }
    return request->api->key == API_DESCRIBE_SHARE_GROUP_OFFSETS ? GROUP_SHARE : GROUP_CLASSIC;
}

void client_describe_name(struct client_request *request, struct slice *group_ids, uint32_t count)
{
    struct describe_groups_request *classic = request->body;
    struct consumer_group_describe_request *consumer = request->body;
    struct share_group_describe_request *share = request->body;
    struct streams_group_describe_request *streams = request->body;
    enum group_type type = client_group_type(request);
    if (type == GROUP_CLASSIC) {
        classic->groups = group_ids;
        classic->groups_count = count;
    } else if (type == GROUP_CONSUMER) {
        consumer->group_ids = group_ids;
        consumer->group_ids_count = count;
    } else if (type == GROUP_SHARE) {
        share->group_ids = group_ids;
        share->group_ids_count = count;
    } else {
        streams->group_ids = group_ids;
        streams->group_ids_count = count;
    }
}

/* `topics` is NULL if there was no memory for it. */
static enum error assignment_encode(struct arena *arena, assigned_topic *topics, uint32_t count,
                                    member_description *member)
{
    struct consumer_protocol_assignment assignment = {.assigned_partitions = topics,
                                                      .assigned_partitions_count = count};
    struct writer writer;
    if (topics == NULL)
        return ERROR_OUT_OF_MEMORY;
    writer_init(&writer);
    write_int16(&writer, 0);
    consumer_protocol_assignment_encode(&writer, 0, &assignment);
    return writer_finish_slice(&writer, arena, &member->member_assignment);
}

static enum error members_make(struct arena *arena, uint32_t count, group_description *group)
{
    group->members = arena_allocate_array(arena, count, sizeof *group->members);
    group->members_count = count;
    return group->members == NULL ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
}

static enum error from_consumer(const struct consumer_group_describe_response *response,
                                uint32_t index, struct arena *arena, group_description *group)
{
    if (index >= response->groups_count)
        return ERROR_NETWORK;
    const struct consumer_group_describe_response_described_group *told = &response->groups[index];
    *group = (group_description){.error_code = told->error_code,
                                 .group_id = told->group_id,
                                 .group_state = told->group_state,
                                 .protocol_type = slice_of("consumer"),
                                 .protocol_data = told->assignor_name};
    enum error error = members_make(arena, told->members_count, group);
    for (uint32_t i = 0; i < told->members_count && error == ERROR_NONE; i++) {
        const struct consumer_group_describe_response_member *member = &told->members[i];
        const struct consumer_group_describe_response_topic_partitions *has =
            member->assignment.topic_partitions;
        uint32_t count = member->assignment.topic_partitions_count;
        assigned_topic *topics = arena_allocate_array(arena, count, sizeof *topics);
        for (uint32_t k = 0; topics != NULL && k < count; k++)
            topics[k] = (assigned_topic){.topic = has[k].topic_name,
                                         .partitions = has[k].partitions,
                                         .partitions_count = has[k].partitions_count};
        group->members[i] = (member_description){.member_id = member->member_id,
                                                 .group_instance_id = member->instance_id,
                                                 .client_id = member->client_id,
                                                 .client_host = member->client_host};
        error = assignment_encode(arena, topics, count, &group->members[i]);
    }
    return error;
}

static enum error from_share(const struct share_group_describe_response *response, uint32_t index,
                             struct arena *arena, group_description *group)
{
    if (index >= response->groups_count)
        return ERROR_NETWORK;
    const struct share_group_describe_response_described_group *told = &response->groups[index];
    *group = (group_description){.error_code = told->error_code,
                                 .group_id = told->group_id,
                                 .group_state = told->group_state,
                                 .protocol_type = slice_of("share"),
                                 .protocol_data = told->assignor_name};
    enum error error = members_make(arena, told->members_count, group);
    for (uint32_t i = 0; i < told->members_count && error == ERROR_NONE; i++) {
        const struct share_group_describe_response_member *member = &told->members[i];
        const struct share_group_describe_response_topic_partitions *has =
            member->assignment.topic_partitions;
        uint32_t count = member->assignment.topic_partitions_count;
        assigned_topic *topics = arena_allocate_array(arena, count, sizeof *topics);
        for (uint32_t k = 0; topics != NULL && k < count; k++)
            topics[k] = (assigned_topic){.topic = has[k].topic_name,
                                         .partitions = has[k].partitions,
                                         .partitions_count = has[k].partitions_count};
        group->members[i] = (member_description){.member_id = member->member_id,
                                                 .client_id = member->client_id,
                                                 .client_host = member->client_host};
        error = assignment_encode(arena, topics, count, &group->members[i]);
    }
    return error;
}

/* Finds the topics that the active tasks read. Only counts them if `topics` is NULL. */
static uint32_t inputs_find(const struct streams_group_describe_response_topology *topology,
                            const struct streams_group_describe_response_assignment *assignment,
                            assigned_topic *topics)
{
    uint32_t count = 0;
    for (uint32_t i = 0; topology != NULL && i < assignment->active_tasks_count; i++) {
        const struct streams_group_describe_response_task_ids *tasks = &assignment->active_tasks[i];
        const struct streams_group_describe_response_subtopology *part = topology->subtopologies;
        uint32_t left = topology->subtopologies_count;
        for (; left > 0 && !slice_equals(part->subtopology_id, tasks->subtopology_id); left--)
            part++;
        if (left == 0)
            continue;
        uint32_t sources = part->source_topics_count;
        for (uint32_t k = 0; k < sources + part->repartition_source_topics_count; k++, count++) {
            if (topics != NULL)
                topics[count] = (assigned_topic){
                    .topic = k < sources ? part->source_topics[k]
                                         : part->repartition_source_topics[k - sources].name,
                    .partitions = tasks->partitions,
                    .partitions_count = tasks->partitions_count};
        }
    }
    return count;
}

static enum error from_streams(const struct streams_group_describe_response *response,
                               uint32_t index, struct arena *arena, group_description *group)
{
    if (index >= response->groups_count)
        return ERROR_NETWORK;
    const struct streams_group_describe_response_described_group *told = &response->groups[index];
    *group = (group_description){.error_code = told->error_code,
                                 .group_id = told->group_id,
                                 .group_state = told->group_state,
                                 .protocol_type = slice_of("streams"),
                                 .protocol_data = slice_of("sticky")};
    enum error error = members_make(arena, told->members_count, group);
    for (uint32_t i = 0; i < told->members_count && error == ERROR_NONE; i++) {
        const struct streams_group_describe_response_member *member = &told->members[i];
        uint32_t count = inputs_find(told->topology, &member->assignment, NULL);
        assigned_topic *topics = arena_allocate_array(arena, count, sizeof *topics);
        (void)inputs_find(told->topology, &member->assignment, topics);
        group->members[i] = (member_description){.member_id = member->member_id,
                                                 .group_instance_id = member->instance_id,
                                                 .client_id = member->client_id,
                                                 .client_host = member->client_host};
        error = assignment_encode(arena, topics, count, &group->members[i]);
    }
    return error;
}

enum error client_described_at(struct client_request *request, uint32_t index,
                               group_description *ret_group)
{
    const struct describe_groups_response *classic = request->response;
    enum group_type type = client_group_type(request);
    if (type == GROUP_CONSUMER)
        return from_consumer(request->response, index, &request->arena, ret_group);
    if (type == GROUP_SHARE)
        return from_share(request->response, index, &request->arena, ret_group);
    if (type == GROUP_STREAMS)
        return from_streams(request->response, index, &request->arena, ret_group);
    if (index >= classic->groups_count)
        return ERROR_NETWORK;
    *ret_group = classic->groups[index];
    return ERROR_NONE;
}
