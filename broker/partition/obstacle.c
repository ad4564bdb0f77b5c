/* SPDX-License-Identifier: Apache-2.0 */
/* Looks at each partition that this node leads. Appends pay nothing for it. */
#include "partition/obstacle.h"

#include "partition/replica.h"

/* Space and descriptors come back without notice, so their errors count for this long only. */
enum { PASSING_ERROR_MS = 5000 };

struct search {
    int64_t now_ms;
    int64_t patience_ms;
    bool lease_is_lost;
    enum write_obstacle found;
};

/* Too few in-sync replicas do not count: the metadata shows that on every node. */
static bool commit_stands_still(struct partition *partition, const struct search *search)
{
    struct commit_sample *sample = &partition->commit_sample;
    bool waits = partition->role == PARTITION_LEADER && partition->log != NULL &&
                 partition->high_watermark < log_end_offset(partition->log) &&
                 partition_isr_size(partition) >= partition_min_insync(partition);
    if (!waits || !sample->waits || sample->high_watermark != partition->high_watermark ||
        sample->leader_epoch != partition->leader_epoch)
        *sample = (struct commit_sample){.waits = waits,
                                         .leader_epoch = partition->leader_epoch,
                                         .high_watermark = partition->high_watermark,
                                         .since_ms = search->now_ms};
    return waits && search->now_ms - sample->since_ms >= search->patience_ms;
}

static enum write_obstacle obstacle_of(struct partition *partition, const struct search *search)
{
    const struct log_queue *queue = &partition->queue;
    bool stands_still = commit_stands_still(partition, search);
    bool failed_lately =
        queue->error != ERROR_NONE && search->now_ms - queue->begun_ms < PASSING_ERROR_MS;
    bool cannot_open = partition->open_error == ERROR_STORAGE && partition_has_log(partition);
    if (partition->role == PARTITION_OFFLINE || partition_log_is_stopped(partition) ||
        cannot_open || queue->error == ERROR_STORAGE ||
        (failed_lately && queue->error != ERROR_DISK_FULL))
        return OBSTACLE_STORAGE;
    if (partition->table->full || failed_lately)
        return OBSTACLE_DISK_FULL;
    if (search->lease_is_lost)
        return OBSTACLE_NO_LEASE;
    if (stands_still ||
        (queue->write != NULL && search->now_ms - queue->begun_ms >= search->patience_ms))
        return OBSTACLE_NOT_COMMITTED;
    return OBSTACLE_NONE;
}

static void look_at(void *context, struct partition *partition)
{
    struct search *search = context;
    if (partition->leader != partition->table->options.node_id || partition->topic->in_trash)
        return;
    enum write_obstacle obstacle = obstacle_of(partition, search);
    if (obstacle > search->found)
        search->found = obstacle;
}

enum write_obstacle partition_table_obstacle(struct partition_table *table, int64_t patience_ms,
                                             bool lease_is_lost)
{
    struct search search = {.now_ms = executor_monotonic_ms(table->options.executor),
                            .patience_ms = patience_ms,
                            .lease_is_lost = lease_is_lost};
    partition_table_each(table, look_at, &search);
    return search.found;
}
