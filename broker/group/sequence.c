/* SPDX-License-Identifier: Apache-2.0 */
/* The order of a group's writes. A batch of epoch records assumes that the one before it is in the
 * log, so it is a barrier: later writes of the group wait until it is committed. Changes that come
 * meanwhile share the next batch. After a failed barrier, memory is ahead of the log, and the
 * partition is loaded again. */
#include "group/state.h"

#include "base/assertion.h"
#include "group/call.h"

enum {
    /* A change is split over batches only if it is larger than the difference of these two. */
    BATCH_SEALED_BYTES = 256 << 10,
    BATCH_FULL_BYTES = 1 << 20,
    RELOAD_RETRY_MS = 20,
};

static struct group_write *write_of(struct list *link)
{
    return container_of(link, struct group_write, link);
}

/* Submits the waiting writes, up to the first barrier. */
static void advance(struct group *group)
{
    while (!list_empty(&group->sequence)) {
        struct group_write *write = write_of(group->sequence.next);
        if (write->is_submitted)
            return;
        list_remove(&write->task.link);
        if (!write->is_barrier)
            list_remove(&write->link);
        group_write_append(write, group_is_active(group));
    }
}

static void advance_task(struct task *task)
{
    advance(container_of(task, struct group_write, task)->group);
}

static void barrier_done(struct group_write *write, enum error error)
{
    struct group *group = write->group;
    bool is_abandoned = list_empty(&write->link);
    list_remove(&write->link);
    if (error != ERROR_NONE && error != ERROR_NOT_COORDINATOR)
        error = ERROR_COORDINATOR_NOT_AVAILABLE; /* Most other codes would end the client. */
    if (is_abandoned)
        error = ERROR_NOT_COORDINATOR;
    for (struct list *link; (link = list_take(&write->calls)) != NULL;) {
        struct group_call *call = container_of(link, struct group_call, task.link);
        if (error != ERROR_NONE) {
            call->error = error;
            call->message = SLICE_NULL;
        }
        executor_post(write->coordinator->options.executor, &call->task);
    }
    if (is_abandoned)
        return;
    if (error != ERROR_NONE)
        group_fail(group);
    advance(group);
}

struct group_write *group_sequence_tail(struct group *group)
{
    if (!list_empty(&group->sequence)) {
        struct group_write *last = write_of(group->sequence.previous);
        if (last->is_barrier && !last->is_submitted && !last->is_sealed &&
            batch_builder_size(&last->log.builder) < BATCH_FULL_BYTES)
            return last;
    }
    struct group_write *write = group_write_new(group);
    write->is_barrier = true;
    write->done = barrier_done;
    write->task.run = advance_task;
    list_push(&group->sequence, &write->link);
    executor_post(group->coordinator->options.executor, &write->task);
    return write;
}

void group_sequence_end_change(struct group *group, struct group_call *call)
{
    for (struct list *link = group->sequence.previous; link != &group->sequence;
         link = link->previous) {
        struct group_write *write = write_of(link);
        if (!write->is_barrier)
            continue;
        if (!write->is_submitted && batch_builder_size(&write->log.builder) >= BATCH_SEALED_BYTES)
            write->is_sealed = true;
        if (call != NULL)
            list_push(&write->calls, &call->task.link);
        return;
    }
    if (call != NULL)
        executor_post(group->coordinator->options.executor, &call->task);
}

void group_write_submit(struct group_write *write)
{
    struct group *group = write->group;
    ASSERT(!write->is_barrier);
    /* A transaction's offsets must not wait: its marker could overtake them. */
    if (list_empty(&group->sequence) || write->log.builder.options.is_transactional)
        group_write_append(write, true);
    else
        list_push(&group->sequence, &write->link);
}

void group_sequence_abandon(struct group *group)
{
    for (struct list *link; (link = list_take(&group->sequence)) != NULL;) {
        struct group_write *write = write_of(link);
        list_remove(&write->task.link);
        if (!write->is_submitted)
            group_write_append(write, false);
    }
}

/* ---- after a failure ---- */

static bool has_writes(struct group_coordinator *coordinator, int32_t shard)
{
    list_each(struct group, group, state_shards_list(&coordinator->shards, shard), shard_link)
        if (group->shard == shard && !group->leaving && group->writes > 0)
            return true;
    return false;
}

/* Loading begins once the last write has ended, or it could miss that write. */
static void reload_failed(struct timer *timer)
{
    struct group_coordinator *coordinator =
        container_of(timer, struct group_coordinator, reload_timer);
    for (int32_t shard = 0; shard < (int32_t)coordinator->shards.count; shard++) {
        if (state_shards_look(&coordinator->shards, shard) != SHARD_LOST)
            continue;
        group_shard_forget(coordinator, shard);
        if (has_writes(coordinator, shard))
            executor_timer_start(coordinator->options.executor, timer, RELOAD_RETRY_MS);
        else
            group_coordinator_elected(coordinator, shard);
    }
}

void group_fail(struct group *group)
{
    struct group_coordinator *coordinator = group->coordinator;
    if (!group_is_active(group))
        return;
    coordinator->shards.each[group->shard].state = SHARD_LOST;
    coordinator->reload_timer.fire = reload_failed;
    if (!coordinator->stopping && !timer_running(&coordinator->reload_timer))
        executor_timer_start(coordinator->options.executor, &coordinator->reload_timer,
                             RELOAD_RETRY_MS);
}
