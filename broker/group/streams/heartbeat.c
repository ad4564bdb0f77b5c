/* SPDX-License-Identifier: Apache-2.0 */
/* StreamsGroupHeartbeat: a member joins, stays or leaves, and learns its tasks. Trouble with the
 * topics is a status of the answer, because an error would end the application. */
#include "group/streams/inside.h"

#include "config/config.h"
#include "group/epochs/assigning.h"
#include "wire/writer.h"

enum { STATUSES_MAX = 5 };

/* These are the defaults of two internal keys of Kafka. */
enum { TASK_OFFSET_INTERVAL_MS = 60000, ACCEPTABLE_RECOVERY_LAG = 10000 };

struct heartbeat {
    const struct streams_group_heartbeat_request *request;
    struct streams_group_heartbeat_response *response;
    struct group_call *call;
    struct streams_creator *creator;
    const char *required_tags;
    struct topology *sent; /* A join's topology, unless the group has taken it. */
    struct units tasks;    /* The tasks in the request. */
    struct epoch_claim claim;
    struct streams_group *group;
    struct streams_member *member;
    bool must_assign; /* The member is new, or has changed in a way that counts. */
};

static int64_t now_ms(const struct streams_group *group)
{
    return executor_monotonic_ms(streams_executor(group));
}

/* ---- the request ---- */

static enum error read_topology(struct heartbeat *beat)
{
    char reason[TOPOLOGY_REASON_BYTES];
    struct slice bytes;
    enum error error = topology_encode(beat->request->topology, beat->call->arena, &bytes, reason);
    if (error == ERROR_NONE)
        error = topology_parse(bytes, &beat->sent, reason);
    if (error == ERROR_STREAMS_INVALID_TOPOLOGY)
        return group_call_refuse(beat->call, error, "%s", reason);
    return error == ERROR_NONE ? streams_check_access(beat->sent, beat->call) : error;
}

static enum error read_request(struct heartbeat *beat)
{
    const struct streams_group_heartbeat_request *request = beat->request;
    enum error error = streams_check_request(request, beat->call);
    if (error == ERROR_NONE && request->topology != NULL)
        error = read_topology(beat);
    if (error != ERROR_NONE)
        return error;
    if (!TASKS_READ(request->active_tasks, UNIT_ACTIVE, &beat->tasks) ||
        !TASKS_READ(request->standby_tasks, UNIT_STANDBY, &beat->tasks))
        return ERROR_OUT_OF_MEMORY;
    units_sort(&beat->tasks);
    beat->claim = (struct epoch_claim){
        .member_id = request->member_id,
        .instance_id = request->instance_id,
        .epoch = request->member_epoch,
        .owned = request->active_tasks == NULL ? NULL : &beat->tasks,
    };
    return ERROR_NONE;
}

/* ---- the topology ---- */

/* A member with an older topology is let in, and a status tells it so. */
static enum error check_topology(const struct heartbeat *beat)
{
    const struct topology *stored = beat->group->topology;
    if (stored == NULL && beat->sent == NULL)
        return group_call_refuse(beat->call, ERROR_UNKNOWN_MEMBER_ID,
                                 "The group has no topology. The member must join again.");
    if (stored == NULL || beat->sent == NULL || beat->sent->stored.epoch < stored->stored.epoch)
        return ERROR_NONE;
    bool is_same;
    enum error error = topology_compare(stored, beat->sent, beat->call->arena, &is_same);
    if (error != ERROR_NONE || is_same)
        return error;
    return group_call_refuse(beat->call, ERROR_INVALID_REQUEST,
                             "The group has another topology, and a topology cannot be updated. "
                             "Use a new application id, or delete the group.");
}

static enum error store_topology(struct heartbeat *beat)
{
    struct streams_group *group = beat->group;
    enum error error = epoch_group_hold_topics(&group->core, &beat->sent->names);
    if (error != ERROR_NONE)
        return error;
    group->topology = beat->sent;
    group->ready_topology_epoch = -1;
    beat->sent = NULL;
    struct writer value;
    writer_init(&value);
    write_raw(&value, group->topology->bytes);
    return epoch_group_add_other(&group->core, SLICE_NULL, &value);
}

