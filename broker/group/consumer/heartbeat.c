/* SPDX-License-Identifier: Apache-2.0 */
/* ConsumerGroupHeartbeat: a member joins, changes its subscription, reconciles or leaves. */
#include "group/consumer/consumer.h"

#include "group/consumer/requests.h"
#include "group/epochs/runs.h"

static const struct {
    const char *name;
    group_assignor *assign;
} assignors[] = {{"uniform", consumer_assign_uniform}, {"range", consumer_assign_range}};

enum { ASSIGNOR_COUNT = sizeof assignors / sizeof assignors[0] };
enum { MATCHING_WAIT_MS = 500 }; /* Only a heartbeat can take a pattern's first result. */

/* The assignor's place in the node's list; negative if it is not there. */
static ptrdiff_t assignor_rank(const struct group_settings *settings, size_t index)
{
    const char *found = strstr(settings->assignors, assignors[index].name);
    return found == NULL ? -1 : found - settings->assignors;
}

/* The one that most members name. The node's list breaks a tie. */
static size_t assignor_preferred(const struct epoch_group *group)
{
    uint32_t votes[ASSIGNOR_COUNT] = {0};
    for (const struct epoch_member *member = group->members; member != NULL;
         member = member->hh.next) {
        for (size_t i = 0; i < ASSIGNOR_COUNT; i++)
            votes[i] += slice_equals_text(consumer_member_of(member)->assignor, assignors[i].name);
    }
    size_t best = 0;
    for (size_t i = 1; i < ASSIGNOR_COUNT; i++) {
        ptrdiff_t rank = assignor_rank(&group->settings, i);
        ptrdiff_t best_rank = assignor_rank(&group->settings, best);
        if (rank >= 0 && (best_rank < 0 || votes[i] > votes[best] ||
                          (votes[i] == votes[best] && rank < best_rank)))
            best = i;
    }
    return best;
}

const char *consumer_group_assignor(const struct epoch_group *group)
{
    return assignors[assignor_preferred(group)].name;
}

enum error consumer_group_advance(struct consumer_group *group, bool subscription_changed)
{
    struct epoch_group *core = &group->core;
    if (epoch_group_follow_topics(core) || subscription_changed)
        epoch_group_raise(core);
    if (!epoch_group_assignment_is_due(core))
        return ERROR_NONE;
    return epoch_group_assign(core, assignors[assignor_preferred(core)].assign);
}

/* NULL: the request is valid. */
static const char *fault_of(const struct consumer_group_heartbeat_request *request, int16_t version)
{
    int32_t epoch = request->member_epoch;
    if ((version >= 1 || epoch > 0 || epoch == EPOCH_LEAVE) && epoch_is_blank(request->member_id))
        return "MemberId can't be empty.";
    if (epoch_is_blank(request->group_id))
        return "GroupId can't be empty.";
    if (epoch_is_blank(request->instance_id))
        return "InstanceId can't be empty.";
    if (epoch_is_blank(request->rack_id))
        return "RackId can't be empty.";
    _Static_assert(EPOCH_ID_BYTES_MAX == 1024, "the reason names it");
    if (request->rack_id.size > EPOCH_ID_BYTES_MAX)
        return "RackId has more than 1024 bytes.";
    if (request->rebalance_timeout_ms < -1)
        return "RebalanceTimeoutMs is invalid.";
    if (epoch == EPOCH_LEAVE_STATIC && slice_is_null(request->instance_id))
        return "InstanceId can't be null.";
    if (epoch < EPOCH_LEAVE_STATIC)
        return "MemberEpoch is invalid.";
    if (epoch != EPOCH_JOIN)
        return NULL;
    if (request->rebalance_timeout_ms == -1)
        return "RebalanceTimeoutMs must be provided in first request.";
    if (request->topic_partitions == NULL || request->topic_partitions_count > 0)
        return "TopicPartitions must be empty when (re-)joining.";
    if (request->subscribed_topic_names == NULL && slice_is_null(request->subscribed_topic_regex))
        return "Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when "
               "(re-)joining.";
    return NULL;
}

