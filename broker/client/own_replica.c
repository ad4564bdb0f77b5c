/* SPDX-License-Identifier: Apache-2.0 */
/* Waiting for the own replica's high watermark. */
#include "client/own_replica.h"

#include "base/assertion.h"

/* A fetch's answer that was lost is asked for again within it. The write succeeded whatever comes
 * of the wait. */
enum { WAIT_MS_MAX = 1000 };

/* Whether the records are here and only not known to be committed. */
static bool is_owed(struct partition *partition, int64_t offset)
{
    struct partition_offsets offsets;
    if (partition_deleted(partition) || partition_role(partition) == PARTITION_OFFLINE ||
        !partition_has_log(partition))
        return false;
    enum error error = partition_offsets(partition, &offsets);
    return error == ERROR_PENDING || (error == ERROR_NONE && offsets.high_watermark < offset &&
                                      offsets.log_end_offset >= offset);
}

void own_replica_wait_end(struct own_replica_wait *wait)
{
    if (wait->partition == NULL)
        return;
    partition_wait_remove(&wait->wait);
    executor_timer_stop(wait->executor, &wait->timer);
    partition_unref(wait->partition);
    wait->partition = NULL;
}

static void wait_over(struct own_replica_wait *wait)
{
    own_replica_wait_end(wait);
    wait->done(wait);
}

static void timed_out(struct timer *timer)
{
    wait_over(container_of(timer, struct own_replica_wait, timer));
}

static void woken(struct task *task)
{
    struct partition_wait *posted = container_of(task, struct partition_wait, task);
    struct own_replica_wait *wait = container_of(posted, struct own_replica_wait, wait);
    posted->posted = false;
    if (is_owed(wait->partition, wait->offset))
        partition_wait_add(wait->partition, posted);
    else
        wait_over(wait);
}

bool own_replica_wait_start(struct own_replica_wait *wait, struct executor *executor,
                            struct partition *partition, int64_t offset,
                            void (*done)(struct own_replica_wait *wait))
{
    ASSERT(wait->partition == NULL);
    if (!is_owed(partition, offset))
        return false;
    *wait = (struct own_replica_wait){.executor = executor,
                                      .partition = partition_ref(partition),
                                      .offset = offset,
                                      .wait = {.task = {.run = woken}},
                                      .timer = {.fire = timed_out},
                                      .done = done};
    list_init(&wait->wait.link);
    list_init(&wait->wait.task.link);
    partition_wait_add(partition, &wait->wait);
    executor_timer_start(executor, &wait->timer, WAIT_MS_MAX);
    return true;
}
