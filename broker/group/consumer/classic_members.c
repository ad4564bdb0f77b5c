/* SPDX-License-Identifier: Apache-2.0 */
/* Classic members of a consumer group. Their generation is their member epoch. JoinGroup is one
 * step towards the target, SyncGroup fetches its result, and Heartbeat asks for the next step. */
#include "group/consumer/classic_members.h"

#include "group/consumer/classic_bytes.h"

enum { PROTOCOLS_MAX = 64 }; /* A join compares its own with those of every member. */

/* Holds the answer of a join or a sync until the group's records are committed. */
struct classic_call {
    struct group_call call;
    struct group_join *join;
    struct group_sync *sync;
};

static struct executor *executor_of(const struct epoch_group *group)
{
    return group->base->coordinator->options.executor;
}

/* The caller has checked the coordinator and the type, so nothing can be refused. */
static struct epoch_group *open_group(struct group *base)
{
    struct epoch_group *group = base->epochs;
    const struct group_coordinator_options *options = &base->coordinator->options;
    options->catalog->settings(options->context, group_id_of(base), GROUP_CONSUMER,
                               &group->settings);
    return group;
}

static enum error identify(const struct epoch_group *group, struct slice member_id,
                           struct slice instance_id, struct epoch_member **ret_member)
{
    *ret_member = slice_is_null(instance_id) ? epoch_member_find(group, member_id)
                                             : epoch_member_find_instance(group, instance_id);
    if (*ret_member == NULL)
        return ERROR_UNKNOWN_MEMBER_ID;
    return slice_equals((*ret_member)->id, member_id) ? ERROR_NONE : ERROR_FENCED_INSTANCE_ID;
}

static enum error identify_classic(const struct epoch_group *group, struct slice member_id,
                                   struct slice instance_id, int32_t generation_id,
                                   struct consumer_member **ret_member)
{
    struct epoch_member *member;
    if (group->type != &consumer_type)
        return ERROR_UNKNOWN_MEMBER_ID;
    enum error error = identify(group, member_id, instance_id, &member);
    if (error != ERROR_NONE)
        return error;
    if (member->classic_session_timeout_ms == 0)
        return ERROR_UNKNOWN_MEMBER_ID;
    *ret_member = consumer_member_of(member);
    return generation_id == member->epoch ? ERROR_NONE : ERROR_ILLEGAL_GENERATION;
}

static bool knows_protocol(const struct consumer_member *member, struct slice name)
{
    for (uint32_t i = 0; i < member->protocol_count; i++) {
        if (slice_equals(member->protocols[i].name, name))
            return true;
    }
    return false;
}

/* The member has its rebalance timeout for the next JoinGroup or SyncGroup. */
static void expect_step(struct consumer_member *member)
{
    if (member->step_due_ms == 0)
        member->step_due_ms = executor_monotonic_ms(executor_of(member->core.group)) +
                              member->core.rebalance_timeout_ms;
}

/* ---- JoinGroup ---- */

/* A downgrade needs a protocol that all classic members know. */
static bool shares_a_protocol(const struct epoch_group *group, const struct group_join *join)
{
    for (uint32_t i = 0; i < join->protocol_count; i++) {
        const struct epoch_member *member = group->members;
        while (member != NULL &&
               (member->classic_session_timeout_ms == 0 ||
                knows_protocol(consumer_member_of(member), join->protocols[i].name)))
            member = member->hh.next;
        if (member == NULL)
            return true;
    }
    return false;
}

static enum error admit_new(struct epoch_group *group, struct group_join *join,
                            struct group_call *call, struct epoch_member **ret_member,
                            bool *ret_is_new)
{
    struct epoch_claim claim = {
        .member_id = join->member_id, .instance_id = join->instance_id, .is_classic = true};
    if (claim.member_id.size == 0) {
        char text[UUID_TEXT_BYTES];
        struct uuid uuid = uuid_random(executor_of(group));
        uuid_to_text(&uuid, text);
        claim.member_id = arena_copy(join->arena, slice_of(text));
        if (slice_is_null(claim.member_id))
            return ERROR_COORDINATOR_NOT_AVAILABLE;
    }
    if (join->member_id.size > 0 || !join->require_known_member_id ||
        !slice_is_null(join->instance_id))
        return epoch_member_admit(group, &claim, call, ret_member, ret_is_new);
    if ((int64_t)group->member_count + HASH_COUNT(group->base->pending) >= group->settings.max_size)
        return ERROR_GROUP_MAX_SIZE_REACHED;
    enum error error = pending_hand_out(group->base, join, claim.member_id);
    return error == ERROR_OUT_OF_MEMORY ? ERROR_COORDINATOR_NOT_AVAILABLE : error;
}

