/* SPDX-License-Identifier: Apache-2.0 */
/* Lists deleted offsets, gives them back to a group, and deletes them for good. */
#include "handle/groups/group_trash.h"

#include "group/share/requests.h"
#include "group/trash.h"
#include "handle/groups/group_catalog.h"
#include "handle/handlers.h"
#include "handle/security/audit_request.h"
#include "handle/share/share_state.h"
#include "wire/api_restore_topic.h"

static const char replaces[] =
    "the group has other offsets there: bring these back under another name, or rmdir the group "
    "first, which puts its offsets into the trash";
static const char other_type[] =
    "offsets cannot move between a share group and another kind of group: choose another name";

static void answer(struct request *request, enum error error, const char *reason)
{
    struct restore_topic_response *response = request->response;
    response->error_code = error_to_kafka(error);
    if (error != ERROR_NONE) {
        response->error_message = slice_of(reason == NULL ? error_text(error) : reason);
        response->groups_count = 0;
    }
    request_complete(request);
}

const struct catalog_topic *deleted_offset_topic(const struct catalog *catalog,
                                                 const deleted_offset *offset)
{
    const struct catalog_topic *topic = uuid_is_zero(&offset->topic_id)
                                            ? catalog_held_find_directory(catalog, offset->topic)
                                            : catalog_held_find_id(catalog, &offset->topic_id);
    uint64_t stamped = offset_stamp_read(offset->stamp).topic;
    if (topic == NULL || (uint32_t)offset->partition >= topic->partition_count)
        return NULL;
    return stamped == 0 || stamped == offset_stamp_topic(&topic->id) ? topic : NULL;
}

/* ---- listing ---- */

struct listing {
    struct request *request;
    uint32_t count;
    bool fills, has_failed;
};

static void entry_list(void *context, const struct group_trash_view *view)
{
    struct listing *listing = context;
    struct arena *arena = &listing->request->arena;
    const struct restore_topic_request *body = listing->request->body;
    struct restore_topic_response *response = listing->request->response;
    if (body->deleted_ms != 0 && body->deleted_ms != view->deleted_ms)
        return;
    if (!listing->fills)
        listing->count++;
    if (!listing->fills || response->groups_count == listing->count)
        return;
    struct restore_topic_response_deleted_group *group =
        &response->groups[response->groups_count++];
    *group = (struct restore_topic_response_deleted_group){
        .group = arena_copy(arena, view->group_id),
        .deleted_ms = view->deleted_ms,
        .until_ms = view->until_ms,
        .deleted_by = arena_copy(arena, view->deleted_by),
        .offsets = body->deleted_ms == 0 ? SLICE_EMPTY : arena_copy(arena, view->offsets)};
    listing->has_failed |= slice_is_null(group->group) || slice_is_null(group->deleted_by) ||
                           slice_is_null(group->offsets);
}

static enum error entries_list(struct request *request)
{
    struct group_coordinator *groups = request->broker->groups;
    const struct restore_topic_request *body = request->body;
    struct restore_topic_response *response = request->response;
    struct listing listing = {.request = request};
    enum error error =
        group_trash_each(groups, body->partitions, body->partitions_count, entry_list, &listing);
    if (error != ERROR_NONE || listing.count == 0)
        return error;
    response->groups =
        arena_allocate_array(&request->arena, listing.count, sizeof *response->groups);
    if (response->groups == NULL)
        return ERROR_OUT_OF_MEMORY;
    listing.fills = true;
    error =
        group_trash_each(groups, body->partitions, body->partitions_count, entry_list, &listing);
    return listing.has_failed ? ERROR_OUT_OF_MEMORY : error;
}

/* ---- restoring ---- */

struct restoring {
    struct request *request;
    struct deleted_offsets_value value;
    const char *reason;
    struct group_commit commit;
    struct group_call call; /* These three are for a share group. */
    struct alter_share_group_offsets_request asked;
    struct alter_share_group_offsets_response altered;
};

