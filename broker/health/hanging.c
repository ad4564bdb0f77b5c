/* SPDX-License-Identifier: Apache-2.0 */
/* A line has the command for the first partition. The next reading has it for the next one. */
#include "health/hanging.h"

#include "handle/broker.h"

void hanging_find(struct hanging *hanging, struct partition *partition)
{
    struct log_producer producer;
    if (!partition_oldest_transaction(partition, &producer) ||
        producer.last_timestamp >= hanging->before_ms)
        return;
    uint32_t at = 0;
    while (at < hanging->count && hanging->producers[at].id != producer.producer_id)
        at++;
    if (at == HANGING_PRODUCERS_MAX)
        return;
    if (at == hanging->count)
        hanging->producers[hanging->count++] =
            (struct hanging_producer){.id = producer.producer_id,
                                      .since_ms = producer.last_timestamp,
                                      .start_offset = producer.current_transaction_start_offset};
    struct hanging_producer *noted = &hanging->producers[at];
    if (noted->count < HANGING_PARTITIONS_MAX)
        noted->partitions[noted->count] = partition;
    noted->count++;
}

void hanging_write_health(struct text *text, const struct hanging *hanging)
{
    char when[TIME_TEXT_BYTES];
    for (uint32_t i = 0; i < hanging->count; i++) {
        const struct hanging_producer *noted = &hanging->producers[i];
        text_add(text,
                 "transaction hangs: producer %lld since %s: end it with kafka-transactions.sh "
                 "--bootstrap-server HOST:PORT abort --topic %s --partition %d --start-offset "
                 "%lld; readers of committed records wait in",
                 (long long)noted->id, text_time(noted->since_ms, when),
                 partition_topic(noted->partitions[0]), partition_index(noted->partitions[0]),
                 (long long)noted->start_offset);
        for (uint32_t k = 0; k < noted->count && k < HANGING_PARTITIONS_MAX; k++)
            text_add(text, " %s/%d", partition_topic(noted->partitions[k]),
                     partition_index(noted->partitions[k]));
        if (noted->count > HANGING_PARTITIONS_MAX)
            text_add(text, " and %u more", noted->count - HANGING_PARTITIONS_MAX);
        text_add(text, "\n");
    }
}
