/* SPDX-License-Identifier: Apache-2.0 */
/* OffsetFetch: one group before v8, several since; the same lookups fill both shapes. */
#include "group/group.h"
#include "handle/groups/offset_names.h"
#include "handle/handlers.h"
#include "handle/request_walk.h"
#include "handle/security/access.h"
#include "wire/api_offset_fetch.h"

typedef struct offset_fetch_response_topics answer_topic;
typedef struct offset_fetch_response_partitions answer_partition;

/* Collects a group's answer in the v8 shape; older versions are copied from it. */
struct collection {
    struct request *request;
    struct offset_fetch_response_group *answer;
    answer_partition *partitions; /* Room for all of the group's. */
    uint32_t used;
    struct slice kept;   /* The topic of the last offset, as the coordinator names it. */
    answer_topic *topic; /* NULL: that topic is left out. */
    bool failed;
    bool must_wait;
};

/* Who goes on with a transaction's records must not begin before its offsets (KIP-447). */
static bool is_unstable(const struct request *request, const struct group_offset *offset)
{
    const struct offset_fetch_request *body = request->body;
    return body->require_stable && offset->is_pending;
}

static bool fill_partition(struct request *request, const struct group_offset *offset,
                           answer_partition *answer)
{
    const struct offset_fetch_request *body = request->body;
    offset_fetch_response_partitions_init(answer);
    answer->partition_index = offset->partition;
    if (is_unstable(request, offset)) {
        answer->committed_offset = -1;
        answer->metadata = SLICE_EMPTY;
        answer->error_code = error_to_kafka(ERROR_UNSTABLE_OFFSET_COMMIT);
        return true;
    }
    answer->committed_offset = offset->offset;
    if (body->with_times)
        answer->commit_timestamp = offset->commit_timestamp_ms;
    answer->committed_leader_epoch = offset->leader_epoch;
    answer->metadata = arena_copy(&request->arena, offset->metadata);
    return answer->metadata.data != NULL;
}

/* NULL: the topic is left out. */
static answer_topic *topic_add(struct collection *all, struct slice kept)
{
    struct request *request = all->request;
    const struct catalog *catalog = request->broker->catalog;
    struct slice name = offsets_topic_name(catalog, kept);
    if (slice_is_null(name) || !access_allowed(request, ACL_TOPIC, name))
        return NULL;
    const struct catalog_topic *topic = catalog_topic_find(catalog, name);
    if (request->version >= 10 && topic == NULL)
        return NULL; /* Has no id any more. */
    answer_topic *added = &all->answer->topics[all->answer->topics_count++];
    offset_fetch_response_topics_init(added);
    added->name = arena_copy(&request->arena, name);
    if (topic != NULL)
        added->topic_id = topic->id;
    added->partitions = &all->partitions[all->used];
    all->failed = all->failed || added->name.data == NULL;
    return added;
}

/* Offsets come sorted by topic: a new topic begins where the name changes. */
static void add_one(void *context, const struct group_offset *offset)
{
    struct collection *all = context;
    /* Tools list all offsets. That must work while a partition has no leader. */
    all->must_wait |= offset->standing == OFFSET_AWAITS_ANSWER;
    if (!slice_equals(all->kept, offset->topic))
        all->topic = topic_add(all, offset->topic);
    all->kept = offset->topic;
    if (all->topic == NULL)
        return;
    all->topic->partitions_count++;
    all->failed =
        !fill_partition(all->request, offset, &all->partitions[all->used++]) || all->failed;
}

static bool fetch_all(struct collection *all, struct slice group_id)
{
    struct group_coordinator *groups = all->request->broker->groups;
    struct arena *arena = &all->request->arena;
    uint32_t topic_count, count = group_offset_count(groups, group_id, &topic_count);
    all->answer->topics = arena_allocate_array(arena, topic_count, sizeof *all->answer->topics);
    all->partitions = arena_allocate_array(arena, count, sizeof *all->partitions);
    if (all->answer->topics == NULL || all->partitions == NULL)
        return false;
    enum error error = group_offset_each(groups, group_id, add_one, all);
    if (all->must_wait) {
        error = ERROR_COORDINATOR_LOAD_IN_PROGRESS;
        all->answer->topics_count = 0;
    }
    all->answer->error_code = error_to_kafka(error);
    return !all->failed;
}

