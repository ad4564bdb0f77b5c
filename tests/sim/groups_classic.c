/* SPDX-License-Identifier: Apache-2.0 */
/* The classic members of the mixed group, with real subscriptions and assignments, so that the
 * group can migrate. An eager member gives up all partitions before it joins. A cooperative one
 * keeps them, and joins again when an assignment has taken some. */
#include "sim/groups.h"

#include "wire/api_heartbeat.h"
#include "wire/api_join_group.h"
#include "wire/api_leave_group.h"
#include "wire/api_sync_group.h"
#include "wire/consumer_protocol.h"

#include <stdio.h>
#include <string.h>

enum {
    JOIN_VERSION = 7,
    SYNC_VERSION = 5,
    HEARTBEAT_VERSION = 4,
    LEAVE_VERSION = 4,
    PROTOCOL_VERSION = 3,
    ASSIGNED_MAX = 2 * GROUP_MEMBERS_MAX, /* Some of them are dead. */
};

static const char protocol_type[] = "consumer";
static const char protocol_name[] = "dealt";

static struct groups_member *member_of(struct client_call *call)
{
    return container_of(call, struct groups_member, call);
}

/* It is sent as the subscription's user data, so that a topic that grows causes a rebalance. */
static uint32_t metadata_of(const struct groups_member *member)
{
    return member->group->all->existing & member->subscribed;
}

/* ---- the consumer protocol ---- */

static struct slice written(struct client_call *call, struct writer *writer)
{
    struct slice bytes;
    enum error error = writer_finish_slice(writer, &call->body, &bytes);
    ASSERT(error == ERROR_NONE);
    return bytes;
}

static struct slice subscription_write(struct groups_member *member)
{
    struct client_call *call = &member->call;
    struct consumer_protocol_subscription_topic_partition owned[GROUPS_TOPICS];
    struct consumer_protocol_subscription subscription;
    consumer_protocol_subscription_init(&subscription);
    subscription.topics = groups_names_write(call, member->subscribed, &subscription.topics_count);
    subscription.user_data = slice_from(&member->classic.metadata, sizeof(uint32_t));
    subscription.generation_id = member->epoch;
    subscription.owned_partitions = owned;
    for (int i = 0; i < GROUPS_TOPICS; i++) {
        __auto_type topic = &owned[subscription.owned_partitions_count];
        topic->topic = slice_of(groups_topic_names[i]);
        topic->partitions = groups_units_write(call, member->owned, i, &topic->partitions_count);
        subscription.owned_partitions_count += topic->partitions_count > 0;
    }
    struct writer writer;
    writer_init(&writer);
    write_int16(&writer, PROTOCOL_VERSION);
    consumer_protocol_subscription_encode(&writer, PROTOCOL_VERSION, &subscription);
    return written(call, &writer);
}

static void subscription_read(struct groups_member *leader, struct slice bytes,
                              uint32_t *ret_wanted, uint32_t *ret_owned)
{
    const struct client_groups *all = leader->group->all;
    struct consumer_protocol_subscription subscription;
    struct reader reader;
    reader_init(&reader, bytes);
    int16_t version = read_int16(&reader);
    if (consumer_protocol_subscription_decode(&reader, version, &leader->call.body,
                                              &subscription) != ERROR_NONE)
        member_fail(leader, "cannot read a subscription of size", (int64_t)bytes.size);
    *ret_wanted = *ret_owned = 0;
    for (uint32_t i = 0; i < subscription.topics_count; i++)
        *ret_wanted |= units_of_topic(groups_topic_by_name(all, subscription.topics[i]));
    for (uint32_t i = 0; i < subscription.owned_partitions_count; i++) {
        __auto_type topic = &subscription.owned_partitions[i];
        *ret_owned |= groups_units_read(all, groups_topic_by_name(all, topic->topic),
                                        topic->partitions, topic->partitions_count);
    }
}

static struct slice assignment_write(struct client_call *call, uint32_t units)
{
    struct consumer_protocol_assignment_topic_partition topics[GROUPS_TOPICS];
    struct consumer_protocol_assignment assignment;
    consumer_protocol_assignment_init(&assignment);
    assignment.assigned_partitions = topics;
    for (int i = 0; i < GROUPS_TOPICS; i++) {
        __auto_type topic = &topics[assignment.assigned_partitions_count];
        topic->topic = slice_of(groups_topic_names[i]);
        topic->partitions = groups_units_write(call, units, i, &topic->partitions_count);
        assignment.assigned_partitions_count += topic->partitions_count > 0;
    }
    struct writer writer;
    writer_init(&writer);
    write_int16(&writer, PROTOCOL_VERSION);
    consumer_protocol_assignment_encode(&writer, PROTOCOL_VERSION, &assignment);
    return written(call, &writer);
}

