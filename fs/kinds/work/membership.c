/* SPDX-License-Identifier: Apache-2.0 */
/* Requests to the group's coordinator, one after the other. */
#include "fs/kinds/work/membership.h"

#include "fs/kinds/work/assignor.h"
#include "fs/tree/tree.h"
#include "handle/topics/topic_creation.h"
#include "wire/api_heartbeat.h"
#include "wire/api_join_group.h"
#include "wire/api_leave_group.h"
#include "wire/api_sync_group.h"
#include "wire/consumer_protocol.h"

enum {
    JOIN_GROUP_VERSION = 9,
    SYNC_GROUP_VERSION = 5,
    HEARTBEAT_VERSION = 4,
    LEAVE_GROUP_VERSION = 5,
    SESSION_TIMEOUT_MS = 10000,
    HEARTBEAT_MS = 1000,
    REBALANCE_TIMEOUT_MS = 60000,
    JOIN_WAIT_MS = 360000, /* For members in Java that take their 5 minutes. */
    SYNC_WAIT_MS = 60000,
    ANSWER_WAIT_MS = 3000,
    RETRY_MS = 50,
    ASSIGNMENT_VERSION_MAX = 3,
};

static void join(struct membership *membership);
static void leave_go_on(struct membership *membership);

static struct executor *executor_of(const struct membership *membership)
{
    return tree_executor(membership->tree);
}

/* ---- asking ---- */

static void retry(struct timer *timer)
{
    join(container_of(timer, struct membership, timer));
}

static void join_later(struct membership *membership)
{
    membership->timer.fire = retry;
    executor_timer_start(executor_of(membership), &membership->timer, RETRY_MS);
}

/* False: out of memory. The ask is then done with. */
static bool begin(struct membership *membership, struct ask *ask, int16_t api_key, int16_t version,
                  void (*done)(struct ask *ask))
{
    if (ask_init(ask, membership->tree, membership->caller, api_key, version) != ERROR_NONE) {
        ask_done(ask);
        return false;
    }
    ask->call.channel = CALL_READ; /* Some wait for other members. */
    ask->done = done;
    return true;
}

static enum error answer_of(const struct ask *ask, int16_t error_code)
{
    return ask->error != ERROR_NONE ? ask->error : error_from_kafka(error_code);
}

static void forget_id(struct membership *membership)
{
    membership->member_id = SLICE_EMPTY;
    membership->assigned_generation = -1;
}

/* True when the error ends the membership for the moment, and it joins again. */
static bool joins_again(struct membership *membership, enum error error)
{
    switch (error) {
    case ERROR_UNKNOWN_MEMBER_ID:
    case ERROR_FENCED_INSTANCE_ID:
        forget_id(membership);
        break;
    case ERROR_ILLEGAL_GENERATION:
        membership->assigned_generation = -1;
        break;
    case ERROR_REBALANCE_IN_PROGRESS:
        break;
    case ERROR_OUT_OF_MEMORY:
        join_later(membership);
        return true;
    default:
        if (!error_is_retriable(error))
            return false;
        join_later(membership);
        return true;
    }
    join(membership);
    return true;
}

/* ---- SyncGroup ---- */

static void take_assignment(struct membership *membership, struct slice bytes, struct arena *arena)
{
    struct consumer_protocol_assignment assignment = {.assigned_partitions_count = 0};
    const int32_t *partitions = NULL;
    uint32_t count = 0;
    struct reader reader;
    reader_init(&reader, bytes);
    int16_t version = bytes.size < sizeof version ? -1 : read_int16(&reader);
    if (version >= 0 &&
        consumer_protocol_assignment_decode(
            &reader, version > ASSIGNMENT_VERSION_MAX ? ASSIGNMENT_VERSION_MAX : version, arena,
            &assignment) != ERROR_NONE)
        assignment.assigned_partitions_count = 0;
    for (uint32_t i = 0; i < assignment.assigned_partitions_count; i++) {
        if (!slice_equals(assignment.assigned_partitions[i].topic, membership->topic))
            continue;
        partitions = assignment.assigned_partitions[i].partitions;
        count = assignment.assigned_partitions[i].partitions_count;
    }
    bool continues = membership->assigned_generation >= 0 &&
                     membership->generation == membership->assigned_generation + 1;
    membership->assigned_generation = membership->generation;
    membership->assigned(membership, partitions, count, continues);
}

static void beat_due(struct timer *timer);

static void beat_later(struct membership *membership)
{
    membership->timer.fire = beat_due;
    executor_timer_start(executor_of(membership), &membership->timer, HEARTBEAT_MS);
}