/* One asked topic, in either request shape. */
struct asked_topic {
    struct slice name;
    struct uuid topic_id;
    const int32_t *indexes;
    uint32_t count;
};

static bool fetch_topic(struct request *request, struct slice group_id,
                        const struct asked_topic *asked, struct offset_fetch_response_group *group)
{
    answer_topic *answer = &group->topics[group->topics_count++];
    offset_fetch_response_topics_init(answer);
    answer->name = asked->name;
    answer->topic_id = asked->topic_id;
    answer->partitions =
        arena_allocate_array(&request->arena, asked->count, sizeof *answer->partitions);
    if (answer->partitions == NULL)
        return false;
    answer->partitions_count = asked->count;
    enum error error = ERROR_NONE;
    struct slice name = asked->name;
    const struct catalog *catalog = request->broker->catalog;
    const struct catalog_topic *topic = request->version >= 10
                                            ? catalog_topic_find_id(catalog, &asked->topic_id)
                                            : catalog_topic_find(catalog, name);
    if (request->version >= 10) {
        error = topic == NULL ? ERROR_UNKNOWN_TOPIC_ID : ERROR_NONE;
        name = slice_of(topic == NULL ? "" : topic->name);
    }
    if (group->error_code == error_to_kafka(ERROR_GROUP_AUTHORIZATION_FAILED))
        error = ERROR_GROUP_AUTHORIZATION_FAILED;
    if (error == ERROR_NONE && !access_allowed(request, ACL_TOPIC, name))
        error = ERROR_TOPIC_AUTHORIZATION_FAILED;
    struct slice kept = offsets_kept_name(catalog, topic, name);
    for (uint32_t i = 0; i < asked->count; i++) {
        struct group_offset offset = {.partition = asked->indexes[i],
                                      .offset = -1,
                                      .leader_epoch = -1,
                                      .metadata = SLICE_EMPTY};
        enum error found = error;
        if (found == ERROR_NONE)
            found = group_offset_find(request->broker->groups, group_id, kept, asked->indexes[i],
                                      &offset);
        /* A consumer must not begin at an offset that may point into lost records. */
        if (offset.standing == OFFSET_AWAITS_ANSWER || offset.standing == OFFSET_AWAITS_LEADER) {
            found = ERROR_COORDINATOR_LOAD_IN_PROGRESS;
            group->error_code = error_to_kafka(found);
            offset.offset = offset.leader_epoch = -1;
        }
        if (!fill_partition(request, &offset, &answer->partitions[i]))
            return false;
        if (found != ERROR_NONE)
            answer->partitions[i].error_code = error_to_kafka(found);
    }
    return true;
}

static bool fetch_asked(struct request *request, struct slice group_id,
                        const struct asked_topic *asked, uint32_t count,
                        struct offset_fetch_response_group *answer)
{
    answer->topics = arena_allocate_array(&request->arena, count, sizeof *answer->topics);
    if (answer->topics == NULL)
        return false;
    if (answer->error_code == 0)
        answer->error_code =
            error_to_kafka(group_coordinator_check(request->broker->groups, group_id));
    for (uint32_t i = 0; i < count; i++) {
        if (!fetch_topic(request, group_id, &asked[i], answer))
            return false;
    }
    return true;
}