static void restoring_end(struct restoring *restoring, enum error error)
{
    const struct restore_topic_request *body = restoring->request->body;
    if (error == ERROR_NONE)
        audit_done(restoring->request, "GROUP", body->group, slice_of("offsets=restored"));
    if (error == ERROR_UNKNOWN_MEMBER_ID)
        error = ERROR_NON_EMPTY_GROUP;
    if (error == ERROR_GROUP_ID_NOT_FOUND)
        answer(restoring->request, ERROR_INVALID_REQUEST, other_type);
    else
        answer(restoring->request, error, error == ERROR_EXISTS ? replaces : restoring->reason);
}

static void committed(struct group_commit *commit)
{
    enum error error = commit->error;
    for (uint32_t i = 0; i < commit->offset_count && error == ERROR_NONE; i++)
        error = commit->offsets[i].error;
    restoring_end(container_of(commit, struct restoring, commit), error);
}

/* An equal offset is no obstacle, so a restore can be repeated. */
static enum error commit_start(struct restoring *restoring, struct slice group_id)
{
    struct broker *broker = restoring->request->broker;
    struct group_commit *commit = &restoring->commit;
    *commit = (struct group_commit){
        .is_restore = true, .group_id = group_id, .generation_id = -1, .done = committed};
    commit->offsets = arena_allocate_array(&restoring->request->arena,
                                           restoring->value.offsets_count, sizeof *commit->offsets);
    if (commit->offsets == NULL)
        return ERROR_OUT_OF_MEMORY;
    if (share_group_exists(broker->groups, group_id))
        return ERROR_GROUP_ID_NOT_FOUND;
    for (uint32_t i = 0; i < restoring->value.offsets_count; i++) {
        const deleted_offset *kept = &restoring->value.offsets[i];
        struct group_offset now;
        enum error error =
            group_offset_find(broker->groups, group_id, kept->topic, kept->partition, &now);
        if (error != ERROR_NONE)
            return error;
        if (now.is_pending || (now.offset >= 0 && now.offset != kept->offset))
            return ERROR_EXISTS;
        commit->offsets[commit->offset_count++] =
            (struct group_offset){.topic = kept->topic,
                                  .partition = kept->partition,
                                  .offset = kept->offset,
                                  .leader_epoch = kept->leader_epoch,
                                  .metadata = kept->metadata,
                                  .stamp = offset_stamp_read(kept->stamp)};
    }
    group_commit_start(broker->groups, commit);
    return ERROR_NONE;
}

static void altered(struct group_call *call)
{
    struct restoring *restoring = container_of(call, struct restoring, call);
    enum error error = call->error;
    for (uint32_t i = 0; i < restoring->altered.responses_count && error == ERROR_NONE; i++)
        error = error_from_kafka(restoring->altered.responses[i].partitions[0].error_code);
    restoring_end(restoring, error);
}

/* Adds one partition as a topic of its own. False: out of memory. */
static bool start_offset_add(struct restoring *restoring, const deleted_offset *kept)
{
    struct arena *arena = &restoring->request->arena;
    struct alter_share_group_offsets_request_topic *asked =
        &restoring->asked.topics[restoring->asked.topics_count++];
    struct alter_share_group_offsets_response_topic *answered =
        &restoring->altered.responses[restoring->altered.responses_count++];
    const char *name = deleted_offset_topic(restoring->request->broker->catalog, kept)->name;
    asked->topic_name = arena_copy(arena, slice_from(name, strcspn(name, "@")));
    asked->partitions = arena_new(arena, sizeof *asked->partitions);
    answered->partitions = arena_new(arena, sizeof *answered->partitions);
    if (slice_is_null(asked->topic_name))
        return false;
    answered->topic_id = kept->topic_id;
    asked->partitions_count = answered->partitions_count = 1;
    asked->partitions->partition_index = answered->partitions->partition_index = kept->partition;
    asked->partitions->start_offset = kept->offset;
    return true;
}