/* Kafka takes any member id here. We take only ids that we handed out, so that a member whose
 * session has expired learns that others may have read its partitions. */
static enum error admit(struct epoch_group *group, struct group_join *join, struct group_call *call,
                        struct epoch_member **ret_member, bool *ret_is_new)
{
    struct group_pending *pending =
        slice_is_null(join->instance_id) ? pending_find(group->base, join->member_id) : NULL;
    if (pending == NULL && join->member_id.size > 0)
        return identify(group, join->member_id, join->instance_id, ret_member);
    if (pending != NULL)
        pending_free(group->base, pending);
    return admit_new(group, join, call, ret_member, ret_is_new);
}

static enum error take_step(struct consumer_member *member, const struct group_join *join,
                            const struct consumer_protocol_subscription *subscription, bool is_new)
{
    struct consumer_group *group = consumer_group_of(member->core.group);
    bool is_changed = false;
    struct units owned = {0};
    group->member_left |= !is_new && member->core.classic_session_timeout_ms == 0;
    enum error error = classic_member_describe(member, join, subscription, &is_changed);
    if (error == ERROR_NONE)
        error = consumer_group_advance(group, is_changed);
    if (error == ERROR_NONE && !classic_owned_add(&group->core, subscription, &owned))
        error = ERROR_OUT_OF_MEMORY;
    if (error == ERROR_NONE)
        error = epoch_member_reconcile(&member->core, &owned, &is_changed);
    units_free(&owned);
    epoch_member_restart_session(&member->core);
    member->step_due_ms = 0;
    expect_step(member);
    return error;
}

static enum error join_group(struct epoch_group *group, struct group_join *join,
                             struct group_call *call)
{
    if (join->protocol_count > PROTOCOLS_MAX)
        return ERROR_INVALID_REQUEST;
    if (group->settings.migration == 0 ||
        !slice_equals_text(join->protocol_type, CLASSIC_PROTOCOL_TYPE) ||
        !shares_a_protocol(group, join))
        return ERROR_INCONSISTENT_GROUP_PROTOCOL;
    struct consumer_protocol_subscription subscription;
    enum error error =
        classic_subscription_read(join->protocols[0].metadata, join->arena, &subscription);
    if (error != ERROR_NONE)
        return error == ERROR_MALFORMED ? ERROR_INCONSISTENT_GROUP_PROTOCOL
                                        : ERROR_COORDINATOR_NOT_AVAILABLE;
    if (subscription.rack_id.size > EPOCH_ID_BYTES_MAX)
        return ERROR_INVALID_REQUEST;
    struct epoch_member *member = NULL;
    bool is_new = false;
    error = admit(group, join, call, &member, &is_new);
    if (error == ERROR_NONE)
        error = take_step(consumer_member_of(member), join, &subscription, is_new);
    if (error != ERROR_NONE)
        return error;
    join->generation_id = member->epoch;
    join->protocol_name = join->protocols[0].name;
    join->joined_member_id = arena_copy(join->arena, member->id);
    return slice_is_null(join->joined_member_id) ? ERROR_OUT_OF_MEMORY : ERROR_NONE;
}

static void join_committed(struct group_call *call)
{
    struct group_join *join = container_of(call, struct classic_call, call)->join;
    join->error = call->error;
    if (join->error != ERROR_NONE) {
        join->generation_id = -1;
        join->protocol_name = SLICE_NULL;
    }
    if (join->error != ERROR_NONE && join->error != ERROR_MEMBER_ID_REQUIRED)
        join->joined_member_id = join->member_id;
    join->done(join);
}

enum error classic_member_join(struct group *base, struct group_join *join)
{
    if (base->epochs->type != &consumer_type)
        return ERROR_INCONSISTENT_GROUP_PROTOCOL;
    struct classic_call *held = arena_new(join->arena, sizeof *held);
    *held =
        (struct classic_call){.call = {.arena = join->arena, .done = join_committed}, .join = join};
    struct epoch_group *group = open_group(base);
    epoch_group_commit(group, &held->call, join_group(group, join, &held->call));
    return ERROR_NONE;
}

/* ---- SyncGroup ---- */

static void sync_committed(struct group_call *call)
{
    struct group_sync *sync = container_of(call, struct classic_call, call)->sync;
    sync->error = call->error;
    if (sync->error != ERROR_NONE)
        sync->assignment = sync->result_protocol_type = sync->result_protocol_name = SLICE_NULL;
    sync->done(sync);
}

