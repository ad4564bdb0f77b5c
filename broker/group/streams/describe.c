/* SPDX-License-Identifier: Apache-2.0 */
/* StreamsGroupDescribe: one group with its topology, its members and their tasks. */
#include "group/streams/inside.h"

#include <stdlib.h>

/* Everything is copied, because the answer outlives the group. */
struct description {
    struct arena *arena;
    const struct streams_group *group;
    bool failed;
};

static void *take(struct description *description, size_t count, size_t size)
{
    void *memory = arena_allocate_array(description->arena, count, size);
    description->failed = description->failed || memory == NULL;
    return memory;
}

static struct slice copy(struct description *description, struct slice text)
{
    struct slice copied = arena_copy(description->arena, text);
    description->failed = description->failed || slice_is_null(copied) != slice_is_null(text);
    return copied;
}

/* For names, and for structs that begin with their name or id. */
static void sort(void *items, uint32_t count, size_t size)
{
    if (items != NULL)
        qsort(items, count, size, slice_order);
}

static struct slice *copy_names(struct description *description, const struct slice *names,
                                uint32_t count)
{
    struct slice *copies = take(description, count, sizeof *copies);
    for (uint32_t i = 0; copies != NULL && i < count; i++)
        copies[i] = copy(description, names[i]);
    sort(copies, count, sizeof *copies);
    return copies;
}

/* A group that is ready shows the partition counts that it has derived. */
static struct streams_group_describe_response_topic_info *
copy_infos(struct description *description,
           const struct streams_group_topology_value_topic_info *infos, uint32_t count)
{
    const struct streams_group *group = description->group;
    struct streams_group_describe_response_topic_info *copies =
        take(description, count, sizeof *copies);
    for (uint32_t i = 0; copies != NULL && i < count; i++) {
        const struct streams_group_topology_value_topic_info *info = &infos[i];
        struct streams_group_describe_response_key_value *configs =
            take(description, info->topic_configs_count, sizeof *configs);
        for (uint32_t c = 0; configs != NULL && c < info->topic_configs_count; c++) {
            configs[c].key = copy(description, info->topic_configs[c].key);
            configs[c].value = copy(description, info->topic_configs[c].value);
        }
        copies[i] = (struct streams_group_describe_response_topic_info){
            .name = copy(description, info->name),
            .partitions =
                streams_group_is_ready(group)
                    ? (int32_t)topology_find_topic(group->topology, info->name)->partitions
                    : info->partitions,
            .replication_factor = info->replication_factor,
            .topic_configs = configs,
            .topic_configs_count = info->topic_configs_count,
        };
    }
    sort(copies, count, sizeof *copies);
    return copies;
}

static struct streams_group_describe_response_topology *
describe_topology(struct description *description,
                  const struct streams_group_topology_value *stored)
{
    uint32_t count = stored->subtopologies_count;
    struct streams_group_describe_response_topology *topology =
        take(description, 1, sizeof *topology);
    struct streams_group_describe_response_subtopology *all = take(description, count, sizeof *all);
    if (topology == NULL || all == NULL)
        return NULL;
    for (uint32_t i = 0; i < count; i++) {
        const struct streams_group_topology_value_subtopology *one = &stored->subtopologies[i];
        all[i] = (struct streams_group_describe_response_subtopology){
            .subtopology_id = copy(description, one->subtopology_id),
            .source_topics = copy_names(description, one->source_topics, one->source_topics_count),
            .source_topics_count = one->source_topics_count,
            .repartition_sink_topics = copy_names(description, one->repartition_sink_topics,
                                                  one->repartition_sink_topics_count),
            .repartition_sink_topics_count = one->repartition_sink_topics_count,
            .state_changelog_topics = copy_infos(description, one->state_changelog_topics,
                                                 one->state_changelog_topics_count),
            .state_changelog_topics_count = one->state_changelog_topics_count,
            .repartition_source_topics = copy_infos(description, one->repartition_source_topics,
                                                    one->repartition_source_topics_count),
            .repartition_source_topics_count = one->repartition_source_topics_count,
        };
    }
    sort(all, count, sizeof *all);
    *topology = (struct streams_group_describe_response_topology){stored->epoch, all, count};
    return topology;
}

