/* SPDX-License-Identifier: Apache-2.0 */
/* A line has the command for the first partition. The next reading has it for the next one. */
#include "health/hanging.h"

#include "handle/broker.h"

enum { HELD_UP_PARTITIONS_MAX = 20 };

void hanging_find(struct hanging *hanging, struct partition *partition)
{
    struct log_producer producer;
    if (!partition_oldest_transaction(partition, &producer) ||
        producer.last_timestamp >= hanging->before_ms)
        return;
    for (uint32_t i = 0; i < hanging->count; i++) {
        if (hanging->producers[i] == producer.producer_id)
            return;
    }
    if (hanging->count < HANGING_PRODUCERS_MAX)
        hanging->producers[hanging->count++] = producer.producer_id;
}

struct held_up {
    struct text *text;
    int64_t before_ms, producer_id;
    uint32_t partitions;
};

static void add_held_up(void *context, struct partition *partition)
{
    struct held_up *held = context;
    struct log_producer producer;
    char when[TIME_TEXT_BYTES];
    if (!partition_oldest_transaction(partition, &producer) ||
        producer.producer_id != held->producer_id || producer.last_timestamp >= held->before_ms)
        return;
    if (held->partitions == 0)
        text_add(held->text,
                 "transaction hangs: producer %lld since %s: end it with kafka-transactions.sh "
                 "--bootstrap-server HOST:PORT abort --topic %s --partition %d --start-offset "
                 "%lld; readers of committed records wait in",
                 (long long)producer.producer_id, text_time(producer.last_timestamp, when),
                 partition_topic(partition), partition_index(partition),
                 (long long)producer.current_transaction_start_offset);
    if (held->partitions++ < HELD_UP_PARTITIONS_MAX)
        text_add(held->text, " %s/%d", partition_topic(partition), partition_index(partition));
}

void hanging_write_health(struct text *text, struct broker *broker, const struct hanging *hanging)
{
    for (uint32_t i = 0; i < hanging->count; i++) {
        struct held_up held = {text, hanging->before_ms, hanging->producers[i], 0};
        partition_table_each(broker->partitions, add_held_up, &held);
        if (held.partitions > HELD_UP_PARTITIONS_MAX)
            text_add(text, " and %u more", held.partitions - HELD_UP_PARTITIONS_MAX);
        text_add(text, "\n");
    }
}
