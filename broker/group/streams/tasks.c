/* SPDX-License-Identifier: Apache-2.0 */
/* Turns units into the task lists of requests, answers and records, and back. */
#include "group/streams/inside.h"

#define BEGINS_AS_TASK_IDS(type)                                                                   \
    _Static_assert(offsetof(struct type, partitions) == offsetof(struct task_ids, partitions) &&   \
                       offsetof(struct type, partitions_count) ==                                  \
                           offsetof(struct task_ids, partitions_count),                            \
                   #type)

BEGINS_AS_TASK_IDS(streams_group_heartbeat_request_task_ids);
BEGINS_AS_TASK_IDS(streams_group_heartbeat_response_task_ids);
BEGINS_AS_TASK_IDS(streams_group_describe_response_task_ids);
BEGINS_AS_TASK_IDS(streams_group_target_assignment_member_value_task_ids);
BEGINS_AS_TASK_IDS(streams_group_current_member_assignment_value_task_ids);

void *streams_tasks_list(const struct topology *topology, const struct units *units,
                         enum unit_role role, struct arena *arena, size_t size, uint32_t *ret_count)
{
    uint8_t *list = arena_allocate_array(arena, units_run_count(units), size);
    *ret_count = 0;
    for (uint32_t first = 0, end = 0; list != NULL && first < units->count; first = end) {
        end = units_run_end(units, first);
        const struct unit *run = &units->items[first];
        /* Only a damaged log has tasks outside the topology. */
        const struct subtopology *subtopology =
            topology == NULL ? NULL : topology_find(topology, &run->source);
        if (run->role != (int32_t)role || subtopology == NULL)
            continue;
        uint32_t count = end - first;
        struct task_ids ids = {
            .subtopology_id = arena_copy(arena, subtopology->stored->subtopology_id),
            .partitions = arena_allocate_array(arena, count, 2 * sizeof *ids.partitions),
            .partitions_count = count,
        };
        if (slice_is_null(ids.subtopology_id) || ids.partitions == NULL)
            return NULL;
        for (uint32_t i = 0; i < count; i++) {
            ids.partitions[i] = run[i].partition;
            ids.partitions[count + i] = run[i].epoch;
        }
        memcpy(list + (*ret_count)++ * size, &ids, sizeof ids);
    }
    return list;
}

bool streams_tasks_read(const void *list, uint32_t count, size_t size, enum unit_role role,
                        struct units *units)
{
    for (uint32_t i = 0; i < count; i++) {
        struct task_ids ids;
        memcpy(&ids, (const uint8_t *)list + i * size, sizeof ids);
        struct unit unit = {.source = subtopology_source(ids.subtopology_id),
                            .role = (int32_t)role};
        for (uint32_t p = 0; p < ids.partitions_count; p++) {
            unit.partition = ids.partitions[p];
            if (!units_add(units, unit))
                return false;
        }
    }
    return true;
}