static void describe_tasks(struct description *description, const struct units *units,
                           struct streams_group_describe_response_assignment *tasks)
{
    const struct topology *topology = description->group->topology;
    struct arena *arena = description->arena;
    if (!TASKS_LIST(tasks->active_tasks, topology, units, UNIT_ACTIVE, arena) ||
        !TASKS_LIST(tasks->standby_tasks, topology, units, UNIT_STANDBY, arena) ||
        !TASKS_LIST(tasks->warmup_tasks, topology, units, UNIT_WARMUP, arena))
        description->failed = true;
}

static struct streams_group_describe_response_task_offset *
describe_offsets(struct description *description, const struct task_offsets *offsets)
{
    struct streams_group_describe_response_task_offset *all =
        take(description, offsets->count, sizeof *all);
    for (uint32_t i = 0; all != NULL && i < offsets->count; i++) {
        const struct unit *task = &offsets->items[i].task;
        const struct subtopology *subtopology =
            topology_find(description->group->topology, &task->source);
        all[i].subtopology_id = copy(description, subtopology->stored->subtopology_id);
        all[i].partition = task->partition;
        all[i].offset = offsets->items[i].offset;
    }
    return all;
}

static void describe_member(struct description *description, const struct streams_member *member,
                            struct streams_group_describe_response_member *described)
{
    const struct epoch_member *core = &member->core;
    streams_group_describe_response_member_init(described);
    described->member_id = copy(description, core->id);
    described->member_epoch = core->epoch;
    described->instance_id = copy(description, core->instance_id);
    described->rack_id = copy(description, core->rack_id);
    described->client_id = copy(description, core->client_id);
    described->client_host = copy(description, core->client_host);
    described->topology_epoch = member->topology_epoch;
    described->process_id = copy(description, member->process->id);
    if (!slice_is_null(member->host))
        described->user_endpoint = take(description, 1, sizeof *described->user_endpoint);
    if (described->user_endpoint != NULL) {
        described->user_endpoint->host = copy(description, member->host);
        described->user_endpoint->port = (uint16_t)member->port;
    }
    described->client_tags =
        streams_member_tags(member, description->arena, &described->client_tags_count);
    description->failed = description->failed || described->client_tags == NULL;
    described->task_offsets = describe_offsets(description, &member->offsets);
    described->task_offsets_count = member->offsets.count;
    described->task_end_offsets = describe_offsets(description, &member->end_offsets);
    described->task_end_offsets_count = member->end_offsets.count;
    describe_tasks(description, &core->assigned, &described->assignment);
    describe_tasks(description, &core->target, &described->target_assignment);
}

static enum error describe(const struct streams_group *group, struct group_call *call,
                           struct streams_group_describe_response_described_group *described)
{
    if (group->topology != NULL && streams_check_access(group->topology, call) != ERROR_NONE)
        return group_call_refuse(call, ERROR_TOPIC_AUTHORIZATION_FAILED,
                                 "The group uses topics that the client may not describe.");
    struct description description = {.arena = call->arena, .group = group};
    described->group_state = slice_of(streams_type.state_name(&group->core));
    described->assignor_name = slice_of("sticky");
    described->group_epoch = group->core.epoch;
    described->assignment_epoch = group->core.assignment_epoch;
    if (group->topology != NULL)
        described->topology = describe_topology(&description, &group->topology->stored);
    described->members = take(&description, group->core.member_count, sizeof *described->members);
    for (const struct epoch_member *core = group->core.members; core != NULL && !description.failed;
         core = core->hh.next)
        describe_member(&description, streams_member_of(core),
                        &described->members[described->members_count++]);
    /* Nothing has changed, so the group is not loaded again for want of memory. */
    return description.failed ? ERROR_COORDINATOR_NOT_AVAILABLE : ERROR_NONE;
}

void streams_describe_start(struct group_coordinator *coordinator, struct group_call *call,
                            struct slice group_id,
                            struct streams_group_describe_response_described_group *described)
{
    struct epoch_group *core;
    enum error error = epoch_group_open(coordinator, &streams_type, group_id, false, call, &core);
    if (error == ERROR_NONE)
        epoch_group_commit(core, call, describe(streams_group_of(core), call, described));
    else
        epoch_call_end(coordinator, call, error);
}
