/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the offsets of the groups from the source, in batches. */
#include "mirror/state/groups.h"

#include "wire/api_describe_share_group_offsets.h"
#include "wire/api_offset_fetch.h"

enum {
    FETCH_VERSION = 8,
    SHARE_VERSION = 1,
    NAMED_OFFSETS_MAX = 1000000, /* In a whole pass. */
};

/* ---- taking ---- */

static bool room_make(struct pass_run *run, struct pass_group *group, size_t count)
{
    group->copy = (struct mirror_offsets_request_group){
        .group_id = group->id,
        .is_share = group->type == GROUP_SHARE,
        .offsets = pass_array(run, &run->arena, count, sizeof *group->copy.offsets)};
    return group->copy.offsets != NULL;
}

static int64_t end_of(const struct pass_topic *topic, int32_t partition)
{
    return (uint32_t)partition < topic->partition_count ? topic->logs[partition].end : COPY_UNKNOWN;
}

static void offset_add(struct pass_run *run, struct pass_group *group,
                       const struct pass_topic *topic, int32_t partition, int64_t offset,
                       struct slice metadata)
{
    const struct group_work *work = run->work;
    int64_t end = end_of(topic, partition);
    bool exists = (uint32_t)partition < topic->partition_count;
    if (end == COPY_UNKNOWN && (exists || work->is_last))
        pass_fail(run, ERROR_LEADER_NOT_AVAILABLE,
                  "the offset of group %.*s was not copied: %.*s/%d has no leader here",
                  SLICE_PRINT(group->id), SLICE_PRINT(topic->name), partition);
    else if (offset > end && work->is_last)
        pass_tell(run, PASS_REMARK,
                  "group %.*s has the offset %lld in %.*s/%d, and goes on at its end, %lld",
                  SLICE_PRINT(group->id), (long long)offset, SLICE_PRINT(topic->name), partition,
                  (long long)end);
    pass_mark_add(group, topic->name, partition, offset);
    if (exists)
        group->copy.offsets[group->copy.offsets_count++] = (struct mirror_offsets_request_offset){
            .topic = (int32_t)(topic - work->topics),
            .partition = partition,
            .offset = offset,
            .metadata = metadata.size == 0 ? SLICE_EMPTY : pass_copy(run, metadata)};
}

static enum error committed_take(struct pass_run *run, struct pass_group *group)
{
    const struct offset_fetch_response *response = group->request->response;
    const struct offset_fetch_response_group *answer = NULL;
    for (uint32_t i = 0; answer == NULL && i < response->groups_count; i++)
        if (slice_equals(response->groups[i].group_id, group->id))
            answer = &response->groups[i];
    if (answer == NULL)
        return ERROR_MALFORMED;
    size_t count = 0;
    for (uint32_t i = 0; i < answer->topics_count; i++)
        if (pass_topic_find(run->work, answer->topics[i].name) != NULL)
            count += answer->topics[i].partitions_count;
    if (!room_make(run, group, count))
        return ERROR_OUT_OF_MEMORY;
    for (uint32_t i = 0; answer->error_code == 0 && i < answer->topics_count; i++) {
        const struct pass_topic *topic = pass_topic_find(run->work, answer->topics[i].name);
        for (uint32_t k = 0; topic != NULL && k < answer->topics[i].partitions_count; k++) {
            const struct offset_fetch_response_partitions *told = &answer->topics[i].partitions[k];
            if (told->error_code != 0)
                return error_from_kafka(told->error_code);
            if (told->committed_offset >= 0)
                offset_add(run, group, topic, told->partition_index, told->committed_offset,
                           told->metadata);
        }
    }
    return error_from_kafka(answer->error_code);
}

/* No request tells which records above the start offset are done. The lag tells how many are not.
 */