static void synced(struct ask *ask)
{
    struct membership *membership = container_of(ask, struct membership, sync);
    const struct sync_group_response *response = ask->request.response;
    enum error error = answer_of(ask, response == NULL ? 0 : response->error_code);
    if (error == ERROR_NONE && !membership->leaving)
        take_assignment(membership, response->assignment, &ask->request.arena);
    ask_done(ask);
    if (membership->leaving)
        leave_go_on(membership);
    else if (error == ERROR_NONE)
        beat_later(membership);
    else if (!joins_again(membership, error))
        membership->failed(membership, error);
}

static uint32_t partitions_of(void *context, struct slice topic)
{
    const struct catalog_topic *known = catalog_topic_find(context, topic);
    return known == NULL ? 0 : known->partition_count;
}

/* The group's leader says who gets what. */
static bool assign(struct membership *membership, const struct join_group_response *joined,
                   struct sync_group_request *body)
{
    struct arena *arena = &membership->sync.request.arena;
    struct assignor_member *members =
        arena_allocate_array(arena, joined->members_count, sizeof *members);
    body->assignments =
        arena_allocate_array(arena, joined->members_count, sizeof *body->assignments);
    if (members == NULL || body->assignments == NULL)
        return false;
    for (uint32_t i = 0; i < joined->members_count; i++)
        members[i] = (struct assignor_member){
            .id = arena_copy(arena, joined->members[i].member_id),
            .subscription = joined->members[i].metadata,
        };
    if (assign_range(members, joined->members_count, partitions_of,
                     membership->tree->broker->catalog, arena) != ERROR_NONE)
        return false;
    for (uint32_t i = 0; i < joined->members_count; i++) {
        body->assignments[i].member_id = members[i].id;
        body->assignments[i].assignment = members[i].assignment;
    }
    body->assignments_count = joined->members_count;
    return true;
}

static void sync(struct membership *membership, const struct join_group_response *joined)
{
    struct ask *ask = &membership->sync;
    int32_t node_id = membership->join.node_id;
    if (!begin(membership, ask, API_SYNC_GROUP, SYNC_GROUP_VERSION, synced)) {
        join_later(membership);
        return;
    }
    struct sync_group_request *body = ask->request.body;
    struct arena *arena = &ask->request.arena;
    body->group_id = arena_copy(arena, membership->group);
    body->generation_id = membership->generation;
    body->member_id = arena_copy(arena, membership->member_id);
    body->protocol_type = slice_of("consumer");
    body->protocol_name = slice_of(ASSIGNOR_NAME);
    body->assignments = WIRE_EMPTY;
    bool leads = slice_equals(joined->leader, joined->member_id);
    if (slice_is_null(body->group_id) || slice_is_null(body->member_id) ||
        (leads && !joined->skip_assignment && !assign(membership, joined, body))) {
        ask_done(ask);
        join_later(membership);
        return;
    }
    ask_start(ask, node_id, SYNC_WAIT_MS);
}

/* ---- JoinGroup ---- */

static bool remember_id(struct membership *membership, struct slice id)
{
    if (id.size > sizeof membership->id_bytes)
        return false;
    if (id.size > 0)
        memmove(membership->id_bytes, id.data, id.size);
    membership->member_id = slice_from(membership->id_bytes, id.size);
    return true;
}

static void joined(struct ask *ask)
{
    struct membership *membership = container_of(ask, struct membership, join);
    const struct join_group_response *response = ask->request.response;
    enum error error = answer_of(ask, response == NULL ? 0 : response->error_code);
    bool named = error == ERROR_NONE || error == ERROR_MEMBER_ID_REQUIRED;
    if (named && !remember_id(membership, response->member_id))
        error = ERROR_INVALID_REQUEST;
    if (error == ERROR_NONE) {
        membership->generation = response->generation_id;
        if (!membership->leaving)
            sync(membership, response);
    }
    ask_done(ask);
    if (membership->leaving)
        leave_go_on(membership);
    else if (error == ERROR_MEMBER_ID_REQUIRED)
        join(membership);
    else if (error != ERROR_NONE && !joins_again(membership, error))
        membership->failed(membership, error);
}