static uint32_t assignment_read(struct groups_member *member, struct slice bytes)
{
    const struct client_groups *all = member->group->all;
    struct consumer_protocol_assignment assignment;
    struct reader reader;
    uint32_t units = 0;
    if (bytes.size == 0)
        return 0;
    reader_init(&reader, bytes);
    int16_t version = read_int16(&reader);
    if (consumer_protocol_assignment_decode(&reader, version, &member->call.body, &assignment) !=
        ERROR_NONE)
        member_fail(member, "cannot read an assignment of size", (int64_t)bytes.size);
    for (uint32_t i = 0; i < assignment.assigned_partitions_count; i++) {
        __auto_type topic = &assignment.assigned_partitions[i];
        units |= groups_units_read(all, groups_topic_by_name(all, topic->topic), topic->partitions,
                                   topic->partitions_count);
    }
    return units;
}

/* Deals the partitions out in turn. One that another member still owns goes to nobody. */
static void deal(struct groups_member *leader, const struct join_group_response *response)
{
    struct classic_state *state = &leader->classic;
    uint32_t wanted[ASSIGNED_MAX];
    uint32_t owned[ASSIGNED_MAX];
    state->count = response->members_count < ASSIGNED_MAX ? response->members_count : ASSIGNED_MAX;
    for (uint32_t i = 0; i < state->count; i++) {
        (void)snprintf(state->ids[i], GROUPS_ID_BYTES, "%.*s",
                       SLICE_PRINT(response->members[i].member_id));
        subscription_read(leader, response->members[i].metadata, &wanted[i], &owned[i]);
        state->shares[i] = 0;
    }
    for (int unit = 0; unit < UNITS; unit++) {
        int taker = -1;
        bool is_held = false;
        for (uint32_t turn = 0; turn < state->count; turn++) {
            uint32_t i = ((uint32_t)unit + turn) % state->count;
            if (taker < 0 && units_have(wanted[i] & leader->group->all->existing, unit))
                taker = (int)i;
            else
                is_held = is_held || units_have(owned[i], unit);
        }
        if (taker >= 0 && !is_held)
            state->shares[taker] |= 1U << unit;
    }
}

/* ---- requests ---- */

static void id_take(struct groups_member *member, struct slice id)
{
    if (id.size >= sizeof member->id)
        member_fail(member, "is given an id of size", (int64_t)id.size);
    if (!slice_equals_text(id, member->id))
        member->classic.has_joined = false;
    (void)snprintf(member->id, sizeof member->id, "%.*s", SLICE_PRINT(id));
}

static void join_ended(struct client_call *call)
{
    struct groups_member *member = member_of(call);
    struct classic_state *state = &member->classic;
    const struct join_group_response *response = member_answer(member);
    if (response != NULL && response->error_code == error_to_kafka(ERROR_MEMBER_ID_REQUIRED)) {
        id_take(member, response->member_id);
        member->next_ms = 0;
        return;
    }
    if (response == NULL || !member_error_take(member, response->error_code, "join: error")) {
        state->is_doubtful = true;
        return;
    }
    id_take(member, response->member_id);
    bool has_leader = response->leader.size > 0;
    if (state->has_joined && state->had_leader != has_leader)
        groups_met(has_leader ? MET_DOWNGRADED : MET_UPGRADED);
    state->has_joined = true;
    state->had_leader = has_leader;
    member->epoch = response->generation_id;
    member->phase = PHASE_SYNCS;
    member->next_ms = 0;
    deal(member, response);
    member_say(member, "has joined; with a leader:", has_leader);
}