static void start_add(struct pass_run *run, struct pass_group *group,
                      const struct pass_topic *topic,
                      const struct describe_share_group_offsets_response_partition *told)
{
    struct group_work *work = run->work;
    int64_t end = end_of(topic, told->partition_index);
    int64_t start = told->start_offset < 0 ? -1 : told->start_offset;
    /* Apache Kafka stores a new start offset only with the next acknowledgement. */
    if (told->lag == 0 && start >= 0 && start < end)
        start = end;
    offset_add(run, group, topic, told->partition_index, start, SLICE_EMPTY);
    int64_t open = told->lag < 0 ? 0 : told->lag;
    if (work->is_last && start >= 0 && start < end && end - start > open)
        pass_tell(run, PASS_REMARK,
                  "share group %.*s goes on at offset %lld of %.*s/%d: up to %lld records that it "
                  "has acknowledged come again",
                  SLICE_PRINT(group->id), (long long)start, SLICE_PRINT(topic->name),
                  told->partition_index, (long long)(end - start - open));
    if (!work->is_last && !work->has_told_of_shares)
        pass_tell(run, PASS_REMARK,
                  "share groups keep only their start offsets: acknowledged records above them "
                  "come again after a switch");
    work->has_told_of_shares = true;
}

static enum error starts_take(struct pass_run *run, struct pass_group *group)
{
    const struct describe_share_group_offsets_response *response = group->request->response;
    const struct describe_share_group_offsets_response_group *answer = response->groups;
    if (response->groups_count != 1)
        return ERROR_MALFORMED;
    size_t count = 0;
    for (uint32_t i = 0; i < answer->topics_count; i++)
        count += answer->topics[i].partitions_count;
    if (!room_make(run, group, count))
        return ERROR_OUT_OF_MEMORY;
    for (uint32_t i = 0; answer->error_code == 0 && i < answer->topics_count; i++) {
        const struct pass_topic *topic = pass_topic_find(run->work, answer->topics[i].topic_name);
        for (uint32_t k = 0; topic != NULL && k < answer->topics[i].partitions_count; k++) {
            if (answer->topics[i].partitions[k].error_code != 0)
                return error_from_kafka(answer->topics[i].partitions[k].error_code);
            start_add(run, group, topic, &answer->topics[i].partitions[k]);
        }
    }
    return error_from_kafka(answer->error_code);
}

static void group_take(struct pass_run *run, struct pass_group *group)
{
    const struct group_work *work = run->work;
    enum error error = group->request->error;
    if (error == ERROR_NONE)
        error = group->type == GROUP_SHARE ? starts_take(run, group) : committed_take(run, group);
    bool has_offsets = group->copy.offsets_count > 0;
    if (error == ERROR_NONE)
        pass_mark_check(run, group);
    if (error == ERROR_UNSTABLE_OFFSET_COMMIT)
        pass_tell(run, PASS_OBSTACLE, "group %.*s has offsets in an open transaction on the source",
                  SLICE_PRINT(group->id));
    else if (error != ERROR_NONE && error != ERROR_GROUP_ID_NOT_FOUND)
        pass_group_fail(run, group, "offsets", error);
    else if (has_offsets && group->has_hidden_members)
        pass_tell(run, PASS_OBSTACLE, "group %.*s has members on the source that may use %.*s",
                  SLICE_PRINT(group->id),
                  SLICE_PRINT(work->topics[group->copy.offsets->topic].name));
    else if (has_offsets && group->node_id == PASS_UNLISTED)
        pass_fail(run, ERROR_COORDINATOR_NOT_AVAILABLE,
                  "the source has the group %.*s, but did not list it", SLICE_PRINT(group->id));
    else
        group->is_read = has_offsets || group->has_copies;
}

/* ---- asking ---- */

