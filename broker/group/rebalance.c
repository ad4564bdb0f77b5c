/* SPDX-License-Identifier: Apache-2.0 */
/* The rebalance: wait for everybody to join, choose protocol and leader, wait for the leader's
 * assignment, store it, hand it out (Kafka: classic group, KIP-62, KIP-134, KIP-345, KIP-814). */
#include "group/state.h"

#include "base/assertion.h"
#include "group/room.h"

static struct executor *executor_of(const struct group *group)
{
    return group->coordinator->options.executor;
}

static int32_t max_rebalance_timeout_ms(const struct group *group)
{
    int32_t longest = 0;
    list_each(const struct group_member, member, &group->members, link)
        if (member->rebalance_timeout_ms > longest)
            longest = member->rebalance_timeout_ms;
    return longest;
}

static void members_each_sync_answer(struct group *group, enum error error)
{
    list_each(struct group_member, member, &group->members, link) {
        member->pending_sync = false;
        if (member->sync != NULL) {
            member_sync_answer(member, error);
            member_session_restart(member);
        }
    }
}

static bool everybody_joined(const struct group *group)
{
    list_each(struct group_member, member, &group->members, link)
        if (member->join == NULL)
            return false;
    return group->pending == NULL;
}

/* Gives a member's vote to the first of its protocols that is a candidate. */
static void member_vote(const struct group_member *member, const struct group_member *first,
                        const bool *candidates, uint32_t *votes)
{
    for (uint32_t i = 0; i < member->protocol_count; i++) {
        for (uint32_t k = 0; k < first->protocol_count; k++) {
            if (candidates[k] &&
                slice_equals(first->protocols[k].name, member->protocols[i].name)) {
                votes[k]++;
                return;
            }
        }
    }
}

/* The protocol all members know that most of them like best (Kafka: selectProtocol). What all know
 * is among the first one's. NULL without memory, or where a damaged log brought members back that
 * have nothing in common. */
static const struct group_protocol *choose_protocol(const struct group *group)
{
    const struct group_member *first = container_of(group->members.next, struct group_member, link);
    uint32_t count = first->protocol_count;
    uint32_t *votes = memory_allocate_array(count, sizeof *votes);
    bool *candidates = memory_allocate_array(count, sizeof *candidates);
    const struct group_protocol *best = NULL;
    if (votes != NULL && candidates != NULL) {
        for (uint32_t i = 0; i < count; i++)
            candidates[i] = members_all_know(group, first->protocols[i].name);
        list_each(struct group_member, member, &group->members, link)
            member_vote(member, first, candidates, votes);
        uint32_t chosen = 0;
        for (uint32_t i = 1; i < count; i++)
            chosen = votes[i] > votes[chosen] ? i : chosen;
        if (count > 0 && votes[chosen] > 0)
            best = &first->protocols[chosen];
    }
    memory_free(votes);
    memory_free(candidates);
    return best;
}

static bool set_text(char **text, struct slice value)
{
    char *copy = counted_copy_text(value.data, value.size);
    if (copy == NULL)
        return false;
    counted_free(*text);
    *text = copy;
    return true;
}

/* The leader keeps its office while it takes part; else the first who joined gets it. */
static bool choose_leader(struct group *group)
{
    struct group_member *leader =
        group->leader_id == NULL ? NULL : member_find(group, slice_of(group->leader_id));
    if (leader != NULL && leader->join != NULL)
        return true;
    list_each(struct group_member, member, &group->members, link)
        if (member->join != NULL)
            return set_text(&group->leader_id, slice_of(member->id));
    return false;
}

static bool fill_members(struct group *group, struct group_join *join)
{
    join->members = arena_allocate_array(join->arena, group->member_count, sizeof *join->members);
    if (join->members == NULL)
        return false;
    list_each(const struct group_member, member, &group->members, link) {
        const struct group_protocol *protocol =
            member_protocol(member, slice_of(group->protocol_name));
        struct group_join_member *view = &join->members[join->member_count++];
        view->member_id = arena_copy(join->arena, slice_of(member->id));
        view->instance_id = arena_copy(join->arena, slice_of(member->instance_id));
        view->metadata =
            arena_copy(join->arena, protocol != NULL ? protocol->metadata : SLICE_EMPTY);
        if (view->member_id.data == NULL || view->metadata.data == NULL)
            return false;
    }
    return true;
}

