/* SPDX-License-Identifier: Apache-2.0 */
/* Groups that are stored in another partition than the one to which they belong, since
 * GROUP_RULE_OLD placed them. Nobody uses them here: the partition to which they belong takes over
 * their offsets, and what is left here expires. */
#include "group/state.h"

enum { PAGE_BYTES = 1 << 20 };

static enum error copy_offsets(const struct group *group, struct arena *arena,
                               struct group_leaving *ret_leaving, size_t *ret_bytes)
{
    uint32_t count = HASH_COUNT(group->offsets);
    struct group_offset *offsets = arena_allocate_array(arena, count, sizeof *offsets);
    if (offsets == NULL)
        return ERROR_OUT_OF_MEMORY;
    for (const struct group_offset_entry *entry = group->offsets; entry != NULL;
         entry = entry->hh.next) {
        if (!offset_is_committed(entry))
            continue;
        const struct stored_offset *committed = &entry->committed;
        struct group_offset *offset = &offsets[ret_leaving->offset_count++];
        *offset = (struct group_offset){
            .topic = arena_copy(arena, slice_of(entry->topic)),
            .partition = entry->partition,
            .offset = committed->offset,
            .leader_epoch = committed->leader_epoch,
            .metadata =
                arena_copy(arena, slice_from(committed->metadata, committed->metadata_size)),
        };
        if (offset->topic.data == NULL || offset->metadata.data == NULL)
            return ERROR_OUT_OF_MEMORY;
        *ret_bytes += sizeof *offset + offset->topic.size + offset->metadata.size;
    }
    ret_leaving->offsets = offsets;
    return ERROR_NONE;
}

static enum error check(struct group_coordinator *coordinator, int32_t partition)
{
    if (coordinator->stopping || partition < 0 ||
        (uint32_t)partition >= coordinator->shards.count ||
        state_log_may_be_stale(coordinator->options.partitions, "__consumer_offsets", partition))
        return ERROR_NOT_COORDINATOR;
    const struct state_shard *shard = &coordinator->shards.each[partition];
    if (shard->state == SHARD_ABSENT)
        return ERROR_NOT_COORDINATOR;
    /* By the old rule groups may still be added. */
    return shard->state == SHARD_LOADING || coordinator->old_places
               ? ERROR_COORDINATOR_LOAD_IN_PROGRESS
               : ERROR_NONE;
}

static int by_id(struct group *a, struct group *b)
{
    return slice_compare(group_id_of(a), group_id_of(b));
}

enum error group_leaving_list(struct group_coordinator *coordinator, int32_t partition,
                              struct slice after, struct arena *arena,
                              struct group_leaving *ret_groups, uint32_t most, uint32_t *ret_count)
{
    enum error error = check(coordinator, partition);
    size_t bytes = 0;
    *ret_count = 0;
    if (error == ERROR_NONE)
        HASH_SORT(coordinator->leaving, by_id);
    for (const struct group *group = coordinator->leaving;
         group != NULL && error == ERROR_NONE && *ret_count < most && bytes < PAGE_BYTES;
         group = group->hh.next) {
        if (group->shard != partition || slice_compare(group_id_of(group), after) <= 0)
            continue;
        struct group_leaving *leaving = &ret_groups[*ret_count];
        *leaving = (struct group_leaving){.group_id = arena_copy(arena, group_id_of(group)),
                                          .made = group->made};
        error = leaving->group_id.data == NULL ? ERROR_OUT_OF_MEMORY
                                               : copy_offsets(group, arena, leaving, &bytes);
        *ret_count += error == ERROR_NONE;
    }
    return error;
}