/* A group's offsets are read in one stay, so that the answer has all of a commit or nothing. */
static bool fetch_group(struct request_walk *walk, uint32_t index)
{
    struct request *request = walk->request;
    const struct offset_fetch_request *body = request->body;
    struct offset_fetch_response *response = request->response;
    struct arena *arena = &request->arena;
    const struct offset_fetch_request_group *group = &body->groups[index];
    struct offset_fetch_response_group *answer = &response->groups[response->groups_count++];
    offset_fetch_response_group_init(answer);
    answer->group_id = group->group_id;
    answer->topics = WIRE_EMPTY;
    enum error error = group_check_member(request->broker->groups, group->group_id,
                                          group->member_id, group->member_epoch);
    if (!access_allowed(request, ACL_GROUP, group->group_id))
        error = ERROR_GROUP_AUTHORIZATION_FAILED;
    if (error != ERROR_NONE) {
        answer->error_code = error_to_kafka(error);
        return true;
    }
    struct collection all = {.request = request, .answer = answer};
    struct asked_topic *asked = arena_allocate_array(arena, group->topics_count, sizeof *asked);
    if (asked == NULL)
        return false;
    for (uint32_t j = 0; j < group->topics_count; j++)
        asked[j] = (struct asked_topic){group->topics[j].name, group->topics[j].topic_id,
                                        group->topics[j].partition_indexes,
                                        group->topics[j].partition_indexes_count};
    if (group->topics == NULL
            ? !fetch_all(&all, group->group_id)
            : !fetch_asked(request, group->group_id, asked, group->topics_count, answer))
        return false;
    for (uint32_t i = 0; i < answer->topics_count; i++)
        walk->spent += answer->topics[i].partitions_count;
    return true;
}

/* v1 to v7: the same without the group around it. */
static bool copy_old_shape(struct request *request, const struct offset_fetch_response_group *group,
                           struct offset_fetch_response *response)
{
    struct arena *arena = &request->arena;
    response->error_code = group->error_code;
    response->topics = arena_allocate_array(arena, group->topics_count, sizeof *response->topics);
    if (response->topics == NULL)
        return false;
    for (uint32_t i = 0; i < group->topics_count; i++) {
        const answer_topic *from = &group->topics[i];
        struct offset_fetch_response_topic *to = &response->topics[response->topics_count++];
        to->name = from->name;
        to->partitions =
            arena_allocate_array(arena, from->partitions_count, sizeof *to->partitions);
        if (to->partitions == NULL)
            return false;
        to->partitions_count = from->partitions_count;
        for (uint32_t j = 0; j < from->partitions_count; j++) {
            to->partitions[j].partition_index = from->partitions[j].partition_index;
            to->partitions[j].committed_offset = from->partitions[j].committed_offset;
            to->partitions[j].committed_leader_epoch = from->partitions[j].committed_leader_epoch;
            to->partitions[j].metadata = from->partitions[j].metadata;
            to->partitions[j].error_code = from->partitions[j].error_code;
        }
    }
    return true;
}

static bool fetch_one_group(struct request *request, struct offset_fetch_response *response)
{
    const struct offset_fetch_request *body = request->body;
    struct offset_fetch_response_group group;
    offset_fetch_response_group_init(&group);
    bool everything = body->topics == NULL && request->version >= 2;
    if (!access_allowed(request, ACL_GROUP, body->group_id)) {
        group.error_code = error_to_kafka(ERROR_GROUP_AUTHORIZATION_FAILED);
        /* Version 1 has no error for the group, so each partition carries it. */
        if (request->version >= 2)
            return copy_old_shape(request, &group, response);
    }
    struct asked_topic *asked =
        arena_allocate_array(&request->arena, body->topics_count, sizeof *asked);
    if (asked == NULL)
        return false;
    for (uint32_t i = 0; i < body->topics_count; i++)
        asked[i] = (struct asked_topic){.name = body->topics[i].name,
                                        .indexes = body->topics[i].partition_indexes,
                                        .count = body->topics[i].partition_indexes_count};
    struct collection all = {.request = request, .answer = &group};
    if (everything ? !fetch_all(&all, body->group_id)
                   : !fetch_asked(request, body->group_id, asked, body->topics_count, &group))
        return false;
    return copy_old_shape(request, &group, response);
}

void handle_offset_fetch(struct request *request)
{
    struct offset_fetch_response *response = request_response(request);
    const struct offset_fetch_request *body = request->body;
    if (request->version < 8) {
        request_end(request, fetch_one_group(request, response));
        return;
    }
    response->groups =
        arena_allocate_array(&request->arena, body->groups_count, sizeof *response->groups);
    request_walk_start((struct request_walk){.request = request,
                                             .count = body->groups_count,
                                             .item_cost = WALK_LOOKUP_COST,
                                             .step = fetch_group,
                                             .has_failed = response->groups == NULL});
}