/* A member that joined before an upgrade names the protocol that its classic group chose. */
static bool names_its_protocol(const struct consumer_member *member, const struct group_sync *sync)
{
    return (slice_is_null(sync->protocol_type) ||
            slice_equals_text(sync->protocol_type, CLASSIC_PROTOCOL_TYPE)) &&
           (slice_is_null(sync->protocol_name) || knows_protocol(member, sync->protocol_name));
}

enum error classic_member_sync(struct group *base, struct group_sync *sync)
{
    struct consumer_member *member;
    enum error error = identify_classic(base->epochs, sync->member_id, sync->instance_id,
                                        sync->generation_id, &member);
    if (error != ERROR_NONE)
        return error;
    if (!names_its_protocol(member, sync))
        return ERROR_INCONSISTENT_GROUP_PROTOCOL;
    struct epoch_group *group = open_group(base);
    /* A member that must revoke learns of it only from its assignment. */
    if (member->core.epoch < group->assignment_epoch && member->core.state != MEMBER_UNREVOKED) {
        expect_step(member);
        return ERROR_REBALANCE_IN_PROGRESS;
    }
    struct classic_call *held = arena_new(sync->arena, sizeof *held);
    if (classic_assignment_write(member, &member->core.assigned, sync->arena, &sync->assignment) !=
        ERROR_NONE)
        return ERROR_COORDINATOR_NOT_AVAILABLE;
    sync->result_protocol_type = sync->protocol_type;
    sync->result_protocol_name = sync->protocol_name;
    member->step_due_ms = 0;
    epoch_member_restart_session(&member->core);
    *held =
        (struct classic_call){.call = {.arena = sync->arena, .done = sync_committed}, .sync = sync};
    epoch_group_commit(group, &held->call, ERROR_NONE);
    return ERROR_NONE;
}

/* ---- Heartbeat and LeaveGroup ---- */

/* An eager member stops all its partitions for a join, so it joins once, when all are free. */
static bool awaits_release(const struct epoch_member *member)
{
    for (uint32_t i = 0; i < member->target.count; i++) {
        const struct unit *unit = &member->target.items[i];
        if (units_find(&member->assigned, unit) == NULL &&
            epoch_group_holders(member->group, unit) > 0)
            return true;
    }
    return false;
}

static bool must_join(const struct epoch_member *member)
{
    return member->epoch < member->group->assignment_epoch || member->state == MEMBER_UNREVOKED ||
           (member->state == MEMBER_UNRELEASED && !awaits_release(member));
}

/* Ends a change whose answer does not wait for the log. */
static enum error commit_now(struct epoch_group *group, enum error change, enum error answer)
{
    epoch_group_commit(group, NULL, change);
    return change == ERROR_NONE ? answer : ERROR_COORDINATOR_NOT_AVAILABLE;
}

enum error classic_member_heartbeat(struct group *base, struct slice member_id,
                                    struct slice instance_id, int32_t generation_id)
{
    struct consumer_member *member;
    enum error error =
        identify_classic(base->epochs, member_id, instance_id, generation_id, &member);
    if (error != ERROR_NONE)
        return error;
    struct epoch_group *group = open_group(base);
    if (member->step_due_ms != 0 &&
        executor_monotonic_ms(executor_of(group)) > member->step_due_ms) {
        error = epoch_member_remove(&member->core,
                                    "it did not join and sync within its rebalance timeout");
        return commit_now(group, error, ERROR_UNKNOWN_MEMBER_ID);
    }
    epoch_member_restart_session(&member->core);
    /* The policy may keep a group whose members are all classic. It needs new targets too. */
    error = consumer_group_advance(consumer_group_of(group), false);
    if (!must_join(&member->core))
        return commit_now(group, error, ERROR_NONE);
    expect_step(member);
    return commit_now(group, error, ERROR_REBALANCE_IN_PROGRESS);
}

enum error classic_member_leave(struct group *base, struct slice member_id,
                                struct slice instance_id)
{
    if (base->epochs->type != &consumer_type)
        return ERROR_UNKNOWN_MEMBER_ID;
    struct epoch_member *member;
    enum error error = identify(base->epochs, member_id, instance_id, &member);
    if (error != ERROR_NONE && !(error == ERROR_FENCED_INSTANCE_ID && member_id.size == 0))
        return error;
    struct epoch_group *group = open_group(base);
    return commit_now(group, epoch_member_remove(member, "LeaveGroup named it"), ERROR_NONE);
}