/* The answer to a join that became part of the current generation. */
void group_join_accept(struct group_member *member)
{
    struct group *group = member->group;
    struct group_join *join = member->join;
    bool leads = group->leader_id != NULL && strcmp(group->leader_id, member->id) == 0;
    join->generation_id = group->generation_id;
    join->protocol_name = arena_copy(join->arena, slice_of(group->protocol_name));
    join->leader = arena_copy(join->arena, slice_of(group->leader_id));
    join->joined_member_id = arena_copy(join->arena, slice_of(member->id));
    bool filled = join->joined_member_id.data != NULL && (!leads || fill_members(group, join));
    member->is_new = false;
    member_join_answer(member, filled ? ERROR_NONE : ERROR_OUT_OF_MEMORY);
    member_session_restart(member);
}

static void group_stored(struct group_write *write, enum error error)
{
    (void)
        error; /* What was not stored is stored with the next change; the group lives in memory. */
    (void)write;
}

void group_store(struct group *group)
{
    struct group_write *write = group_write_new(group);
    write->done = group_stored;
    if (group_write_metadata(write, false) != ERROR_NONE) {
        group_write_free(write);
        return;
    }
    group_write_submit(write);
}

/* Who did not join in time to sync either is out (Kafka: pendingSyncMembers). */
static void sync_phase_over(struct timer *timer)
{
    struct group *group = container_of(timer, struct group, rebalance_timer);
    bool removed = false;
    list_each_safe(struct group_member, member, &group->members, link) {
        if (!member->pending_sync)
            continue;
        member_join_answer(member, ERROR_UNKNOWN_MEMBER_ID);
        member_sync_answer(member, ERROR_UNKNOWN_MEMBER_ID);
        member_free(member);
        removed = true;
    }
    if (removed)
        group_rebalance_prepare(group);
}

static void begin_generation(struct group *group)
{
    const struct group_protocol *protocol = choose_protocol(group);
    if (protocol == NULL || !set_text(&group->protocol_name, protocol->name) ||
        !choose_leader(group)) {
        /* Out of memory: everybody is sent to try again. */
        list_each(struct group_member, member, &group->members, link) {
            member_join_answer(member, ERROR_COORDINATOR_NOT_AVAILABLE);
            member_session_restart(member);
        }
        return;
    }
    group_become(group, GROUP_COMPLETING_REBALANCE);
    group->rebalance_timer.fire = sync_phase_over;
    executor_timer_start(executor_of(group), &group->rebalance_timer,
                         max_rebalance_timeout_ms(group));
    list_each(struct group_member, member, &group->members, link) {
        member->pending_sync = true;
        if (member->join != NULL)
            group_join_accept(member);
        else
            member_session_restart(member);
    }
}

static void join_phase_over(struct timer *timer);

static void complete_join(struct group *group)
{
    executor_timer_stop(executor_of(group), &group->rebalance_timer);
    group->initial_delay = false;
    uint32_t joined = 0;
    list_each_safe(struct group_member, member, &group->members, link) {
        if (member->join != NULL)
            joined++;
        else if (member->instance_id == NULL)
            member_free(member); /* A static member keeps its place until its session ends. */
    }
    if (group->member_count > 0 && joined == 0) {
        group->rebalance_timer.fire = join_phase_over;
        executor_timer_start(executor_of(group), &group->rebalance_timer,
                             max_rebalance_timeout_ms(group));
        return;
    }
    group->generation_id = group->generation_id == INT32_MAX ? 1 : group->generation_id + 1;
    if (group->member_count == 0) {
        counted_free(group->protocol_name);
        group->protocol_name = NULL;
        counted_free(group->leader_id);
        group->leader_id = NULL;
        group_become(group, GROUP_EMPTY);
        group_store(group);
        return;
    }
    begin_generation(group);
}

static void join_phase_over(struct timer *timer)
{
    struct group *group = container_of(timer, struct group, rebalance_timer);
    if (group->initial_delay && group->members_added && group->initial_left_ms > 0) {
        int64_t delay = group->coordinator->options.config.initial_rebalance_delay_ms;
        if (delay > group->initial_left_ms)
            delay = group->initial_left_ms;
        group->initial_left_ms -= delay;
        group->members_added = false;
        executor_timer_start(executor_of(group), &group->rebalance_timer, delay);
        return;
    }
    complete_join(group);
}

void group_rebalance_try_complete(struct group *group)
{
    if (group->state != GROUP_PREPARING_REBALANCE || group->initial_delay)
        return;
    if (everybody_joined(group))
        complete_join(group);
}

