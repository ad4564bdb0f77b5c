/* SPDX-License-Identifier: Apache-2.0 */
/* Refuses heartbeats that break the protocol, use a part of it that Kafka 4.4 does not serve
 * either, or exceed a limit. */
#include "group/streams/inside.h"

static bool is_blank(struct slice text)
{
    for (size_t i = 0; i < text.size; i++)
        if (text.data[i] > ' ')
            return false;
    return !slice_is_null(text);
}

static const char *find_unsupported(const struct streams_group_heartbeat_request *request)
{
    const struct streams_group_heartbeat_request_topology *topology = request->topology;
    for (uint32_t i = 0; topology != NULL && i < topology->subtopologies_count; i++)
        if (topology->subtopologies[i].source_topic_regex_count > 0)
            return "Regular expressions for source topics are not supported.";
    return NULL;
}

static const char *find_misuse(const struct streams_group_heartbeat_request *request)
{
    int lists = (request->active_tasks != NULL) + (request->standby_tasks != NULL) +
                (request->warmup_tasks != NULL);
    if (is_blank(request->member_id) || slice_is_null(request->member_id))
        return "MemberId can't be empty.";
    if (is_blank(request->group_id) || slice_is_null(request->group_id))
        return "GroupId can't be empty.";
    if (is_blank(request->rack_id))
        return "RackId can't be empty.";
    if (is_blank(request->instance_id))
        return "InstanceId can't be empty.";
    if (request->member_epoch < EPOCH_LEAVE_STATIC)
        return "MemberEpoch must be -2 or more.";
    if (request->member_epoch == EPOCH_LEAVE_STATIC && slice_is_null(request->instance_id))
        return "A leave with MemberEpoch -2 must have an InstanceId.";
    if (request->member_epoch != EPOCH_JOIN) {
        if (lists != 0 && lists != 3)
            return "The three lists of tasks must be sent together.";
        return request->topology == NULL ? NULL : "Only a join can have a topology.";
    }
    if (request->rebalance_timeout_ms == -1)
        return "A join must have a RebalanceTimeoutMs.";
    if (lists != 3 || request->active_tasks_count > 0 || request->standby_tasks_count > 0 ||
        request->warmup_tasks_count > 0)
        return "A join must have three empty lists of tasks.";
    return request->topology != NULL ? NULL : "A join must have a topology.";
}

static enum error check_limits(const struct streams_group_heartbeat_request *request,
                               struct group_call *call)
{
    if (request->rack_id.size > EPOCH_ID_BYTES_MAX ||
        request->process_id.size > EPOCH_ID_BYTES_MAX ||
        (request->user_endpoint != NULL && request->user_endpoint->host.size > EPOCH_ID_BYTES_MAX))
        return group_call_refuse(call, ERROR_INVALID_REQUEST,
                                 "RackId, ProcessId and the endpoint's host can have at most %d "
                                 "bytes.",
                                 EPOCH_ID_BYTES_MAX);
    size_t bytes = 0;
    for (uint32_t i = 0; i < request->client_tags_count; i++)
        bytes += request->client_tags[i].key.size + request->client_tags[i].value.size + 2;
    if (bytes > STREAMS_TAGS_BYTES_MAX)
        return group_call_refuse(call, ERROR_INVALID_REQUEST,
                                 "ClientTags can have at most %d bytes together.",
                                 STREAMS_TAGS_BYTES_MAX);
    return ERROR_NONE;
}

enum error streams_check_request(const struct streams_group_heartbeat_request *request,
                                 struct group_call *call)
{
    const char *fault = find_unsupported(request);
    if (fault == NULL)
        fault = find_misuse(request);
    return fault != NULL ? group_call_refuse(call, ERROR_INVALID_REQUEST, "%s", fault)
                         : check_limits(request, call);
}

static enum error check_list(const struct topology *topology,
                             const struct streams_group_heartbeat_request_task_ids *list,
                             uint32_t count, struct group_call *call)
{
    for (uint32_t i = 0; i < count; i++) {
        struct slice id = list[i].subtopology_id;
        struct uuid source = subtopology_source(id);
        const struct subtopology *subtopology = topology_find(topology, &source);
        if (subtopology == NULL)
            return group_call_refuse(call, ERROR_INVALID_REQUEST,
                                     "The topology has no subtopology %.*s.", SLICE_PRINT(id));
        for (uint32_t p = 0; p < list[i].partitions_count; p++) {
            int32_t partition = list[i].partitions[p];
            if (partition < 0 || (uint32_t)partition >= subtopology->task_count)
                return group_call_refuse(call, ERROR_INVALID_REQUEST,
                                         "Task %d is not among the %u of subtopology %.*s.",
                                         partition, subtopology->task_count, SLICE_PRINT(id));
        }
    }
    return ERROR_NONE;
}

enum error streams_check_tasks(const struct topology *topology,
                               const struct streams_group_heartbeat_request *request,
                               struct group_call *call)
{
    enum error error =
        check_list(topology, request->active_tasks, request->active_tasks_count, call);
    if (error == ERROR_NONE)
        error = check_list(topology, request->warmup_tasks, request->warmup_tasks_count, call);
    return error != ERROR_NONE
               ? error
               : check_list(topology, request->standby_tasks, request->standby_tasks_count, call);
}

enum error streams_check_access(const struct topology *topology, struct group_call *call)
{
    for (uint32_t i = 0; i < topology->names.count; i++)
        if (!call->may_describe(call, topology->names.items[i]))
            return ERROR_TOPIC_AUTHORIZATION_FAILED;
    return ERROR_NONE;
}
