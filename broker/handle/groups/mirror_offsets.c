/* SPDX-License-Identifier: Apache-2.0 */
/* MirrorOffsets: a coordinator takes the offsets of a mirror's source, unless the request is out of
 * date. */
#include "handle/groups/mirror_offsets.h"

#include "catalog/setback.h"
#include "group/copies.h"
#include "group/share/requests.h"
#include "handle/handlers.h"
#include "handle/share/share_state.h"
#include "wire/api_mirror_offsets.h"

#include <stdio.h>
#include <stdlib.h>

struct taking {
    struct request *request;
    const struct mirror_offsets_request *body;
    struct slice *kept; /* The names of the request's topics, in its order. */
    struct copied_topics topics;
};

struct taken_group {
    struct taking *taking;
    const struct mirror_offsets_request_group *asked;
    struct mirror_offsets_response_group *answer;
    struct group_copy copy;
    /* The rest is for a share group. */
    struct state_call state;
    struct group_call call;
    struct alter_share_group_offsets_request change;
    struct alter_share_group_offsets_response changed;
};

struct catalog_note mirror_fence_note(struct slice mirror, char kind[MIRROR_FENCE_KIND_BYTES])
{
    (void)snprintf(kind, MIRROR_FENCE_KIND_BYTES, "passes.%.*s", SLICE_PRINT(mirror));
    return catalog_cluster_note(kind);
}

int64_t mirror_fence_of(const struct catalog *catalog, struct slice mirror)
{
    char kind[MIRROR_FENCE_KIND_BYTES];
    const char *note = catalog_note_find(catalog, mirror_fence_note(mirror, kind));
    return note == NULL ? 0 : strtoll(note, NULL, 10);
}

/* Whether this node's catalog agrees with the request. The sender knows which of both is behind. */
static bool is_current(const struct taking *taking)
{
    const struct catalog *catalog = taking->request->broker->catalog;
    const struct mirror_offsets_request *body = taking->body;
    for (uint32_t i = 0; i < body->topics_count; i++) {
        const struct uuid *id = &body->topics[i].topic_id;
        struct mirrored_topic note;
        if (catalog_topic_find_id(catalog, id) == NULL ||
            !mirrored_topic_find(catalog, id, &note) || note.is_switched ||
            note.turn != body->topics[i].turn || !slice_equals_text(body->name, note.mirror))
            return false;
    }
    return mirror_fence_of(catalog, body->name) == body->fence;
}

static const struct catalog_topic *topic_at(const struct taking *taking, int32_t index)
{
    return catalog_topic_find_id(taking->request->broker->catalog,
                                 &taking->body->topics[index].topic_id);
}

static void group_end(struct taken_group *group, enum error error)
{
    group->answer->error_code =
        error_to_kafka(error == ERROR_OUT_OF_MEMORY ? ERROR_COORDINATOR_NOT_AVAILABLE : error);
    request_release(group->taking->request);
}

/* ---- share groups ---- */

static void share_changed(struct group_call *call)
{
    struct taken_group *group = container_of(call, struct taken_group, call);
    enum error error = call->error;
    for (uint32_t i = 0; i < group->changed.responses_count && error == ERROR_NONE; i++)
        error = error_from_kafka(group->changed.responses[i].partitions->error_code);
    if (error == ERROR_NON_EMPTY_GROUP) {
        group->answer->outcome = COPY_IN_USE;
        error = ERROR_NONE;
    }
    group_end(group, error == ERROR_GROUP_ID_NOT_FOUND ? ERROR_INCONSISTENT_GROUP_PROTOCOL : error);
}

/* Each partition gets a topic entry of its own. False: out of memory. */
static bool share_change_add(struct taken_group *group,
                             const struct mirror_offsets_request_offset *wanted)
{
    struct arena *arena = &group->taking->request->arena;
    const struct catalog_topic *topic = topic_at(group->taking, wanted->topic);
    struct alter_share_group_offsets_request_topic *asked =
        &group->change.topics[group->change.topics_count++];
    struct alter_share_group_offsets_response_topic *answer =
        &group->changed.responses[group->changed.responses_count++];
    asked->topic_name = arena_copy(arena, slice_of(topic->name));
    asked->partitions = arena_allocate(arena, sizeof *asked->partitions);
    answer->partitions = arena_allocate(arena, sizeof *answer->partitions);
    if (slice_is_null(asked->topic_name) || asked->partitions == NULL || answer->partitions == NULL)
        return false;
    answer->topic_id = topic->id;
    asked->partitions_count = answer->partitions_count = 1;
    asked->partitions->partition_index = answer->partitions->partition_index = wanted->partition;
    asked->partitions->start_offset = wanted->offset;
    return true;
}

