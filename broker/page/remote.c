/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the client's requests for a thread that may block. */
#include "page/remote.h"

#include "base/assertion.h"
#include "base/memory.h"
#include "base/monitor.h"
#include "client/group_list.h"

#include <semaphore.h>

enum { ANSWER_WAIT_MS = 1000 };

struct waiter {
    struct broker *broker;
    sem_t ended;
};

/* Enters the monitor, unless the node is stopping. */
static bool waiter_enter(struct waiter *waiter, struct monitor *monitor, struct broker *broker)
{
    monitor_enter(monitor);
    if (broker->stopping) {
        monitor_leave(monitor);
        return false;
    }
    waiter->broker = broker;
    broker->page_waiters++;
    int refused = sem_init(&waiter->ended, 0, 0);
    ASSERT(refused == 0);
    return true;
}

/* Inside the monitor. */
static void waiter_wake(void *context)
{
    struct waiter *waiter = context;
    waiter->broker->page_waiters--;
    (void)sem_post(&waiter->ended);
}

static void waiter_leave_and_wait(struct waiter *waiter, struct monitor *monitor)
{
    monitor_leave(monitor);
    while (sem_wait(&waiter->ended) != 0) /* Interrupted by a signal. */
        ;
    (void)sem_destroy(&waiter->ended);
}

/* ---- groups ---- */

static enum error offsets_copy(struct picture *picture, struct picture_group *group,
                               const group_offsets *offsets)
{
    for (uint32_t t = 0; t < offsets->topics_count; t++)
        group->offset_room += offsets->topics[t].partitions_count;
    group->offsets = memory_allocate_array(group->offset_room, sizeof *group->offsets);
    if (group->offsets == NULL)
        return ERROR_OUT_OF_MEMORY;
    for (uint32_t t = 0; t < offsets->topics_count; t++) {
        const struct offset_fetch_response_topics *topic = &offsets->topics[t];
        struct slice name = arena_copy(&picture->arena, topic->name);
        if (slice_is_null(name))
            return ERROR_OUT_OF_MEMORY;
        for (uint32_t i = 0; i < topic->partitions_count; i++)
            group->offsets[group->offset_count++] =
                (struct picture_offset){.topic = name,
                                        .partition = topic->partitions[i].partition_index,
                                        .committed = topic->partitions[i].committed_offset,
                                        .lag = -1};
    }
    return ERROR_NONE;
}

static enum error groups_copy(struct picture *picture, const struct client_group_list *list)
{
    enum error error = ERROR_NONE;
    uint32_t room = picture->group_count + list->count + 1;
    struct picture_group *groups = memory_resize(picture->groups, room * sizeof *groups);
    if (groups == NULL)
        return ERROR_OUT_OF_MEMORY;
    picture->groups = groups;
    picture->group_room = room;
    for (uint32_t i = 0; i < list->count && error == ERROR_NONE; i++) {
        struct slice name = arena_copy(&picture->arena, list->groups[i].id);
        struct slice state = arena_copy(&picture->arena, list->groups[i].state);
        if (slice_is_null(name) || slice_is_null(state))
            return ERROR_OUT_OF_MEMORY;
        struct picture_group *group = &groups[picture->group_count++];
        *group = (struct picture_group){.name = name, .state = (const char *)state.data};
        if (list->groups[i].offsets != NULL)
            error = offsets_copy(picture, group, list->groups[i].offsets);
    }
    return error;
}

enum error remote_groups_take(struct picture *picture, struct monitor *monitor,
                              struct broker *broker)
{
    struct waiter waiter;
    struct client_group_list list = {
        .with_offsets = true, .skips_own_node = true, .done = waiter_wake, .context = &waiter};
    if (monitor == NULL)
        return ERROR_NONE;
    if (!waiter_enter(&waiter, monitor, broker))
        return ERROR_CLOSING;
    client_group_list_start(&list, broker, SLICE_NULL, ANSWER_WAIT_MS);
    waiter_leave_and_wait(&waiter, monitor);
    enum error error = list.error == ERROR_NONE ? groups_copy(picture, &list) : list.error;
    client_group_list_done(&list);
    return error;
}

/* ---- partitions ---- */

enum error remote_stats_take(struct client_stats *stats, struct monitor *monitor,
                             struct broker *broker)
{
    struct waiter waiter;
    if (monitor == NULL || stats->count == 0)
        return ERROR_NONE;
    if (!waiter_enter(&waiter, monitor, broker))
        return ERROR_CLOSING;
    stats->limits_own_disk = true;
    stats->done = waiter_wake;
    stats->context = &waiter;
    client_stats_start(stats, ANSWER_WAIT_MS);
    waiter_leave_and_wait(&waiter, monitor);
    stats->context = NULL;
    return ERROR_NONE;
}
