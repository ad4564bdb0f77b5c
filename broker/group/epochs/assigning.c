/* SPDX-License-Identifier: Apache-2.0 */
/* A member finds its result by a number in its struct, not by its id. So the successor of a static
 * member gets its predecessor's, and a member that has left and joined again gets none. */
#include "group/epochs/assigning.h"

#include "base/assertion.h"
#include "group/epochs/inside.h"

/* Up to this size an assignor costs the monitor about as much as a second write and a second
 * heartbeat would. It runs at once, and a member gets its units in the answer to its join. */
enum { AT_ONCE_SIZE_MAX = 128 };

static void assigning_free(struct assigning *assigning)
{
    if (assigning->group != NULL)
        assigning->group->assigning = NULL;
    for (uint32_t i = 0; i < assigning->target_count; i++)
        units_free(assigning->targets[i]);
    arena_done(&assigning->arena);
    memory_free(assigning);
}

struct assigning *assigning_new(struct epoch_group *group, size_t bytes,
                                enum error (*assign)(struct assigning *assigning))
{
    ASSERT(group->assigning == NULL);
    struct assigning *assigning = memory_allocate(bytes);
    if (assigning == NULL)
        return NULL;
    *assigning = (struct assigning){.size = group->member_count,
                                    .coordinator = group->base->coordinator,
                                    .group = group,
                                    .assign = assign,
                                    .epoch = group->epoch};
    arena_init(&assigning->arena, EPOCH_ARENA_BYTES);
    assigning->targets =
        arena_allocate_array(&assigning->arena, group->member_count, sizeof(struct units *));
    group->assigning = assigning;
    if (assigning->targets == NULL)
        assigning_free(assigning);
    return group->assigning;
}

const struct units *assigning_add(struct assigning *assigning, struct epoch_member *member,
                                  struct units *result)
{
    uint32_t count = member->target.count;
    struct units *copy = arena_new(&assigning->arena, sizeof *copy);
    struct unit *items = arena_allocate_array(&assigning->arena, count, sizeof *items);
    if (items == NULL)
        return NULL;
    if (count > 0)
        memcpy(items, member->target.items, count * sizeof *items);
    *copy = (struct units){.items = items, .count = count, .capacity = count};
    assigning->targets[assigning->target_count++] = result;
    member->target_number = assigning->target_count;
    return copy;
}

static void assigning_run(struct work *work)
{
    struct assigning *assigning = container_of(work, struct assigning, work);
    assigning->error = assigning->assign(assigning);
    for (uint32_t i = 0; i < assigning->target_count; i++)
        units_sort(assigning->targets[i]);
}

static void take_targets(const struct assigning *assigning, struct epoch_group *group)
{
    for (struct epoch_member *member = group->members; member != NULL; member = member->hh.next) {
        if (member->target_number > 0)
            epoch_member_set_target(member, assigning->targets[member->target_number - 1]);
    }
    group->assignment_epoch = assigning->epoch;
    group->assignment_timestamp_ms = executor_wall_clock_ms(epoch_options(group)->executor);
    epoch_group_mark(group, EPOCH_RECORD_TARGET_EPOCH);
}

/* After an error the assignment is still due, and the next heartbeat starts it again. */
static void assigning_done(struct work *work)
{
    struct assigning *assigning = container_of(work, struct assigning, work);
    struct epoch_group *group = assigning->group;
    if (group != NULL && assigning->error == ERROR_NONE && group->member_count > 0 &&
        group_is_active(group->base) && !assigning->coordinator->stopping) {
        epoch_group_read_settings(group);
        take_targets(assigning, group);
        epoch_group_commit(group, NULL, ERROR_NONE);
    }
    assigning->coordinator->writes--;
    assigning_free(assigning);
}

enum error assigning_start(struct assigning *assigning, bool has_input)
{
    ASSERT(!has_input || assigning->target_count == assigning->group->member_count);
    if (has_input && assigning->size > AT_ONCE_SIZE_MAX) {
        assigning->work = (struct work){.run = assigning_run, .done = assigning_done};
        assigning->coordinator->writes++;
        executor_work(assigning->coordinator->options.executor, &assigning->work);
        return ERROR_NONE;
    }
    if (has_input)
        assigning_run(&assigning->work);
    enum error error = has_input ? assigning->error : ERROR_OUT_OF_MEMORY;
    if (error == ERROR_NONE)
        take_targets(assigning, assigning->group);
    assigning_free(assigning);
    return error;
}
