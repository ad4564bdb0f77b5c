/* SPDX-License-Identifier: Apache-2.0 */
/* Why this node cannot acknowledge writes to a partition that it leads, where the metadata does not
 * show the reason. Heartbeats carry it to every node's `.health`. Inside the monitor. */
#ifndef BROKER_PARTITION_OBSTACLE_H
#define BROKER_PARTITION_OBSTACLE_H

#include <stdbool.h>
#include <stdint.h>

struct partition_table;

/* Sent between nodes: the numbers do not change. A higher one is nearer to the cause. */
enum write_obstacle {
    OBSTACLE_NONE = 0,
    OBSTACLE_NOT_COMMITTED = 1, /* Records wait for an in-sync replica, or for a disk that hangs. */
    OBSTACLE_NO_LEASE = 2,
    OBSTACLE_DISK_FULL = 3,
    OBSTACLE_STORAGE = 4, /* A log cannot be opened, written or synced. */
    OBSTACLE_NOT_FENCED =
        5 /* Set by the controller: the node is silent, and no fence is committed. */
};

/* The highest obstacle of all partitions that this node leads. Records count as not committed when
 * two calls at least `patience_ms` apart find them waiting at the same high watermark. The caller
 * says whether the lease has been missing for too long. O(partitions). */
enum write_obstacle partition_table_obstacle(struct partition_table *table, int64_t patience_ms,
                                             bool lease_is_lost);

/* Whether the last write to the journal's own disk has failed. That only slows writes down. */
bool partition_table_journal_disk_fails(const struct partition_table *table);

#endif