static void join(struct groups_member *member)
{
    struct join_group_request *body = member_call_open(member, API_JOIN_GROUP, JOIN_VERSION);
    owners_set(member, member->classic.is_cooperative ? member->given : 0);
    member->given = member->owned;
    member->lease_ms = 0;
    member->phase = PHASE_JOINS;
    member->is_confirmed = member->sends_subscription = false;
    member->classic.metadata = metadata_of(member);
    body->group_id = slice_of(member->group->name);
    body->session_timeout_ms = GROUPS_SESSION_MS;
    body->rebalance_timeout_ms = GROUPS_REBALANCE_MS;
    body->member_id = slice_of(member->id);
    body->group_instance_id = slice_of(member->instance_id);
    body->protocol_type = slice_of(protocol_type);
    body->protocols = client_call_take(&member->call, sizeof *body->protocols);
    body->protocols_count = 1;
    body->protocols->name = slice_of(protocol_name);
    body->protocols->metadata = subscription_write(member);
    client_call_start(&member->call, join_ended);
}

static void sync_ended(struct client_call *call)
{
    struct groups_member *member = member_of(call);
    const struct sync_group_response *response = member_answer(member);
    member->phase = PHASE_JOINS;
    if (response == NULL || !member_error_take(member, response->error_code, "sync: error")) {
        member->classic.is_doubtful = true;
        return;
    }
    uint32_t units = assignment_read(member, response->assignment);
    bool revokes = (member->owned & ~units) != 0;
    /* An upgrade takes the last assignment for true, also one that this member never got. */
    if (member->classic.is_doubtful)
        owners_set(member, 0);
    member->classic.is_doubtful = false;
    member->given = units;
    owners_set(member, units);
    owners_prove(member, units);
    member_renew_lease(member);
    member->phase = revokes ? PHASE_JOINS : PHASE_WORKS;
    groups_trace(member->group->all, member->number, (uint64_t)member->epoch, units);
    member_say(member, "is assigned; its lease ends at", member->lease_ms);
}

static void sync(struct groups_member *member)
{
    struct client_call *call = &member->call;
    const struct classic_state *state = &member->classic;
    struct sync_group_request *body = member_call_open(member, API_SYNC_GROUP, SYNC_VERSION);
    body->group_id = slice_of(member->group->name);
    body->generation_id = member->epoch;
    body->member_id = slice_of(member->id);
    body->group_instance_id = slice_of(member->instance_id);
    body->protocol_type = slice_of(protocol_type);
    body->protocol_name = slice_of(protocol_name);
    body->assignments = client_call_take(call, ASSIGNED_MAX * sizeof *body->assignments);
    body->assignments_count = state->count;
    for (uint32_t i = 0; i < state->count; i++) {
        body->assignments[i].member_id = slice_of(state->ids[i]);
        body->assignments[i].assignment = assignment_write(call, state->shares[i]);
    }
    client_call_start(call, sync_ended);
}

static void heartbeat_ended(struct client_call *call)
{
    struct groups_member *member = member_of(call);
    const struct heartbeat_response *response = member_answer(member);
    if (response == NULL || !member_error_take(member, response->error_code, "heartbeat: error"))
        return;
    /* It proves nothing: a coordinator that is loading answers every heartbeat so. */
    member->is_confirmed = member->group->all->is_calm;
}

static void heartbeat(struct groups_member *member)
{
    struct heartbeat_request *body = member_call_open(member, API_HEARTBEAT, HEARTBEAT_VERSION);
    body->group_id = slice_of(member->group->name);
    body->generation_id = member->epoch;
    body->member_id = slice_of(member->id);
    body->group_instance_id = slice_of(member->instance_id);
    client_call_start(&member->call, heartbeat_ended);
}

void classic_send(struct groups_member *member)
{
    if (member->phase == PHASE_SYNCS)
        sync(member);
    else if (member->phase == PHASE_JOINS || member->sends_subscription ||
             member->classic.metadata != metadata_of(member))
        join(member);
    else
        heartbeat(member);
}

/* A classic group answers a leave before it has stored it, so its member may be back after a
 * failover. */
static void leave_ended(struct client_call *call)
{
    member_end(member_of(call), false);
}

void classic_leave(struct groups_member *member)
{
    if (member->instance_id != NULL) { /* A static member leaves in silence. */
        member_end(member, false);
        return;
    }
    struct leave_group_request *body = member_call_open(member, API_LEAVE_GROUP, LEAVE_VERSION);
    body->group_id = slice_of(member->group->name);
    body->members = client_call_take(&member->call, sizeof *body->members);
    leave_group_request_member_identity_init(body->members);
    body->members_count = 1;
    body->members->member_id = slice_of(member->id);
    client_call_start(&member->call, leave_ended);
}
