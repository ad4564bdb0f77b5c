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
        !partition->sync_failed)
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

bool partition_producers_are_many(void)
{
    return producer_budget_is_tight();
}

uint32_t partition_producers_at_limit(const struct partition *partition)
{
    return partition->log == NULL ? 0 : log_producers_at_limit(partition->log);
}

bool producer_lacks_room(const struct partition *partition, const struct partition_append *append)
{
    struct log_producer known;
    const struct batch_header *header = &append->facts.header;
    return append->is_of_client && batch_has_producer(header) &&
           partition_producers_at_limit(partition) > 0 &&
           !queue_find_producer(partition, header->producer_id, &known);
}

void producers_shed_copied(struct partition *partition)
{
    /* A follower in sync gets each batch as it arrives, so its clock tells which are active. */
    if (partition->log != NULL &&
        (partition->role != PARTITION_FOLLOWER || !partition->repair.is_in_isr))
        log_producers_shed(partition->log);
}
