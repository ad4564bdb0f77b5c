/* SPDX-License-Identifier: Apache-2.0 */
/* Short ways to assign, configure and remove the replicas of a partition table. */
#ifndef TESTS_PARTITION_TABLE_FIXTURE_H
#define TESTS_PARTITION_TABLE_FIXTURE_H

#include "partition/partition.h"

#include <cmocka.h>

/* The assignment of a partition with one replica. */
static inline struct partition_assignment partition_assigned_alone(int32_t node_id,
                                                                   int32_t leader_epoch)
{
    return (struct partition_assignment){.leader = node_id,
                                         .leader_epoch = leader_epoch,
                                         .replica_count = 1,
                                         .isr_count = 1,
                                         .replicas = {node_id},
                                         .isr = {node_id}};
}

/* Configures a topic by its name. The table must have its partition 0. */
static inline void partition_table_configure(struct partition_table *table, const char *topic,
                                             const struct partition_config *config)
{
    const struct partition *first = partition_table_find(table, slice_of(topic), 0);
    assert_non_null(first);
    struct uuid topic_id = partition_topic_id(first);
    partition_table_configure_id(table, &topic_id, config);
}

/* Removes a replica by its name, if the table has it. */
static inline void partition_table_remove(struct partition_table *table, const char *topic,
                                          int32_t index)
{
    struct partition *partition = partition_table_find(table, slice_of(topic), index);
    if (partition != NULL)
        partition_remove(partition);
}

#endif
