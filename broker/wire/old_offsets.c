/* SPDX-License-Identifier: Apache-2.0 */
/* Converts the answer to OffsetFetch of a broker before Kafka 3.0. */
#include "wire/old_offsets.h"

static bool topic_convert(const struct offset_fetch_response_topic *told, struct arena *arena,
                          struct offset_fetch_response_topics *topic)
{
    topic->name = told->name;
    topic->partitions_count = told->partitions_count;
    topic->partitions =
        arena_allocate_array(arena, told->partitions_count, sizeof *topic->partitions);
    for (uint32_t i = 0; topic->partitions != NULL && i < told->partitions_count; i++) {
        const struct offset_fetch_response_partition *from = &told->partitions[i];
        topic->partitions[i] = (struct offset_fetch_response_partitions){
            .partition_index = from->partition_index,
            .committed_offset = from->committed_offset,
            .committed_leader_epoch = from->committed_leader_epoch,
            .metadata = from->metadata,
            .error_code = from->error_code};
    }
    return topic->partitions != NULL;
}

bool old_offsets_convert(struct offset_fetch_response *response, struct slice group_id,
                         struct arena *arena)
{
    struct offset_fetch_response_group *group = arena_new(arena, sizeof *group);
    struct offset_fetch_response_topics *topics =
        arena_allocate_array(arena, response->topics_count, sizeof *topics);
    struct slice id = arena_copy(arena, group_id);
    bool is_made = topics != NULL && !slice_is_null(id);
    for (uint32_t i = 0; is_made && i < response->topics_count; i++)
        is_made = topic_convert(&response->topics[i], arena, &topics[i]);
    if (!is_made)
        return false;
    *group = (struct offset_fetch_response_group){.group_id = id,
                                                  .topics = topics,
                                                  .topics_count = response->topics_count,
                                                  .error_code = response->error_code};
    response->groups = group;
    response->groups_count = 1;
    return true;
}
