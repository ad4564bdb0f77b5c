/* SPDX-License-Identifier: Apache-2.0 */
/* A member of a streams group: its process, its endpoint, its tags and its offsets. */
#include "group/streams/inside.h"

#include "wire/reader.h"
#include "wire/writer.h"

static void leave_process(struct streams_member *member)
{
    struct streams_process *process = member->process;
    if (process == NULL)
        return;
    member->process = NULL;
    list_remove(&member->process_link);
    if (!list_empty(&process->members))
        return;
    HASH_DELETE(hh, streams_group_of(member->core.group)->processes, process);
    counted_free(process);
}

enum error streams_member_set_process(struct streams_member *member, struct slice id)
{
    struct streams_group *group = streams_group_of(member->core.group);
    struct streams_process *process = NULL;
    HASH_FIND(hh, group->processes, id.data, id.size, process);
    if (process != NULL && process == member->process)
        return ERROR_NONE;
    if (process == NULL) {
        process = counted_allocate(sizeof *process + id.size);
        if (process == NULL)
            return ERROR_OUT_OF_MEMORY;
        list_init(&process->members);
        process->id = slice_from(memcpy(process + 1, id.data, id.size), id.size);
        HASH_ADD_KEYPTR(hh, group->processes, process->id.data, id.size, process);
        if (process->hh.tbl == NULL) {
            counted_free(process);
            return ERROR_OUT_OF_MEMORY;
        }
    }
    leave_process(member);
    member->process = process;
    list_init(&member->process_link);
    list_push(&process->members, &member->process_link);
    epoch_member_mark(&member->core, EPOCH_RECORD_MEMBER);
    return ERROR_NONE;
}

void streams_endpoints_changed(struct streams_group *group)
{
    group->endpoints_epoch = group->endpoints_epoch % INT32_MAX + 1;
}

enum error streams_member_set_endpoint(struct streams_member *member, struct slice host,
                                       uint16_t port)
{
    if (slice_equals(host, member->host) && port == member->port)
        return ERROR_NONE;
    streams_endpoints_changed(streams_group_of(member->core.group));
    epoch_member_set_number(&member->core, &member->port, port);
    return epoch_member_set_text(&member->core, &member->host, host);
}

enum error streams_member_set_tags(struct streams_member *member, const void *tags, uint32_t count,
                                   struct arena *arena)
{
    struct slice bytes = SLICE_NULL;
    if (count > 0) {
        struct writer writer;
        writer_init(&writer);
        write_uvarint(&writer, count);
        for (uint32_t i = 0; i < 2 * count; i++)
            write_string(&writer, ((const struct slice *)tags)[i], true, false);
        if (writer_finish_slice(&writer, arena, &bytes) != ERROR_NONE)
            return ERROR_OUT_OF_MEMORY;
    }
    enum error room = epoch_group_room(member->core.group, bytes.size, member->tags.size);
    return room != ERROR_NONE ? room : epoch_member_set_text(&member->core, &member->tags, bytes);
}

void *streams_member_tags(const struct streams_member *member, struct arena *arena,
                          uint32_t *ret_count)
{
    *ret_count = 0;
    if (slice_is_null(member->tags))
        return WIRE_EMPTY;
    struct slice bytes = arena_copy(arena, member->tags);
    if (slice_is_null(bytes))
        return NULL;
    struct reader reader;
    reader_init(&reader, bytes);
    *ret_count = read_uvarint(&reader);
    struct slice *texts = arena_allocate_array(arena, *ret_count, 2 * sizeof *texts);
    for (uint32_t i = 0; texts != NULL && i < 2 * *ret_count; i++)
        texts[i] = read_string(&reader, true, false);
    return texts;
}

enum error streams_offsets_set(struct task_offsets *offsets, const struct topology *topology,
                               const struct streams_group_heartbeat_request_task_offset *list,
                               uint32_t count)
{
    if (list == NULL)
        return ERROR_NONE;
    uint32_t room = count < TOPOLOGY_TASKS_MAX ? count : TOPOLOGY_TASKS_MAX;
    struct task_offsets read = {0};
    size_t bytes = room * sizeof *read.items, before = memory_block_bytes(offsets->items);
    if (bytes > before && state_room_to_go_on(ACCOUNT_GROUPS, bytes - before) != ERROR_NONE)
        return ERROR_COORDINATOR_NOT_AVAILABLE;
    if (room > 0 && (read.items = counted_allocate(bytes)) == NULL)
        return ERROR_OUT_OF_MEMORY;
    for (uint32_t i = 0; i < count && read.count < room; i++) {
        struct unit task = {.source = subtopology_source(list[i].subtopology_id),
                            .partition = list[i].partition};
        if (topology_find(topology, &task.source) != NULL)
            read.items[read.count++] = (struct task_offset){task, list[i].offset};
    }
    counted_free(offsets->items);
    *offsets = read;
    return ERROR_NONE;
}

void streams_member_clear(struct epoch_member *core)
{
    struct streams_member *member = streams_member_of(core);
    leave_process(member);
    epoch_text_free(&member->host);
    epoch_text_free(&member->tags);
    counted_free(member->offsets.items);
    counted_free(member->end_offsets.items);
    member->offsets = member->end_offsets = (struct task_offsets){0};
}

enum error streams_member_leaves(struct epoch_member *core)
{
    struct streams_group *group = streams_group_of(core->group);
    if (!slice_is_null(streams_member_of(core)->host))
        streams_endpoints_changed(group);
    if (group->core.member_count == 1)
        epoch_text_free(&group->shutdown_member_id);
    return ERROR_NONE;
}

static bool process_holds(const struct streams_process *process, const struct unit *unit)
{
    list_each(struct streams_member, member, &process->members, process_link) {
        const struct epoch_member *sibling = &member->core;
        if (units_find(&sibling->assigned, unit) != NULL ||
            units_find(&sibling->revoking, unit) != NULL)
            return true;
    }
    return false;
}

/* The threads of a process share its state directory, and only one can lock a task's files. */
bool streams_member_may_take(const struct epoch_member *core, const struct unit *unit)
{
    struct unit copy = *unit;
    for (copy.role = UNIT_ACTIVE; copy.role <= UNIT_WARMUP; copy.role++)
        if (epoch_group_holders(core->group, &copy) > 0 &&
            process_holds(streams_member_of(core)->process, &copy))
            return false;
    return true;
}
