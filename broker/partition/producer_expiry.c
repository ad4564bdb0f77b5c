/* SPDX-License-Identifier: Apache-2.0 */
/* Walks over the open logs after each producer.id.expiration.check.interval.ms. */
#include "partition/producer_expiry.h"

#include "partition/replica.h"

enum { PARTITIONS_IN_A_TURN = 64 };

/* A log that is lent to a thread is left to the next walk, or to retention. */
static void expire(struct partition_walk *walk, struct partition *partition)
{
    if (partition->log != NULL && !partition->visible_lags && !partition->is_restoring &&
        !partition->sync_failed)
        log_producer_expire(partition->log,
                            executor_expiry_clock_ms(walk->table->options.executor));
}

static void walked(struct partition_walk *walk)
{
    struct producer_expiry *expiry = container_of(walk, struct producer_expiry, walk);
    executor_timer_start(expiry->table->options.executor, &expiry->timer, expiry->interval_ms);
}

static void walk_due(struct timer *timer)
{
    static const struct partition_walk_kind kind = {expire, walked, PARTITIONS_IN_A_TURN};
    struct producer_expiry *expiry = container_of(timer, struct producer_expiry, timer);
    partition_walk_start(&expiry->walk, expiry->table, &kind);
}

void producer_expiry_start(struct producer_expiry *expiry, struct partition_table *table,
                           int64_t interval_ms)
{
    if (interval_ms >= table->options.retention_check_interval_ms)
        return;
    *expiry = (struct producer_expiry){
        .table = table, .interval_ms = interval_ms, .timer.fire = walk_due};
    executor_timer_start(table->options.executor, &expiry->timer, interval_ms);
}

void producer_expiry_stop(struct producer_expiry *expiry)
{
    if (expiry->table == NULL)
        return;
    partition_walk_stop(&expiry->walk);
    executor_timer_stop(expiry->table->options.executor, &expiry->timer);
    expiry->table = NULL;
}