/* A group's very first offset in a partition is unstable only for a request that names it. */
static void partitions_name(struct pass_run *run)
{
    struct group_work *work = run->work;
    int32_t *indexes = pass_array(run, &run->arena, work->partition_count, sizeof *indexes);
    work->named = pass_array(run, &run->arena, work->topic_count, sizeof *work->named);
    if (indexes == NULL || work->named == NULL)
        return;
    for (uint32_t i = 0; i < work->partition_count; i++)
        indexes[i] = (int32_t)i;
    for (uint32_t i = 0; i < work->topic_count; i++)
        work->named[i] = (struct offset_fetch_request_topics){.name = work->topics[i].name,
                                                              .partition_indexes = indexes,
                                                              .partition_indexes_count =
                                                                  work->topics[i].partition_count};
}

/* The client looks for another coordinator only if it sees the error. */
static enum error unlisted_error(struct client_request *request)
{
    const struct offset_fetch_response *response = request->response;
    enum error error =
        response->groups_count == 1 ? error_from_kafka(response->groups->error_code) : ERROR_NONE;
    return error_is_retriable(error) ? error : ERROR_NONE;
}

static void committed_ask(struct pass_run *run, struct pass_group *groups, uint32_t count)
{
    const struct group_work *work = run->work;
    struct client_request *request =
        pass_request(run, run->source, API_OFFSET_FETCH, FETCH_VERSION);
    struct offset_fetch_request *body = request->body;
    body->require_stable = work->is_last;
    body->groups = pass_array(run, &request->arena, count, sizeof *body->groups);
    body->groups_count = count;
    for (uint32_t i = 0; body->groups != NULL && i < count; i++) {
        groups[i].request = request;
        body->groups[i] = (struct offset_fetch_request_group){
            .group_id = groups[i].id,
            .member_epoch = -1,
            .topics = work->named,
            .topics_count = work->named == NULL ? 0 : work->topic_count};
    }
    request->target = client_to_node(groups->node_id);
    if (groups->node_id == PASS_UNLISTED) {
        request->target = client_to_group(groups->id);
        request->error_of = unlisted_error;
    }
    pass_send(run, request);
}

static void starts_ask(struct pass_run *run, struct pass_group *group)
{
    struct client_request *request = group->request =
        pass_request(run, run->source, API_DESCRIBE_SHARE_GROUP_OFFSETS, SHARE_VERSION);
    struct describe_share_group_offsets_request *body = request->body;
    body->groups = pass_array(run, &request->arena, 1, sizeof *body->groups);
    if (body->groups == NULL)
        return;
    body->groups->group_id = group->id;
    body->groups_count = 1;
    request->target = client_to_node(group->node_id);
    pass_send(run, request);
}

static void batch_ask(struct pass_run *run, bool asks_singly)
{
    const struct group_work *work = run->work;
    struct pass_group *group = work->batch;
    if (group->type != GROUP_SHARE && group->node_id != PASS_UNLISTED && !asks_singly) {
        committed_ask(run, group, (uint32_t)(work->batch_end - group));
        return;
    }
    for (; group < work->batch_end; group++) {
        if (group->type == GROUP_SHARE)
            starts_ask(run, group);
        else
            committed_ask(run, group, 1);
    }
}

bool pass_offsets_read_await(struct pass_run *run)
{
    struct group_work *work = run->work;
    bool asks_singly = false; /* The source takes one group in an OffsetFetch. */
    if (work->is_last && work->group_count <= NAMED_OFFSETS_MAX / work->partition_count)
        partitions_name(run);
    while (pass_batch_next(run, pass_batch_size(work))) {
        const struct pass_group *first = work->batch;
        batch_ask(run, asks_singly);
        if (!pass_answers_await(run))
            return false;
        if (first->request->error == ERROR_UNSUPPORTED_VERSION && !asks_singly) {
            asks_singly = true;
            work->batch_end = work->batch;
        } else if (first->request->timed_out) { /* Each further batch would wait as long. */
            pass_group_fail(run, first, "offsets", first->request->error);
            while (work->batch_end < work->groups + work->group_count &&
                   work->batch_end->node_id == first->node_id)
                work->batch_end++;
        } else {
            for (struct pass_group *group = work->batch; group < work->batch_end; group++)
                group_take(run, group);
        }
    }
    return !pass_is_over(run);
}
