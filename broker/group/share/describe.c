/* SPDX-License-Identifier: Apache-2.0 */
/* One group of ShareGroupDescribe. */
#include "group/share/share.h"

#include "group/epochs/runs.h"

/* Deleted topics are left out. */
static enum error describe_units(const struct epoch_member *member, struct group_call *call,
                                 struct share_group_describe_response_assignment *answer)
{
    const struct group_coordinator_options *options = &member->group->base->coordinator->options;
    if (!UNITS_TO_RUNS(&member->assigned, call->arena, answer->topic_partitions))
        return ERROR_OUT_OF_MEMORY;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < answer->topic_partitions_count; i++) {
        struct share_group_describe_response_topic_partitions run = answer->topic_partitions[i];
        struct group_topic topic;
        if (!options->catalog->topic_by_id(options->context, &run.topic_id, &topic))
            continue;
        if (!call->may_describe(call, topic.name))
            return group_call_refuse(
                call, ERROR_TOPIC_AUTHORIZATION_FAILED,
                "The group has described topic(s) that the client is not authorized to describe.");
        if (!epoch_copy_text(call->arena, topic.name, &run.topic_name))
            return ERROR_OUT_OF_MEMORY;
        answer->topic_partitions[kept++] = run;
    }
    answer->topic_partitions_count = kept;
    return ERROR_NONE;
}

static enum error describe_member(const struct epoch_member *member, struct group_call *call,
                                  struct share_group_describe_response_member *answer)
{
    struct arena *arena = call->arena;
    answer->member_epoch = member->epoch;
    answer->subscribed_topic_names = epoch_copy_names(arena, &member->topics);
    answer->subscribed_topic_names_count = member->topics.count;
    bool is_copied = answer->subscribed_topic_names != NULL &&
                     epoch_copy_text(arena, member->id, &answer->member_id) &&
                     epoch_copy_text(arena, member->rack_id, &answer->rack_id) &&
                     epoch_copy_text(arena, member->client_id, &answer->client_id) &&
                     epoch_copy_text(arena, member->client_host, &answer->client_host);
    return is_copied ? describe_units(member, call, &answer->assignment) : ERROR_OUT_OF_MEMORY;
}

static enum error describe(const struct epoch_group *group, struct group_call *call,
                           struct share_group_describe_response_described_group *answer)
{
    answer->group_state = slice_of(group->type->state_name(group));
    answer->group_epoch = group->epoch;
    answer->assignment_epoch = group->assignment_epoch;
    answer->assignor_name = slice_of("simple");
    answer->members =
        arena_allocate_array(call->arena, group->member_count, sizeof *answer->members);
    enum error error = answer->members != NULL ? ERROR_NONE : ERROR_OUT_OF_MEMORY;
    for (const struct epoch_member *member = group->members; member != NULL && error == ERROR_NONE;
         member = member->hh.next)
        error = describe_member(member, call, &answer->members[answer->members_count++]);
    return error;
}

void share_describe_start(struct group_coordinator *coordinator, struct group_call *call,
                          struct slice group_id,
                          struct share_group_describe_response_described_group *answer)
{
    struct epoch_group *group;
    enum error error = epoch_group_open(coordinator, &share_type, group_id, false, call, &group);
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