/* Setting a start offset clears the state's leader epoch, and the first local reader sets it. A
 * reader from before a rewind may have taken other records under the same offsets. */
static bool share_was_read(const struct catalog *catalog, const struct state_item *present)
{
    const struct catalog_topic *topic = catalog_topic_find_id(catalog, &present->topic_id);
    return present->leader_epoch > 0 &&
           present->leader_epoch >= catalog_setback_epoch(catalog, topic, present->partition);
}

static bool share_must_change(struct taken_group *group, const struct state_item *present,
                              int64_t wanted)
{
    if (share_was_read(group->taking->request->broker->catalog, present) &&
        present->start_offset >= wanted) {
        if (present->start_offset > wanted)
            group->answer->outcome = COPY_AHEAD;
        return false;
    }
    /* The last copy takes a new state epoch, which fences an earlier one that is still under way.
     */
    return present->start_offset != wanted ||
           (group->taking->body->is_last && !group->answer->has_members);
}

static void share_summarized(struct state_call *state)
{
    struct taken_group *group = container_of(state, struct taken_group, state);
    struct request *request = group->taking->request;
    enum error error = is_current(group->taking) ? ERROR_NONE : ERROR_COORDINATOR_LOAD_IN_PROGRESS;
    for (uint32_t i = 0; i < state->count && error == ERROR_NONE; i++) {
        const struct mirror_offsets_request_offset *wanted = state->items[i].context;
        error = state->items[i].error;
        if (error == ERROR_NONE && share_must_change(group, &state->items[i], wanted->offset) &&
            !share_change_add(group, wanted))
            error = ERROR_OUT_OF_MEMORY;
    }
    if (error != ERROR_NONE || group->change.topics_count == 0) {
        group_end(group, error);
        return;
    }
    group->call = (struct group_call){.arena = &request->arena, .done = share_changed};
    share_alter_offsets_start(request->broker->groups, &request->broker->share_state->service,
                              &group->call, &group->change, &group->changed);
}

static void share_take(struct taken_group *group)
{
    struct broker *broker = group->taking->request->broker;
    struct arena *arena = &group->taking->request->arena;
    struct state_call *state = &group->state;
    struct state_service *service = &broker->share_state->service;
    uint32_t count = group->asked->offsets_count;
    state->kind = STATE_CALL_SUMMARIZE;
    state->done = share_summarized;
    state->group_id = group->change.group_id = group->asked->group_id;
    state->items = arena_allocate_array(arena, count, sizeof *state->items);
    group->change.topics = arena_allocate_array(arena, count, sizeof *group->change.topics);
    group->changed.responses = arena_allocate_array(arena, count, sizeof *group->changed.responses);
    bool has_memory =
        state->items != NULL && group->change.topics != NULL && group->changed.responses != NULL;
    for (uint32_t i = 0; i < count && has_memory; i++) {
        struct mirror_offsets_request_offset *wanted = &group->asked->offsets[i];
        const struct uuid *id = &group->taking->body->topics[wanted->topic].topic_id;
        if (wanted->offset == COPY_UNKNOWN)
            continue;
        if (share_group_has_state(broker->groups, state->group_id, id, wanted->partition))
            state->items[state->count++] = (struct state_item){
                .topic_id = *id, .partition = wanted->partition, .context = wanted};
        else
            has_memory = share_change_add(group, wanted);
    }
    if (has_memory && state->count == 0)
        share_summarized(state);
    else if (!has_memory || service->start(service, state) != ERROR_NONE)
        group_end(group, ERROR_OUT_OF_MEMORY);
}

/* ---- all other groups ---- */

static void copied(struct group_copy *copy)
{
    struct taken_group *group = container_of(copy, struct taken_group, copy);
    group->answer->outcome = (int8_t)copy->outcome;
    group_end(group, copy->error);
}

static void offsets_take(struct taken_group *group)
{
    struct request *request = group->taking->request;
    const struct mirror_offsets_request_group *asked = group->asked;
    struct group_offset *offsets =
        arena_allocate_array(&request->arena, asked->offsets_count, sizeof *offsets);
    if (offsets == NULL) {
        group_end(group, ERROR_OUT_OF_MEMORY);
        return;
    }
    /* Java's consumer waits for a leader with at least the committed epoch, so none is stored. */
    for (uint32_t i = 0; i < asked->offsets_count; i++)
        offsets[i] = (struct group_offset){.topic = group->taking->kept[asked->offsets[i].topic],
                                           .partition = asked->offsets[i].partition,
                                           .offset = asked->offsets[i].offset,
                                           .leader_epoch = -1,
                                           .metadata = asked->offsets[i].metadata};
    group->copy = (struct group_copy){.arena = &request->arena,
                                      .group_id = asked->group_id,
                                      .topics = &group->taking->topics,
                                      .offsets = offsets,
                                      .offset_count = asked->offsets_count,
                                      .is_last = group->taking->body->is_last,
                                      .done = copied};
    if (!group_copy_start(request->broker->groups, &group->copy))
        copied(&group->copy);
}

