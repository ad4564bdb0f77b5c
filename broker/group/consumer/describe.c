/* SPDX-License-Identifier: Apache-2.0 */
/* One group of ConsumerGroupDescribe. */
#include "group/consumer/consumer.h"

#include "group/consumer/requests.h"
#include "group/epochs/runs.h"

enum { MEMBER_TYPE_CLASSIC = 0, MEMBER_TYPE_CONSUMER = 1 };

/* Deleted topics are left out. */
static enum error describe_units(const struct epoch_group *group, const struct units *units,
                                 struct group_call *call,
                                 struct consumer_group_describe_response_assignment *answer)
{
    const struct group_coordinator_options *options = &group->base->coordinator->options;
    if (!UNITS_TO_RUNS(units, call->arena, answer->topic_partitions))
        return ERROR_OUT_OF_MEMORY;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < answer->topic_partitions_count; i++) {
        struct consumer_group_describe_response_topic_partitions run = answer->topic_partitions[i];
        struct group_topic topic;
        if (!options->catalog->topic_by_id(options->context, &run.topic_id, &topic))
            continue;
        if (!call->may_describe(call, topic.name))
            return group_call_refuse(
                call, ERROR_TOPIC_AUTHORIZATION_FAILED,
                "The group has described topic(s) that the client is not authorized to describe.");
        run.topic_name = arena_copy(call->arena, topic.name);
        if (slice_is_null(run.topic_name))
            return ERROR_OUT_OF_MEMORY;
        answer->topic_partitions[kept++] = run;
    }
    answer->topic_partitions_count = kept;
    return ERROR_NONE;
}

static enum error describe_member(const struct epoch_member *member, struct group_call *call,
                                  struct consumer_group_describe_response_member *answer)
{
    struct arena *arena = call->arena;
    struct slice pattern = consumer_member_of(member)->pattern;
    consumer_group_describe_response_member_init(answer);
    answer->member_epoch = member->epoch;
    answer->member_type =
        member->classic_session_timeout_ms > 0 ? MEMBER_TYPE_CLASSIC : MEMBER_TYPE_CONSUMER;
    answer->subscribed_topic_names = epoch_copy_names(arena, &member->topics);
    answer->subscribed_topic_names_count = member->topics.count;
    struct units owned = {0};
    bool is_copied = answer->subscribed_topic_names != NULL &&
                     epoch_copy_text(arena, member->id, &answer->member_id) &&
                     epoch_copy_text(arena, member->instance_id, &answer->instance_id) &&
                     epoch_copy_text(arena, member->rack_id, &answer->rack_id) &&
                     epoch_copy_text(arena, member->client_id, &answer->client_id) &&
                     epoch_copy_text(arena, member->client_host, &answer->client_host) &&
                     epoch_copy_text(arena, slice_is_null(pattern) ? SLICE_EMPTY : pattern,
                                     &answer->subscribed_topic_regex) &&
                     units_copy(&member->assigned, &owned);
    /* A member reads a partition until it has revoked it (KAFKA-20431). */
    for (uint32_t i = 0; i < member->revoking.count && is_copied; i++)
        is_copied = units_add(&owned, member->revoking.items[i]);
    units_sort(&owned);
    enum error error = is_copied ? describe_units(member->group, &owned, call, &answer->assignment)
                                 : ERROR_OUT_OF_MEMORY;
    units_free(&owned);
    if (error != ERROR_NONE)
        return error;
    return describe_units(member->group, &member->target, call, &answer->target_assignment);
}

static enum error describe(const struct epoch_group *group, struct group_call *call,
                           struct consumer_group_describe_response_described_group *answer)
{
    answer->group_state = slice_of(epoch_group_state(group));
    answer->group_epoch = group->epoch;
    answer->assignment_epoch = group->assignment_epoch;
    answer->assignor_name = slice_of(consumer_group_assignor(group));
    answer->members =
        arena_allocate_array(call->arena, group->member_count, sizeof *answer->members);
    enum error error = answer->members != NULL ? ERROR_NONE : ERROR_OUT_OF_MEMORY;
    for (const struct epoch_member *member = group->members; member != NULL && error == ERROR_NONE;
         member = member->hh.next)
        error = describe_member(member, call, &answer->members[answer->members_count++]);
    return error;
}

void consumer_describe_start(struct group_coordinator *coordinator, struct group_call *call,
                             struct slice group_id,
                             struct consumer_group_describe_response_described_group *answer)
{
    struct epoch_group *group;
    enum error error = epoch_group_open(coordinator, &consumer_type, group_id, false, call, &group);
    if (error == ERROR_GROUP_ID_NOT_FOUND && group_find(coordinator, group_id) == NULL)
        error = group_call_refuse(call, error, "Group %.*s not found.", SLICE_PRINT(group_id));
    if (error != ERROR_NONE) {
        epoch_call_end(coordinator, call, error);
        return;
    }
    error = describe(group, call, answer);
    /* Nothing was changed, so a lack of memory is no reason to load the partition again. */
    epoch_group_commit(group, call,
                       error == ERROR_OUT_OF_MEMORY ? ERROR_COORDINATOR_NOT_AVAILABLE : error);
}