static bool join_fill(const struct membership *membership, struct join_group_request *body,
                      struct arena *arena)
{
    struct join_group_request_protocol *protocol = arena_allocate(arena, sizeof *protocol);
    if (protocol == NULL)
        return false;
    protocol->name = slice_of(ASSIGNOR_NAME);
    protocol->metadata = assignor_subscription(membership->topic, arena);
    body->group_id = arena_copy(arena, membership->group);
    body->session_timeout_ms = SESSION_TIMEOUT_MS;
    body->rebalance_timeout_ms = REBALANCE_TIMEOUT_MS;
    body->member_id = arena_copy(arena, membership->member_id);
    body->protocol_type = slice_of("consumer");
    body->protocols = protocol;
    body->protocols_count = 1;
    return !slice_is_null(protocol->metadata) && !slice_is_null(body->group_id) &&
           !slice_is_null(body->member_id);
}

static void join(struct membership *membership)
{
    struct ask *ask = &membership->join;
    struct tree *tree = membership->tree;
    membership->generation = -1;
    int32_t node_id = ask_coordinator(tree, membership->group);
    if (node_id < 0) {
        (void)offsets_topic_partitions(tree->broker, true); /* The first group of all makes it. */
        join_later(membership);
        return;
    }
    if (!begin(membership, ask, API_JOIN_GROUP, JOIN_GROUP_VERSION, joined)) {
        join_later(membership);
        return;
    }
    if (!join_fill(membership, ask->request.body, &ask->request.arena)) {
        ask_done(ask);
        join_later(membership);
        return;
    }
    ask->request.requester.program = slice_of("a file of the mount");
    ask_start(ask, node_id, JOIN_WAIT_MS);
}

void membership_begin(struct membership *membership)
{
    membership->generation = -1;
    forget_id(membership);
    (void)remember_id(membership, membership->past_id);
    join(membership);
}

/* ---- staying ---- */

static void beaten(struct ask *ask)
{
    struct membership *membership = container_of(ask, struct membership, beat);
    const struct heartbeat_response *response = ask->request.response;
    enum error error = answer_of(ask, response == NULL ? 0 : response->error_code);
    ask_done(ask);
    if (membership->leaving)
        leave_go_on(membership);
    else if (membership->generation < 0)
        return; /* It joins again already. */
    else if (error == ERROR_NONE || error == ERROR_OUT_OF_MEMORY || error_is_retriable(error))
        beat_later(membership);
    else if (!joins_again(membership, error))
        membership->failed(membership, error);
}

static void beat_due(struct timer *timer)
{
    struct membership *membership = container_of(timer, struct membership, timer);
    struct ask *ask = &membership->beat;
    int32_t node_id = ask_coordinator(membership->tree, membership->group);
    if (node_id < 0 || !begin(membership, ask, API_HEARTBEAT, HEARTBEAT_VERSION, beaten)) {
        beat_later(membership);
        return;
    }
    struct heartbeat_request *body = ask->request.body;
    body->group_id = membership->group;
    body->generation_id = membership->generation;
    body->member_id = membership->member_id;
    ask_start(ask, node_id, ANSWER_WAIT_MS);
}

void membership_doubt(struct membership *membership)
{
    /* Who has no partitions yet is on his way to them. */
    if (membership->leaving || !membership_is_settled(membership) || membership->beat.running)
        return;
    executor_timer_stop(executor_of(membership), &membership->timer);
    beat_due(&membership->timer);
}

/* ---- leaving ---- */

static void left(struct ask *ask)
{
    struct membership *membership = container_of(ask, struct membership, join);
    ask_done(ask); /* Whatever it said: without heartbeats the membership ends. */
    membership->ended(membership);
}

/* Once nothing is under way. */
static void leave_go_on(struct membership *membership)
{
    struct ask *ask = &membership->join;
    if (ask->running || membership->sync.running || membership->beat.running)
        return;
    int32_t node_id = ask_coordinator(membership->tree, membership->group);
    if (membership->member_id.size == 0 || node_id < 0 ||
        !begin(membership, ask, API_LEAVE_GROUP, LEAVE_GROUP_VERSION, left)) {
        membership->ended(membership);
        return;
    }
    struct leave_group_request *body = ask->request.body;
    struct leave_group_request_member_identity *self =
        arena_allocate(&ask->request.arena, sizeof *self);
    if (self == NULL) {
        ask_done(ask);
        membership->ended(membership);
        return;
    }
    leave_group_request_member_identity_init(self);
    self->member_id = membership->member_id;
    body->group_id = membership->group;
    body->members = self;
    body->members_count = 1;
    ask_start(ask, node_id, ANSWER_WAIT_MS);
}

void membership_leave(struct membership *membership)
{
    membership->leaving = true;
    executor_timer_stop(executor_of(membership), &membership->timer);
    ask_cancel(&membership->join);
    ask_cancel(&membership->sync);
    ask_cancel(&membership->beat);
    leave_go_on(membership);
}
