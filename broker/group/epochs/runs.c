/* SPDX-License-Identifier: Apache-2.0 */
/* Units to and from the arrays of Kafka's messages. */
#include "group/epochs/runs.h"

void *units_to_runs(const struct units *units, struct arena *arena, struct run_layout layout,
                    uint32_t *ret_count)
{
    *ret_count = units_run_count(units);
    uint8_t *runs = arena_allocate_array(arena, *ret_count, layout.size);
    int32_t *partitions = arena_allocate_array(arena, units->count, sizeof *partitions);
    if (runs == NULL || partitions == NULL)
        return NULL;
    for (uint32_t i = 0; i < units->count; i++)
        partitions[i] = units->items[i].partition;
    uint8_t *run = runs;
    for (uint32_t first = 0; first < units->count; run += layout.size) {
        uint32_t count = units_run_end(units, first) - first;
        const int32_t *own = partitions + first;
        memcpy(run + layout.id_at, &units->items[first].source, sizeof(struct uuid));
        memcpy(run + layout.partitions_at, (const void *)&own, sizeof own);
        memcpy(run + layout.count_at, &count, sizeof count);
        first += count;
    }
    return runs;
}

bool units_from_runs(const void *runs, uint32_t count, struct run_layout layout,
                     struct units *units)
{
    for (uint32_t i = 0; i < count; i++) {
        const uint8_t *run = (const uint8_t *)runs + i * layout.size;
        struct unit unit = {0};
        const int32_t *partitions;
        uint32_t partition_count;
        memcpy(&unit.source, run + layout.id_at, sizeof unit.source);
        memcpy((void *)&partitions, run + layout.partitions_at, sizeof partitions);
        memcpy(&partition_count, run + layout.count_at, sizeof partition_count);
        for (uint32_t j = 0; j < partition_count; j++) {
            unit.partition = partitions[j];
            if (!units_add(units, unit))
                return false;
        }
    }
    return true;
}