/* ---- the request ---- */

static enum error group_check(struct taken_group *group)
{
    for (uint32_t i = 0; i < group->asked->offsets_count; i++) {
        const struct mirror_offsets_request_offset *offset = &group->asked->offsets[i];
        if ((uint32_t)offset->topic >= group->taking->body->topics_count ||
            offset->offset < COPY_UNKNOWN)
            return ERROR_INVALID_REQUEST;
        if ((uint32_t)offset->partition >= topic_at(group->taking, offset->topic)->partition_count)
            return ERROR_COORDINATOR_LOAD_IN_PROGRESS; /* This node's catalog is behind. */
    }
    struct group_view view = {0};
    enum error error =
        group_describe(group->taking->request->broker->groups, group->asked->group_id, &view);
    group->answer->has_members = view.member_count > 0;
    return error == ERROR_GROUP_ID_NOT_FOUND ? ERROR_NONE : error;
}

static bool groups_take(struct taking *taking, struct mirror_offsets_response *response)
{
    struct arena *arena = &taking->request->arena;
    uint32_t count = taking->body->groups_count;
    struct taken_group *groups = arena_allocate_array(arena, count, sizeof *groups);
    response->groups = arena_allocate_array(arena, count, sizeof *response->groups);
    if (groups == NULL || response->groups == NULL)
        return false;
    for (struct taken_group *group = groups; group < groups + count; group++) {
        group->taking = taking;
        group->asked = &taking->body->groups[response->groups_count];
        group->answer = &response->groups[response->groups_count++];
        group->answer->group_id = group->asked->group_id;
        request_hold(taking->request);
        enum error error = group_check(group);
        if (error != ERROR_NONE)
            group_end(group, error);
        else if (group->asked->is_share)
            share_take(group);
        else
            offsets_take(group);
    }
    return true;
}

static void holder_count(void *context, struct slice group_id)
{
    (void)group_id;
    ++*(uint32_t *)context;
}

static void holder_add(void *context, struct slice group_id)
{
    struct request *request = context;
    struct mirror_offsets_response *response = request->response;
    struct slice id = arena_copy(&request->arena, group_id);
    if (!slice_is_null(id))
        response->groups[response->groups_count++].group_id = id;
}

static bool holders_list(const struct taking *taking, struct mirror_offsets_response *response)
{
    struct request *request = taking->request;
    struct group_coordinator *coordinator = request->broker->groups;
    uint32_t count = 0;
    if (group_coordinator_loading(coordinator))
        return false;
    group_copied_each(coordinator, &taking->topics, holder_count, &count);
    response->groups = arena_allocate_array(&request->arena, count, sizeof *response->groups);
    if (response->groups != NULL)
        group_copied_each(coordinator, &taking->topics, holder_add, request);
    return response->groups_count == count;
}

static bool topics_name(struct taking *taking)
{
    struct arena *arena = &taking->request->arena;
    uint32_t count = taking->topics.count = taking->body->topics_count;
    taking->kept = arena_allocate_array(arena, 2 * (size_t)count, sizeof *taking->kept);
    if (taking->kept == NULL)
        return false;
    taking->topics.names = taking->kept + count;
    for (uint32_t i = 0; i < count; i++) {
        taking->kept[i] = arena_copy(arena, slice_of(topic_at(taking, (int32_t)i)->directory));
        taking->topics.names[i] = taking->kept[i];
        if (slice_is_null(taking->kept[i]))
            return false;
    }
    copied_topics_sort(&taking->topics);
    return true;
}

void handle_mirror_offsets(struct request *request)
{
    struct mirror_offsets_response *response = request_response(request);
    struct taking *taking = arena_allocate(&request->arena, sizeof *taking);
    if (response == NULL || taking == NULL) {
        request_fail(request);
        return;
    }
    *taking = (struct taking){.request = request, .body = request->body};
    request_hold(request);
    if (request->broker->groups == NULL || !is_current(taking) || !topics_name(taking) ||
        !(taking->body->groups_count > 0 ? groups_take(taking, response)
                                         : holders_list(taking, response)))
        response->error_code = error_to_kafka(ERROR_COORDINATOR_LOAD_IN_PROGRESS);
    request_release(request);
}
