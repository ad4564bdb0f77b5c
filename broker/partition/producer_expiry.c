/* SPDX-License-Identifier: Apache-2.0 */
/* Walks over the open logs after each producer.id.expiration.check.interval.ms, and every minute
 * while the budget for producers is tight. */
#include "partition/producer_expiry.h"

#include "log/producer_budget.h"
#include "partition/replica.h"

enum { PARTITIONS_IN_A_TURN = 64, TIGHT_INTERVAL_MS = 60000 };

/* A log that is lent to a thread is left to the next walk, or to retention. */
static void expire(struct partition_walk *walk, struct partition *partition)
{
    if (partition->log != NULL && !partition->visible_lags && !partition->is_restoring &&
        !partition_log_is_stopped(partition))
        log_producer_expire(partition->log,
                            executor_expiry_clock_ms(walk->table->options.executor));
}

static int64_t pause_ms(const struct producer_expiry *expiry)
{
    return expiry->interval_ms < TIGHT_INTERVAL_MS ? expiry->interval_ms : TIGHT_INTERVAL_MS;
}

static void walked(struct partition_walk *walk)
{
    struct producer_expiry *expiry = container_of(walk, struct producer_expiry, walk);
    executor_timer_start(expiry->table->options.executor, &expiry->timer, pause_ms(expiry));
}

static void walk_due(struct timer *timer)
{
    static const struct partition_walk_kind kind = {expire, walked, PARTITIONS_IN_A_TURN};
    struct producer_expiry *expiry = container_of(timer, struct producer_expiry, timer);
    expiry->waited_ms += pause_ms(expiry);
    bool is_due = expiry->waited_ms + pause_ms(expiry) > expiry->interval_ms &&
                  expiry->interval_ms < expiry->table->options.retention_check_interval_ms;
    if (!is_due && !producer_budget_is_tight()) {
        walked(&expiry->walk);
        return;
    }
    expiry->waited_ms = 0;
    partition_walk_start(&expiry->walk, expiry->table, &kind);
}

void producer_expiry_start(struct producer_expiry *expiry, struct partition_table *table,
                           int64_t interval_ms)
{
    *expiry = (struct producer_expiry){
        .table = table, .interval_ms = interval_ms, .timer.fire = walk_due};
    executor_timer_start(table->options.executor, &expiry->timer, pause_ms(expiry));
}

void producer_expiry_stop(struct producer_expiry *expiry)
{
    if (expiry->table == NULL)
        return;
    partition_walk_stop(&expiry->walk);
    executor_timer_stop(expiry->table->options.executor, &expiry->timer);
    expiry->table = NULL;
}

uint32_t partition_producers_max(void)
{
    return producer_budget_log_max();
}

void partition_follower_producers_max(struct partition *partition, int32_t node_id, uint32_t most)
{
    struct followers *followers = partition->followers;
    for (uint32_t i = 0; followers != NULL && i < followers->count; i++)
        if (followers->each[i].node_id == node_id)
            followers->each[i].producers_max = most;
}

uint32_t partition_producer_count(const struct partition *partition)
{
    return partition->log == NULL ? 0 : log_producer_count(partition->log);
}

int64_t partition_producer_idle_since_ms(const struct partition *partition, int64_t producer_id)
{
    return partition->log == NULL ? 0 : log_producer_idle_since_ms(partition->log, producer_id);
}

int32_t partition_node_without_room(const struct partition *partition)
{
    const struct followers *followers = partition->followers;
    uint32_t count = partition_producer_count(partition);
    if (count < PRODUCER_SHARE_LAST)
        return -1;
    uint32_t most = producer_budget_log_max();
    if (most > 0 && count >= most)
        return partition->table->options.node_id;
    for (uint32_t i = 0; followers != NULL && i < followers->count; i++) {
        const struct follower *follower = &followers->each[i];
        if (follower->in_isr && follower->producers_max > 0 && count >= follower->producers_max)
            return follower->node_id;
    }
    return -1;
}

bool producer_lacks_room(const struct partition *partition, const struct partition_append *append)
{
    struct log_producer known;
    const struct batch_header *header = &append->facts.header;
    return append->is_of_client && batch_has_producer(header) &&
           partition_node_without_room(partition) >= 0 &&
           !queue_find_producer(partition, header->producer_id, &known);
}

int64_t partition_expired_offset(const struct partition *partition)
{
    return partition->log == NULL ? 0 : log_expired_offset(partition->log);
}

void partition_producers_expire_below(struct partition *partition, int64_t offset)
{
    if (offset > 0 && partition->log != NULL)
        log_producers_expire_below(partition->log, offset);
}

void producers_shed_copied(struct partition *partition)
{
    if (partition->log == NULL)
        return;
    /* A leader copies for a mirror or a restore. No producer writes to it, and it cannot refuse
     * the source's. A follower that catches up may have a leader of an earlier release. */
    if (partition->role != PARTITION_FOLLOWER)
        log_producers_halve(partition->log);
    else if (!partition->repair.is_in_isr)
        log_producers_shed(partition->log);
}
