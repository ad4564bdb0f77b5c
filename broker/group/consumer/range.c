/* SPDX-License-Identifier: Apache-2.0 */
/* The assignor `range`: each subscriber gets one run of each topic. Topics with the same
 * subscribers and partition count are cut at the same places, so a member can join them. */
#include "group/consumer/consumer.h"

#include <stdlib.h>

struct cut {
    uint32_t subscribers_left;
    uint32_t next_partition;
};

/* A static member keeps its place when it restarts under a new member id. */
static int compare_members(const void *a, const void *b)
{
    const struct assignor_member *first = *(struct assignor_member *const *)a;
    const struct assignor_member *second = *(struct assignor_member *const *)b;
    int order = slice_is_null(first->instance_id) - slice_is_null(second->instance_id);
    if (order == 0)
        order = slice_compare(first->instance_id, second->instance_id);
    return order != 0 ? order : slice_compare(first->id, second->id);
}

static bool give_runs(const struct assignor_input *input, struct assignor_member *member,
                      struct cut *cuts)
{
    for (uint32_t i = 0; i < member->topic_count; i++) {
        const struct assignor_topic *topic = &input->topics[member->topics[i]];
        struct cut *cut = &cuts[member->topics[i]];
        uint32_t left = topic->partition_count - cut->next_partition;
        uint32_t share = (left + cut->subscribers_left - 1) / cut->subscribers_left;
        cut->subscribers_left--;
        for (; share > 0; share--) {
            struct unit unit = {.source = topic->id, .partition = (int32_t)cut->next_partition++};
            if (!units_add(&member->target, unit))
                return false;
        }
    }
    return true;
}

enum error consumer_assign_range(const struct assignor_input *input)
{
    struct cut *cuts = memory_allocate_array(input->topic_count, sizeof *cuts);
    struct assignor_member **order =
        memory_allocate_array(input->member_count, sizeof(struct assignor_member *));
    bool has_memory = cuts != NULL && order != NULL;
    for (uint32_t i = 0; has_memory && i < input->member_count; i++) {
        order[i] = &input->members[i];
        for (uint32_t k = 0; k < order[i]->topic_count; k++)
            cuts[order[i]->topics[k]].subscribers_left++;
    }
    if (has_memory)
        qsort(order, input->member_count, sizeof(struct assignor_member *), compare_members);
    for (uint32_t i = 0; has_memory && i < input->member_count; i++)
        has_memory = give_runs(input, order[i], cuts);
    memory_free(order);
    memory_free(cuts);
    return has_memory ? ERROR_NONE : ERROR_OUT_OF_MEMORY;
}
