/* SPDX-License-Identifier: Apache-2.0 */
/* MirrorOffsets: a coordinator takes the offsets of a mirror's source, unless the request is out of
 * date. */
#include "handle/groups/mirror_offsets.h"

#include "catalog/note_kinds.h"
#include "catalog/setback.h"
#include "group/copies.h"
#include "group/share/requests.h"
#include "handle/handlers.h"
#include "handle/request_walk.h"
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
    bool lacks_start; /* It needs the start of a log that has no leader. */
    /* The rest is for a share group. */
    struct state_call state;
    struct group_call call;
    struct alter_share_group_offsets_request change;
    struct alter_share_group_offsets_response changed;
};

struct catalog_note mirror_fence_note(struct slice mirror, char kind[MIRROR_FENCE_KIND_BYTES])
{
    (void)snprintf(kind, MIRROR_FENCE_KIND_BYTES, NOTE_PASSES "%.*s", SLICE_PRINT(mirror));
    return catalog_cluster_note(kind);
}

int64_t mirror_fence_of(const struct catalog *catalog, struct slice mirror)
{
    char kind[MIRROR_FENCE_KIND_BYTES];
    struct passes_note note;
    enum note_status status = note_find(catalog, mirror_fence_note(mirror, kind), &note);
    return status == NOTE_MALFORMED ? -1 : note.fence;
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
    return body->fence >= 0 && mirror_fence_of(catalog, body->name) == body->fence;
}

static const struct catalog_topic *topic_at(const struct taking *taking, int32_t index)
{
    return catalog_topic_find_id(taking->request->broker->catalog,
                                 &taking->body->topics[index].topic_id);
}

static void group_end(struct taken_group *group, enum error error)
{
    if (error == ERROR_NONE && group->lacks_start)
        error = ERROR_LEADER_NOT_AVAILABLE;
    group->answer->error_code =
        error_to_kafka(error == ERROR_OUT_OF_MEMORY ? ERROR_COORDINATOR_NOT_AVAILABLE : error);
    request_release(group->taking->request);
}

/* ---- the modes ---- */

static bool is_forced(const struct taking *taking)
{
    return taking->body->mode >= MIRROR_OFFSETS_FORCED;
}

/* An offset as this cluster has it. */
struct held {
    int64_t offset; /* -1: none. */
    bool is_copy;
    bool is_local; /* A reader has stored it in this turn of the topic. */
};

/* COPY_UNKNOWN leaves the offset alone. A client without an offset, or with one below the start of
 * the log, would go to the end by default. */
static int64_t offset_choose(const struct taking *taking,
                             const struct mirror_offsets_request_offset *asked, struct held held)
{
    if (taking->body->mode == MIRROR_OFFSETS_SAFE)
        return asked->offset;
    if (taking->body->mode == MIRROR_OFFSETS_EARLY && held.offset < 0)
        return asked->offset < 0 ? asked->offset : asked->start;
    if (taking->body->mode == MIRROR_OFFSETS_EARLY)
        return held.is_copy && asked->offset < held.offset ? asked->offset : COPY_UNKNOWN;
    bool is_void = taking->body->mode == MIRROR_OFFSETS_RESET && !held.is_local;
    return is_void || held.offset < asked->start ? asked->start : COPY_UNKNOWN;
}

