/* SPDX-License-Identifier: Apache-2.0 */
/* Tells the members which endpoint has which partitions, for interactive queries. */
#include "group/streams/inside.h"

/* A task has the partition of its number in each input that is wide enough. */
static bool list_input(const struct topology *topology, uint32_t topic, const struct unit *run,
                       uint32_t count, struct arena *arena,
                       struct streams_group_heartbeat_response_topic_partition *listed)
{
    while (count > 0 && (uint32_t)run[count - 1].partition >= topology->topics[topic].existing)
        count--;
    listed->topic = arena_copy(arena, topology->names.items[topic]);
    listed->partitions = arena_allocate_array(arena, count, sizeof *listed->partitions);
    listed->partitions_count = count;
    if (slice_is_null(listed->topic) || listed->partitions == NULL)
        return false;
    for (uint32_t i = 0; i < count; i++)
        listed->partitions[i] = run[i].partition;
    return true;
}

static struct topic_indexes inputs_of(const struct topology *topology, const struct unit *unit,
                                      enum unit_role role)
{
    const struct subtopology *subtopology =
        unit->role == (int32_t)role ? topology_find(topology, &unit->source) : NULL;
    return subtopology == NULL ? (struct topic_indexes){0} : subtopology->inputs;
}

static struct streams_group_heartbeat_response_topic_partition *
list_partitions(const struct topology *topology, const struct units *units, enum unit_role role,
                struct arena *arena, uint32_t *ret_count)
{
    size_t most = 0;
    for (uint32_t first = 0; first < units->count; first = units_run_end(units, first))
        most += inputs_of(topology, &units->items[first], role).count;
    struct streams_group_heartbeat_response_topic_partition *list =
        arena_allocate_array(arena, most, sizeof *list);
    for (uint32_t first = 0, end = 0; list != NULL && first < units->count; first = end) {
        end = units_run_end(units, first);
        struct topic_indexes inputs = inputs_of(topology, &units->items[first], role);
        for (uint32_t i = 0; i < inputs.count; i++) {
            if (!list_input(topology, inputs.items[i], &units->items[first], end - first, arena,
                            &list[*ret_count]))
                return NULL;
            *ret_count += list[*ret_count].partitions_count > 0;
        }
    }
    return list;
}

bool streams_list_endpoints(const struct streams_group *group, struct arena *arena,
                            struct streams_group_heartbeat_response *response)
{
    struct streams_group_heartbeat_response_endpoint_to_partitions *next =
        arena_allocate_array(arena, group->core.member_count, sizeof *next);
    if (next == NULL)
        return false;
    response->partitions_by_user_endpoint = next;
    for (const struct epoch_member *core = group->core.members; core != NULL;
         core = core->hh.next) {
        const struct streams_member *member = streams_member_of(core);
        if (slice_is_null(member->host))
            continue;
        next->user_endpoint.host = arena_copy(arena, member->host);
        next->user_endpoint.port = (uint16_t)member->port;
        next->active_partitions = list_partitions(group->topology, &core->assigned, UNIT_ACTIVE,
                                                  arena, &next->active_partitions_count);
        next->standby_partitions = list_partitions(group->topology, &core->assigned, UNIT_STANDBY,
                                                   arena, &next->standby_partitions_count);
        if (slice_is_null(next->user_endpoint.host) || next->active_partitions == NULL ||
            next->standby_partitions == NULL)
            return false;
        next++;
        response->partitions_by_user_endpoint_count++;
    }
    return true;
}