/* Follows the topics and the settings. True: the assignment must be made again. */
static bool follow_cluster(struct streams_group *group)
{
    struct topology *topology = group->topology;
    bool changed = epoch_group_follow_topics(&group->core);
    if (!group->is_laid_out || group->laid_out_hash != group->core.topics_hash) {
        for (uint32_t i = 0; i < topology->names.count; i++)
            topology->topics[i].existing =
                epoch_group_topic(&group->core, topology->names.items[i])->partition_count;
        topology_lay_out(topology);
        group->is_laid_out = true;
        group->laid_out_hash = group->core.topics_hash;
    }
    int32_t ready_epoch = streams_group_is_ready(group) ? topology->stored.epoch : -1;
    changed = changed || ready_epoch != group->ready_topology_epoch ||
              group->standby_replicas != group->core.settings.standby_replicas;
    group->ready_topology_epoch = ready_epoch;
    group->standby_replicas = group->core.settings.standby_replicas;
    return changed;
}

/* ---- the member ---- */

static struct slice or_empty(struct slice text)
{
    return slice_is_null(text) ? SLICE_EMPTY : text;
}

static bool replaces(struct slice sent, struct slice known)
{
    return !slice_is_null(sent) && !slice_equals(sent, known);
}

/* An assignment may depend on these fields. */
static enum error update_placement(struct heartbeat *beat)
{
    const struct streams_group_heartbeat_request *request = beat->request;
    struct streams_member *member = beat->member;
    struct epoch_member *core = &member->core;
    if ((request->topology != NULL && request->topology->epoch != member->topology_epoch) ||
        replaces(request->rack_id, core->rack_id) || member->process == NULL ||
        replaces(request->process_id, member->process->id))
        beat->must_assign = true;
    enum error error = ERROR_NONE;
    if (request->topology != NULL)
        epoch_member_set_number(core, &member->topology_epoch, request->topology->epoch);
    if (!slice_is_null(request->rack_id))
        error = epoch_member_set_text(core, &core->rack_id, request->rack_id);
    if (error == ERROR_NONE && (!slice_is_null(request->process_id) || member->process == NULL))
        error = streams_member_set_process(member, or_empty(request->process_id));
    if (error != ERROR_NONE || request->client_tags == NULL)
        return error;
    struct slice old_tags;
    if (!epoch_copy_text(beat->call->arena, member->tags, &old_tags))
        return ERROR_OUT_OF_MEMORY;
    error = streams_member_set_tags(member, request->client_tags, request->client_tags_count,
                                    beat->call->arena);
    if (!slice_equals(old_tags, member->tags))
        beat->must_assign = true;
    return error;
}

/* A field that the request leaves out keeps its value, except for the endpoint in a join. */
static enum error update_member(struct heartbeat *beat)
{
    const struct streams_group_heartbeat_request *request = beat->request;
    struct streams_member *member = beat->member;
    struct epoch_member *core = &member->core;
    enum error error = update_placement(beat);
    if (request->rebalance_timeout_ms != -1)
        epoch_member_set_number(core, &core->rebalance_timeout_ms, request->rebalance_timeout_ms);
    if (error == ERROR_NONE)
        error = epoch_member_set_text(core, &core->client_id, or_empty(beat->call->client_id));
    if (error == ERROR_NONE)
        error = epoch_member_set_text(core, &core->client_host, or_empty(beat->call->client_host));
    if (error == ERROR_NONE && request->user_endpoint != NULL)
        error = streams_member_set_endpoint(member, or_empty(request->user_endpoint->host),
                                            request->user_endpoint->port);
    else if (error == ERROR_NONE && request->member_epoch == EPOCH_JOIN)
        error = streams_member_set_endpoint(member, SLICE_NULL, 0);
    /* A static member may come back from another host without a rebalance. */
    if (slice_is_null(core->instance_id) && core->changed & 1U << EPOCH_RECORD_MEMBER)
        beat->must_assign = true;
    return error;
}

/* A join forgets the earlier report, because a successor may have another disk. */
static enum error update_offsets(const struct heartbeat *beat)
{
    const struct streams_group_heartbeat_request *request = beat->request;
    const struct topology *topology = beat->group->topology;
    struct streams_member *member = beat->member;
    if (request->member_epoch == EPOCH_JOIN)
        member->offsets.count = member->end_offsets.count = 0;
    enum error error = streams_offsets_set(&member->offsets, topology, request->task_offsets,
                                           request->task_offsets_count);
    if (error != ERROR_NONE)
        return error;
    return streams_offsets_set(&member->end_offsets, topology, request->task_end_offsets,
                               request->task_end_offsets_count);
}