/* The same, and in a forced mode it fills the answer. */
static int64_t offset_decide(struct taken_group *group,
                             const struct mirror_offsets_request_offset *asked, struct held held)
{
    struct mirror_offsets_response_group *answer = group->answer;
    int64_t offset = offset_choose(group->taking, asked, held);
    if (!is_forced(group->taking))
        return offset;
    if (asked->start == COPY_UNKNOWN)
        group->lacks_start |= held.offset < 0 || group->taking->body->mode == MIRROR_OFFSETS_RESET;
    else if (offset == asked->start || (held.offset == asked->start && !held.is_local))
        answer->at_start[answer->at_start_count++] = (int32_t)(asked - group->asked->offsets);
    return offset;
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
                             const struct mirror_offsets_request_offset *wanted, int64_t offset)
{
    struct arena *arena = &group->taking->request->arena;
    const struct catalog_topic *topic = topic_at(group->taking, wanted->topic);
    struct alter_share_group_offsets_request_topic *asked =
        &group->change.topics[group->change.topics_count++];
    struct alter_share_group_offsets_response_topic *answer =
        &group->changed.responses[group->changed.responses_count++];
    asked->topic_name = arena_copy(arena, slice_of(topic->name));
    asked->partitions = arena_new(arena, sizeof *asked->partitions);
    answer->partitions = arena_new(arena, sizeof *answer->partitions);
    if (slice_is_null(asked->topic_name))
        return false;
    answer->topic_id = topic->id;
    asked->partitions_count = answer->partitions_count = 1;
    asked->partitions->partition_index = answer->partitions->partition_index = wanted->partition;
    asked->partitions->start_offset = offset;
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

/* False: out of memory. `present` is NULL if the partition has no state. */
static bool share_decide(struct taken_group *group,
                         const struct mirror_offsets_request_offset *asked,
                         const struct state_item *present)
{
    const struct taking *taking = group->taking;
    bool was_read = present != NULL && share_was_read(taking->request->broker->catalog, present);
    bool is_adopted = taking->body->topics[asked->topic].is_adopted;
    struct held held = {.offset = present == NULL ? -1 : present->start_offset,
                        .is_copy = !was_read && !is_adopted,
                        .is_local = was_read && !is_adopted};
    int64_t wanted = offset_decide(group, asked, held);
    if (wanted == COPY_UNKNOWN)
        return true;
    if (held.is_local && held.offset >= wanted) {
        if (held.offset > wanted)
            group->answer->outcome = COPY_AHEAD;
        return true;
    }
    /* The last copy takes a new state epoch, which fences an earlier one that is still under way.
     * A change also forgets the acknowledgements of an earlier turn. */
    bool is_renewed = (taking->body->is_last || is_adopted) && !group->answer->has_members;
    if (present != NULL && held.offset == wanted && !is_renewed)
        return true;
    return share_change_add(group, asked, wanted);
}

static void share_summarized(struct state_call *state)
{
    struct taken_group *group = container_of(state, struct taken_group, state);
    struct request *request = group->taking->request;
    enum error error = is_current(group->taking) ? ERROR_NONE : ERROR_COORDINATOR_LOAD_IN_PROGRESS;
    for (uint32_t i = 0; i < state->count && error == ERROR_NONE; i++) {
        error = state->items[i].error;
        if (error == ERROR_NONE && !share_decide(group, state->items[i].context, &state->items[i]))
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
        if (wanted->offset == COPY_UNKNOWN && !is_forced(group->taking))
            continue;
        if (share_group_has_state(broker->groups, state->group_id, id, wanted->partition))
            state->items[state->count++] = (struct state_item){
                .topic_id = *id, .partition = wanted->partition, .context = wanted};
        else
            has_memory = share_decide(group, wanted, NULL);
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

static struct held held_of(const struct taking *taking, int32_t topic,
                           const struct group_offset *offset)
{
    return (struct held){.offset = offset->offset,
                         .is_copy = offset->stamp.author == STAMP_COPIED,
                         .is_local = offset->stamp.author == STAMP_LOCAL &&
                                     offset->stamp.mirror_turn == taking->body->topics[topic].turn};
}

static enum error offset_fill(struct taken_group *group,
                              const struct mirror_offsets_request_offset *asked,
                              struct group_offset *ret_offset)
{
    const struct taking *taking = group->taking;
    struct group_offset present;
    enum error error = group_offset_find(taking->request->broker->groups, group->asked->group_id,
                                         taking->kept[asked->topic], asked->partition, &present);
    if (error != ERROR_NONE)
        return error;
    int64_t offset = offset_decide(group, asked, held_of(taking, asked->topic, &present));
    /* Java's consumer waits for a leader with at least the committed epoch, so none is stored. */
    *ret_offset =
        (struct group_offset){.topic = taking->kept[asked->topic],
                              .partition = asked->partition,
                              .offset = offset,
                              .leader_epoch = -1,
                              .metadata = offset == asked->offset ? asked->metadata : SLICE_EMPTY};
    return ERROR_NONE;
}

static void offsets_take(struct taken_group *group)
{
    struct request *request = group->taking->request;
    const struct mirror_offsets_request_group *asked = group->asked;
    struct group_offset *offsets =
        arena_allocate_array(&request->arena, asked->offsets_count, sizeof *offsets);
    enum error error = offsets == NULL ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
    for (uint32_t i = 0; i < asked->offsets_count && error == ERROR_NONE; i++)
        error = offset_fill(group, &asked->offsets[i], &offsets[i]);
    if (error != ERROR_NONE) {
        group_end(group, error);
        return;
    }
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
            offset->offset < COPY_UNKNOWN || offset->start < COPY_UNKNOWN)
            return ERROR_INVALID_REQUEST;
        if ((uint32_t)offset->partition >= topic_at(group->taking, offset->topic)->partition_count)
            return ERROR_COORDINATOR_LOAD_IN_PROGRESS; /* This node's catalog is behind. */
    }
    if (is_forced(group->taking) &&
        (group->answer->at_start = arena_allocate_array(
             &group->taking->request->arena, group->asked->offsets_count, sizeof(int32_t))) == NULL)
        return ERROR_OUT_OF_MEMORY;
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

/* False: out of memory. */
static bool holder_add(const struct taking *taking, struct slice group_id)
{
    struct request *request = taking->request;
    struct mirror_offsets_response *response = request->response;
    bool has_copies = group_has_copies(request->broker->groups, group_id, &taking->topics);
    if (!has_copies && !group_has_left_overs(request->broker->groups, group_id, &taking->topics))
        return true;
    struct slice id = arena_copy(&request->arena, group_id);
    response->groups[response->groups_count].is_left_over = !has_copies;
    response->groups[response->groups_count++].group_id = id;
    return !slice_is_null(id);
}

/* ---- the groups that a switch without the source has to look at ---- */

struct reader_search {
    const struct taking *taking;
    struct table_cursor cursor;
    int64_t applied_index;
    int32_t *places; /* For each of the sorted names: the topic's index in the request. */
    uint32_t *seen;  /* For each topic of the request: the last group that had it. */
    int32_t *found;
    uint32_t found_count, serial;
    bool has_failed;
};

/* -1: the request lacks the topic. */
static int32_t name_place(const struct copied_topics *topics, struct slice kept)
{
    const struct slice *name =
        bsearch(&kept, topics->names, topics->count, sizeof kept, slice_order);
    return name == NULL ? -1 : (int32_t)(name - topics->names);
}

static void read_topic_add(struct reader_search *search, int32_t topic)
{
    if (search->seen[topic] != search->serial)
        search->found[search->found_count++] = topic;
    search->seen[topic] = search->serial;
}

static void read_offset_note(void *context, const struct group_offset *offset)
{
    struct reader_search *search = context;
    int32_t place = name_place(&search->taking->topics, offset->topic);
    if (place < 0)
        return;
    struct held held = held_of(search->taking, search->places[place], offset);
    if (held.is_copy || (search->taking->body->mode == MIRROR_OFFSETS_RESET && !held.is_local))
        read_topic_add(search, search->places[place]);
}

static void read_state_note(void *context, const struct uuid *topic_id)
{
    struct reader_search *search = context;
    const struct catalog_topic *topic =
        catalog_topic_find_id(search->taking->request->broker->catalog, topic_id);
    int32_t place =
        topic == NULL ? -1 : name_place(&search->taking->topics, slice_of(topic->directory));
    if (place >= 0)
        read_topic_add(search, search->places[place]);
}

static void reader_add(struct reader_search *search, const struct group_view *view)
{
    struct request *request = search->taking->request;
    struct mirror_offsets_response *response = request->response;
    search->serial++;
    search->found_count = 0;
    if (view->type == GROUP_SHARE)
        share_group_topic_each(request->broker->groups, view->group_id, read_state_note, search);
    else if (group_offset_each(request->broker->groups, view->group_id, read_offset_note, search) !=
             ERROR_NONE)
        search->has_failed = true;
    if (search->found_count == 0)
        return;
    struct mirror_offsets_response_group *answer = &response->groups[response->groups_count];
    *answer = (struct mirror_offsets_response_group){
        .group_id = arena_copy(&request->arena, view->group_id),
        .is_share = view->type == GROUP_SHARE,
        .topics = arena_allocate_array(&request->arena, search->found_count, sizeof(int32_t)),
        .topics_count = search->found_count};
    if (slice_is_null(answer->group_id) || answer->topics == NULL) {
        search->has_failed = true;
        return;
    }
    memcpy(answer->topics, search->found, search->found_count * sizeof(int32_t));
    response->groups_count++;
}

/* ---- the handler ---- */

static bool list_step(struct request_walk *walk, uint32_t index)
{
    struct reader_search *search = walk->context;
    struct group_view view;
    uint32_t topic_count;
    int64_t applied_index = catalog_applied_index(walk->request->broker->catalog);
    (void)index;
    /* A topic may have been deleted or switched since the last turn. */
    if (applied_index != search->applied_index && !is_current(search->taking))
        search->has_failed = true;
    search->applied_index = applied_index;
    if (search->has_failed || !group_cursor_next(&search->cursor, &view))
        return true;
    walk->spent += group_offset_count(walk->request->broker->groups, view.group_id, &topic_count);
    if (is_forced(search->taking))
        reader_add(search, &view);
    else
        search->has_failed = !holder_add(search->taking, view.group_id);
    return true;
}

static void list_end(struct request_walk *walk)
{
    struct reader_search *search = walk->context;
    struct mirror_offsets_response *response = walk->request->response;
    table_cursor_end(&search->cursor);
    if (search->has_failed || search->cursor.is_short) {
        response->error_code = error_to_kafka(ERROR_COORDINATOR_LOAD_IN_PROGRESS);
        response->groups_count = 0;
    }
}

static bool groups_list(const struct taking *taking, struct mirror_offsets_response *response)
{
    struct request *request = taking->request;
    struct arena *arena = &request->arena;
    uint32_t topic_count = taking->topics.count;
    struct reader_search *search = arena_new(arena, sizeof *search);
    if (group_coordinator_loading(request->broker->groups))
        return false;
    response->knows_modes = true;
    *search = (struct reader_search){
        .taking = taking,
        .places = arena_allocate_array(arena, topic_count, sizeof *search->places),
        .seen = arena_allocate_array(arena, topic_count, sizeof *search->seen),
        .found = arena_allocate_array(arena, topic_count, sizeof *search->found)};
    if (search->places == NULL || search->seen == NULL || search->found == NULL)
        return false;
    for (uint32_t i = 0; i < topic_count; i++)
        search->places[name_place(&taking->topics, taking->kept[i])] = (int32_t)i;
    uint32_t count = group_cursor_start(request->broker->groups, &search->cursor);
    response->groups = arena_allocate_array(arena, count, sizeof *response->groups);
    search->has_failed = response->groups == NULL;
    request_walk_start((struct request_walk){.request = request,
                                             .count = count,
                                             .item_cost = WALK_LOOKUP_COST,
                                             .step = list_step,
                                             .context = search,
                                             .end = list_end});
    return true;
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
    struct taking *taking = arena_new(&request->arena, sizeof *taking);
    *taking = (struct taking){.request = request, .body = request->body};
    request_hold(request);
    if ((uint8_t)taking->body->mode >= MIRROR_OFFSETS_MODES)
        response->error_code = error_to_kafka(ERROR_INVALID_REQUEST);
    else if (request->broker->groups == NULL || !is_current(taking) || !topics_name(taking) ||
             !(taking->body->groups_count > 0 ? groups_take(taking, response)
                                              : groups_list(taking, response)))
        response->error_code = error_to_kafka(ERROR_COORDINATOR_LOAD_IN_PROGRESS);
    request_release(request);
}