static enum error alteration_start(struct restoring *restoring, struct slice group_id)
{
    struct broker *broker = restoring->request->broker;
    struct arena *arena = &restoring->request->arena;
    uint32_t count = restoring->value.offsets_count;
    restoring->asked.group_id = group_id;
    restoring->asked.topics = arena_allocate_array(arena, count, sizeof *restoring->asked.topics);
    restoring->altered.responses =
        arena_allocate_array(arena, count, sizeof *restoring->altered.responses);
    if (restoring->asked.topics == NULL || restoring->altered.responses == NULL)
        return ERROR_OUT_OF_MEMORY;
    for (uint32_t i = 0; i < count; i++) {
        const deleted_offset *kept = &restoring->value.offsets[i];
        if (share_group_has_state(broker->groups, group_id, &kept->topic_id, kept->partition))
            return ERROR_EXISTS;
        if (!start_offset_add(restoring, kept))
            return ERROR_OUT_OF_MEMORY;
    }
    restoring->call = (struct group_call){.arena = arena, .done = altered};
    share_alter_offsets_start(broker->groups, &broker->share_state->service, &restoring->call,
                              &restoring->asked, &restoring->altered);
    return ERROR_NONE;
}

/* Whether the offset's topic lies in the trash, and another topic has taken its name. */
static bool is_superseded(const struct catalog *catalog, const deleted_offset *offset)
{
    const struct catalog_topic *topic = deleted_offset_topic(catalog, offset);
    return topic->deleted_ms != 0 &&
           catalog_topic_find(catalog, slice_from(topic->name, strcspn(topic->name, "@"))) != NULL;
}

static enum error restoring_start(struct restoring *restoring)
{
    struct request *request = restoring->request;
    const struct restore_topic_request *body = request->body;
    struct deleted_offsets_value *value = &restoring->value;
    enum error error = group_coordinator_check(request->broker->groups, body->group);
    if (error == ERROR_NONE)
        error = group_trash_decode(body->offsets, &request->arena, value);
    if (error != ERROR_NONE)
        return error;
    uint32_t count = 0;
    for (uint32_t i = 0; i < value->offsets_count; i++)
        if (deleted_offset_topic(request->broker->catalog, &value->offsets[i]) != NULL)
            value->offsets[count++] = value->offsets[i];
    value->offsets_count = count;
    if (count == 0) {
        restoring->reason = "the topics of these offsets were deleted for good";
        return ERROR_INVALID_REQUEST;
    }
    while (count > 0 && is_superseded(request->broker->catalog, &value->offsets[count - 1]))
        count--;
    if (count == 0) { /* The group would come back, and read the other topic from its start. */
        restoring->reason = "these offsets belong to a topic in .trash, and not to the topic that "
                            "has its name now: bring that topic back first, or write the offsets "
                            "from this entry's file offsets into the group";
        return ERROR_INVALID_REQUEST;
    }
    return value->is_shared ? alteration_start(restoring, body->group)
                            : commit_start(restoring, body->group);
}

static void restore(struct request *request)
{
    struct restoring *restoring = arena_new(&request->arena, sizeof *restoring);
    restoring->request = request;
    enum error error = restoring_start(restoring);
    if (error != ERROR_NONE)
        restoring_end(restoring, error);
}

/* ---- deleting for good ---- */

static void discarded(void *context, enum error error)
{
    struct request *request = context;
    const struct restore_topic_request *body = request->body;
    if (error == ERROR_NONE)
        audit_done(request, "GROUP", body->group, slice_of("trash=-1"));
    answer(request, error, NULL);
}

void handle_group_trash(struct request *request)
{
    const struct restore_topic_request *body = request->body;
    (void)request_response(request);
    if (body->group_action == GROUP_TRASH_LIST) {
        answer(request, entries_list(request), NULL);
    } else if (body->group_action == GROUP_TRASH_RESTORE) {
        restore(request);
    } else if (body->group_action == GROUP_TRASH_DISCARD) {
        enum error error = group_trash_discard_start(request->broker->groups, body->group,
                                                     body->deleted_ms, discarded, request);
        if (error != ERROR_NONE)
            answer(request, error, NULL);
    } else {
        answer(request, ERROR_INVALID_REQUEST, NULL);
    }
}