static enum error note_shutdown(const struct heartbeat *beat)
{
    struct streams_group *group = beat->group;
    struct slice id = beat->request->member_id;
    if (!beat->request->shutdown_application || group->core.member_count == 0 ||
        !slice_is_null(group->shutdown_member_id))
        return ERROR_NONE;
    char *copy = counted_copy_text(id.data, id.size);
    if (copy == NULL)
        return ERROR_OUT_OF_MEMORY;
    group->shutdown_member_id = slice_from(copy, id.size);
    return ERROR_NONE;
}

/* ---- the assignment ---- */

struct task_assigning {
    struct assigning core;
    struct sticky_input input;
};

static enum error assign_tasks(struct assigning *core)
{
    return sticky_assign(&container_of(core, struct task_assigning, core)->input);
}

/* The assignor may run on another thread. False: out of memory. */
static bool copy_offsets(struct assigning *assigning, const struct task_offsets *offsets,
                         struct task_offsets *ret_copy)
{
    if (offsets->count == 0)
        return true;
    struct task_offset *items =
        arena_allocate_array(&assigning->arena, offsets->count, sizeof *items);
    if (items == NULL)
        return false;
    memcpy(items, offsets->items, offsets->count * sizeof *items);
    *ret_copy = (struct task_offsets){items, offsets->count};
    assigning->size += offsets->count;
    return true;
}

/* False: out of memory. */
static bool list_input(struct streams_group *group, struct assigning *assigning)
{
    struct sticky_input *input = &container_of(assigning, struct task_assigning, core)->input;
    uint32_t count = streams_group_is_ready(group) ? group->topology->subtopology_count : 0;
    struct sticky_subtopology *subtopologies =
        arena_allocate_array(&assigning->arena, count, sizeof *subtopologies);
    *input = (struct sticky_input){
        .subtopologies = subtopologies,
        .subtopology_count = count,
        .members = arena_allocate_array(&assigning->arena, group->core.member_count,
                                        sizeof *input->members),
        .standby_replicas = group->standby_replicas > 0 ? (uint32_t)group->standby_replicas : 0,
    };
    if (subtopologies == NULL || input->members == NULL)
        return false;
    for (uint32_t i = 0; i < count; i++) {
        const struct subtopology *one = &group->topology->subtopologies[i];
        subtopologies[i] =
            (struct sticky_subtopology){one->source, one->task_count, one->changelogs.count > 0};
        assigning->size += (uint64_t)one->task_count * (1 + input->standby_replicas);
    }
    for (struct streams_process *process = group->processes; process != NULL;
         process = process->hh.next)
        process->index = input->process_count++;
    for (struct epoch_member *core = group->core.members; core != NULL; core = core->hh.next) {
        struct sticky_member *listed = &input->members[input->member_count++];
        listed->process = streams_member_of(core)->process->index;
        listed->previous = assigning_add(assigning, core, &listed->target);
        if (listed->previous == NULL ||
            !copy_offsets(assigning, &streams_member_of(core)->offsets, &listed->on_disk))
            return false;
    }
    return true;
}

static enum error assign(struct streams_group *group)
{
    struct assigning *assigning =
        assigning_new(&group->core, sizeof(struct task_assigning), assign_tasks);
    return assigning == NULL ? ERROR_OUT_OF_MEMORY
                             : assigning_start(assigning, list_input(group, assigning));
}

/* ---- the answer ---- */

/* False: the detail is null, for want of memory. */
static bool add_status(const struct heartbeat *beat, enum streams_status code, struct slice detail)
{
    struct streams_group_heartbeat_response *response = beat->response;
    response->status[response->status_count++] =
        (struct streams_group_heartbeat_response_status){(int8_t)code, detail};
    return !slice_is_null(detail);
}

/* One member's request is enough: the others wait an interval before they try. */
static bool create_topics(const struct heartbeat *beat, struct slice *detail)
{
    struct streams_group *group = beat->group;
    const struct topology *topology = group->topology;
    if (now_ms(group) < group->create_after_ms)
        return true;
    struct streams_new_topic *topics =
        arena_allocate_array(beat->call->arena, topology->names.count, sizeof *topics);
    if (topics == NULL)
        return false;
    uint32_t count = 0;
    for (uint32_t i = 0; i < topology->names.count; i++) {
        const struct topology_topic *topic = &topology->topics[i];
        if (topology_topic_is_missing(topic))
            topics[count++] = (struct streams_new_topic){topic->info, topic->partitions};
    }
    if (beat->creator->create(beat->creator, topics, count, detail))
        group->create_after_ms = now_ms(group) + group->core.settings.heartbeat_interval_ms;
    return true;
}

