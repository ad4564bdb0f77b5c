/* SPDX-License-Identifier: Apache-2.0 */
/* Names the partition with the most producers, if it has no room for another. */
#include "health/producers.h"

#include "handle/broker.h"
#include "partition/partition.h"
#include "partition/producer_expiry.h"

struct fullest {
    const struct partition *partition;
    uint32_t count;
    int32_t node_id;
};

static void compare(void *context, struct partition *partition)
{
    struct fullest *fullest = context;
    uint32_t count = partition_producer_count(partition);
    int32_t node_id = partition_node_without_room(partition);
    if (node_id >= 0 && count > fullest->count)
        *fullest = (struct fullest){partition, count, node_id};
}

void producers_write_health(struct health_lines *lines, const struct broker *broker)
{
    struct fullest fullest = {0};
    partition_table_each(broker->partitions, compare, &fullest);
    if (fullest.partition == NULL)
        return;
    const char *topic = partition_topic(fullest.partition);
    text_add(health_add_about(lines, HEALTH_TOO_MANY_PRODUCERS, topic),
             "%s/%d has %u producers, and node %d has no room for more", topic,
             partition_index(fullest.partition), fullest.count, fullest.node_id);
    text_add(health_remedy(lines, ": "),
             "let its applications reuse their producers, or raise topicfs.producers.bytes.max");
}