static enum error check(struct group_coordinator *coordinator, struct group_call *call,
                        const struct consumer_group_heartbeat_request *request)
{
    const char *fault = fault_of(request, call->version);
    if (fault != NULL)
        return group_call_refuse(call, ERROR_INVALID_REQUEST, "%s", fault);
    if (slice_is_null(request->server_assignor))
        return ERROR_NONE;
    struct group_settings settings;
    coordinator->options.catalog->settings(coordinator->options.context, request->group_id,
                                           GROUP_CONSUMER, &settings);
    for (size_t i = 0; i < ASSIGNOR_COUNT; i++) {
        if (slice_equals_text(request->server_assignor, assignors[i].name) &&
            assignor_rank(&settings, i) >= 0)
            return ERROR_NONE;
    }
    return group_call_refuse(call, ERROR_UNSUPPORTED_ASSIGNOR,
                             "ServerAssignor %.*s is not supported. Supported assignors: %s.",
                             SLICE_PRINT(request->server_assignor), settings.assignors);
}

/* Another assignor needs a new target, also for a static member's successor (KAFKA-20434). */
static enum error update_assignor(struct consumer_member *member, struct slice name,
                                  bool *ret_changed)
{
    if (slice_equals(name, member->assignor))
        return ERROR_NONE;
    size_t before = assignor_preferred(member->core.group);
    enum error error = epoch_member_set_text(&member->core, &member->assignor, name);
    if (assignor_preferred(member->core.group) != before)
        *ret_changed = true;
    return error;
}

/* A null field means "as before". A join states everything, so there it means "none". */
static enum error update(struct consumer_member *member, struct group_call *call,
                         const struct consumer_group_heartbeat_request *request, bool *ret_changed)
{
    struct epoch_member *core = &member->core;
    bool joins = request->member_epoch == EPOCH_JOIN;
    enum error error = ERROR_NONE;
    if (request->subscribed_topic_names != NULL || joins)
        error = epoch_member_set_topics(core, request->subscribed_topic_names,
                                        request->subscribed_topic_names_count, ret_changed);
    if (error == ERROR_NONE && (!slice_is_null(request->subscribed_topic_regex) || joins))
        error = consumer_regex_subscribe(member, request->subscribed_topic_regex, ret_changed);
    if (error == ERROR_NONE && (!slice_is_null(request->server_assignor) || joins))
        error = update_assignor(member, request->server_assignor, ret_changed);
    if (error == ERROR_NONE)
        error = epoch_member_set_client(core, call, request->rack_id);
    if (request->rebalance_timeout_ms != -1)
        epoch_member_set_number(core, &core->rebalance_timeout_ms, request->rebalance_timeout_ms);
    if (error == ERROR_NONE && core->classic_session_timeout_ms > 0) {
        epoch_member_set_number(core, &core->classic_session_timeout_ms, 0);
        epoch_member_restart_session(core);
        error = consumer_member_set_protocols(member, NULL, 0);
    }
    return error == ERROR_NONE ? consumer_regex_refresh(member, call, ret_changed) : error;
}

static enum error answer(const struct epoch_member *member, struct group_call *call,
                         bool with_assignment, struct consumer_group_heartbeat_response *response)
{
    response->member_epoch = member->epoch;
    response->heartbeat_interval_ms = epoch_member_heartbeat_ms(member);
    if (consumer_regex_is_pending(member) && response->heartbeat_interval_ms > MATCHING_WAIT_MS)
        response->heartbeat_interval_ms = MATCHING_WAIT_MS;
    if (!with_assignment)
        return ERROR_NONE;
    response->assignment = arena_new(call->arena, sizeof *response->assignment);
    bool is_filled =
        UNITS_TO_RUNS(&member->assigned, call->arena, response->assignment->topic_partitions);
    return is_filled ? ERROR_NONE : ERROR_OUT_OF_MEMORY;
}

