/* SPDX-License-Identifier: Apache-2.0 */
/* The target assignment: when it is computed, the assignor's input, and its result. */
#include "base/search.h"
#include "group/epochs/assigning.h"
#include "group/epochs/inside.h"

#include <stdlib.h>

bool epoch_group_assignment_is_due(const struct epoch_group *group)
{
    if (group->epoch <= group->assignment_epoch || group->assigning != NULL)
        return false;
    int64_t age_ms =
        executor_wall_clock_ms(epoch_options(group)->executor) - group->assignment_timestamp_ms;
    /* Below 0, the clock was set back or was another node's. */
    return (age_ms < 0 || age_ms >= group->settings.assignment_interval_ms) &&
           state_room_to_go_on(ACCOUNT_GROUPS, 0) == ERROR_NONE;
}

void epoch_member_set_target(struct epoch_member *member, struct units *target)
{
    units_sort(target);
    if (units_equal(target, &member->target)) {
        units_free(target);
        return;
    }
    units_free(&member->target);
    member->target = *target;
    *target = (struct units){0};
    epoch_member_mark(member, EPOCH_RECORD_TARGET);
}

static int by_topic_id(const void *a, const void *b)
{
    return memcmp(&((const struct assignor_topic *)a)->id, &((const struct assignor_topic *)b)->id,
                  UUID_BYTES);
}

static int by_member_id(const void *a, const void *b)
{
    return slice_compare(((const struct assignor_member *)a)->id,
                         ((const struct assignor_member *)b)->id);
}

static bool list_topics(const struct epoch_group *group, struct arena *arena,
                        struct assignor_input *input)
{
    struct assignor_topic *topics =
        arena_allocate_array(arena, HASH_COUNT(group->topics), sizeof *topics);
    if (topics == NULL)
        return false;
    for (const struct epoch_topic *topic = group->topics; topic != NULL; topic = topic->hh.next) {
        uint32_t count = topic->partition_count;
        if (count > 0 && group->type->assignable != NULL)
            count = group->type->assignable(group, topic);
        if (count > 0)
            topics[input->topic_count++] = (struct assignor_topic){topic->id, count};
    }
    qsort(topics, input->topic_count, sizeof *topics, by_topic_id);
    input->topics = topics;
    return true;
}

static uint32_t add_indexes(const struct epoch_group *group, const struct assignor_input *input,
                            const struct names *names, const struct names *except,
                            uint32_t *indexes)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < names->count; i++) {
        const struct epoch_topic *topic = epoch_group_topic(group, names->items[i]);
        if (topic == NULL || topic->partition_count == 0 || names_contain(except, topic->name))
            continue;
        struct assignor_topic key = {.id = topic->id};
        const struct assignor_topic *found =
            bsearch(&key, input->topics, input->topic_count, sizeof key, by_topic_id);
        if (found != NULL)
            indexes[count++] = (uint32_t)(found - input->topics);
    }
    return count;
}

static bool list_subscription(const struct epoch_member *member, struct arena *arena,
                              const struct assignor_input *input, struct assignor_member *listed)
{
    const struct names none = {0};
    const struct names *matched = member->matched != NULL ? member->matched : &none;
    uint32_t *indexes =
        arena_allocate_array(arena, (size_t)member->topics.count + matched->count, sizeof *indexes);
    if (indexes == NULL)
        return false;
    uint32_t count = add_indexes(member->group, input, &member->topics, &none, indexes);
    count += add_indexes(member->group, input, matched, &member->topics, indexes + count);
    qsort(indexes, count, sizeof *indexes, uint32_order);
    listed->topics = indexes;
    listed->topic_count = count;
    return true;
}

static bool list_members(const struct epoch_group *group, struct arena *arena,
                         struct assignor_input *input)
{
    input->members = arena_allocate_array(arena, group->member_count, sizeof *input->members);
    if (input->members == NULL)
        return false;
    const struct epoch_member *before = NULL;
    for (const struct epoch_member *member = group->members; member != NULL;
         member = member->hh.next) {
        struct assignor_member *listed = &input->members[input->member_count++];
        if (!epoch_copy_text(arena, member->id, &listed->id) ||
            !epoch_copy_text(arena, member->instance_id, &listed->instance_id))
            return false;
        /* Most groups have one subscription, and their members share one list. */
        if (before != NULL && before->matched == member->matched &&
            names_equal(&before->topics, &member->topics)) {
            listed->topics = listed[-1].topics;
            listed->topic_count = listed[-1].topic_count;
        } else if (!list_subscription(member, arena, input, listed)) {
            return false;
        }
        before = member;
    }
    qsort(input->members, input->member_count, sizeof *input->members, by_member_id);
    return true;
}

struct partition_assigning {
    struct assigning core;
    struct assignor_input input;
    group_assignor *assignor;
};

static enum error assign_partitions(struct assigning *core)
{
    struct partition_assigning *run = container_of(core, struct partition_assigning, core);
    return run->assignor(&run->input);
}

enum error epoch_group_assign(struct epoch_group *group, group_assignor *assignor)
{
    if (group->assigning != NULL)
        return ERROR_NONE;
    struct assigning *core =
        assigning_new(group, sizeof(struct partition_assigning), assign_partitions);
    if (core == NULL)
        return ERROR_OUT_OF_MEMORY;
    struct partition_assigning *run = container_of(core, struct partition_assigning, core);
    struct assignor_input *input = &run->input;
    run->assignor = assignor;
    bool has_input =
        list_topics(group, &core->arena, input) && list_members(group, &core->arena, input);
    for (uint32_t i = 0; has_input && i < input->topic_count; i++)
        core->size += input->topics[i].partition_count;
    for (uint32_t i = 0; has_input && i < input->member_count; i++) {
        struct assignor_member *listed = &input->members[i];
        core->size += listed->topic_count;
        listed->previous =
            assigning_add(core, epoch_member_find(group, listed->id), &listed->target);
        has_input = listed->previous != NULL;
    }
    return assigning_start(core, has_input);
}
