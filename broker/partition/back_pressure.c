/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps patient appends in their order where the others are refused. */
#include "partition/back_pressure.h"

#include "base/assertion.h"
#include "partition/replica.h"

bool partition_is_congested(const struct partition *partition)
{
    return partition->queue.surplus_bytes > 0 || partition->queue.holds_surplus;
}

/* The append was held before, and the queue has given its room back. */
static void hold_again(struct partition *partition, struct partition_append *append)
{
    enum error error = queue_hold(partition, append);
    ASSERT(error == ERROR_NONE);
}

void appends_time_out_held(struct partition *partition)
{
    struct list held;
    queue_take_held(partition, &held);
    for (struct list *link; (link = list_take(&held)) != NULL;) {
        struct partition_append *append = container_of(link, struct partition_append, link);
        if (append->is_patient)
            hold_again(partition, append);
        else
            append_complete(append, ERROR_REQUEST_TIMED_OUT);
    }
}

static void unsequenced_move(struct list *from, struct list *to, bool is_being_written)
{
    list_each_safe(struct partition_append, append, from, link) {
        if (!append->is_patient || batch_has_producer(&append->facts.header))
            continue;
        list_remove(&append->link);
        list_push(to, &append->link);
        if (is_being_written) /* The queue then numbers a copy, and leaves these bytes alone. */
            append->buffer = NULL;
    }
}

void appends_take_unsequenced(struct partition *partition, struct list *ret_appends)
{
    struct log_queue *queue = &partition->queue;
    struct list held;
    list_init(ret_appends);
    if (queue->revoked == ERROR_NONE) { /* Otherwise later batches have been refused already. */
        list_each(struct queued_batch, batch, &queue->running, link)
            unsequenced_move(&batch->appends, ret_appends, true);
    }
    list_each(struct queued_batch, batch, &queue->waiting, link)
        unsequenced_move(&batch->appends, ret_appends, false);
    queue_take_held(partition, &held);
    unsequenced_move(&held, ret_appends, false);
    for (struct list *link; (link = list_take(&held)) != NULL;)
        hold_again(partition, container_of(link, struct partition_append, link));
}