static bool list_missing_tags(const struct heartbeat *beat)
{
    const char *list = beat->required_tags;
    if (list[0] == '\0')
        return true;
    uint32_t count;
    struct arena *arena = beat->call->arena;
    const struct streams_group_heartbeat_request_key_value *tags =
        streams_member_tags(beat->member, arena, &count);
    char *missing = arena_allocate(arena, strlen(list) + 1);
    if (tags == NULL || missing == NULL)
        return false;
    size_t size = 0;
    for (struct slice key; config_list_next(&list, &key);) {
        uint32_t i = 0;
        while (i < count && !slice_equals(tags[i].key, key))
            i++;
        if (i < count)
            continue;
        memcpy(missing + size, key.data, key.size);
        size += key.size;
        missing[size++] = ',';
    }
    return size == 0 ||
           add_status(beat, STREAMS_MISSING_CLIENT_TAGS,
                      arena_format(
                          arena,
                          "The member lacks these client tags: %.*s. Set client.tag.NAME for each.",
                          (int)size - 1, missing));
}

static bool list_statuses(const struct heartbeat *beat)
{
    const struct streams_group *group = beat->group;
    const struct topology *topology = group->topology;
    struct streams_group_heartbeat_response *response = beat->response;
    struct arena *arena = beat->call->arena;
    response->status = arena_allocate_array(arena, STATUSES_MAX, sizeof *response->status);
    bool listed = response->status != NULL;
    if (listed && beat->member->topology_epoch < topology->stored.epoch)
        listed = add_status(beat, STREAMS_STALE_TOPOLOGY,
                            arena_format(arena, "The member has topology epoch %d, the group %d.",
                                         beat->member->topology_epoch, topology->stored.epoch));
    if (listed && group->core.epoch > group->core.assignment_epoch)
        listed = add_status(
            beat, STREAMS_ASSIGNMENT_DELAYED,
            slice_of(group->core.assigning != NULL ? "The assignment is being computed."
                     : now_ms(group) < group->assign_after_ms
                         ? "The assignment waits for the end of the initial rebalance delay."
                         : "The assignment waits for the end of the assignment interval."));
    if (listed && topology->status != STREAMS_READY)
        listed = add_status(beat, topology->status, arena_copy(arena, slice_of(topology->detail)));
    if (listed && topology->status == STREAMS_MISSING_INTERNAL_TOPICS)
        listed = create_topics(beat, &response->status[response->status_count - 1].status_detail);
    if (listed && !slice_is_null(group->shutdown_member_id))
        listed = add_status(beat, STREAMS_SHUTDOWN_APPLICATION,
                            arena_format(arena, "Member %.*s asked the application to shut down.",
                                         SLICE_PRINT(group->shutdown_member_id)));
    return listed && list_missing_tags(beat);
}

/* After a lost answer the member sends its old epoch or its old tasks, and must be told again. */
static bool lacks_assignment(const struct heartbeat *beat)
{
    const struct epoch_member *core = &beat->member->core;
    return beat->claim.epoch == EPOCH_JOIN ||
           (beat->claim.owned != NULL && !units_equal(beat->claim.owned, &core->assigned));
}

static bool answer(const struct heartbeat *beat, bool tasks_changed)
{
    const struct streams_group *group = beat->group;
    const struct epoch_member *core = &beat->member->core;
    struct streams_group_heartbeat_response *response = beat->response;
    struct arena *arena = beat->call->arena;
    response->member_epoch = core->epoch;
    /* The client waits for missing source topics for a number of intervals: none is cut short. */
    response->heartbeat_interval_ms = group->topology->status == STREAMS_MISSING_SOURCE_TOPICS
                                          ? group->core.settings.heartbeat_interval_ms
                                          : epoch_member_heartbeat_ms(core);
    response->task_offset_interval_ms = TASK_OFFSET_INTERVAL_MS;
    response->acceptable_recovery_lag = ACCEPTABLE_RECOVERY_LAG;
    response->endpoint_information_epoch = group->endpoints_epoch;
    if ((tasks_changed || lacks_assignment(beat)) &&
        !(TASKS_LIST(response->active_tasks, group->topology, &core->assigned, UNIT_ACTIVE,
                     arena) &&
          TASKS_LIST(response->standby_tasks, group->topology, &core->assigned, UNIT_STANDBY,
                     arena) &&
          TASKS_LIST(response->warmup_tasks, group->topology, &core->assigned, UNIT_WARMUP, arena)))
        return false;
    if (beat->request->endpoint_information_epoch != group->endpoints_epoch &&
        !streams_list_endpoints(group, arena, response))
        return false;
    return list_statuses(beat);
}