static enum error stay(struct epoch_group *group, struct group_call *call,
                       const struct epoch_claim *claim,
                       const struct consumer_group_heartbeat_request *request,
                       struct consumer_group_heartbeat_response *response)
{
    struct epoch_member *member;
    bool is_new;
    bool subscription_changed = false;
    enum error error = epoch_member_admit(group, claim, call, &member, &is_new);
    if (error != ERROR_NONE)
        return error;
    error = update(consumer_member_of(member), call, request, &subscription_changed);
    if (error != ERROR_NONE) {
        if (subscription_changed && !is_new) /* The part that was accepted stays. */
            epoch_group_raise(group);
        return error;
    }
    bool assignment_changed = false;
    bool missed_answer = claim->epoch == EPOCH_JOIN || claim->epoch != member->epoch;
    error = consumer_group_advance(consumer_group_of(group), subscription_changed);
    if (error == ERROR_NONE)
        error = epoch_member_reconcile(member, claim->owned, &assignment_changed);
    /* A client sends everything after it has lost an answer. */
    bool is_full = request->rebalance_timeout_ms != -1 && claim->owned != NULL &&
                   (request->subscribed_topic_names != NULL ||
                    !slice_is_null(request->subscribed_topic_regex));
    /* librdkafka does not after a timeout, so an assignment is repeated until it is confirmed. */
    struct consumer_member *consumer = consumer_member_of(member);
    if (assignment_changed || claim->owned != NULL)
        consumer->is_confirmed =
            !assignment_changed && units_equal(claim->owned, &member->assigned);
    bool with_assignment = !consumer->is_confirmed || is_full || missed_answer;
    return error == ERROR_NONE ? answer(member, call, with_assignment, response) : error;
}

static enum error prepare(struct group_coordinator *coordinator, struct group_call *call,
                          const struct consumer_group_heartbeat_request *request,
                          struct consumer_group_heartbeat_response *response, struct units *owned)
{
    response->member_id = request->member_id;
    if (request->member_id.size == 0) { /* Version 0 leaves the id to the coordinator. */
        char text[UUID_TEXT_BYTES];
        struct uuid id = uuid_random(coordinator->options.executor);
        uuid_to_text(&id, text);
        response->member_id = arena_copy(call->arena, slice_of(text));
    }
    if (slice_is_null(response->member_id) || !UNITS_FROM_RUNS(request->topic_partitions, owned))
        return ERROR_OUT_OF_MEMORY;
    units_sort(owned);
    return ERROR_NONE;
}

/* A bad pattern is refused first, so that it does not disturb a classic group. */
static enum error open_group(struct group_coordinator *coordinator, struct group_call *call,
                             const struct consumer_group_heartbeat_request *request,
                             struct epoch_group **ret_group)
{
    bool joins = request->member_epoch == EPOCH_JOIN;
    enum error error = group_coordinator_check_named(coordinator, request->group_id);
    struct group *base = group_find(coordinator, request->group_id);
    if (error == ERROR_NONE && request->member_epoch >= EPOCH_JOIN)
        error =
            consumer_regex_check(base, request->member_id, request->subscribed_topic_regex, call);
    if (error != ERROR_NONE)
        return error;
    if (joins && base != NULL && base->member_count > 0)
        return consumer_group_upgrade(base, request->instance_id, call, ret_group);
    return epoch_group_open(coordinator, &consumer_type, request->group_id, joins, call, ret_group);
}

void consumer_heartbeat_start(struct group_coordinator *coordinator, struct group_call *call,
                              const struct consumer_group_heartbeat_request *request,
                              struct consumer_group_heartbeat_response *response)
{
    struct units owned = {0};
    struct epoch_group *group = NULL;
    enum error error = check(coordinator, call, request);
    if (error == ERROR_NONE)
        error = prepare(coordinator, call, request, response, &owned);
    if (error == ERROR_NONE)
        error = open_group(coordinator, call, request, &group);
    struct epoch_claim claim = {.member_id = response->member_id,
                                .instance_id = request->instance_id,
                                .epoch = request->member_epoch,
                                .owned = request->topic_partitions != NULL ? &owned : NULL};
    response->member_epoch = request->member_epoch;
    if (error != ERROR_NONE)
        epoch_call_end(coordinator, call, error);
    else if (claim.epoch < EPOCH_JOIN)
        epoch_group_commit(group, call, epoch_member_leave(group, &claim, call));
    else
        epoch_group_commit(group, call, stay(group, call, &claim, request, response));
    units_free(&owned);
}