/* Members that start together are waited for (group.initial.rebalance.delay.ms). */
static bool waits_for_more(const struct group *group)
{
    const struct group_member *first = container_of(group->members.next, struct group_member, link);
    return group->state == GROUP_EMPTY &&
           group->coordinator->options.config.initial_rebalance_delay_ms > 0 &&
           !(group->member_count == 1 && first->join != NULL && first->join->starts_at_once);
}

void group_rebalance_prepare(struct group *group)
{
    if (group->state == GROUP_PREPARING_REBALANCE) {
        group_rebalance_try_complete(group);
        return;
    }
    ASSERT(group->state != GROUP_DEAD);
    if (group->state == GROUP_COMPLETING_REBALANCE)
        members_each_sync_answer(group, ERROR_REBALANCE_IN_PROGRESS);
    group->initial_delay = waits_for_more(group);
    group_become(group, GROUP_PREPARING_REBALANCE);
    int64_t timeout = max_rebalance_timeout_ms(group);
    int64_t delay = group->coordinator->options.config.initial_rebalance_delay_ms;
    if (group->initial_delay) {
        if (delay > timeout)
            delay = timeout;
        group->initial_left_ms = timeout - delay;
        group->members_added = false;
        timeout = delay;
    }
    group->rebalance_timer.fire = join_phase_over;
    executor_timer_start(executor_of(group), &group->rebalance_timer, timeout);
    group_rebalance_try_complete(group);
}

void group_member_remove(struct group_member *member, enum error error)
{
    struct group *group = member->group;
    member_join_answer(member, error);
    member_sync_answer(member, error);
    member_free(member);
    switch (group->state) {
    case GROUP_STABLE:
    case GROUP_COMPLETING_REBALANCE:
        group_rebalance_prepare(group);
        break;
    case GROUP_PREPARING_REBALANCE:
        group_rebalance_try_complete(group);
        break;
    case GROUP_EMPTY:
    case GROUP_DEAD:
    case GROUP_STATE_COUNT:
        break;
    }
}

void group_dismiss_classic(struct group *group)
{
    list_each_safe(struct group_member, member, &group->members, link) {
        member_join_answer(member, ERROR_REBALANCE_IN_PROGRESS);
        member_sync_answer(member, ERROR_REBALANCE_IN_PROGRESS);
        member_free(member);
    }
    while (group->pending != NULL)
        pending_free(group, group->pending);
    executor_timer_stop(executor_of(group), &group->rebalance_timer);
    group->initial_delay = false;
    group->state = GROUP_EMPTY;
}

/* The leader's assignment is on its way to the log; meanwhile everything may have changed. */
static void assignment_stored(struct group_write *write, enum error error)
{
    struct group *group = write->group;
    if (group->state != GROUP_COMPLETING_REBALANCE || write->generation_id != group->generation_id)
        return;
    if (error != ERROR_NONE) {
        members_each_sync_answer(group, error);
        group_rebalance_prepare(group);
        return;
    }
    executor_timer_stop(executor_of(group), &group->rebalance_timer);
    group_become(group, GROUP_STABLE);
    bool stragglers = false;
    list_each(struct group_member, group_member, &group->members, link)
        stragglers |= group_member->pending_sync;
    list_each(struct group_member, member, &group->members, link) {
        if (member->sync != NULL) {
            member_sync_answer(member, ERROR_NONE);
            member_session_restart(member);
        }
    }
    if (stragglers) {
        group->rebalance_timer.fire = sync_phase_over;
        executor_timer_start(executor_of(group), &group->rebalance_timer,
                             max_rebalance_timeout_ms(group));
    }
}

static struct slice assignment_for(const struct group_sync *sync, const char *member_id)
{
    for (uint32_t i = 0; i < sync->assignment_count; i++) {
        if (slice_equals_text(sync->assignments[i].member_id, member_id) &&
            sync->assignments[i].assignment.data != NULL)
            return sync->assignments[i].assignment;
    }
    return SLICE_EMPTY;
}

enum error group_sync_begin(struct group *group, const struct group_sync *sync)
{
    enum error error = group_room_for_sync(group, sync);
    list_each(struct group_member, member, &group->members, link)
        if (error == ERROR_NONE)
            error = member_set_assignment(member, assignment_for(sync, member->id));
    if (error != ERROR_NONE)
        return ERROR_COORDINATOR_NOT_AVAILABLE;
    struct group_write *write = group_write_new(group);
    write->done = assignment_stored;
    write->generation_id = group->generation_id;
    error = group_write_metadata(write, false);
    if (error != ERROR_NONE) {
        group_write_free(write);
        return ERROR_COORDINATOR_NOT_AVAILABLE;
    }
    group_write_submit(write);
    return ERROR_NONE;
}