/* ---- the steps ---- */

static bool all_have_left(const struct streams_group *group)
{
    for (const struct epoch_member *core = group->core.members; core != NULL; core = core->hh.next)
        if (core->epoch != EPOCH_LEAVE_STATIC)
            return false;
    return true;
}

static enum error admit(struct heartbeat *beat)
{
    struct streams_group *group = beat->group;
    bool was_empty = group->core.member_count == 0;
    struct epoch_member *core;
    /* Static members that restart at once would otherwise be shut down again and again. */
    if (!slice_is_null(group->shutdown_member_id) && all_have_left(group))
        epoch_text_free(&group->shutdown_member_id);
    enum error error = check_topology(beat);
    if (error == ERROR_NONE)
        error =
            epoch_member_admit(&group->core, &beat->claim, beat->call, &core, &beat->must_assign);
    if (error == ERROR_NONE && group->topology == NULL)
        error = store_topology(beat);
    if (error != ERROR_NONE)
        return error;
    beat->member = streams_member_of(core);
    if (was_empty)
        group->assign_after_ms = now_ms(group) + group->core.settings.initial_rebalance_delay_ms;
    return update_member(beat);
}

static enum error stay(struct heartbeat *beat)
{
    struct streams_group *group = beat->group;
    enum error error = admit(beat);
    if (error != ERROR_NONE)
        return error;
    struct epoch_member *core = &beat->member->core;
    if (follow_cluster(group) || beat->must_assign)
        epoch_group_raise(&group->core);
    if (streams_group_is_ready(group))
        error = streams_check_tasks(group->topology, beat->request, beat->call);
    if (error == ERROR_NONE)
        error = update_offsets(beat);
    if (error == ERROR_NONE && now_ms(group) >= group->assign_after_ms &&
        epoch_group_assignment_is_due(&group->core))
        error = assign(group);
    bool tasks_changed = false;
    if (error == ERROR_NONE)
        error = epoch_member_reconcile(core, beat->claim.owned, &tasks_changed);
    if (error == ERROR_NONE)
        error = note_shutdown(beat);
    if (error != ERROR_NONE)
        return error;
    if (tasks_changed && !slice_is_null(beat->member->host))
        streams_endpoints_changed(group);
    if (answer(beat, tasks_changed))
        return ERROR_NONE;
    /* Only the answer lacks memory, so the group is not loaded again. But the core drops a new
     * member whose join fails, and the tasks of its target need other owners. */
    if (beat->claim.epoch == EPOCH_JOIN)
        epoch_group_raise(&group->core);
    return ERROR_COORDINATOR_NOT_AVAILABLE;
}

static enum error leave(struct heartbeat *beat)
{
    enum error error = epoch_member_leave(&beat->group->core, &beat->claim, beat->call);
    beat->response->member_epoch = beat->claim.epoch;
    beat->response->status = WIRE_EMPTY;
    return error == ERROR_NONE ? note_shutdown(beat) : error;
}

void streams_heartbeat_start(struct group_coordinator *coordinator, struct group_call *call,
                             const struct streams_group_heartbeat_request *request,
                             const char *required_tags, struct streams_creator *creator,
                             struct streams_group_heartbeat_response *response)
{
    struct heartbeat beat = {.request = request,
                             .response = response,
                             .call = call,
                             .creator = creator,
                             .required_tags = required_tags};
    struct epoch_group *core;
    streams_group_heartbeat_response_init(response);
    response->member_id = request->member_id;
    enum error error = read_request(&beat);
    if (error == ERROR_NONE)
        error = epoch_group_open(coordinator, &streams_type, request->group_id,
                                 request->member_epoch == EPOCH_JOIN, call, &core);
    if (error == ERROR_NONE) {
        beat.group = streams_group_of(core);
        epoch_group_commit(core, call,
                           request->member_epoch < EPOCH_JOIN ? leave(&beat) : stay(&beat));
    } else {
        epoch_call_end(coordinator, call, error);
    }
    topology_free(beat.sent);
    units_free(&beat.tasks);
}
